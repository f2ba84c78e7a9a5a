import { INCARNATION_AT, SERIAL_FLAG, writerId } from '../../storage/values/index.js';

/** Converts a writer id to its serial form, which marks versions written through Paxos. */
export function serialNameOf(id: string): string {
  const first = String.fromCharCode(id.charCodeAt(INCARNATION_AT) | SERIAL_FLAG);
  return id.slice(0, INCARNATION_AT) + first + id.slice(INCARNATION_AT + 1);
}

/**
 * The serial writer id that a node uses by default during one run. `nodeId` is 32 hex digits. The ids repeat
 * after 32,768 starts.
 */
export function serialWriterId(nodeId: string, startNumber: number): string {
  return serialNameOf(writerId(nodeId, startNumber & 0x7fff));
}
