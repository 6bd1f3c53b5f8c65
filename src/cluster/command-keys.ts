// Finds the replica sets of a command's keys, and splits the command by replica set.

import { rangeOf } from "../base/find-keys.ts";
import { latin1 } from "../base/latin1.ts";
import { patternIndexes } from "../commands/generic/sort-patterns.ts";
import type { Command, RingFacts } from "../store/command.ts";
import { keyIndexes } from "../store/key-indexes.ts";
import { hashedPart } from "./placement/hash-tag.ts";
import type { Member, ReplicaSet } from "./placement/topology.ts";
import type { RingPort } from "./ring-api.ts";

/** Returns the replica set of a key. */
export type Route = (key: Uint8Array) => ReplicaSet;

/** The part of a command whose keys belong to one replica set. */
export interface Part {
  readonly set: ReplicaSet;
  readonly keys: readonly Uint8Array[];
  /** The command with only these keys. */
  readonly args: readonly Uint8Array[];
  /** The position of each key among all keys of the command. */
  readonly positions: readonly number[];
}

/**
 * Returns the hash fields that a command uses at its only key, or undefined if it may use any
 * field.
 */
export function elementsOf(
  { elements }: Pick<Command, "elements">,
  args: readonly Uint8Array[],
): ReadonlySet<string> | undefined {
  if (elements === undefined) return undefined;
  return new Set(rangeOf(elements, args.length).map((index) => latin1(args[index]!)));
}

/** The ways in which mergeReplies() combines the replies to the parts of a command. */
export type Merge = Extract<RingFacts["merge"], "sum" | "items" | "ok">;

/**
 * Splits a command by replica set, in the order of each set's first key. Sets with the same members
 * count as one set, whatever their order, because a member that holds one of the keys then holds
 * all of them.
 */
export function partsOf(
  command: Pick<Command, "keys" | "findKeys">,
  args: readonly Uint8Array[],
  route: Route,
): Part[] {
  const indexes = keyIndexes(command, args);
  if (indexes.length === 1) {
    const key = args[indexes[0]!]!;
    return [{ set: route(key), positions: [0], args, keys: [key] }];
  }
  const parts: { set: ReplicaSet; positions: number[] }[] = [];
  const partOf = new Map<ReplicaSet, (typeof parts)[number]>();
  for (const [position, index] of indexes.entries()) {
    const set = route(args[index]!);
    let part = partOf.get(set) ?? parts.find((other) => isSameSet(set, other.set));
    if (part === undefined) {
      part = { set, positions: [] };
      parts.push(part);
    }
    partOf.set(set, part);
    part.positions.push(position);
  }
  if (parts.length === 1) {
    const { set, positions } = parts[0]!;
    return [{ set, positions, args, keys: indexes.map((index) => args[index]!) }];
  }
  const { last, step } = command.keys;
  // Every part needs the arguments after the keys, such as the path of JSON.MGET.
  const shared = last < -1 ? args.slice(last + 1) : [];
  return parts.map(({ set, positions }) => {
    const words = [args[0]!];
    for (const position of positions) {
      words.push(...args.slice(indexes[position]!, indexes[position]! + step));
    }
    words.push(...shared);
    return { set, positions, keys: positions.map((at) => args[indexes[at]!]!), args: words };
  });
}

/**
 * Returns the replica set of all keys if all keys have the same owners, and otherwise undefined.
 */
export function ownersOfAll({ sets }: { readonly sets: readonly ReplicaSet[] }) {
  const [first] = sets;
  return sets.every((set) => isSameSet(set, first!)) ? first : undefined;
}

/**
 * Returns true if every key that the patterns of a SORT can refer to belongs to a replica set. That
 * holds if all keys have the same owners, or if each pattern has a hash tag before its "*".
 */
export function patternsStayIn(
  set: ReplicaSet,
  args: readonly Uint8Array[],
  port: Pick<RingPort, "sets" | "topology" | "replicasOf">,
): boolean {
  if (ownersOfAll(port) !== undefined) return true;
  return patternsIn(args).every((pattern) => {
    const start = pattern.subarray(0, pattern.indexOf(STAR));
    const hasTag = hashedPart(start, port.topology.hashTag).length < start.length;
    return hasTag && isSameSet(set, port.replicasOf(start));
  });
}

/** Returns the patterns of a SORT that refer to other keys. */
export function patternsIn(args: readonly Uint8Array[]): Uint8Array[] {
  return patternIndexes(args.map((word) => latin1(word))).map((index) => args[index]!);
}

const STAR = 42;

/** Returns true if two replica sets have the same members. */
export function isSameSet(one: ReplicaSet, other: ReplicaSet): boolean {
  return one === other || (isWithin(one, other) && isWithin(other, one));
}

function isWithin(set: ReplicaSet, other: ReplicaSet): boolean {
  return !hasMember(set, ({ index }) => !hasMember(other, (member) => member.index === index));
}

function hasMember({ local, remote, beside }: ReplicaSet, test: (member: Member) => boolean) {
  const has = (members: readonly Member[]) => members.some(test);
  return has(local) || remote.some(has) || beside?.some(has) === true;
}
