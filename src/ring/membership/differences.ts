/**
 * What has changed between two versions of the topology: all that members need who have the one
 * before, however many they are.
 */
import type { DocumentMember, TopologyDocument } from "./document.ts";

export interface Difference {
  /** The version that it is for. */
  readonly from: number;
  readonly next: Omit<TopologyDocument, "members">;
  /** Members that are new, or otherwise than before. */
  readonly members: readonly DocumentMember[];
  /** Those that are none any more, by index. */
  readonly without: readonly number[];
}

export function differenceOf(before: TopologyDocument, after: TopologyDocument): Difference {
  const { members, ...next } = after;
  const known = new Map(before.members.map((member) => [member.index, member]));
  const others = members.filter((member) => !isSame(known.get(member.index), member));
  const staying = new Set(members.map(({ index }) => index));
  const without = [...known.keys()].filter((index) => !staying.has(index));
  return { from: before.version, next, members: others, without };
}

/** The later of the two documents; undefined: the difference is not for this one. */
export function withDifference(
  before: TopologyDocument,
  { from, next, members, without }: Difference,
): TopologyDocument | undefined {
  if (from !== before.version) return undefined;
  const all = new Map([...before.members, ...members].map((member) => [member.index, member]));
  for (const index of without) all.delete(index);
  return { ...next, members: [...all.values()].sort((one, other) => one.index - other.index) };
}

const isSame = (one: DocumentMember | undefined, other: DocumentMember): boolean =>
  one === other || (one !== undefined && JSON.stringify(one) === JSON.stringify(other));
