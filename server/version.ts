import { createRequire } from 'node:module';

/** RingKV's own version: package.json is the only place that has the number. */
export const VERSION: string = createRequire(import.meta.url)('ringkv/package.json').version;

/**
 * What HELLO and INFO say, for clients that choose by it what they send: redis-py and Jedis cache nothing
 * below 7.4, though all that they need for it has been there since 6.0.
 */
export const REDIS_VERSION = '7.4.0';
