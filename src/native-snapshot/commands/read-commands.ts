// Parses a stream in the format of a Redis append-only file: RESP arrays, with annotation lines
// (#TS:…) between them.

import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import type { RespRequestFace } from "../../codec/resp-request.ts";
import { type Mark, type PartCheck, PartCount } from "../marks.ts";
import type { StreamBytes } from "../snapshot.ts";
import { badRecord, checkingRecords } from "../snapshot-body.ts";
import { TURN_BYTES } from "../turns.ts";
import { Annotations } from "./annotations.ts";

/** A command's name, followed by its arguments. */
export type Command = readonly Uint8Array[];

/**
 * Yields the commands of a stream in batches of about TURN_BYTES. Throws EntropyError
 * ENTROPY_BAD_RECORD, also if a part of a value is missing.
 */
export async function* readCommands(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
): AsyncGenerator<readonly Command[]> {
  for await (const items of readMarkedCommands(codec, stream)) {
    const commands = items.filter((item): item is Command => !("type" in item));
    if (commands.length > 0) yield commands;
  }
}

/** Like readCommands(), but also yields the marks. */
export async function* readMarkedCommands(
  codec: Pick<RespRequestFace, "parseRequests">,
  stream: StreamBytes,
  count: PartCheck = new PartCount(),
): AsyncGenerator<readonly (Command | Mark)[]> {
  const annotations = new Annotations();
  const itemsOf = (lines: readonly Command[]) => {
    const items: (Command | Mark)[] = [];
    for (const line of lines) {
      const item = line[0]![0] === REMARK ? annotations.read(line) : line;
      if (item === undefined) continue;
      if ("type" in item) count.take(item);
      else count.count();
      items.push(item);
    }
    return items;
  };
  let parts: Uint8Array[] = [];
  let partBytes = 0;
  // Parse a long command again only when it may be complete.
  let neededBytes = TURN_BYTES;
  let readBytes = 0;
  for await (const piece of stream.pieces()) {
    parts.push(piece);
    partBytes += piece.length;
    readBytes += piece.length;
    if (partBytes < neededBytes && readBytes < stream.size) continue;
    const bytes = parts.length === 1 ? piece : concat(parts);
    const { commands, consumed, wanted, error } = codec.parseRequests(bytes);
    const rest = bytes.subarray(consumed);
    parts = rest.length === 0 ? [] : [rest];
    partBytes = rest.length;
    neededBytes = Math.max(rest.length + wanted, TURN_BYTES);
    const items = checkingRecords(() => itemsOf(commands));
    if (items.length > 0) yield items;
    if (error !== null) throw badRecord(error.message, error);
  }
  if (partBytes > 0) throw badRecord("the last command is cut off");
  checkingRecords(() => count.end());
}

const REMARK = "#".charCodeAt(0);

/** Returns a command's name in lower case. */
export const nameOf = ([name]: Command): string =>
  latin1(name!, 0, Math.min(name!.length, MAX_NAME_BYTES)).toLowerCase();

/** Returns the key of a command with which a snapshot writes a key. Only XGROUP has it after a subcommand. */
export const keyOf = (name: string, command: Command): Uint8Array | undefined =>
  command[name === "xgroup" ? 2 : 1];

/** Upper bound on the length of a command name. */
const MAX_NAME_BYTES = 64;

/** Returns the database number of a SELECT. Throws EntropyError ENTROPY_BAD_RECORD. */
export function selected([, number, ...more]: Command): number {
  const text = number === undefined ? "" : latin1(number.subarray(0, MAX_NAME_BYTES));
  if (more.length === 0 && /^\d{1,5}$/.test(text)) return Number(text);
  throw badRecord("SELECT names no database");
}
