/** What is to become of a machine, or of the change that is under way. */
export type WishFor<Machine> =
  | { readonly what: 'join' | 'leave'; readonly node: Machine }
  /** It is dead. With `returns` it is found afterwards that it was not, and somebody starts it. */
  | { readonly what: 'remove'; readonly node: Machine; readonly returns: boolean }
  | { readonly what: 'replace'; readonly node: Machine; readonly by: Machine }
  | { readonly what: 'weigh'; readonly node: Machine; readonly weight: number }
  | { readonly what: 'replicas'; readonly count: number }
  | { readonly what: 'roll back' };
