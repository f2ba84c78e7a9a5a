import { type Fault, runningNode } from './fault.js';

/**
 * Longest delay between the start of a handover and the fault, in ms, so that the fault interrupts the
 * handover.
 */
const MIDDLE_MS = 10;
const STANDS_STILL_MS = 2000;

/**
 * Faults that force a handover, and may then crash or freeze its node. Simulated clients cause too little
 * traffic to trigger many handovers.
 */
export const handoverFaults: readonly Fault[] = (['', 'dies', 'stands still'] as const).map((then) => ({
  name: then === '' ? 'handover' : `handover whose node ${then}`,
  strike(world) {
    const { queue, random } = world;
    const node = runningNode(world);
    if (node?.instance?.node.ready !== true) return false;
    const { instance } = node;
    const { handover } = instance.assembly.followTraffic;
    world.tell(`${node.address} is to ${handover.isAnnounced ? 'give back' : 'take over'} slots`);
    // Start the handover inside the node's process, so that it waits if the process is frozen.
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
