// What the module that is compiled has: its entry file says so. What it lacks is not compiled at
// all.

/**
 * It can be a member of a ring: it coordinates requests, and speaks with other members. Else it has
 * every type of value.
 */
export const RING: bool = isDefined(KERNEL_OF_RING);
