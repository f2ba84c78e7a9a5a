// Random edits of a few long-lived values. Unlike the differential tests' commands, most of them succeed.

import { Random } from '../differential/random.js';
import { commandsIn } from './followed.js';

/**
 * `#n` is a number below n, `a|b` one of the words, and `n*word` up to n such words. `NEW` is a new stream
 * id, `OLD` a recent one, and `LONG` a long text.
 */
const EDITS = {
  list: `RPUSH|LPUSH K 60*#20; RPUSH|LPUSH K 3*#20; LPOP|RPOP K #4; LSET K #40|-#9 #20; LREM K #3|-1|-2 #20
    LINSERT K BEFORE|AFTER #20 #20; LINSERT K BEFORE|AFTER #3 #20; LTRIM K #3 -1|-3|#300; LMOVE K K LEFT|RIGHT LEFT|RIGHT`,
  set: 'SADD K 200*#900; SREM K 50*#900; SPOP K #9|#400; SINTERSTORE|SDIFFSTORE K K K; SMOVE K K #900',
  hash: 'HSET K #9 #3 #99 LONG; HDEL K 5*#9; HDEL K 30*#99; HINCRBY K #9 #3; HINCRBYFLOAT K #9 0.#9',
  ranks: 'ZADD K #9 #9 0.#99 LONG -inf #99; ZINCRBY K 0.#9 #9; ZPOPMIN K #3; ZUNIONSTORE K 2 K K',
  text: 'APPEND K LONG|#9; SETRANGE K #900 LONG|#9; SETBIT K #9000 0|1; SET K LONG KEEPTTL; BITOP XOR K K K',
  sketch: 'PFADD K 300*#999999; PFADD K 9*#999999; PFADD K 9*#999999; PFMERGE K K',
  stream: `XADD K NEW f #9; XADD K NEW f LONG; XADD K NEW f 1 g 2; XADD K MAXLEN #20 NEW f v; XDEL K 2*OLD
    XTRIM K MINID OLD; XGROUP CREATE K g|h 0|OLD MKSTREAM; XGROUP SETID K g|h 0|OLD ENTRIESREAD #9
    XREADGROUP GROUP g|h c#3 COUNT #5 STREAMS K >; XREADGROUP GROUP g c#3 STREAMS K >|0; XACK K g|h 3*OLD
    XCLAIM K g|h c#3 0 3*OLD FORCE|JUSTID; XAUTOCLAIM K g c#3 0 OLD COUNT 2; XGROUP DESTROY K h
    XGROUP DELCONSUMER|CREATECONSUMER K g c#3; XSETID K NEW|OLD ENTRIESADDED #30 MAXDELETEDID 0|OLD`,
  json: `JSON.SET K $ {"a":[1,"LONG",{"b":[]},"LONG"],"s":"LONG","o":{"x":"LONG","y":"LONG"},"q\\"":1} NX
    JSON.SET K $.m#6|$.o.m#6|$.a[#5]|$["\xc3\xa9.#3"] #20|"LONG"|[1,2]|{"b":[1.0]}|"a,\\"]"; JSON.DEL K $.m#6|$.o.m#6|$.a[#5]|$.o.*
    JSON.ARRAPPEND K $.a|$..b 3*#12|"LONG"; JSON.ARRINSERT K $.a #3 2*#12; JSON.ARRPOP K $.a #3|-1
    JSON.ARRTRIM K $.a #2 #20; JSON.STRAPPEND K $.s "\\\\#9"; JSON.NUMINCRBY K $.*|$.a[*] 1
    JSON.MERGE K $ {"m#6":null,"o":{"m#6":"LONG"}}`,
  filter: 'BF.INSERT K CAPACITY 20|9000 ITEMS 3*#999999; BF.INSERT K CAPACITY 3000 ITEMS 500*#999999',
};
const OF_NEWEST: Partial<typeof EDITS> = {
  hash: 'HEXPIRE K 900#9 FIELDS 2 #9 #9; HPERSIST K FIELDS 1 #9; HPEXPIRE K #9 FIELDS 1 #9',
  stream: 'XNACK K g FAIL|FATAL IDS 2 OLD OLD; XACKDEL K g DELREF|ACKED IDS 1 OLD',
};
const OF_ANY = commandsIn('EXPIRE K 900#99; EXPIRE K 900#99; PERSIST K; COPY K K REPLACE; RENAME K K; DEL K');

export type Family = keyof typeof EDITS;
export const PLAIN_FAMILIES: readonly Family[] = ['list', 'set', 'hash', 'ranks', 'text', 'sketch', 'stream'];

export class Edits {
  private readonly random: Random;
  private lastId = 10;

  constructor(
    seed: number,
    private readonly families: readonly Family[],
    private readonly isNewest = false,
  ) {
    this.random = new Random(seed);
  }

  /** Returns a few edits of each family. Those in a transaction reach a replica as one difference. */
  next(): string[][] {
    const { random } = this;
    return this.families.flatMap((family) => {
      const more = this.isNewest ? OF_NEWEST[family] : undefined;
      const forms = commandsIn(more === undefined ? EDITS[family] : `${EDITS[family]};${more}`);
      const commands = random.list(1, 2 * forms.length, () =>
        random.pick(random.chance(8) ? OF_ANY : forms).flatMap((word) => this.wordsFor(word, family)),
      );
      return random.chance(50) ? [['MULTI'], ...commands, ['EXEC']] : commands;
    });
  }

  private wordsFor(form: string, family: Family): string[] {
    const { random } = this;
    if (form === 'K') return [`${family}:${random.chance(75) ? 1 : 2}`];
    const [, most = 1, choices] = /^(?:(\d+)\*)?(.*)$/.exec(form)!;
    return random.list(1, Number(most), () =>
      random
        .pick(choices.split('|'))
        .replace(/#(\d+)/g, (_, below) => String(random.int(Number(below))))
        .replace('NEW', () => String(++this.lastId))
        .replace('OLD', () => String(this.lastId - random.int(8)))
        .replaceAll('LONG', () => `x${random.int(99)}`.repeat(random.between(50, 150))),
    );
  }
}
