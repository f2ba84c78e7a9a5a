import type { Cases } from './script.js';

/** Corners of what Redis has since 7.2. Keys are in one slot. */
export const newestCases: Cases = {
  'scripts have a clock, and take what is there with commands that block': `
    EVAL "local t = os.clock() for i = 1, 1e6 do end return {type(t), os.clock() > t, type(os.execute)}" 1 k
    EVAL "return redis.call('BLPOP', KEYS[1], 0)" 1 k
    EVAL "return redis.call('BZPOPMIN', KEYS[1], 0)" 1 k
    EVAL "return redis.call('BRPOPLPUSH', KEYS[1], KEYS[2], 0)" 2 k {k}2
    RPUSH k a b
    EVAL "return redis.call('BLPOP', KEYS[1], 0)" 1 k
    EVAL "return redis.call('BLMOVE', KEYS[1], KEYS[2], 'LEFT', 'LEFT', 0)" 2 k {k}2
    LRANGE {k}2 0 -1`,
  'WAIT in scripts checks its arguments, and does not block': `
    EVAL "return type(redis.call('WAIT', 9, 0))" 1 k
    EVAL_RO "return type(redis.call('WAIT', 0, 0))" 0
    EVAL "return redis.pcall('WAIT', 0, -1)" 1 k`,
  'CLIENT KILL MAXAGE': `
    CLIENT KILL MAXAGE x
    CLIENT KILL MAXAGE 1.5
    CLIENT KILL MAXAGE 0
    CLIENT KILL MAXAGE -1
    CLIENT KILL maxage 9223372036854775807 SKIPME no
    CLIENT KILL MAXAGE 9223372036854775808
    CLIENT KILL TYPE normal MAXAGE`,
  'BITOP of the first key and the others': `
    MSET k abcde {k}2 Zz {k}3 0123456
    BITOP DIFF {k}to k {k}2 {k}3
    GET {k}to
    BITOP DIFF {k}to k {k}no
    GET {k}to
    BITOP diff1 {k}to k {k}2 {k}3
    GET {k}to
    BITOP diff1 {k}to k {k}no
    GET {k}to
    BITOP ANDOR {k}to k {k}2 {k}3
    GET {k}to
    BITOP ANDOR {k}to k {k}no
    GET {k}to
    BITOP ONE {k}to k {k}2 {k}3
    GET {k}to
    BITOP ONE {k}to k {k}no
    GET {k}to
    BITOP diff1 {k}to k
    BITOP ONE {k}to k`,
  'ZUNION and ZINTER count': `
    ZADD k 5 a inf b
    SADD {k}s a c
    ZUNION 2 k {k}s AGGREGATE COUNT WITHSCORES
    ZINTERSTORE {k}to 2 k {k}s WEIGHTS 2 0.5 AGGREGATE COUNT
    ZSCORE {k}to a`,
  'groups, and entries that are gone, have yet to come or are named twice': `
    XGROUP CREATE k g 0 MKSTREAM
    XADD k 1 f v
    XADD k 2 f v
    XADD k 3 f v
    XADD k 4 f v
    XCLAIM k g c 0 4 FORCE
    XREADGROUP GROUP g c COUNT 3 STREAMS k >
    XNACK k g SILENT IDS 2 4 4
    XNACK k g FAIL IDS 1 x RETRYCOUNT x
    XDEL k 1
    XDELEX k ACKED IDS 3 1 9 0-1
    XDELEX k DELREF IDS 1 1
    XACK k g 1
    XTRIM k DELREF MAXLEN ~ 2
    XCLAIM k g d 0 3 FORCE JUSTID
    XREADGROUP GROUP g c STREAMS k +
    XGROUP SETID k g +
    XINFO GROUPS k
    XGROUP SETID k g -
    XINFO GROUPS k`,
  'a group reads all its streams, also where it would wait': `
    XGROUP CREATE k g 0 MKSTREAM
    XGROUP CREATE {k}2 g 0 MKSTREAM
    XADD k 1 f v
    XADD {k}2 1 f v
    XREADGROUP GROUP g c BLOCK 9000 STREAMS k {k}2 > >
    XREADGROUP GROUP g c BLOCK 9000 STREAMS k {k}2 0 0
    XREAD BLOCK 9223372036854775807 STREAMS k $`,
  'who waits for a group hears of a flush': `
    XGROUP CREATE k g 0 MKSTREAM
    B& XREADGROUP GROUP g c BLOCK 9000 STREAMS k >
    FLUSHDB
    B: PING`,
  'HEXPIRE: times, conditions and where they stand': `
    SET {k}s v
    HSET k a 1 b 2 c 3
    HEXPIRE {k}s x FIELDS 1 a
    HEXPIRE {k}no x FOO FIELDS 1 a
    HEXPIRE {k}no -1 FIELDS 0 a
    HEXPIRE {k}no 10 NX FIELDS 2 a b
    HEXPIRE {k}no 10 FIELDS 2 a
    HEXPIRE {k}no 10 FIELDS 1 a b
    HEXPIRE {k}no 10 FIELDS x a
    HEXPIRE {k}no 10 FIELDS 2147483647 a
    HEXPIRE {k}no 10 FIELDS 2147483648 a
    HEXPIRE {k}no 10 NX NX FIELDS 1 a
    HEXPIRE {k}no 10 NX XX GT FIELDS
    HEXPIRE {k}no 10 NX GT LT XX
    HEXPIRE {k}no 10 NX FIELDS 1
    HEXPIRE {k}no 10 FIELDS 1 a XX NX
    HEXPIRE {k}no 10 FIELDS 1 a FIELDS 1 b
    HEXPIRE k 100 FIELDS 1 a NX
    HEXPIRE k 100 nx FIELDS 1 a
    HPEXPIREAT k 70368744177663 FIELDS 1 a
    HPEXPIREAT k 70368744177664 FIELDS 1 a
    HPEXPIRETIME k FIELDS 1 a
    HEXPIRE k 9223372036854775807 FIELDS 1 a
    HPEXPIREAT k 9999999999999 GT FIELDS 2 a b
    HPEXPIREAT k 9999999999999 LT FIELDS 2 a b
    HPEXPIREAT k 9999999999999 LT FIELDS 2 a b
    HPEXPIREAT k 1 GT FIELDS 2 a c
    HEXPIRE k 0 FIELDS 2 c c
    HGETALL k
    HTTL k FIELDS 3 a b
    HTTL k FOO 0 a
    HTTL k FIELDS 0 a
    HTTL {k}s FOO 0 a
    HPERSIST k FIELDS 4 a a c b
    HTTL k FIELDS 1 a`,
  'HSETEX with a past time changes a watched key': `
    WATCH k
    HSETEX k PXAT 1 FIELDS 1 a 1
    MULTI
    EXEC
    HSET k b 1
    WATCH k
    HSETEX k PXAT 1 FIELDS 1 a 1
    MULTI
    EXEC
    HGETALL k`,
  'HGETEX, HSETEX and HGETDEL: options in any order': `
    SET {k}s v
    HSET k a 1 b 2 c 3
    HGETEX k EX 100 FIELDS 2 a nofield
    HTTL k FIELDS 1 a
    HGETEX k PERSIST FIELDS 1 a
    HGETEX k PERSIST EX 10 FIELDS 1 a
    HGETEX k EX 10 EX 20 FIELDS 1 a
    HGETEX k FIELDS 1 a EX 100
    HGETEX k FIELDS 1 a EX
    HGETEX k FIELDS 1 a FIELDS 1 b
    HGETEX k EX 10 FIELDS
    HGETEX k EX 10 FIELDS 1
    HGETEX k KEEPTTL FIELDS 1 a
    HGETEX {k}s FOO FIELDS 1 a
    HGETEX k EX 0 FIELDS 2 a a
    HSETEX k FIELDS 2 a 1 a 2
    HSETEX k FIELDS 2 a 1
    HSETEX k FIELDS 1 a 1 b 2
    HSETEX k FIELDS 1 a 1 EX 100
    HSETEX k KEEPTTL FIELDS 1 a 1
    HTTL k FIELDS 1 a
    HSETEX k FNX FIELDS 2 a 1 z 1
    HSETEX k FNX FIELDS 1 z 1
    HSETEX k FXX FIELDS 2 a 1 zz 1
    HSETEX k FXX FXX FIELDS 1 a 1
    HSETEX {k}s FOO FIELDS 1 a 1
    HSETEX {k}no FXX FIELDS 1 a 1
    HSETEX {k}no PXAT 1 FIELDS 1 a 1
    EXISTS {k}no
    HGETDEL k FIELDS 2 b b
    HGETDEL k FIELDS 2 b
    HGETDEL {k}s FOO 2 b c
    HGETDEL k FIELDS 4 a c z nofield
    EXISTS k`,
  'what keeps the expiry of a field': `
    HSET k x 5 y 1
    HEXPIRE k 100 FIELDS 1 x
    OBJECT ENCODING k
    HINCRBY k x 1
    HINCRBYFLOAT k x 1.5
    HTTL k FIELDS 1 x
    COPY k {k}2
    RENAME {k}2 {k}3
    EXPIRE {k}3 1000
    HTTL {k}3 FIELDS 2 x y
    HSET k x 1
    HTTL k FIELDS 1 x
    HSCAN {k}3 0 NOVALUES MATCH x
    HSCAN {k}3 0 COUNT NOVALUES
    SSCAN {k}no 0 NOVALUES
    ZADD {k}z 1 a
    ZSCAN {k}z 0 NOVALUES`,
  'ranks with scores': `
    ZADD k 1 a 2.5 b
    ZRANK k b WITHSCORE
    ZREVRANK k b withscore
    ZRANK k c WITHSCORE
    ZRANK {k}no c WITHSCORE
    ZRANK k b WITHSCORES
    ZRANK k b WITHSCORE x`,
  'a group or stream that is gone ends the waiting': `
    XGROUP CREATE k g $ MKSTREAM
    B& XREADGROUP GROUP g c BLOCK 9000 STREAMS k >
    XGROUP DESTROY k g
    B: PING
    XGROUP CREATE k g $ MKSTREAM
    B& XREADGROUP GROUP g c BLOCK 9000 STREAMS k >
    DEL k
    B: PING
    XGROUP CREATE k g $ MKSTREAM
    B& XREADGROUP GROUP g c BLOCK 9000 STREAMS k >
    SET k v
    B: PING`,
  'XDELEX, XACKDEL and XNACK: what becomes of entries that groups wait for': `
    XGROUP CREATE k g 0 MKSTREAM
    XADD k 1 a b
    XADD k 2 a b
    XADD k 3 a b
    XADD k 4 a b
    XREADGROUP GROUP g c COUNT 2 STREAMS k >
    XDELEX k IDS 1 9
    XDELEX k ACKED IDS 2 1 3
    XACK k g 1
    XDELEX k ACKED IDS 2 1 3
    XDELEX k DELREF IDS 2 2 2
    XPENDING k g
    XDELEX k KEEPREF ACKED IDS 1 3
    XDELEX k FOO IDS 1 3
    XDELEX k IDS x 3
    XDELEX k IDS 0 3
    XDELEX k IDS 2 3
    XDELEX k IDS 1 3 4
    XDELEX k IDS 1 x
    XDELEX k IDS 1 3 KEEPREF
    XDELEX {k}no IDS 2 3 x
    XREADGROUP GROUP g c STREAMS k >
    XGROUP CREATE k h 0
    XACKDEL k g IDS 1 3
    XACKDEL k g IDS 1 3
    XACKDEL k g ACKED IDS 1 4
    XACKDEL k nog IDS 1 4
    XLEN k
    XADD k 5 a b
    XADD k 6 a b
    XREADGROUP GROUP g c STREAMS k >
    XREADGROUP GROUP h c STREAMS k >
    XACK k g 5
    XADD k ACKED MAXLEN 1 7 a b
    XLEN k
    XTRIM k MAXLEN 0 DELREF
    XPENDING k g
    XTRIM k DELREF MAXLEN 0 ACKED
    XADD k DELREF DELREF 8 a b
    XADD k DELREF 8 a b
    XREADGROUP GROUP g c STREAMS k >
    XADD k MAXLEN 0 DELREF 9 a b
    XINFO GROUPS k
    XNACK k g FAIL IDS 1 8
    XADD k 10 a b
    XREADGROUP GROUP g c STREAMS k >
    XNACK k g SILENT IDS 1 10
    XPENDING k g - + 5
    XNACK k g SILENT IDS 1 10
    XNACK k g FAIL IDS 1 10
    XPENDING k g - + 5
    XNACK k g FATAL IDS 1 10
    XPENDING k g - + 5
    XNACK k g FAIL IDS 1 10 RETRYCOUNT 3
    XNACK k g FAIL IDS 1 10 RETRYCOUNT -1
    XNACK k g FAIL IDS 1 10 FOO
    XNACK k g FAIL IDS 2 10
    XNACK k g FAIL IDS 0 10
    XNACK k g FAIL FOO 1 10
    XNACK k nog FAIL IDS 1 10
    XNACK {k}no g FAIL IDS 1 10
    XNACK {k}no g FOO IDS 1 x
    XNACK k g FAIL IDS 1 x
    XADD k 11 a b
    XNACK k g FAIL IDS 1 11
    XNACK k g FAIL IDS 1 11 FORCE
    XPENDING k g - + 5
    XNACK k g SILENT IDS 1 11 FORCE RETRYCOUNT 4
    XPENDING k g - + 5
    XINFO CONSUMERS k g
    XREADGROUP GROUP g c STREAMS k 0
    XREADGROUP GROUP g c STREAMS k >
    XAUTOCLAIM k g c 100000 0
    XCLAIM k g c 100000 10`,
  'entries without groups, and deleted ones that a group waits for': `
    XADD k 1 a b
    XADD k 2 a b
    XADD k 3 a b
    XDELEX k ACKED IDS 1 1
    XGROUP CREATE k g 0
    XREADGROUP GROUP g c STREAMS k >
    XACK k g 3
    XDEL k 2
    XACKDEL k g IDS 1 2
    XPENDING k g
    XADD k 4 a b
    XTRIM k ACKED MAXLEN 1
    XRANGE k - +
    XDELEX k
    XDELEX k IDS 1
    XACKDEL k g IDS 1 x`,
  'XREADGROUP with CLAIM': `
    XGROUP CREATE k g 0 MKSTREAM
    XADD k 1 a b
    XADD k 2 a b
    XREADGROUP GROUP g c CLAIM 0 STREAMS k >
    XREADGROUP GROUP g c CLAIM 1000000 BLOCK 10 STREAMS k >
    XADD k 3 a b
    XREADGROUP GROUP g d CLAIM 0 COUNT 3 BLOCK 9000 STREAMS k >
    XNACK k g FAIL IDS 1 2
    XREADGROUP GROUP g c CLAIM 1000000 STREAMS k >
    XPENDING k g
    XREADGROUP GROUP g c CLAIM 0 STREAMS k 0
    XREADGROUP GROUP g c CLAIM x STREAMS k >
    XREADGROUP GROUP g c CLAIM -1 STREAMS k >
    XREAD CLAIM 1 STREAMS k 0`,
  'XADD: entries that are sent again': `
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 1 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 1 * a 2
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 2 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP q 1 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k MAXLEN 100 IDMP p 1 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMPAUTO p * a 1 b 2
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMPAUTO p * b 2 a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMPAUTO p * b 2
    XCFGSET k IDMP-MAXSIZE 2
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 1 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 2 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 3 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 3 * a 1
    EVAL "redis.call('XADD', KEYS[1], unpack(ARGV)) return redis.call('XLEN', KEYS[1])" 1 k IDMP p 1 * a 1
    XINFO STREAM {k}no
    XADD k IDMP p i 1-1 a 1
    XADD k IDMP p i 5-* a 1
    XADD k IDMP p i LIMIT 5 1-1 a 1
    XADD k IDMP p i MAXLEN 5 LIMIT 5 1-1 a 1
    XADD k IDMP p i * a
    XADD k IDMP "" i * a 1
    XADD k IDMP p "" * a 1
    XADD k IDMPAUTO "" * a 1
    XADD k IDMP p i IDMP p j * a 1
    XADD k IDMP "" i IDMPAUTO p * a 1
    XADD k IDMPAUTO p IDMP "" "" * a 1
    XADD k IDMP p i foo a 1
    XCFGSET k IDMP-DURATION
    XCFGSET k IDMP-DURATION x
    XCFGSET k IDMP-DURATION 10 IDMP-DURATION 10
    XCFGSET k IDMP-DURATION 10 IDMP-DURATION 0
    XCFGSET k IDMP-DURATION 0 IDMP-DURATION 0
    XCFGSET k IDMP-DURATION 0 FOO
    XCFGSET k IDMP-MAXSIZE 10 IDMP-MAXSIZE 20
    XCFGSET k FOO 10
    XCFGSET k FOO
    XCFGSET
    XCFGSET k
    XCFGSET k IDMP-DURATION 86401
    XCFGSET k IDMP-DURATION -1
    XCFGSET k IDMP-MAXSIZE 10001
    XCFGSET k IDMP-DURATION 100
    XCFGSET k IDMP-MAXSIZE 2
    XADD {k}2 1-1 a b
    XIDMPRECORD {k}2 w 1 1-1
    XIDMPRECORD {k}2 w
    XIDMPRECORD {k}2 w 1 foo
    XIDMPRECORD {k}2 w 1 1-1
    XIDMPRECORD {k}2 w 1 1-1`,
};
