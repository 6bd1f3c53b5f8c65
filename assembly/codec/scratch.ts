// The scratch memory through which the host exchanges data with a module of pure functions.

/** The first address that the host may use. */
const SCRATCH: u32 = (<u32>__heap_base + 15) & ~15;

/**
 * Ensures that the scratch region holds `bytes` bytes, and returns its 16-byte aligned address.
 * Returns 0 if the memory cannot grow that far. The address never changes, but the host may have to
 * recreate its views of the memory.
 */
export function reserve(bytes: u32): u32 {
  const end = <u64>SCRATCH + <u64>bytes;
  const have = <u64>memory.size() << 16;
  if (end > have) {
    const pages = <i32>((end - have + 0xffff) >> 16);
    if (memory.grow(pages) < 0) return 0;
  }
  return SCRATCH;
}
