import { type Fault, runningNode } from './fault.js';

/** Patterns that between them match nearly every key of the clients, and some internal ones. */
const PATTERNS = [...'abcdefghijklmnopqrstuvwxyz', '*:', '*0', '*1', '*2', '*3', '*e', '*a*:'];

/** The operator gives the cluster other slot prefixes, or none. */
export const prefixesChange: Fault = {
  name: 'prefixes changed',
  strike(world) {
    const { random } = world;
    const node = runningNode(world);
    if (node?.instance?.node.ready !== true) return false;
    const share = random.pick([0, 0.2, 0.5, 0.9]);
    const patterns = PATTERNS.filter(() => random.chance(share)).join(' ');
    node.serve(
      ({ assembly }, _, served) => {
        served({ failure: null, dots: [], sights: [] });
        assembly.control.setPrefixes(patterns, () => {});
      },
      () => {},
    );
    return true;
  },
};
