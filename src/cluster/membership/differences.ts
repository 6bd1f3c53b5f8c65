/**
 * Computes and applies the difference between two versions of the topology document. A member that
 * has the previous version needs only the difference, which stays small even in a large cluster.
 */
import type { DocumentMember, TopologyDocument } from "./document.ts";

export interface Difference {
  /** The version to which the difference applies. */
  readonly from: number;
  readonly next: Omit<TopologyDocument, "members">;
  /** The members that were added or modified. */
  readonly members: readonly DocumentMember[];
  /** The indexes of the members that were removed. */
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

/** Applies a difference to a document. Returns undefined if it applies to another version. */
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
