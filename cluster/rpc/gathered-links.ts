import type { Clock, TimerHandle } from '../environment.js';

/** A patient message waits at most this many ms for another one, with which it can share a frame. */
export const PATIENT_MS = 2;

/** A connection that gathers messages for one frame. */
export interface GatheringLink {
  /**
   * When the gathered messages leave: with the next flush, or within `PATIENT_MS`. Null if there are none.
   */
  due: 'flush' | 'patient' | null;
}

/** Keeps track of the links whose gathered messages a transport has yet to send. */
export class GatheredLinks<Link extends GatheringLink> {
  private readonly due: Link[] = [];
  private readonly patient = new Set<Link>();
  private timer: TimerHandle;

  constructor(
    private readonly clock: Pick<Clock, 'setTimer' | 'clearTimer'>,
    /** Asks for a call of `flush` at the end of this turn. */
    private readonly onGathered: () => void,
  ) {}

  /** Notes that the link gets a message. */
  add(link: Link, isPatient = false): void {
    if (link.due === 'flush') return;
    if (isPatient) {
      if (this.patient.size === 0) this.timer = this.clock.setTimer(PATIENT_MS, this.endPatience);
      link.due = 'patient';
      this.patient.add(link);
      return;
    }
    if (link.due === 'patient' && this.patient.delete(link) && this.patient.size === 0)
      this.clock.clearTimer(this.timer);
    link.due = 'flush';
    if (this.due.push(link) === 1) this.onGathered();
  }

  flush(send: (link: Link) => void): void {
    while (this.due.length > 0) {
      const link = this.due.shift()!;
      link.due = null;
      send(link);
    }
  }

  private readonly endPatience = (): void => {
    for (const link of this.patient) this.add(link);
  };
}
