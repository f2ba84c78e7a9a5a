import type { Scene } from '../tracking/scenes.js';

/** Publish and subscribe as Redis does it. On a cluster `a` and `b` are connected to different nodes. */
export const pubsubScenes: readonly Scene[] = [
  {
    what: 'channels and patterns, and what a subscriber of RESP2 may do',
    lines: `
a> SUBSCRIBE x y x
b> PUBLISH x hi ; PUBLISH nosuch hi
a> PSUBSCRIBE x*
b> PUBLISH x hi ; PUBLISH xx hi ; PUBLISH y (empty)
a> GET k ; PUBLISH x 1 ; MULTI ; CLIENT ID ; NOSUCH ; SUBSCRIBE
a> PING ; PING hey ; PING a b
b> PUBSUB CHANNELS x* ; PUBSUB NUMSUB ; PUBSUB NUMSUB x y z ; PUBSUB NUMPAT
a> UNSUBSCRIBE nosuch ; UNSUBSCRIBE y ; UNSUBSCRIBE ; UNSUBSCRIBE
a> PUNSUBSCRIBE nosuch ; PUNSUBSCRIBE ; PUNSUBSCRIBE
b> PUBLISH x gone ; PUBSUB CHANNELS ; PUBSUB NUMPAT
a> GET k
a> SUBSCRIBE x ; RESET ; GET k
b> PUBLISH x gone
a> SUBSCRIBE x ; EXEC ; QUIT
b> PUBLISH x gone`,
  },
  {
    what: 'shard channels',
    lines: `
a> SSUBSCRIBE s
a> SUBSCRIBE s
b> SPUBLISH s 1 ; PUBLISH s 2 ; SPUBLISH t 3
b> PUBSUB SHARDCHANNELS ; PUBSUB SHARDNUMSUB s t ; PUBSUB SHARDCHANNELS nosuch
a> GET k
a> UNSUBSCRIBE
a> GET k
a> SUNSUBSCRIBE nosuch ; SUNSUBSCRIBE ; SUNSUBSCRIBE
a> GET k
a> MULTI ; SSUBSCRIBE s ; SUNSUBSCRIBE ; EXEC`,
  },
  {
    what: 'pushes of RESP3, beside other commands',
    lines: `
a> HELLO 3
a> SUBSCRIBE x ; GET k ; PING ; PING hi
b> PUBLISH x hi
a> PSUBSCRIBE x* ; SSUBSCRIBE x ; SET k 1
b> PUBLISH x hi ; SPUBLISH x hi
a> MULTI ; SUBSCRIBE q ; GET k ; UNSUBSCRIBE q ; EXEC
a> CLIENT REPLY OFF ; SUBSCRIBE z
b> PUBLISH z seen
a> CLIENT REPLY ON
a> UNSUBSCRIBE x z ; UNSUBSCRIBE ; PUNSUBSCRIBE ; SUNSUBSCRIBE
a> SUBSCRIBE x ; HELLO 2 ; GET k`,
  },
  {
    what: 'publishes in a transaction once it is executed',
    lines: `
a> SUBSCRIBE x
b> MULTI
b> PUBLISH x 1 ; SET k 1 ; PUBLISH x 2
b> EXEC
b> MULTI ; PUBLISH x 3 ; DISCARD
b> WATCH k ; SET k 2 ; MULTI ; PUBLISH x 4 ; EXEC
b> MULTI ; SUBSCRIBE y ; EXEC
b> MULTI`,
  },
  {
    what: 'keyspace notifications',
    lines: `
s> PSUBSCRIBE __key*__:*
b> CONFIG SET notify-keyspace-events gx$lshzxeKEt
a> SET k 1 ; SET k 2 EX 100 ; SET k 3 KEEPTTL ; SET k 4 NX ; SETEX k 100 1 ; GETSET k 1 ; GETDEL k ; DEL k
a> SET k 1 ; INCR k ; DECRBY k 2 ; INCRBYFLOAT k 1.5 ; APPEND k x ; SETRANGE k 1 y ; SETBIT k 1 1 ; GETEX k EX 9
a> EXPIRE k 100 ; PERSIST k ; PERSIST k ; EXPIRE k -1 ; EXPIRE k 1 ; GET k
a> HSET h f v g w ; HSETNX h f v ; HINCRBY h n 1 ; HINCRBYFLOAT h n 1.5 ; HDEL h nosuch ; HDEL h f ; HDEL h g n
a> RPUSH l a b c ; LPUSHX l d ; LINSERT l BEFORE a x ; LSET l 0 z ; LREM l 0 a ; LPOP l
a> LTRIM l 0 99
a> RPOP l 9
a> RPUSH {l-}1 a b ; LMOVE {l-}1 {l-}2 LEFT RIGHT ; RPOPLPUSH {l-}1 {l-}2 ; LMPOP 1 {l-}2 LEFT COUNT 9 ; LTRIM l x 1
a> SADD t a b ; SADD t a ; SREM t a ; SPOP t ; SADD {t-} a ; SMOVE {t-} {t-}u a ; SUNIONSTORE {t-}v {t-}u
a> SINTERSTORE {t-}v {t-}u nosuch{t-} ; DEL {t-}u {t-}v ; DEL {t-}u
a> ZADD z 1 a 2 b 3 c 4 d ; ZADD z 1 a ; ZINCRBY z 1 a ; ZADD z INCR 1 a ; ZREM z a ; ZPOPMIN z ; ZPOPMAX z
a> ZREMRANGEBYSCORE z 0 100 ; ZADD {z-} 1 a ; ZRANGESTORE {z-}2 {z-} 0 -1 ; ZDIFFSTORE {z-}2 {z-} {z-}
a> GEOADD {g-} 1 1 a 1 2 b ; GEOADD {g-} 1 1 a ; GEORADIUS {g-} 1 1 9 m STORE {g-}2 ; GEORADIUS {g-} 9 9 9 m STORE {g-}2
a> GEOSEARCHSTORE {g-}3 {g-} FROMMEMBER a BYRADIUS 9 m ; GEORADIUSBYMEMBER {g-} a 9 m ; GEORADIUSBYMEMBER {g-} a 9 m STOREDIST {g-}
a> GEOSEARCHSTORE {g-} {g-} FROMLONLAT 9 9 BYRADIUS 9 m ; ZRANGESTORE {z-}2 {z-}2 0 -1 ; DEL {z-} {z-}2 {z-} ; SADD {t-} a ; SINTERSTORE {t-} {t-} {t-}0 ; MSET m 1 m 2
a> PFADD {p-} a ; PFADD {p-} a ; PFMERGE {p-}2 {p-} ; PFMERGE {p-} {p-} {p-}
a> RPUSH {s-} 2 1 ; SORT {s-} ; SORT {s-} STORE {s-}2 ; SORT {s-} STORE {s-} ; SORT {s-}0 STORE {s-}2
a> SET {r-} 1 ; RENAME {r-} {r-}2 ; COPY {r-}2 {r-}3 ; MSET m 1 ; MULTI ; SET m 2 ; PUBLISH x 1 ; INCR m ; EXEC
b> CONFIG SET notify-keyspace-events EgnK
a> SET {n-} 1 ; RENAME {n-} {n-}2 ; SET {n-} 1 ; RENAME {n-} {n-}2 ; COPY {n-}2 {n-}3 ; COPY {n-}2 {n-}3 REPLACE ; MOVE {n-}2 1 ; DEL {n-}3
b> CONFIG SET notify-keyspace-events Elm
a> SET k 1 ; RPUSH l a ; DEL k l
a> GET nosuch
b> CONFIG SET notify-keyspace-events Q
b> CONFIG GET notify-keyspace-events
b> CONFIG SET notify-keyspace-events (empty)
a> SET k 1`,
  },
  {
    what: 'keyspace notifications of commands that may wait or count their keys, and of scripts',
    lines: `
s> PSUBSCRIBE *
b> CONFIG SET notify-keyspace-events EA
a> RPUSH {l-} 1 2 3 4 5 ; BLPOP {l-} 0 ; BRPOP {l-} 0 ; BLMOVE {l-} {l-}2 LEFT RIGHT 0 ; BRPOPLPUSH {l-} {l-}2 0
a> BLMPOP 0 2 {l-}no {l-} LEFT ; ZADD z 1 a 2 b 3 c ; BZPOPMIN z 0 ; BZPOPMAX z 0 ; BZMPOP 0 1 z MAX ; DEL {l-}2
a> ZADD {z-} 1 a ; ZUNIONSTORE {z-}u 1 {z-} ; ZINTERSTORE {z-}u 2 {z-} {z-}u ; ZDIFFSTORE {z-}d 1 {z-}
a> ZDIFFSTORE {z-}d 2 {z-} {z-}u ; DEL {z-} {z-}u
a> EVAL redis.call('set',KEYS[1],1)redis.call('publish','between',1)redis.call('del',KEYS[1]) 1 k
b> CONFIG SET notify-keyspace-events (empty)`,
  },
  {
    what: 'keyspace notifications of streams',
    lines: `
s> PSUBSCRIBE __key*__:*
b> CONFIG SET notify-keyspace-events KEtgn
a> XADD x 1-1 a b ; XADD x MAXLEN 1 2-1 a b ; XADD x MAXLEN 5 3-1 a b ; XADD {x-}no NOMKSTREAM 1-1 a b ; XADD x 1-1 a b
a> XDEL x 2-1 2-1 ; XDEL x 2-1 ; XTRIM x MAXLEN 5 ; XTRIM x MAXLEN 0 ; XSETID x 9-1 ; XADD x MAXLEN 0 10-1 a b
a> XGROUP CREATE x g 0 ; XGROUP CREATE x g 0 ; XGROUP CREATE {x-} g $ MKSTREAM ; XGROUP SETID x g 0 ; XGROUP CREATECONSUMER x g c ; XGROUP CREATECONSUMER x g c
a> XADD x 11-1 a b ; XADD x 12-1 a b ; XADD x 13-1 a b ; XREADGROUP GROUP g c STREAMS x 0 ; XREADGROUP GROUP g c COUNT 1 STREAMS x >
a> XREADGROUP GROUP g d COUNT 1 STREAMS x > ; XREADGROUP GROUP g f NOACK STREAMS x > ; XREADGROUP GROUP g h STREAMS x 0
a> XCLAIM x g i 0 11-1 JUSTID ; XCLAIM x g i 0 12-1 JUSTID ; XAUTOCLAIM x g k 0 0 JUSTID ; XAUTOCLAIM x g k 0 0 JUSTID
a> XACK x g 11-1 ; XACK x g 11-1 ; XGROUP DELCONSUMER x g c ; XGROUP DELCONSUMER x g c ; XGROUP DESTROY x g ; XGROUP DESTROY x g
a> COPY x {x-}2 ; RENAME x {x-}3 ; EXPIRE {x-}3 100 ; DEL {x-}2 {x-}3
a> MULTI ; XADD x 1-1 a b ; XGROUP CREATE x g 0 ; XREADGROUP GROUP g c STREAMS x > ; XACK x g 1-1 ; EXEC
b> CONFIG SET notify-keyspace-events (empty)`,
  },
  {
    what: 'wrong arguments',
    lines: `
a> PUBLISH x ; SPUBLISH x ; SUBSCRIBE ; PSUBSCRIBE ; SSUBSCRIBE ; PUBSUB ; PUBSUB NOSUCH
a> PUBSUB NUMPAT x ; PUBSUB CHANNELS a b ; PUBSUB SHARDCHANNELS a b ; PUBSUB HELP
a> COMMAND GETKEYS SSUBSCRIBE a ; COMMAND GETKEYS SPUBLISH a b`,
  },
];

/** The newest Redis judges these. */
export const newestStreamEvents: Scene = {
  what: 'keyspace notifications of entries that are acknowledged and deleted',
  lines: `
s> PSUBSCRIBE __key*__:*
b> CONFIG SET notify-keyspace-events KEtgn
a> XADD x 1-1 a b ; XADD x 2-1 a b ; XADD x 3-1 a b ; XADD x 4-1 a b ; XGROUP CREATE x g 0 ; XREADGROUP GROUP g c COUNT 3 STREAMS x >
a> XDELEX x IDS 1 1-1 ; XDELEX x IDS 1 1-1 ; XDELEX x ACKED IDS 1 2-1 ; XDELEX x DELREF IDS 1 2-1
a> XACKDEL x g IDS 1 3-1 ; XACKDEL x g IDS 1 3-1 ; XACKDEL x g IDS 1 1-1 ; XNACK x g FAIL IDS 1 4-1 FORCE
b> CONFIG SET notify-keyspace-events (empty)`,
};
