import type { BusyClient } from '../clients/client-habits.js';
import { heavyValue } from '../world/heavy-work.js';
import type { SimWorld } from '../world/sim-world.js';
import { Finality } from './finality.js';
import { commandsOf, LinkClient } from './link-client.js';

export interface ServicePlan {
  /** Average pause between a reply and the same client's next command, in ms. */
  readonly thinkMs: number;
  /** Average pause between heavy (CPU-expensive) commands, in ms. If undefined, the run has none. */
  readonly heavyEveryMs?: number | undefined;
}

/** Cheap commands, one for each path through the cluster. `@` stands for a hash tag. */
const LIGHT_COMMANDS = [
  'SET @string 1',
  'GET @string',
  'INCR @counter',
  'MSET @a 1 @b 2',
  'MGET @a @b',
  'HSET @hash a 1; HGET @hash a; DEL @hash',
  'MULTI; INCR @a; INCR @b; EXEC',
  'WATCH @a; GET @a; MULTI; SET @a 1; EXEC',
  "EVAL return(redis.call('INCR',KEYS[1])) 1 @a",
  'KV.AT QUORUM MSET one 1 two 2 three 3',
  'KV.AT QUORUM MGET one two three',
  'KV.AT ONE SET @loose 1',
  'DBSIZE',
  'SCAN 0',
  'PUBLISH news hello',
];
/** Time that a new cluster needs to agree on its cluster level and begin voting, in ms. */
const FOUNDING_MS = 1000;
const LIGHT_CLIENTS = 3;
const TAGS = 4;
const LONGEST_RUN_MS = 7000;
const LONGEST_COPY_MS = 2500;

/** Turns the `ServiceWatch` on, and creates clients that send cheap commands and, optionally, heavy ones. */
export class ServiceWorkload {
  readonly clients: readonly BusyClient[];
  readonly finality: Finality;

  constructor(world: SimWorld, { thinkMs, heavyEveryMs }: ServicePlan) {
    const levels = ['QUORUM', 'QUORUM', 'SERIAL'] as const;
    world.runFor(FOUNDING_MS);
    world.service.isOn = true;
    this.finality = new Finality(world, thinkMs);
    this.clients = [
      ...this.finality.clients,
      ...Array.from(
        { length: LIGHT_CLIENTS },
        (_, i) => new LightClient(world, `light${i}`, levels, thinkMs),
      ),
      ...(heavyEveryMs === undefined ? [] : [new HeavyClient(world, 'heavy', levels, heavyEveryMs)]),
    ];
  }
}

class LightClient extends LinkClient {
  protected ask(): void {
    const { random } = this.world;
    const tag = `{light${random.below(TAGS)}}`;
    this.send(tag, commandsOf(random.pick(LIGHT_COMMANDS).replaceAll('@', tag)));
  }
}

class HeavyClient extends LinkClient {
  protected ask(): void {
    const { random } = this.world;
    const upTo = (ms: number): number => (random.chance(0.3) ? 0 : Math.round(ms * random.next() ** 2));
    const value = heavyValue({
      run: upTo(LONGEST_RUN_MS),
      receive: upTo(LONGEST_COPY_MS),
      store: upTo(LONGEST_COPY_MS),
    });
    const key = `{light${random.below(TAGS)}}heavy`;
    this.send(key, [['SET', key, value]]);
  }
}
