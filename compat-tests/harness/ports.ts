import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/** Below those that the system gives to outgoing connections, and to servers that ask for port 0. */
const FIRST_PORT = 20_000;
const END_PORT = 32_768;
const BUS_PORT_OFFSET = 10_000;

/**
 * Ports of 127.0.0.1 that nobody listens on. They stay free for this process, also while a server on them is
 * down.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = randomInt(FIRST_PORT, END_PORT);
    if ((await reserve(port)) && (await mayListen(port))) ports.push(port);
  }
  return ports;
}

/** The first of so many free ports in a row, whose ports for the bus are free too: for `ringkv cluster`. */
export async function freeClusterPorts(count: number): Promise<number> {
  const isFree = async (port: number): Promise<boolean> => (await reserve(port)) && (await mayListen(port));
  for (;;) {
    const first = randomInt(FIRST_PORT, END_PORT - BUS_PORT_OFFSET - count);
    const ports = Array.from({ length: count }, (_, i) => [first + i, first + i + BUS_PORT_OFFSET]).flat();
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return first;
  }
}

/** Holds the UDP port of that number until this process ends, by which other tests know that it is taken. */
function reserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  return new Promise((resolve, reject) => {
    socket.once('error', (error) => socket.close(() => (isInUse(error) ? resolve(false) : reject(error))));
    socket.bind(port, '127.0.0.1', () => resolve(true));
  });
}

function mayListen(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve, reject) => {
    server.once('error', (error) => (isInUse(error) ? resolve(false) : reject(error)));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

function isInUse({ code }: NodeJS.ErrnoException): boolean {
  return code === 'EADDRINUSE';
}
