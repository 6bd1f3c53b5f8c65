// The commands that create a long stream. A single RESTORE would block all members of a strict
// cluster for longer than an election timeout.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { formatId, ZERO_ID } from "../../commands/stream/ids.ts";
import { sealPayload } from "../../rdb/payload.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { type EntryId, readRest, readStream } from "../../rdb/read-stream.ts";
import { TYPE, versionOf } from "../../rdb/value-types.ts";
import { writeRest } from "../../rdb/write-stream.ts";
import { expiring, words } from "../../snapshot/commands/command-words.ts";
import { restoring } from "../../snapshot/commands/key-commands.ts";
import type { Command } from "../../snapshot/commands/read-commands.ts";
import { commandsOf, hasPassed, type KeyPart } from "./commands-of.ts";
import type { ReadableFile } from "./files.ts";

/** A stream with more listpacks, of about 100 entries each, is sent entry by entry. */
const FEW_PACKS = 20;
/** The longest encoding of a length. */
const LENGTH_BYTES = 9;

/**
 * Like commandsOf(), for a strict database. A ring would deliver the entries of a long stream again,
 * because they arrive after the groups that have read them.
 */
export function strictCommandsOf(
  file: ReadableFile,
  input: RdbInput,
  part: KeyPart,
  now: number,
): Generator<Command, void, void> {
  // For the oldest encoding, RESTORE derives the counters of the groups from all entries.
  const maySplit =
    part.kind === "stream" && part.type !== TYPE.stream1 && !hasPassed(part.expiry, now);
  const isLong =
    maySplit && RdbInput.of(file.read(input.position, LENGTH_BYTES)).length() > FEW_PACKS;
  return isLong ? streamCommands(file, input, part) : commandsOf(file, input, part, now);
}

/** Restores the first listpack with the groups, and then appends the other entries. */
function* streamCommands(
  file: ReadableFile,
  input: RdbInput,
  { key, type, expiry }: KeyPart,
): Generator<Command, void, void> {
  const ahead = file.input(input.position);
  const packs = ahead.count();
  const output = new RdbOutput().u8(type).length(1).string(ahead.string()).string(ahead.string());
  for (let left = 2 * (packs - 1); left > 0; left--) ahead.string();
  const rest = readRest(ahead, type);
  let isFirst = true;
  for (const entries of readStream(input, type)) {
    if (isFirst) {
      const zero = fromLatin1(ZERO_ID);
      const { length } = entries;
      const lastId = entries.at(-1)?.id ?? zero;
      writeRest(output, type, { ...rest, length, added: length, lastId, maxDeletedId: zero });
      yield restoring(key, sealPayload(output, versionOf(type)), 0n);
      isFirst = false;
    } else for (const { id, items } of entries) yield words(["XADD", key, textOf(id), ...items]);
  }
  const counters = ["ENTRIESADDED", String(rest.added), "MAXDELETEDID", textOf(rest.maxDeletedId)];
  yield words(["XSETID", key, textOf(rest.lastId), ...counters]);
  yield* expiring(key, expiry);
}

const textOf = (id: EntryId): string => formatId(latin1(id));
