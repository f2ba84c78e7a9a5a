/**
 * So long after a restart names may still stand for the addresses of before: Kubernetes's DNS keeps them for
 * 30 s, caches in front of it for as long again.
 */
const NAMES_CHANGE_WITHIN_S = 90;

/** A member as the node sees it that was asked. */
export interface SeenMember {
  readonly state: string;
  /** Its disk is new, and has yet to get what is the member's. */
  readonly filling: boolean;
  readonly self: boolean;
}

/**
 * Whether the cluster can do without another node: this one's disk is not one that has yet to be filled by
 * others, and after a restart it has met all whom others hear. Later, only `Availability` judges whether too
 * many others are away.
 */
export function isFit(members: readonly SeenMember[], uptimeS: number): boolean {
  const others = members.filter(({ self }) => !self);
  const isFilling = members.some(({ self, filling }) => self && filling);
  if (isFilling && others.some(({ state, filling }) => state === 'up' && !filling)) return false;
  if (uptimeS >= NAMES_CHANGE_WITHIN_S || others.length === 0) return true;
  // A member that nobody hears is down. To a node that hears nobody all are.
  return others.some(({ state }) => state === 'up') && others.every(({ state }) => state !== 'suspect');
}
