import { USERS_QUERY } from '../../../cluster/facts/index.js';
import { LENGTH_BYTES } from '../../../cluster/rpc/frame-writer.js';
import { Message } from '../../../cluster/rpc/messages.js';
import { type Report, simulate } from '../simulation.js';
import { NOTICED_MS, ThreeNodes } from '../unsharded/three-nodes.js';
import { messagesOf } from '../world/rough-frames.js';
import type { SimNode } from '../world/sim-node.js';

const WRONG = 'WRONGPASS invalid username-password pair or user is disabled.';
/** Behind a question's type and its request number. */
const KIND_AT = LENGTH_BYTES + 5;
const LEAVE_WITHIN_MS = 20_000;

/** A short run of three nodes in which clients do nothing but change users, often at the same time. */
export function playUsers(seed: number, faults: readonly string[] = []): Report {
  const users = { clients: 4, thinkMs: 40 };
  return simulate({ seed, nodes: 3, seconds: 4, clients: 0, troubles: { faults, everyMs: 700 }, users });
}

/** Three nodes that know the user `app`, with the passwords `old` and `new`. */
export class UserScene extends ThreeNodes {
  constructor(seed: number) {
    super(seed);
    this.expect('making the user', this.ask(this.first, 'ACL SETUSER app on >old >new'), 'OK');
  }

  stop(node: SimNode): void {
    node.crash();
    this.world.runFor(NOTICED_MS);
  }

  /** Returns as soon as clients can connect. */
  start(node: SimNode): void {
    node.start();
    while (node.instance === undefined) this.world.runFor(0.1);
  }

  revokeWithout(away: SimNode): void {
    this.stop(away);
    const due = `OK but not yet confirmed by ${away.address}`;
    this.expect('the revocation', this.ask(this.first, 'ACL SETUSER app <old'), due);
  }

  expectRevoked(...nodes: readonly SimNode[]): void {
    for (const node of nodes)
      this.expect(`logins on ${node.address}`, this.ask(node, 'AUTH app old', 'AUTH app new'), `${WRONG} OK`);
  }

  /** From here on nodes hear no question about users. */
  dropQuestions(): void {
    const passes = (message: Buffer): boolean =>
      message[LENGTH_BYTES] !== Message.Query || message[KIND_AT] !== USERS_QUERY;
    this.world.network.meddle = (frame) => Buffer.concat([...messagesOf(frame)].filter(passes));
  }
}

/** A client connects to a node in the moment in which that comes back. */
export function returningNode(seed: number): readonly string[] {
  const scene = new UserScene(seed);
  scene.revokeWithout(scene.third);
  scene.start(scene.third);
  scene.expectRevoked(scene.third);
  return scene.violations;
}

/**
 * Of the two nodes that have a revocation one is down, and the other has forgotten it. That one and the third
 * are a majority.
 */
export function forgottenRevocation(seed: number, loss: 'disk' | 'backup' = 'disk'): readonly string[] {
  const scene = new UserScene(seed);
  const { world, first, second, third } = scene;
  second.takeBackup();
  scene.stop(second);
  scene.start(second);
  world.runFor(NOTICED_MS);
  scene.revokeWithout(third);
  scene.stop(first);
  scene.stop(second);
  if (loss === 'disk') second.loseDisk();
  else second.restoreBackup();
  world.startAll();
  first.crash();
  world.runFor(3 * NOTICED_MS);
  const refusal =
    'NOQUORUM too few of the 3 nodes could confirm the change: check for nodes that are down or are still refilling a new disk; nothing was changed';
  scene.expect(
    'a change without the revocation',
    scene.ask(third, 'ACL SETUSER app +get').replace(/ \(.*\)/, ''),
    refusal,
  );
  first.start();
  world.runFor(NOTICED_MS);
  scene.expect('a change with it', scene.ask(third, 'ACL SETUSER app +get'), 'OK');
  scene.expectRevoked(first, second, third);
  return scene.violations;
}

/** The two nodes that have a revocation leave, while the third hears nothing of users. */
export function holdersLeave(seed: number): readonly string[] {
  const scene = new UserScene(seed);
  const { world, first, second, third } = scene;
  scene.revokeWithout(third);
  scene.dropQuestions();
  scene.start(third);
  const leave = (node: SimNode): boolean => {
    node.instance?.changeRing({ what: 'leave', node });
    const { rings } = world;
    const hasLeft = (): boolean =>
      rings.latest!.phase === 'stable' && rings.latest!.current.every(({ name }) => name !== node.address);
    return world.runUntil(hasLeft, LEAVE_WITHIN_MS);
  };
  world.runFor(NOTICED_MS);
  if (leave(first)) leave(second);
  world.network.meddle = (frame) => frame;
  if (!leave(first) || !leave(second)) world.checker.violation('the nodes have not left');
  scene.expectRevoked(third);
  return scene.violations;
}
