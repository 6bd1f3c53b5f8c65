// The commands that create a long stream or string. A single command could exceed the limits of the
// node, or block all members of a strict cluster for longer than an election timeout.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { MAX_DELIVERIES, NO_CONSUMER } from "../../commands/stream/groups.ts";
import { formatId, ZERO_ID } from "../../commands/stream/ids.ts";
import { expiring, words } from "../../native-snapshot/commands/command-words.ts";
import { restoring } from "../../native-snapshot/commands/key-commands.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { sealPayload } from "../../rdb/payload.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import {
  type EntryId,
  type PendingOfConsumer,
  readRest,
  readStream,
  type StreamGroup,
  type StreamRest,
} from "../../rdb/read-stream.ts";
import { TYPE, versionOf } from "../../rdb/value-types.ts";
import { writeRest } from "../../rdb/write-stream.ts";
import { commandsOf, hasPassed, type KeyPart } from "./commands-of.ts";
import type { ReadableFile } from "./files.ts";

/** A stream with more bytes is sent entry by entry. The lowest limit for an argument is twice that. */
const FEW_BYTES = 512 * 1024;
/** In a strict database, so is a stream with more listpacks, of about 100 entries each. */
const FEW_PACKS = 20;
/** Only RESTORE makes the late entries of a ring undelivered again, so it is used up to this size. */
const LATE_STREAM_BYTES = 32 * 1024 * 1024;
/** Larger groups get their pending entries from XCLAIM, which resets the times of the consumers. */
const FEW_GROUP_BYTES = 4 * 1024 * 1024;
const MAX_CLAIMED_IDS = 500;
/** The first listpack is restored with the groups if it has at most this size. */
const FIRST_PACK_BYTES = 64 * 1024;
const STRING_PIECE_BYTES = 2 * 1024 * 1024;

/**
 * Like commandsOf(), but divides long values. `isStrict` is true for a strict database. Without
 * `restoresEntries`, all entries of a stream are sent with XADD.
 */
export function* dividedCommandsOf(
  file: Pick<ReadableFile, "read">,
  input: RdbInput,
  part: KeyPart,
  now: number,
  isStrict: boolean,
  restoresEntries = true,
  maxArgumentBytes = Number.POSITIVE_INFINITY,
): Generator<Command, void, void> {
  if (!hasPassed(part.expiry, now)) {
    // A ring would send the whole string to its replicas after every APPEND.
    if (part.kind === "string" && isStrict) return yield* stringCommands(input.string(), part);
    const plan =
      part.kind === "stream" &&
      planStream(file, input, part.type, isStrict, restoresEntries, maxArgumentBytes);
    if (plan) return yield* streamCommands(input, part, plan);
  }
  yield* commandsOf(file, input, part, now);
}

function* stringCommands(value: Uint8Array, { key, expiry }: KeyPart): Generator<Command> {
  const first = value.subarray(0, STRING_PIECE_BYTES);
  if (first.length === value.length && expiry !== 0n) {
    yield words(["SET", key, value, "PXAT", String(expiry)]);
    return;
  }
  yield words(["SET", key, first]);
  for (let at = first.length; at < value.length; at += STRING_PIECE_BYTES) {
    yield words(["APPEND", key, value.subarray(at, at + STRING_PIECE_BYTES)]);
  }
  yield* expiring(key, expiry);
}

interface StreamPlan {
  /** The payload that restores the groups, and the first `packs` listpacks. */
  readonly payload: Uint8Array;
  readonly packs: number;
  readonly rest: StreamRest;
  /** The IDs of the pending entries that the payload leaves to XCLAIM. */
  readonly claimed: ReadonlySet<string>;
}

/** Returns undefined if a single RESTORE creates the stream at `input`, which is not advanced. */
export function planStream(
  file: Pick<ReadableFile, "read">,
  input: RdbInput,
  type: number,
  isStrict: boolean,
  restoresEntries = true,
  maxArgumentBytes = Number.POSITIVE_INFINITY,
): StreamPlan | undefined {
  // For the oldest encoding, RESTORE derives the counters of the groups from all entries.
  if (type === TYPE.stream1) return undefined;
  const { position } = input;
  const ahead = input.fork();
  const count = ahead.count();
  const firstAt = ahead.position;
  let firstEnd = firstAt;
  for (let pack = 0; pack < count; pack++) {
    ahead.longString();
    const { length } = ahead.longString();
    if (pack === 0 && restoresEntries && length <= FIRST_PACK_BYTES) firstEnd = ahead.position;
  }
  const restAt = ahead.position;
  const rest = readRest(ahead, type);
  const maxBytes = !isStrict && rest.groups.some(hasLateEntries) ? LATE_STREAM_BYTES : FEW_BYTES;
  const isShort = ahead.position - position <= maxBytes && !(isStrict && count > FEW_PACKS);
  if (isShort && restoresEntries) return undefined;

  const packs = Number(firstEnd > firstAt);
  const [entries = []] = packs === 0 ? [] : readStream(input.fork(), type);
  const isCrowded = ahead.position - restAt > Math.min(FEW_GROUP_BYTES, maxArgumentBytes / 2);
  const claimed = isCrowded ? claimableIds(input.fork(), type, rest) : new Set<string>();
  const groups = rest.groups.map((group) => ({
    ...group,
    consumers: group.consumers.map((consumer) => ({
      ...consumer,
      pending: consumer.pending.filter((entry) => !isClaimed(claimed, consumer.name, entry)),
    })),
  }));
  const output = new RdbOutput().u8(type).length(packs);
  output.raw(file.read(firstAt, firstEnd - firstAt));
  const zero = fromLatin1(ZERO_ID);
  const { length } = entries;
  const lastId = entries.at(-1)?.id ?? zero;
  writeRest(output, type, { ...rest, length, added: length, lastId, maxDeletedId: zero, groups });
  return { payload: sealPayload(output, versionOf(type)), packs, rest, claimed };
}

const hasLateEntries = ({ consumers }: StreamGroup): boolean =>
  consumers.some(
    ({ name, pending }) =>
      latin1(name) === NO_CONSUMER && pending.some(({ deliveredMs }) => deliveredMs === 0),
  );

/** Returns the pending IDs that still have an entry, because XCLAIM ignores all others. */
function claimableIds(input: RdbInput, type: number, { groups }: StreamRest): Set<string> {
  const pending = new Set<string>();
  for (const consumer of groups.flatMap(({ consumers }) => consumers)) {
    for (const { id } of consumer.pending) pending.add(latin1(id));
  }
  const found = new Set<string>();
  for (const entries of readStream(input, type)) {
    for (const { id } of entries) if (pending.delete(latin1(id))) found.add(latin1(id));
  }
  return found;
}

const isClaimed = (ids: ReadonlySet<string>, consumer: Uint8Array, entry: PendingOfConsumer) =>
  consumer.length > 0 && entry.deliveries < MAX_DELIVERIES && ids.has(latin1(entry.id));

function* streamCommands(
  input: RdbInput,
  { key, type, expiry }: KeyPart,
  { payload, packs, rest, claimed }: StreamPlan,
): Generator<Command, void, void> {
  yield restoring(key, payload, 0n);
  let skipped = 0;
  for (const entries of readStream(input, type)) {
    if (skipped++ < packs) continue;
    for (const { id, items } of entries) yield words(["XADD", key, textOf(id), ...items]);
  }
  const counters = ["ENTRIESADDED", String(rest.added), "MAXDELETEDID", textOf(rest.maxDeletedId)];
  yield words(["XSETID", key, textOf(rest.lastId), ...counters]);
  for (const group of rest.groups) {
    for (const { name, pending } of group.consumers) {
      const entries = pending.filter((entry) => isClaimed(claimed, name, entry));
      yield* claims(["XCLAIM", key, group.name, name, "0"], entries);
    }
  }
  yield* expiring(key, expiry);
}

/** Yields a command for each run of entries that were delivered together. */
function* claims(head: readonly (string | Uint8Array)[], entries: readonly PendingOfConsumer[]) {
  for (let at = 0; at < entries.length;) {
    const { deliveredMs, deliveries } = entries[at]!;
    const ids: string[] = [];
    do ids.push(textOf(entries[at++]!.id));
    while (
      ids.length < MAX_CLAIMED_IDS &&
      entries[at]?.deliveredMs === deliveredMs &&
      entries[at]!.deliveries === deliveries
    );
    const delivery = ["TIME", String(deliveredMs), "RETRYCOUNT", String(deliveries)];
    yield words([...head, ...ids, ...delivery, "FORCE", "JUSTID"]);
  }
}

const textOf = (id: EntryId): string => formatId(latin1(id));
