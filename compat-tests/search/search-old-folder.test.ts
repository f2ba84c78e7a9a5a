// `indexes.json.gz` is the data folder of a single node of 0.25.0, with an index of hashes, its alias, and an
// index of JSON documents. The replies below are those of that release.
import { expect, it, onTestFinished } from 'vitest';
import { unpackFolder } from '../../server/process/packed-folder.test-support.js';
import { freePorts } from '../harness/ports.js';
import { parseReply } from '../harness/replies.js';
import { RingNode, temporaryFolder } from '../harness/servers.js';

const REPLIES: Record<string, string> = {
  'FT.SEARCH h * SORTBY n NOCONTENT': '3,h:2,h:1,h:3',
  'FT.SEARCH alias run SORTBY n NOCONTENT': '2,h:2,h:1',
  'FT.SEARCH h %gardan% NOCONTENT': '1,h:3',
  'FT.SEARCH h @geoshape:round NOCONTENT': '1,h:1',
  'FT.SEARCH h @c:{red} NOCONTENT': '2,h:2,h:1',
  'FT.SEARCH h @n:[2,5] NOCONTENT': '1,h:1',
  'FT.SEARCH h * GEOFILTER g 2 48 9 km NOCONTENT': '1,h:2',
  'FT.SEARCH h ismissing(@n) DIALECT 2 NOCONTENT': '1,h:3',
  'FT.SEARCH j @c:{a} NOCONTENT': '1,j:1',
  'FT.SEARCH j *=>[KNN,1,@v,$v] PARAMS 2 v ab DIALECT 2 NOCONTENT': '1,j:2',
  'FT.AGGREGATE h @c:{red} GROUPBY 0 REDUCE SUM 1 @n AS sum': '1,sum,4',
  'HSET h:1 c green': '0',
  'DEL h:2': '1',
  'FT.SEARCH h @c:{red} LIMIT 0 0': '0',
  'FT.SEARCH h @c:{green} NOCONTENT': '1,h:1',
  'FT.SEARCH h * LIMIT 0 0': '2',
};

it('the indexes in a folder of 0.25.0 answer, and follow further writes', async () => {
  const folder = temporaryFolder();
  unpackFolder('indexes', folder.path);
  const [port, bus] = await freePorts(2);
  const node = new RingNode(port, folder.path, { 'bus-port': String(bus) });
  onTestFinished(async () => {
    await node.process.stop('SIGKILL');
    folder.remove();
  });
  await node.start();
  await node.serves();
  for (const [line, reply] of Object.entries(REPLIES))
    expect(String(parseReply(await node.command(...line.split(' ')))), line).toBe(reply);
});
