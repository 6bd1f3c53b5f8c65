/**
 * Who owns which part of a rack's ring when members come and go: as much of it each, with as little
 * as possible moved. A member that comes gets a part of what each of the others has; what a member
 * had that goes is shared out among the rest.
 */

/** The positions behind `from` up to `end`. */
interface Part {
  readonly from: bigint;
  readonly end: bigint;
  readonly owner: number;
}

/** Ends of ranges, ascending, by the index of their owner. */
export type Ownership = ReadonlyMap<number, readonly bigint[]>;

/** Parts of a share by which members may differ: what is less is not worth moving. */
const SLACK = 200n;
/**
 * Most members that give a part to a new one. In a larger rack those give that have most, each this
 * part of its share. So members differ by a few percent, and a member has no more tokens than that,
 * however many there are.
 */
const GIVERS = 28n;

/** `last`: the ring's last position; `members`: who is there afterwards, one at least. */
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
    // In a large rack all have about as much, and a few give for all.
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
    // Of a large rack a few get what somebody had that goes, about as much each as they would give
    // to a new one.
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

/** The share of the ring that has another owner afterwards, from 0 to 1. */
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

/** The share of the ring that a member has, from 0 to 1. */
export function shareOf(owned: Ownership, member: number, last: bigint): number {
  const parts = partsOf(owned, last).filter(({ owner }) => owner === member);
  return Number(parts.reduce((sum, part) => sum + sizeOf(part), 0n)) / Number(last + 1n);
}

/**
 * The first `size` positions of a part, and the rest; all of it where no more than `slack` would be
 * left.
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
 * All parts of the ring in their order. What lies behind the last end belongs to the owner of the
 * first.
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
  // Tokens that no key reaches own nothing, or all where there are no others.
  const first = ends[0]?.owner ?? [...owned.keys()][0]!;
  if (from < last) parts.push({ from, end: last, owner: first });
  return parts;
}

function ownershipOf(parts: readonly Part[], members: readonly number[], last: bigint): Ownership {
  const sorted = parts.toSorted((a, b) => compare(a.end, b.end));
  const tokens = new Map<number, bigint[]>(members.map((member) => [member, []]));
  for (const [i, { end, owner }] of sorted.entries()) {
    const next = sorted[i + 1];
    // The first owner has what lies behind the last end.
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
