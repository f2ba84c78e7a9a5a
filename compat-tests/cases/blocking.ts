import type { Cases } from './script.js';

/**
 * Commands that wait. `B: PING` is answered when the second client is not blocked any more. Keys are in one
 * slot.
 */
export const blockingCases: Cases = {
  'elements that are there': `
    RPUSH k 1 2 3 4 5 6 7
    BLPOP {k}no k 0
    BRPOP k {k}no 0
    BLMOVE k {k}2 LEFT RIGHT 0
    BLMOVE k k RIGHT LEFT 0
    BRPOPLPUSH k {k}2 0
    BLMPOP 0 2 {k}no k LEFT COUNT 2
    LRANGE k 0 -1
    LRANGE {k}2 0 -1
    ZADD {k}z 1 a 2.5 b 3 c 4 d
    BZPOPMIN {k}no {k}z 0
    BZPOPMAX {k}z 0
    BZMPOP 0 1 {k}z MAX COUNT 5
    EXISTS {k}z`,
  'bad arguments, and wrong types': `
    SET k v
    BLPOP k x
    BLPOP k -1
    BLPOP k nan
    BLPOP k " 1"
    BLPOP k ""
    BLPOP k 1
    BLPOP {k}no k 1
    BLPOP k
    BZPOPMIN k 0x1
    BLMOVE k {k}2 LEFT X 0
    BLMOVE k {k}2 X LEFT x
    BLMOVE k {k}2 LEFT LEFT x
    BLMOVE k {k}2 LEFT LEFT 1
    RPUSH {k}l 1
    BLMOVE {k}l k LEFT LEFT 1
    BRPOPLPUSH {k}l k x
    BLMPOP x 0 k LEFT
    BLMPOP x 1 k LEFT
    BLMPOP 0 1 k X
    BLMPOP 0 3 k LEFT
    BLMPOP 0 1 {k}l LEFT COUNT 0
    BZMPOP 0 1 {k}l MIN
    LRANGE {k}l 0 -1`,
  'nothing comes in time': `
    BLPOP k 0.01
    BLMOVE k {k}2 LEFT RIGHT 0.01
    BRPOPLPUSH k {k}2 0.001
    BLMPOP 0.01 1 k LEFT
    BZPOPMAX k {k}2 0.01
    BZMPOP 0.01 1 k MIN`,
  'in a transaction nobody waits': `
    RPUSH k 1
    MULTI
    BLPOP k 0
    BLPOP k 0
    BLMOVE k {k}2 LEFT RIGHT 0
    BRPOPLPUSH k {k}2 0
    BLMPOP 0 1 k LEFT
    BZPOPMIN k 0
    BZMPOP 0 1 k MAX
    BLPOP k x
    EXEC`,
  'whatever writes an element ends the waiting': `
    B& BLPOP k 9
    RPUSH k 1 2 3
    B: PING
    LRANGE k 0 -1
    B& BRPOP {k}2 9
    RENAME k {k}2
    B: PING
    B& BLMOVE k {k}3 LEFT RIGHT 9
    COPY {k}2 k
    B: PING
    LRANGE {k}3 0 -1
    B& BLPOP k 9
    MULTI
    LPUSH k a
    LPUSH k b
    EXEC
    B: PING
    B& BLMPOP 9 2 {k}4 {k}5 RIGHT COUNT 2
    LMOVE {k}2 {k}5 LEFT LEFT
    B: PING
    B& BZPOPMIN {k}z 9
    ZADD {k}z 2 b 1 a
    B: PING
    B& BZMPOP 9 1 {k}y MAX COUNT 9
    ZUNIONSTORE {k}y 1 {k}z
    B: PING
    EXISTS {k}y`,
  'what is taken away again, or is of another type, does not': `
    B& BLPOP k {k}2 9
    MULTI
    RPUSH k 1
    LPOP k
    EXEC
    SET k text
    ZADD {k}2 1 a
    DEL k {k}2
    RPUSH {k}2 there
    B: PING
    B& BLMOVE k {k}s LEFT RIGHT 9
    SET {k}s text
    RPUSH k 1
    B: PING
    LRANGE k 0 -1`,
  'commands behind a blocked one wait': `
    B& BLPOP k 9
    SET {k}s 1
    RPUSH k x
    B: GET {k}s
    CLIENT UNBLOCK 123456789
    CLIENT UNBLOCK x
    CLIENT UNBLOCK 1 X
    CLIENT UNBLOCK 1 ERROR X`,
};
