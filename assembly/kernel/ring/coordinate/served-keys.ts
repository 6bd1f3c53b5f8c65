// The keys from which a woken client of this member is about to pop. Reads of these keys go to the
// host, which delays them until the pop has run (src/ring/blocking/served-keys.ts). The keys are
// counted by some bits of their hash, so a read of another key may go to the host too.

const BUCKETS: u32 = 4096;
const counts: usize = memory.data(BUCKETS * 4, 16);

/** The number of served keys. */
export let servedKeys: u32 = 0;
/** The number of served keys that are locked (src/ring/commands/claims/key-locks.ts). Writes wait for these too. */
export let lockedKeys: u32 = 0;

export function servedKeysInit(): void {
  memory.fill(counts, 0, BUCKETS * 4);
  servedKeys = 0;
  lockedKeys = 0;
}

function countOf(hash: u32): usize {
  return counts + ((hash & (BUCKETS - 1)) << 2);
}

/** Adds a served key with this hash if `by` is 1, and removes one if it is -1. */
export function countServed(hash: u32, by: i32): void {
  store<u32>(countOf(hash), load<u32>(countOf(hash)) + by);
  servedKeys += by;
}

/** Like countServed(), for a locked key. */
export function countLocked(hash: u32, by: i32): void {
  countServed(hash, by);
  lockedKeys += by;
}

export function mayBeServed(hash: u32): bool {
  return load<u32>(countOf(hash)) != 0;
}
