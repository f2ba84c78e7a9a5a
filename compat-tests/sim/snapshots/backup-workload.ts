import { BusyClient, count } from '../clients/client-habits.js';
import { ClientLink, type Command, errorIn } from '../commands/client-link.js';
import type { SimWorld } from '../world/sim-world.js';
import { Taking } from './taking.js';

export interface BackupPlan {
  readonly tellers: number;
  readonly thinkMs: number;
  /** Average pause between snapshots, in ms. */
  readonly everyMs: number;
  /**
   * If true, size thresholds are lowered so that ledger hashes of a few fields count as large collections.
   */
  readonly areLarge: boolean;
}

/** Key prefixes of the banks. The last has no hash tag, so a sharded cluster refuses its transfers. */
const BANKS = ['{north}', '{south}', 'wide'];
const ACCOUNTS = 8;
const TRANSFER = `redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('HINCRBY', KEYS[3], KEYS[1], -ARGV[1])
  redis.call('INCRBY', KEYS[2], ARGV[1]) redis.call('HINCRBY', KEYS[3], KEYS[2], ARGV[1])
  return redis.call('SET', KEYS[4], '')`;
const PLAIN_CHANCE = 0.3;
const CANCEL_CHANCE = 0.02;
const LAST_TRIES = 3;
/**
 * Time within which nodes must free their snapshot views, in ms. It exceeds the time for which a node keeps a
 * view for a silent requester.
 */
const FREED_WITHIN_MS = 40_000;

/** Tracks one write. Each write creates a unique key, which shows whether a snapshot includes it. */
interface Receipt {
  readonly key: string;
  readonly isPlain: boolean;
  readonly sentAt: number;
  acknowledgedAt: number;
}

/**
 * Clients that transfer money and write plain keys, a client that takes snapshots, and the checks of each
 * snapshot.
 */
export class BackupWorkload {
  readonly clients: readonly BusyClient[];
  /** Number of complete snapshots that were checked. */
  judged = 0;
  private readonly receipts: Receipt[] = [];

  constructor(
    private readonly world: SimWorld,
    plan: BackupPlan,
  ) {
    const tellers = Array.from({ length: plan.tellers }, (_, i) => new Teller(world, `t${i}`, plan, this));
    this.clients = [...tellers, new Backer(world, 'backer', plan, this)];
  }

  /** Sends one write, either a plain `SET` or a transfer script, and then calls `done`. */
  write(link: ClientLink, done: () => void): void {
    const { random, queue } = this.world;
    const bank = random.pick(BANKS);
    const key = `${bank}receipt${this.receipts.length}`;
    const isPlain = random.chance(PLAIN_CHANCE);
    const receipt = { key, isPlain, sentAt: queue.now, acknowledgedAt: Number.POSITIVE_INFINITY };
    this.receipts.push(receipt);
    const [from, to] = random.shuffled(accountsOf(bank));
    const amount = String(1 + random.below(100));
    const transfer: Command = ['EVAL', TRANSFER, '4', from, to, `${bank}ledger`, key, amount];
    link.send([isPlain ? ['SET', key, ''] : transfer], ([reply]) => {
      if (errorIn(reply) === undefined) receipt.acknowledgedAt = queue.now;
      queue.defer(done);
    });
  }

  judge({ values, snapshot }: Taking, begunAt: number): void {
    const { checker, settings, remembers } = this.world;
    const complain = (text: string): void =>
      checker.violation(`a snapshot begun at ${begunAt.toFixed(0)} ${text}`);
    this.judged++;
    for (const bank of BANKS) {
      const accounts = accountsOf(bank).filter((account) => values.has(account));
      const sum = accounts.reduce((total, account) => total + Number(values.get(account)), 0);
      if (sum !== 0) complain(`has the sum ${sum} in ${bank}`);
      const ledger = accounts.map((account) => `${account}=${values.get(account)}`).join(' ');
      if (ledger !== (values.get(`${bank}ledger`) ?? ''))
        complain(`has a ledger of another moment in ${bank}`);
    }
    // Plain writes may be missing if they are on an absent fallback, or if a disk has lost data.
    const hasPlain = remembers && (!settings.sloppy || snapshot!.absent.length === 0);
    const due = this.receipts.filter(({ isPlain }) => hasPlain || !isPlain);
    const moment = Math.max(begunAt, due.findLast(({ key }) => values.has(key))?.sentAt ?? 0);
    const missing = due.find(({ key, acknowledgedAt }) => acknowledgedAt < moment && !values.has(key));
    if (missing !== undefined)
      complain(
        `is of ${moment.toFixed(0)}, and lacks ${missing.key} of ${missing.acknowledgedAt.toFixed(0)}`,
      );
  }

  /** Checks after the heal that a snapshot succeeds, and that no node keeps a snapshot view afterwards. */
  check(): void {
    const { world } = this;
    for (let tries = 1; ; tries++) {
      const begunAt = world.queue.now;
      const taking = new Taking(world, world.random.pick(world.nodes)).pulled();
      if (taking.failure === null) this.judge(taking, begunAt);
      else if (tries < LAST_TRIES) continue;
      else world.checker.violation(`no snapshot can be taken at the end: ${taking.failure}`);
      break;
    }
    const areFreed = (): boolean =>
      world.nodes.every(({ instance }) => !instance?.assembly.snapshots.viewsKept);
    if (!world.runUntil(areFreed, FREED_WITHIN_MS)) world.checker.violation('a view is kept for nobody');
  }
}

function accountsOf(bank: string): string[] {
  return Array.from({ length: ACCOUNTS }, (_, i) => `${bank}account${i}`);
}

abstract class BankClient extends BusyClient {
  constructor(
    world: SimWorld,
    name: string,
    protected readonly plan: BackupPlan,
    protected readonly workload: BackupWorkload,
  ) {
    super(world, name);
  }
}

class Teller extends BankClient {
  protected ask(): void {
    const { random, nodes, queue } = this.world;
    const link = new ClientLink(random.pick(nodes));
    this.open = { what: () => 'a transfer', node: link.node.address, at: queue.now };
    this.workload.write(link, () => {
      link.close();
      this.next(this.plan.thinkMs);
    });
  }
}

/**
 * A client that takes snapshots. It often pauses between batches, so that faults strike during a snapshot.
 */
class Backer extends BankClient {
  protected ask(): void {
    const { world, plan } = this;
    const { random, nodes, queue } = world;
    const node = random.pick(nodes);
    const begunAt = queue.now;
    const gapMs = random.pick([0, 1, 30]);
    this.open = { what: () => 'a snapshot', node: node.address, at: begunAt };
    const goOn = (): void => {
      if (!taking.isOver && random.chance(CANCEL_CHANCE)) taking.cancel();
      if (!taking.isOver) return void queue.after(gapMs, () => taking.pull(goOn));
      if (taking.failure === null) this.workload.judge(taking, begunAt);
      else count(this.failures, `snapshot: ${taking.failure.replace(/n\d+:1|\d+|".*/g, '_')}`);
      this.next(plan.everyMs);
    };
    const taking = new Taking(world, node, goOn);
  }
}
