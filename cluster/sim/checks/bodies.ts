import type { Entry } from '../../../storage/engine/engine.js';
import { bodyKey, parseDataKey } from '../../../storage/records/key-layout.js';
import { PageCache } from '../../../storage/records/page-cache.js';
import { PageFile } from '../../../storage/records/page-file.js';
import { PagedBody } from '../../../storage/records/paged-body.js';
import { decodeHead, headOf } from '../../../storage/values/body-head.js';
import { LargeElements } from '../../../storage/values/collections/large-elements.js';
import { scoreTreeOf } from '../../../storage/values/collections/score-order.js';
import { UnreadablePage } from '../../../storage/values/collections/tree-nodes.js';
import { PageWriter } from '../../../storage/values/pages/page-bytes.js';
import { CORRUPT, type Version } from '../../../storage/values/record.js';
import { liesByName, SORTED_SET } from '../../../storage/values/version-type.js';
import type { SimNode } from '../world/sim-node.js';
import type { Difference } from './replicas.js';

/** Says where the pages on a disk do not hold what a head tells, or will not once all marks are carried out. All nodes run. */
export function brokenBodies(nodes: readonly SimNode[]): Difference[] {
  return nodes.flatMap((node) => {
    const { store } = node.instance!;
    const { writers } = store;
    const rows = node.disk.allRows();
    const values = withoutMarked(rows);
    const engine = {
      getManyNow: (keys: readonly Buffer[]) => keys.map((key) => values.get(key.latin1Slice())),
    };
    const disk = {
      engine,
      cache: new PageCache(() => 0),
      writers,
      out: new PageWriter(writers),
      missing() {},
    };
    return node.disk.dataRows().flatMap(({ key, value }) => {
      const row = parseDataKey(key);
      const record = store.decodeRow(row, value);
      const head = record === null || record === CORRUPT ? undefined : headOf(record);
      if (head === undefined) return [];
      const { body } = decodeHead(head, writers);
      const isDropped = values.has(`g${bodyKey(row, body).latin1Slice()}`);
      const fault = isDropped ? 'is marked to be dropped' : faultOf(new PageFile(disk, row, body), head);
      return fault === undefined
        ? []
        : [{ key: row.key, text: `the body of ${row.key} on ${node.address} ${fault}` }];
    });
  });
}

/** Without the rows that a checkpoint has listed as freed. */
function withoutMarked(rows: readonly Entry[]): Map<string, Buffer> {
  const values = new Map(rows.map(({ key, value }) => [key.latin1Slice(), value]));
  for (const { key, value } of rows) {
    if (key[0] !== 'g'.charCodeAt(0)) continue;
    for (let at = 4; at < value.length; at += 6)
      values.delete(`${key.latin1Slice(1, 15)}\x80${value.latin1Slice(at, at + 6)}`);
  }
  return values;
}

function faultOf(file: PageFile, head: Version): string | undefined {
  const { engine, writers } = file.disk;
  const { pages, elements: size, checksum } = decodeHead(head, writers);
  const first = engine.getManyNow(PagedBody.rowsOf(pages!).map((row) => file.rowKey(row)));
  try {
    const elements = new PagedBody(file, liesByName(head.type)).open(pages!, first);
    if (elements === undefined) return 'lacks its root or its journal';
    const anew = LargeElements.of(elements, elements.areByName);
    if (anew.size !== size || anew.sum.checksum !== checksum)
      return 'holds other elements than its head tells';
    const [told, real] = [elements, anew].map((one) => one.signature(0, size, writers).join());
    if (told !== real) return 'has wrong signatures';
    if (head.type !== SORTED_SET) return undefined;
    const [stored, sorted] = [elements.scores, scoreTreeOf(anew.tree)].map((tree) =>
      Array.from(tree, ({ name, score }) => `${name} ${score}`).join(),
    );
    return stored === sorted ? undefined : 'has other members by score than by name';
  } catch (error) {
    if (error instanceof UnreadablePage) return 'lacks a page';
    throw error;
  }
}
