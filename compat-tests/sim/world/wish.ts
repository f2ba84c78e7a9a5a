/** A ring change that the operator requests, or the rollback of the running change. */
export type WishFor<Machine> =
  | { readonly what: 'join' | 'leave'; readonly node: Machine }
  /**
   * Removes a dead node. With `returns`, the machine turns out to be alive and is started again after its
   * removal.
   */
  | { readonly what: 'remove'; readonly node: Machine; readonly returns: boolean }
  | { readonly what: 'replace'; readonly node: Machine; readonly by: Machine }
  | { readonly what: 'weigh'; readonly node: Machine; readonly weight: number }
  | { readonly what: 'replicas'; readonly count: number }
  | { readonly what: 'roll back' };
