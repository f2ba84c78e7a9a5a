// Time series with the commands of RedisTimeSeries. README.md describes how they are stored.

import type { DataType } from '../../services/data-types/index.js';
import { seriesCommands } from './commands/all.js';
import { labelCommands, labelIndex } from './labels/index.js';
import { TIME_SERIES } from './layout.js';
import { links } from './links.js';
import { editSeries } from './transfer/changes.js';
import { codec } from './transfer/codec.js';

/** Two servers are compared by this many samples from each end of a series. */
const PROBED = '100';

export const timeSeries: DataType = {
  kind: {
    number: TIME_SERIES,
    name: 'TSDB-TYPE',
    form: 'elements',
    clusterLevel: 25,
    folderFormat: 8,
    index: labelIndex,
  },
  noun: 'a time series',
  heading: 'Time series',
  commands: [...seriesCommands, ...labelCommands],
  group: 'timeseries',
  category: '@timeseries',
  module: { name: 'timeseries', version: 80800 },
  feature: 'timeseries',
  needsMajority: true,
  codec,
  changes: { edit: editSeries },
  links,
  replay: { lists: { 'ts.madd': [1, 3] }, acceptedOnly: ['ts.madd'] },
  probe: async (_, key) => (ask) =>
    ask(['TS.RANGE', key, '-', '+', 'COUNT', PROBED], ['TS.REVRANGE', key, '-', '+', 'COUNT', PROBED]),
};
