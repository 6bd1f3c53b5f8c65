// Which replicas a command's keys have, and into which parts a command can be split where they have
// different ones.

import { latin1 } from "../../base/latin1.ts";
import type { Command, KeyRange, RingFacts } from "../../store/commands/command.ts";
import { patternIndexes } from "../../store/commands/generic/sort-patterns.ts";
import { hashedPart } from "../placement/placement.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";

/** Finds the replicas of a key. */
export type Route = (key: Uint8Array) => ReplicaSet;

/** A command for the keys of one replica set. */
export interface Part {
  readonly set: ReplicaSet;
  readonly keys: readonly Uint8Array[];
  /** The command with these keys alone. */
  readonly args: readonly Uint8Array[];
  /** Positions of the keys among all keys of the command. */
  readonly positions: readonly number[];
}

/** Indexes of the arguments that are keys; `args` begin with the name. */
export function keyIndexes(
  { keys, findKeys }: Pick<Command, "keys" | "findKeys">,
  args: readonly Uint8Array[],
): number[] {
  if (findKeys !== undefined) {
    return findKeys(args.map((argument) => latin1(argument)));
  }
  return rangeOf(keys, args.length);
}

/**
 * The fields that a command looks at in the hash at its only key; undefined: it may look at all of
 * them.
 */
export function elementsOf(
  { elements }: Pick<Command, "elements">,
  args: readonly Uint8Array[],
): ReadonlySet<string> | undefined {
  if (elements === undefined) return undefined;
  return new Set(rangeOf(elements, args.length).map((index) => latin1(args[index]!)));
}

function rangeOf({ first, last, step }: KeyRange, length: number): number[] {
  if (first === 0) return [];
  const end = last < 0 ? length + last : Math.min(last, length - 1);
  const indexes: number[] = [];
  for (let i = first; i <= end; i += step) indexes.push(i);
  return indexes;
}

/** How the replies to the parts of a command become one. */
export type Merge = Extract<RingFacts["merge"], "sum" | "items" | "ok">;

/**
 * The parts of a command by replica set, in the order of their first keys. One part: all keys have
 * the same replicas. The order in which a set names its replicas does not count: whoever holds one
 * of the keys holds the others.
 */
export function partsOf(
  command: Pick<Command, "keys" | "findKeys">,
  args: readonly Uint8Array[],
  route: Route,
): Part[] {
  const indexes = keyIndexes(command, args);
  const parts = new Map<string, { set: ReplicaSet; positions: number[] }>();
  for (const [position, index] of indexes.entries()) {
    const set = route(args[index]!);
    const name = nameOf(set);
    const part = parts.get(name);
    if (part === undefined) parts.set(name, { set, positions: [position] });
    else part.positions.push(position);
  }
  if (parts.size === 1) {
    const { set, positions } = [...parts.values()][0]!;
    return [{ set, positions, args, keys: indexes.map((index) => args[index]!) }];
  }
  const { step } = command.keys;
  return [...parts.values()].map(({ set, positions }) => ({
    set,
    positions,
    keys: positions.map((position) => args[indexes[position]!]!),
    args: [
      args[0]!,
      ...positions.flatMap((position) => args.slice(indexes[position]!, indexes[position]! + step)),
    ],
  }));
}

/**
 * The replicas of all keys, where each member that holds one holds all; undefined: no member does.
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

/** Whether two sets have the same members. */
export function isSameSet(one: ReplicaSet, other: ReplicaSet): boolean {
  return one === other || nameOf(one) === nameOf(other);
}

/** Names the members of a set, whatever their order. */
function nameOf({ local, remote, beside = [] }: ReplicaSet): string {
  return [...local, ...remote.flat(), ...beside.flat()]
    .map(({ index }) => index)
    .sort((a, b) => a - b)
    .join();
}
