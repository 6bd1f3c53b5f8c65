// Implements XDELEX and XACKDEL, which delete entries with regard to the consumer groups that refer
// to them.

import { listOf } from "../../base/list-of.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { Group } from "./groups.ts";
import { laterOf, readId, type StreamId } from "./ids.ts";
import { StreamValue } from "./stream-value.ts";

/**
 * How a deletion treats the groups: KEEPREF leaves the entry pending, DELREF acknowledges it in all
 * groups, and ACKED deletes it only if all groups have read and acknowledged it.
 */
export const POLICIES = ["keepref", "delref", "acked"];

/** The reply for each ID. */
const [NOT_FOUND, DELETED, STILL_REFERENCED] = [-1, 1, 2];

/**
 * Runs XDELEX, or XACKDEL if `groupName` is given. XACKDEL deletes only entries that are pending in
 * that group, and counts an entry as deleted even if the stream no longer had it.
 */
export function deleteEntries(call: Call, groupName?: string): void {
  const { args, reply } = call;
  const stream = StreamValue.at(call, 1);
  const { policy, indexes } = readOptions(args, groupName === undefined ? 2 : 3);
  const own = stream && groupName !== undefined ? Group.find(stream, groupName) : undefined;
  const isMissing = stream === undefined || (groupName !== undefined && own === undefined);
  const results = isMissing
    ? indexes.map(() => NOT_FOUND)
    : deleteAll(
        stream,
        indexes.map((index) => readId(args, index)),
        policy,
        own,
      );
  reply.array(results.length);
  for (const result of results) reply.integer(result);
}

/** Returns the policy and the argument indexes of the IDs. The two may come in any order. */
function readOptions(args: Arguments, from: number): { policy: string; indexes: number[] } {
  let policy: string | undefined;
  let indexes: number[] | undefined;
  for (let at = from; at < args.length; at++) {
    const word = args.word(at);
    if (policy === undefined && POLICIES.includes(word)) {
      policy = word;
      continue;
    }
    if (word !== "ids" || at + 1 === args.length) throw syntaxError();
    const count = Number(readInteger(args, ++at, invalidCount));
    if (count < 1) throw invalidCount();
    if (at + count >= args.length) {
      throw new CommandError("ERR The `numids` parameter must match the number of arguments");
    }
    indexes = listOf(count, () => ++at);
  }
  if (indexes === undefined) throw syntaxError();
  return { policy: policy ?? "keepref", indexes };
}

const invalidCount = () => new CommandError("ERR Number of IDs must be a positive integer");

/** Returns a function that checks whether a group has yet to read or acknowledge an entry. */
export function referencesOf(groups: readonly Group[]): (id: StreamId) => boolean {
  // In a ring, a merge can put entries that a group has not read below its last delivered ID.
  const late = new Set(groups.flatMap((one) => one.lateIds(Infinity)));
  return (id) =>
    late.has(id) || groups.some((one) => one.lastId < id || one.findPending(id) !== undefined);
}

function deleteAll(
  stream: StreamValue,
  ids: readonly StreamId[],
  policy: string,
  own: Group | undefined,
): number[] {
  const { facts } = stream;
  const groups = policy === "keepref" ? [] : Group.all(stream);
  const isReferenced = referencesOf(policy === "acked" ? groups : []);
  let highestDeleted: StreamId | undefined;
  let isChanged = false;

  const acknowledge = (group: Group, id: StreamId): boolean => {
    const pending = group.findPending(id);
    if (pending === undefined) return false;
    group.settle([pending]);
    isChanged = true;
    return true;
  };
  const results = ids.map((id) => {
    if (own !== undefined && !acknowledge(own, id)) return NOT_FOUND;
    if (isReferenced(id)) return STILL_REFERENCED;
    if (policy === "delref") for (const group of groups) acknowledge(group, id);
    if (!stream.has(id)) return own === undefined ? NOT_FOUND : DELETED;
    stream.remove(id);
    highestDeleted = laterOf(highestDeleted ?? id, id);
    return DELETED;
  });

  if (highestDeleted !== undefined) {
    stream.setFacts({ ...facts, maxDeletedId: laterOf(facts.maxDeletedId, highestDeleted) });
  }
  if (isChanged || highestDeleted !== undefined) stream.changed();
  return results;
}
