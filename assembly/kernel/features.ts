// Compile-time features of the module. The entry file selects them, and the compiler leaves out the
// code of the others.

/**
 * True in the kernel of ring members, which coordinates requests, exchanges frames with other
 * members, and stores the stamps that merging needs.
 */
export const RING: bool = isDefined(KERNEL_OF_RING);
