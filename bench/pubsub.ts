import type { Socket } from 'node:net';
import { cpuSeconds, type Figures } from './measure.js';
import { open } from './socket.js';
import type { System } from './systems.js';

const SUBSCRIBERS = 100;
/** Messages that are published and not answered yet, at most. */
const UNANSWERED = 50;
const TEXT_BYTES = 100;
const ANSWER = `:${SUBSCRIBERS}\r\n`;
const PUBLISH = `*3\r\n$7\r\nPUBLISH\r\n$4\r\nnews\r\n$${TEXT_BYTES}\r\n${'x'.repeat(TEXT_BYTES)}\r\n`;
const SUBSCRIBE = '*2\r\n$9\r\nSUBSCRIBE\r\n$4\r\nnews\r\n';
const SUBSCRIBED_BYTES = '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n'.length;
const MESSAGE_BYTES = '*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$100\r\n\r\n'.length + TEXT_BYTES;

/**
 * One publisher, and subscribers spread over the nodes. Times are from sending a message to its arrival at
 * one subscriber of the last node.
 */
export async function measurePubSub({ host, ports, pids }: System, messages: number): Promise<Figures> {
  const sentAt: number[] = [];
  const times: number[] = [];
  const subscribers = await Promise.all(
    Array.from({ length: SUBSCRIBERS }, (_, i) => open(ports[i % ports.length], host)),
  );
  const received = subscribers.map((socket, i) => {
    const isTimed = i === ports.length - 1;
    return bytesFrom(socket, SUBSCRIBED_BYTES + messages * MESSAGE_BYTES, (bytes) => {
      const count = Math.floor((bytes - SUBSCRIBED_BYTES) / MESSAGE_BYTES);
      while (isTimed && times.length < count) times.push(performance.now() - sentAt[times.length]);
    });
  });
  await Promise.all(subscribers.map((socket) => answered(socket)));
  const publisher = await open(ports[0], host);
  const cpu = cpuSeconds(pids);
  const began = performance.now();
  const publish = (upTo: number): void => {
    const count = Math.min(upTo, messages) - sentAt.length;
    for (let i = 0; i < count; i++) sentAt.push(performance.now());
    if (count > 0) publisher.write(PUBLISH.repeat(count));
  };
  const answers = bytesFrom(publisher, messages * ANSWER.length, (bytes) =>
    publish(Math.floor(bytes / ANSWER.length) + UNANSWERED),
  );
  publish(UNANSWERED);
  await Promise.all([answers, ...received]);
  const seconds = (performance.now() - began) / 1000;
  for (const socket of [publisher, ...subscribers]) socket.destroy();
  times.sort((a, b) => a - b);
  return {
    throughput: messages / seconds,
    p50: times[times.length >> 1],
    p99: times[Math.floor(times.length * 0.99)],
    cpu: ((cpuSeconds(pids) - cpu) * 1e6) / messages,
  };
}

function answered(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    socket.once('data', () => resolve());
    socket.write(SUBSCRIBE);
  });
}

/** Resolves when so many have come. */
function bytesFrom(socket: Socket, all: number, look: (soFar: number) => void): Promise<void> {
  let bytes = 0;
  return new Promise((resolve, reject) => {
    socket.on('close', () => reject(new Error(`the connection ended after ${bytes} of ${all} bytes`)));
    socket.on('data', (chunk) => {
      bytes += chunk.length;
      look(bytes);
      if (bytes >= all) resolve();
    });
  });
}
