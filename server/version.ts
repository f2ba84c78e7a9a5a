import { createRequire } from 'node:module';

/** RingKV's version. It is defined only in package.json. */
export const VERSION: string = createRequire(import.meta.url)('ringkv/package.json').version;

/**
 * The Redis version that HELLO and INFO report. Clients choose features by it: redis-py and Jedis refuse
 * client-side caching below 7.4, although Redis has supported it since 6.0.
 */
export const REDIS_VERSION = '7.4.0';
