/**
 * Rebalances a rack's token ranges when members join or leave. The goal is equal shares with as
 * little data movement as possible. A joining member receives part of the other members' shares,
 * and a leaving member's share is divided among the rest.
 */

/** The ring positions after `from`, up to and including `end`. */
interface Part {
  readonly from: bigint;
  readonly end: bigint;
  readonly owner: number;
}

/** Maps each member's index to the ends of its ranges, in ascending order. */
export type Ownership = ReadonlyMap<number, readonly bigint[]>;

/** Shares may differ by 1/SLACK. A smaller difference is not worth moving data. */
const SLACK = 200n;
/**
 * The maximum number of members that give ranges to a new member. In a larger rack, the members
 * with the largest shares each give 1/GIVERS of a share. As a result, shares differ by only a few
 * percent, and a member has at most GIVERS tokens regardless of the size of the rack.
 */
const GIVERS = 28n;

/**
 * Returns the balanced ownership for `members`, the rack's members after the change (at least one).
 * `last` is the last position of the ring.
 */
export function balanced(owned: Ownership, members: readonly number[], last: bigint): Ownership {
  const fair = (last + 1n) / BigInt(members.length);
  const isLarge = BigInt(members.length) > GIVERS;
  const slack = fair / (isLarge ? GIVERS : SLACK);
  const kept: Part[] = [];
  const free: Part[] = [];
  const isMember = new Set(members);
  for (const part of partsOf(owned, last)) (isMember.has(part.owner) ? kept : free).push(part);
  const has = new Map(members.map((member) => [member, 0n]));
  for (const part of kept) has.set(part.owner, has.get(part.owner)! + sizeOf(part));
  let lacking = -free.reduce((sum, part) => sum + sizeOf(part), 0n);
  for (const share of has.values()) if (fair - share > slack) lacking += fair - share;
  const byShare = members.toSorted((a, b) => compare(has.get(b)!, has.get(a)!));
  for (const member of byShare) {
    const most = has.get(member)! - fair;
    // In a large rack, shares are about equal, and a few members give on behalf of all.
    let over = isLarge && most < slack && lacking > 0n ? least(slack, lacking) : most;
    if (over <= (isLarge && lacking <= 0n ? slack : fair / SLACK)) break;
    lacking -= over;
    while (over > 0n) {
      const largest = largestOf(kept, member);
      kept.splice(kept.indexOf(largest), 1);
      const [given, rest] = cut(largest, over);
      free.push(given);
      if (rest !== undefined) kept.push(rest);
      over -= sizeOf(given);
      has.set(member, has.get(member)! - sizeOf(given));
    }
  }
  free.sort(bySize);
  while (free.length > 0) {
    const member = members.reduce((one, other) => (has.get(other)! < has.get(one)! ? other : one));
    const lacks = fair - has.get(member)!;
    const part = free.shift()!;
    // In a large rack, a leaving member's share goes to only a few members. Each receives about as
    // much as it would give to a new member.
    const [given, rest] = isLarge
      ? cut(part, lacks > slack ? lacks : slack, slack / 8n)
      : lacks > slack
        ? cut(part, lacks, slack)
        : [part];
    kept.push({ ...given, owner: member });
    has.set(member, has.get(member)! + sizeOf(given));
    if (rest !== undefined) free.unshift(rest);
  }
  return ownershipOf(kept, members, last);
}

const least = (a: bigint, b: bigint): bigint => (a < b ? a : b);

function largestOf(parts: readonly Part[], owner: number): Part {
  const own = parts.filter((part) => part.owner === owner);
  return own.reduce((one, other) => (bySize(one, other) <= 0 ? one : other));
}

/** Returns the fraction of the ring that changes its owner, from 0 to 1. */
export function movedShare(before: Ownership, after: Ownership, last: bigint): number {
  const former = partsOf(before, last);
  let moved = 0n;
  for (const part of partsOf(after, last)) {
    for (const one of former) {
      const [, from] = inOrder(one.from, part.from);
      const [end] = inOrder(one.end, part.end);
      if (one.owner !== part.owner && end > from) moved += end - from;
    }
  }
  return Number(moved) / Number(last + 1n);
}

/** Returns the fraction of the ring that a member owns, from 0 to 1. */
export function shareOf(owned: Ownership, member: number, last: bigint): number {
  const parts = partsOf(owned, last).filter(({ owner }) => owner === member);
  return Number(parts.reduce((sum, part) => sum + sizeOf(part), 0n)) / Number(last + 1n);
}

/**
 * Splits a part into its first `size` positions and the rest. The part is not split if at most
 * `slack` positions would remain.
 */
function cut(part: Part, size: bigint, slack = 0n): [Part, Part?] {
  if (sizeOf(part) <= size + slack) return [part];
  const end = part.from + size;
  return [
    { ...part, end },
    { ...part, from: end },
  ];
}

/**
 * Returns all parts of the ring in order. Positions after the last token wrap around to the owner
 * of the first token.
 */
function partsOf(owned: Ownership, last: bigint): Part[] {
  const ends = [...owned]
    .flatMap(([owner, tokens]) => tokens.map((end) => ({ end, owner })))
    .filter(({ end }) => end <= last)
    .sort((a, b) => compare(a.end, b.end));
  const parts: Part[] = [];
  let from = -1n;
  for (const { end, owner } of ends) {
    parts.push({ from, end, owner });
    from = end;
  }
  // Tokens beyond the range of the hash own nothing, unless there are no other tokens.
  const first = ends[0]?.owner ?? [...owned.keys()][0]!;
  if (from < last) parts.push({ from, end: last, owner: first });
  return parts;
}

function ownershipOf(parts: readonly Part[], members: readonly number[], last: bigint): Ownership {
  const sorted = parts.toSorted((a, b) => compare(a.end, b.end));
  const tokens = new Map<number, bigint[]>(members.map((member) => [member, []]));
  for (const [i, { end, owner }] of sorted.entries()) {
    const next = sorted[i + 1];
    // The final token is redundant if its range wraps around to the same owner.
    const isWrapped = next === undefined && end === last && sorted[0]!.owner === owner;
    if (next?.owner !== owner && !(isWrapped && tokens.get(owner)!.length > 0)) {
      tokens.get(owner)!.push(end);
    }
  }
  return tokens;
}

const sizeOf = ({ from, end }: Part): bigint => end - from;
const bySize = (a: Part, b: Part): number => compare(sizeOf(b), sizeOf(a)) || compare(a.end, b.end);
const inOrder = (a: bigint, b: bigint): [bigint, bigint] => (compare(a, b) < 0 ? [a, b] : [b, a]);
const compare = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);
