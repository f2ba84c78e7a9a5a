import { type Fault, runningNode } from './fault.js';

/** So soon after a handover has begun its node is struck, ms at most: in one of its steps. */
const MIDDLE_MS = 10;
const STANDS_STILL_MS = 2000;

/** Handovers whatever the traffic is: simulated clients are too few to bring many about. */
export const handoverFaults: readonly Fault[] = (['', 'dies', 'stands still'] as const).map((then) => ({
  name: then === '' ? 'handover' : `handover whose node ${then}`,
  strike(world) {
    const { queue, random } = world;
    const node = runningNode(world);
    if (node?.instance?.node.ready !== true) return false;
    const { instance } = node;
    const { handover } = instance.assembly.followTraffic;
    world.tell(`${node.address} is to ${handover.isAnnounced ? 'give back' : 'take over'} slots`);
    // As its own process does it, which may stand still.
    node.serve(
      (_, __, served) => {
        served({ failure: null, dots: [], sights: [] });
        handover.begin(!handover.isAnnounced, () => {});
      },
      () => {},
    );
    queue.after(random.between(0, MIDDLE_MS), () => {
      if (then === '' || world.calm || node.instance !== instance) return;
      world.tell(`${node.address} ${then}`);
      if (then === 'dies') node.crash();
      else node.freeze();
      queue.after(random.between(0, STANDS_STILL_MS), () => (then === 'dies' ? node.start() : node.thaw()));
    });
    return true;
  },
}));
