import { MessageChannel, type MessagePort } from 'node:worker_threads';

let nowhere: MessagePort | undefined;

/**
 * Frees buffers at once, without the garbage collector, by transferring them to a closed port. All views of
 * them become empty.
 */
export function freeMemory(memory: ArrayBuffer[]): void {
  if (memory.length === 0) return;
  if (nowhere === undefined) {
    nowhere = new MessageChannel().port1;
    nowhere.close();
  }
  nowhere.postMessage(null, memory);
}
