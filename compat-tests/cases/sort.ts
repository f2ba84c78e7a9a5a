import type { Cases } from './script.js';

/** SORT. Keys are in one slot. */
export const sortCases: Cases = {
  'sort: numbers and texts': `
    RPUSH k 3 1 10 2 -5 1.5 7 1e1
    SORT k
    SORT k DESC
    SORT k ALPHA
    SORT k ALPHA DESC
    SORT k LIMIT 1 3
    SORT k LIMIT -1 2
    SORT k LIMIT 2 -1 DESC
    SORT k LIMIT 100 2
    SORT k LIMIT 1 0
    SORT k LIMIT x 1
    SORT k LIMIT 1
    SORT k FOO
    SORT k ASC DESC ASC
    SORT_RO k
    SORT_RO k STORE {k}2
    RPUSH k abc
    SORT k
    SORT k ALPHA LIMIT 0 1000
    SORT {k}no
    SORT {k}no BY w* GET x
    SADD {k}s 3 1 2
    SORT {k}s DESC
    SADD {k}s 12
    SORT {k}s BY nosort
    SORT {k}s BY nosort DESC LIMIT 1 2
    ZADD {k}z 1 c 2 a 3 b
    SORT {k}z
    SORT {k}z ALPHA
    SORT {k}z BY nosort
    SORT {k}z BY nosort DESC LIMIT 0 2
    SORT {k}z BY nosort LIMIT 1 5
    HSET {k}h a 1
    SORT {k}h
    SORT {k}h FOO
    SET {k}t x
    SORT {k}t`,
  'sort: by other keys, and what belongs to them': `
    RPUSH k 1 2 3 4
    MSET w_{k}1 30 w_{k}2 10 w_{k}3 20
    MSET w_{k}_1 30 w_{k}_2 10 w_{k}_3 20 n_{k}_1 one n_{k}_2 two n_{k}_3 three
    HSET o_{k}_1 w 5 n eins
    HSET o_{k}_2 w 9
    SORT k BY w_{k}_*
    SORT k BY w_{k}_* DESC GET n_{k}_* GET # GET o_{k}_*->n
    SORT k BY o_{k}_*->w ALPHA GET #
    SORT k BY n_{k}_* ALPHA
    SORT k BY n_{k}_*
    SORT k BY w_{k}_* LIMIT 1 2 GET n_{k}_*
    SORT k BY nosort GET n_{k}_* GET n_{k} GET o_{k}_*-> GET o_{k}_*
    SORT k BY w_{k}_*->x GET #
    SORT k BY w_{k}_* GET n_{k}_* STORE {k}r
    LRANGE {k}r 0 -1
    SORT k BY w_{k}_* STORE k
    LRANGE k 0 -1
    SORT {k}no STORE k
    EXISTS k
    RPUSH k 1 2 3 4
    SORT k BY
    SORT k GET
    SORT k STORE
    SORT k LIMIT 0 0 STORE {k}r
    EXISTS {k}r
    MULTI
    SET w_{k}_1 0
    SORT k BY w_{k}_* GET n_{k}_*
    SORT k BY w_{k}_* STORE {k}r
    LPUSH k 5
    EXEC
    LRANGE {k}r 0 -1
    EVAL "return redis.call('sort', KEYS[1], 'by', 'w_{k}_*', 'get', 'n_{k}_*', 'get', '#')" 1 k
    EVAL "redis.call('sort', KEYS[1], 'by', 'w_{k}_*', 'store', KEYS[2]) return redis.call('lrange', KEYS[2], 0, -1)" 2 k {k}r
    COMMAND GETKEYS SORT a BY w_* LIMIT 0 store STORE b GET x STORE c
    COMMAND GETKEYSANDFLAGS SORT a STORE c
    COMMAND GETKEYS SORT_RO a BY b`,
};
