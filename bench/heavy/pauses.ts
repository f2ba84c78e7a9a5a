// Commands of a few kilobytes that compute for long, and how long a PING waits beside each.
import { setTimeout as pause } from 'node:timers/promises';
import { encode } from '../../compat-tests/harness/connection.js';
import { RawClient } from '../many/raw-client.js';
import { RespClient } from '../resp-client.js';
import { type Command, END, untilEnd } from './trial.js';
import { expand } from './walk-notation.js';

/** A line of `walk-table.ts`, and how often it repeats what stands between `<` and `>`. */
type Line = readonly [line: string, times?: number];

interface Case {
  readonly fill?: readonly Line[];
  readonly run: Line;
}

const PING_EVERY_MS = 5;
/** Followers work on after the reply. */
const AFTERMATH_MS = 500;
const VARIABLES = { $FILTER: `${'.n<0 or '.repeat(10_000)}0` };

const rules = (source: string, aggregation: string): Line[] => [
  [`TS.CREATE ${source} DUPLICATE_POLICY LAST`],
  [`<TS.CREATE ${source}#; TS.CREATERULE ${source} ${source}# AGGREGATION ${aggregation};>`, 1000],
];

/** A case may use the keys of earlier ones. */
export const PAUSES: Readonly<Record<string, Case>> = {
  'CMS.QUERY of 250, depth 100,000': {
    fill: [['CMS.INITBYDIM deep 20 100000; CMS.INCRBY deep a 1']],
    run: ['CMS.QUERY deep <e#>', 250],
  },
  'CMS.INCRBY of 250, depth 100,000': { run: ['CMS.INCRBY deep <e# 1>', 250] },
  'CMS.MERGE of 49 with 2,000,000 counters': { run: ['CMS.MERGE deep 49 <deep>', 49] },
  'TOPK.ADD of 900, depth 10,000': {
    fill: [['TOPK.RESERVE tall 10 100 10000 1']],
    run: ['TOPK.ADD tall <e#>', 900],
  },
  'TOPK.COUNT of 900, depth 10,000': { run: ['TOPK.COUNT tall <e#>', 900] },
  'CF.INSERT of 40,000 into a full filter': {
    fill: [
      ['CF.RESERVE full 1024 BUCKETSIZE 64 MAXITERATIONS 20 EXPANSION 0'],
      ['CF.INSERT full ITEMS <f#>', 1100],
    ],
    run: ['CF.INSERT full ITEMS <e#>', 40_000],
  },
  'CF.MEXISTS of 40,000 in 300 sub-filters': {
    fill: [['CF.RESERVE grown 64 EXPANSION 1'], ['CF.INSERT grown ITEMS <f#>', 17_000]],
    run: ['CF.MEXISTS grown <e#>', 40_000],
  },
  'CF.DEL that compacts 128 MB': {
    fill: [['CF.RESERVE sparse 4096 EXPANSION 32768'], ['CF.INSERT sparse ITEMS <a>', 6]],
    run: ['CF.DEL sparse a'],
  },
  'BF.MEXISTS of 100,000 in 250 layers': {
    fill: [['BF.RESERVE layered 0.01 40 EXPANSION 1'], ['BF.MADD layered <f#>', 10_000]],
    run: ['BF.MEXISTS layered <e#>', 100_000],
  },
  'TDIGEST.MERGE of 25 with 500,000 values': {
    fill: [['TDIGEST.CREATE digest COMPRESSION 100000'], ['TDIGEST.ADD digest <0.#>', 500_000]],
    run: ['TDIGEST.MERGE merged 25 <digest>', 25],
  },
  'TS.MADD of 10,000 with 1,000 rules': {
    fill: rules('ruled', 'avg 100'),
    run: ['TS.MADD <ruled #0 #>', 10_000],
  },
  'TS.MADD of 1,000 late ones with 1,000 rules': { run: ['TS.MADD <ruled #1 #>', 1000] },
  'VSIM of 5,000 with a FILTER of 80 KB, in a pipeline': {
    fill: [['<VADD vectors VALUES 3 # 1000 -9 e# SETATTR {"n":#};>', 5000]],
    run: ['VSIM vectors ELE e1 FILTER $FILTER; VCARD vectors'],
  },
  'ARGREP of 10,000 with 1,000 optional bytes': {
    fill: [['ARINSERT cells <#.5>', 100_000]],
    run: ['ARGREP cells 1 10000 RE (.?.?.?.?){250}x'],
  },
  'AROP SUM of 100,000 fractions': { run: ['AROP cells 0 100000 SUM'] },
};

export interface Paused {
  readonly tookMs: number;
  readonly longestPingMs: number;
  readonly errors: readonly string[];
}

const commandsOf = ([line, times = 1]: Line): Command[] => expand(line, times, VARIABLES);

/** Runs the case at `port`, while a client sends PING to each of the `ports`. */
export async function besidePings(
  ports: readonly number[],
  port: number,
  { fill = [], run }: Case,
): Promise<Paused> {
  const errors: string[] = [];
  const client = await RawClient.open(port);
  const pingers = await Promise.all(ports.map((one) => RespClient.open('127.0.0.1', one)));
  const requestOf = (commands: readonly Command[]): Buffer[] => [
    Buffer.from([...commands, ['PING', END]].map(encode).join(''), 'latin1'),
  ];
  await client.exchange(requestOf(fill.flatMap(commandsOf)), untilEnd(errors));
  const request = requestOf(commandsOf(run));
  await pause(AFTERMATH_MS);
  let [isOn, longestPingMs] = [true, 0];
  const loops = pingers.map(async (pinger) => {
    for (; isOn; await pause(PING_EVERY_MS)) {
      const sent = performance.now();
      await pinger.command('PING');
      longestPingMs = Math.max(longestPingMs, performance.now() - sent);
    }
    pinger.close();
  });
  const began = performance.now();
  await client.exchange(request, untilEnd(errors));
  const tookMs = performance.now() - began;
  client.close();
  await pause(AFTERMATH_MS);
  isOn = false;
  await Promise.all(loops);
  return { tookMs, longestPingMs, errors };
}
