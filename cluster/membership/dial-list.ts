import type { DialOutcome, NodeIdHex, Transport } from '../rpc/index.js';
import type { Greeting } from './greeting.js';
import type { Membership } from './membership.js';

/** Which addresses are dialled: those of the ring's members, and, while some have not been met, all where these may have moved to. */
export class DialList {
  /** Who answered at an address last. */
  private readonly ledTo = new Map<string, NodeIdHex>();

  constructor(
    private readonly membership: Membership,
    private readonly transport: Pick<Transport, 'connect' | 'forget'>,
  ) {}

  /** To be called when somebody was met, or the ring is another. */
  dial(): void {
    const { membership } = this;
    const own = membership.ring === undefined ? undefined : membership.ownName;
    for (const address of membership.known) if (address !== own) this.transport.connect(address);
    if (own === undefined || membership.missing.length === 0) return;
    // What was this node's address may be another's today.
    for (const address of [own, ...membership.strays]) this.transport.connect(address);
  }

  /** A node was let in. If this one is a copy from before it had peers, it dials nobody; but only a dialler hears why it is refused. */
  greeted({ epoch, busAddress }: Greeting): void {
    const { ring, known } = this.membership;
    if (ring !== undefined && known.length === 1 && epoch > ring.epoch) this.transport.connect(busAddress);
  }

  /** Dialling an address has ended. Where nobody is who is looked for it is not tried again: another cluster may be there one day. */
  ended(address: string, outcome: DialOutcome): void {
    if (outcome.kind === 'up') this.ledTo.set(address, outcome.nodeId);
    else if (this.isNeedless(address)) this.transport.forget(address);
  }

  private isNeedless(address: string): boolean {
    const { membership, ledTo } = this;
    if (membership.ring === undefined || membership.missing.length > 0) return false;
    if (address !== membership.ownName && membership.has(address)) return false;
    return membership.members.every(({ nodeId }) => nodeId !== ledTo.get(address));
  }
}
