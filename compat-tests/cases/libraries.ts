import type { Cases } from './script.js';

/**
 * What well-known libraries send with their defaults: keys of several slots in one step. A sharded cluster
 * refuses it.
 */
export const libraryCases: Cases = {
  'a queue pushes to two lists in one script (Bull, Laravel, node-resque)': `
    EVAL "redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('RPUSH', KEYS[2], 1)" 2 jobs:ready jobs:signal first
    B: LRANGE jobs:ready 0 -1
    B: LRANGE jobs:signal 0 -1`,
  'a lock is taken with one key and released with two (python-redis-lock)': `
    SET held:report me NX
    B: SET held:report you NX
    EVAL "redis.call('LPUSH', KEYS[2], 1) return redis.call('DEL', KEYS[1])" 2 held:report wake:report
    B: SET held:report you NX`,
  'a script finds keys by a pattern and deletes them (WordPress)': `
    MSET site:a 1 site:b 2 site:c 3 site:d 4
    EVAL "local at, n = 0, 0 repeat local page = redis.call('SCAN', at, 'MATCH', 'site:*') at = tonumber(page[1]) for i = 1, #page[2] do n = n + redis.call('DEL', page[2][i]) end until at == 0 return n" 0
    B: EXISTS site:a site:b site:c site:d`,
  'a script in a transaction reads an undeclared key of the script before it (BullMQ flows)': `
    MULTI
    EVAL "return redis.call('HSET', KEYS[1], 'role', 'parent')" 1 {p}job
    EVAL "if redis.call('EXISTS', ARGV[1]) == 0 then return -1 end return redis.call('HSET', KEYS[1], 'role', 'child')" 1 {c}job {p}job
    EXEC
    B: EXISTS {p}job
    B: EXISTS {c}job`,
  'a transaction watches one key and writes two (arq)': `
    WATCH task:1
    MULTI
    SET task:1 body
    ZADD tasks 1 task:1
    EXEC
    B: ZCARD tasks`,
  'a script formats times in milliseconds (rate limiters)': `
    EVAL "return string.format('%d', 1798259507000)" 0
    EVAL "return string.format('%x', 1798259507000)" 0
    EVAL "return tostring(tonumber('1a2b3c4d5e', 16))" 0
    EVAL "return string.sub('hello', 1, 2^31)" 0
    EVAL "redis.call('SET', KEYS[1], 'v') redis.call('PEXPIREAT', KEYS[1], string.format('%d', redis.call('TIME')[1] * 1000 + 60000)) return redis.call('EXISTS', KEYS[1])" 1 lease`,
};
