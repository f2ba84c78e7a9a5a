import { type WriterTable, writerId } from '../../storage/records/index.js';

/** In the first byte of a writer's incarnation: its versions are made by rounds of registers. */
const MARK = 0x80;

/** Where the incarnation stands in a writer's id. */
const INCARNATION_AT = 16;

/** The name under which the node of this writer makes serial versions. */
export function serialNameOf(id: string): string {
  const first = String.fromCharCode(id.charCodeAt(INCARNATION_AT) | MARK);
  return id.slice(0, INCARNATION_AT) + first + id.slice(INCARNATION_AT + 1);
}

/** The common name of a node (32 hex digits) under one start number; after 32,768 of them they begin anew. */
export function serialWriterId(nodeId: string, startNumber: number): string {
  return serialNameOf(writerId(nodeId, startNumber & 0x7fff));
}

export function isSerial(writers: WriterTable, writer: number): boolean {
  return (writers.id(writer).charCodeAt(INCARNATION_AT) & MARK) !== 0;
}
