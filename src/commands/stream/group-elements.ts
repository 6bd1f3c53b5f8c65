// The elements in which a stream stores its consumer groups. They sort before the entries, because
// their names start with the ID 0-0. The rest of the name, and the value:
//
//   group          1, name               0 u32 number   4 last delivered ID
//                                        20 f64 entries read, or -1   28 epoch, if not the first
//   consumer       2, u32 number, name   0 f64 time of its last attempt
//                                        8 f64 time of its last success, or -1   16 u32 pending count
//   pending entry  3, u32 number, ID     0 f64 time of the last delivery   8 u32 delivery count
//                                        12 name of the consumer
//   progress       4, u32 number, u32 writer   see progress.ts
//
// A pending entry that XNACK has released has no consumer. In place of a time, it has RELEASED_TIME
// plus its position among the releases, so that the order of the times is the order of claiming.
//
// Numbers are big-endian in names and little-endian in values. Times are ms since the Unix epoch.

import type { Decoder } from "../../store/elements.ts";
import { ZERO_ID } from "./ids.ts";
import type { ElementName, StreamValue } from "./stream-value.ts";

export const GROUPS = `${ZERO_ID}\x01`;
export const CONSUMERS = `${ZERO_ID}\x02`;
export const PENDING = `${ZERO_ID}\x03`;
export const PROGRESS = `${ZERO_ID}\x04`;
/** The types of the elements that belong to a group, and have its number in their names. */
export const OWNED = [PROGRESS, PENDING, CONSUMERS] as const;

export const RELEASED_TIME = -(2 ** 52);

/** Returns true if the stored time of a pending entry marks it as released. */
export const isReleasedTime = (time: number): boolean =>
  time >= RELEASED_TIME && time < RELEASED_TIME / 2;

/** Returns the name of a group's own element. */
export const groupName = (rest: string): ElementName => ({ type: GROUPS, number: undefined, rest });

/** Returns the name of an element that belongs to the group with a number. */
export const ownedName = (type: string, number: number, rest = ""): ElementName => ({
  type,
  number,
  rest,
});

export const groupNumberAt: Decoder<number> = ({ data }, _, value) => data.getUint32(value, true);

/** Returns true if a stream has a group with a consumer. */
export function groupHasConsumer(stream: StreamValue, group: string, consumer: string): boolean {
  const number = stream.find(groupName(group), groupNumberAt);
  return number !== undefined && stream.hasElement(ownedName(CONSUMERS, number, consumer));
}

/** Returns the ranks of a group's elements of one type. */
export function ranksOf(
  stream: StreamValue,
  type: string,
  number: number,
): { readonly first: number; readonly count: number } {
  const first = stream.rank(ownedName(type, number));
  return { first, count: Math.max(0, stream.rank(ownedName(type, number + 1)) - first) };
}

/** Returns the ranks of the groups' own elements. */
export function ranksOfGroups(stream: StreamValue): ReturnType<typeof ranksOf> {
  const first = stream.rank(groupName(""));
  return { first, count: stream.rank(ownedName(CONSUMERS, 0)) - first };
}

/** Removes the consumers, pending entries and progress of the group with a number. */
export function removeOwned(stream: StreamValue, number: number): void {
  for (const type of OWNED) {
    const { first, count } = ranksOf(stream, type, number);
    if (count > 0) stream.remove(stream.names(first, 1)[0]!, count);
  }
}
