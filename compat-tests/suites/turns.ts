/** Each long test runs in one of so many turns of CI, */
export const TURNS = 72;

/** and each slow file and each mutant in one of so many. It divides `TURNS`. */
export const SHORT_CYCLE = 24;

/** Undefined outside CI, where nothing waits for its turn. */
export function currentTurn(text = process.env['CI_TURN']): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d+$/.test(text) || Number(text) >= TURNS)
    throw new Error(`CI_TURN must be a whole number from 0 to ${TURNS - 1}`);
  return Number(text);
}

/**
 * Shares of nearly equal cost: the costliest item that is left goes to the lightest share. `burdens` are the
 * costs that the shares already have.
 */
export function shareOut<Item extends { cost: number }>(
  items: readonly Item[],
  count: number,
  burdens: readonly number[] = [],
): Item[][] {
  const shares = Array.from({ length: count }, (): Item[] => []);
  const costs = shares.map((_, i) => burdens[i] ?? 0);
  for (const item of items.toSorted((a, b) => b.cost - a.cost)) {
    const lightest = costs.indexOf(Math.min(...costs));
    shares[lightest].push(item);
    costs[lightest] += item.cost;
  }
  return shares;
}
