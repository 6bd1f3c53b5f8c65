// Counts the keyspace hits and misses of read commands.

export let hits: u64 = 0;
export let misses: u64 = 0;

export function lookupsInit(): void {
  hits = 0;
  misses = 0;
}

// @ts-ignore: decorator
@inline
export function noteHit(record: u32): void {
  if (record != 0) hits++;
  else misses++;
}

/** Undoes the count of a hit or miss, because the command will run again. */
export function forgetHit(record: u32): void {
  if (record != 0) hits--;
  else misses--;
}
