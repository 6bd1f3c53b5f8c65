// Numbers the consumer groups of a ring, where members create and destroy groups concurrently, and
// removes the elements whose group no longer exists.

import { GROUPS, OWNED, ranksOf, removeOwned } from "./group-elements.ts";
import { numbered, numberIn } from "./ids.ts";
import type { StreamValue } from "./stream-value.ts";

/** Standalone nodes and RESTORE count from 0, and stay below this number. */
const FIRST_NUMBER = 2 ** 31;
const NUMBERS = 2 ** 31 - 1;

/**
 * Returns the number for a new group. It depends on the name, so that members that create the same
 * group agree, and on the name's last deletion, so that the group does not inherit what other
 * members still write for its predecessor.
 */
export function newGroupNumber(
  stream: StreamValue,
  name: string,
  used: ReadonlySet<number>,
): number {
  const text = `${stream.removedAt(GROUPS + name)} ${name}`;
  // FNV-1a
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  let index = (hash >>> 0) % NUMBERS;
  while (used.has(FIRST_NUMBER + index)) index = (index + 1) % NUMBERS;
  return FIRST_NUMBER + index;
}

/** Elements that were used more recently stay, because their group may not have arrived yet. */
const ORPHAN_GRACE_MS = 600_000;

/**
 * Removes the elements of groups that do not exist. They are left when one member destroys a group,
 * or deletes the stream, while another member still delivers entries.
 */
export function removeOrphans(stream: StreamValue, used: ReadonlySet<number>): void {
  const orphans = new Set<number>();
  for (const type of OWNED) {
    for (let from = 0; from < 2 ** 32;) {
      const [name] = stream.names(stream.rank(type + numbered(from)), 1);
      if (name === undefined || !name.startsWith(type)) break;
      const number = numberIn(name, type.length);
      if (!used.has(number)) orphans.add(number);
      from = number + 1;
    }
  }
  for (const number of orphans) {
    if (!OWNED.some((type) => isRecent(stream, type, number))) removeOwned(stream, number);
  }
}

/** The value of each owned element starts with the time at which it was last used. */
function isRecent(stream: StreamValue, type: string, number: number): boolean {
  const { first, count } = ranksOf(stream, type, number);
  const since = stream.now - ORPHAN_GRACE_MS;
  return stream
    .read(first, count)
    .some(({ value }) => new DataView(value.buffer, value.byteOffset).getFloat64(0, true) > since);
}
