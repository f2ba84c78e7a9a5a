import { isNewerLine, type Line, NO_LINE, type Topology } from '../ring/index.js';
import { type PeerId, SELF } from '../rpc/index.js';
import type { Greeting } from './greeting.js';
import type { Membership } from './membership.js';

/**
 * Passes on to all peers the newest line of succession, the order in which members take over as coordinator.
 * The line names each process by its boot number, a random number chosen at its start. This class translates
 * those into member numbers.
 */
export class LineNews {
  constructor(
    private readonly membership: Membership,
    /** The latest greeting of each peer. */
    private readonly greetings: readonly (Greeting | undefined)[],
    private readonly topology: () => Topology | undefined,
    private readonly tellAll: () => void,
  ) {}

  get current(): Line {
    return this.membership.line;
  }

  announce(term: number, members: readonly PeerId[]): void {
    const boots = this.boots();
    this.update({ term, boots: members.flatMap((member) => boots[member] ?? []) });
  }

  /**
   * Adopts this line of succession if it is newer, and updates the topology. It must be called after every
   * greeting, because the sender may have restarted with another boot number.
   */
  update(line: Line = NO_LINE): void {
    if (isNewerLine(line, this.current)) {
      this.membership.line = line;
      this.tellAll();
    }
    if (this.current === NO_LINE) return;
    const boots = this.boots();
    const members = this.current.boots.map((boot) => boots.indexOf(boot));
    this.topology()?.setLine(members.filter((member) => member !== -1));
  }

  private boots(): (number | undefined)[] {
    const boots = this.greetings.map((greeting) => greeting?.boot);
    boots[SELF] = this.membership.greeting().boot;
    return boots;
  }
}
