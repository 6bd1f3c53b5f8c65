/**
 * The kernel's functions on Bloom filters (assembly/kernel/types/filters/). They work on the key that
 * collectionOpen() has opened, and those that write return 0 if there is no memory.
 */
export interface FilterKernelExports {
  /** Prepares filterRead() and filterWrite(). Returns 0 if the filter has no header yet. */
  filterOpen(): number;
  /** Prepares filterCreate(). Returns the size of the bits, or 0 if they exceed the limit. */
  filterPlan(errorRate: number, capacity: number, expansion: number, isScaling: number): number;
  filterCreate(): number;
  /** Copies bytes of the concatenated layers to an address. */
  filterRead(offset: number, length: number, to: number): void;
  filterWrite(offset: number, length: number, from: number): number;
  /** Must follow filterCreate() and filterWrite(), also if they fail. */
  filterSettle(): void;
}
