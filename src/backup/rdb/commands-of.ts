// The commands that create a key of an RDB file in a node. A stream is sent with RESTORE. All other
// types are sent as their own write commands, a large value in several of them. See also long-values.ts.

import { fromLatin1 } from "../../base/latin1.ts";
import { MAX_EXPIRY_MS } from "../../commands/parse.ts";
import { scoreText } from "../../commands/score-text.ts";
import { expiring, word, words } from "../../native-snapshot/commands/command-words.ts";
import {
  Additions,
  expiringField,
  type IsFull,
  restoring,
} from "../../native-snapshot/commands/key-commands.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { commandsOfModule } from "../../native-snapshot/commands/value-commands.ts";
import { sealPayload } from "../../rdb/payload.ts";
import type { RdbInput } from "../../rdb/rdb-input.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import type { FilePart } from "../../rdb/read-file.ts";
import { readStream } from "../../rdb/read-stream.ts";
import { readElements } from "../../rdb/read-value.ts";
import { versionOf } from "../../rdb/value-types.ts";
import type { ReadableFile } from "./files.ts";

export type KeyPart = Extract<FilePart, { readonly is: "key" }>;

const SET = word("SET");
const DEL = word("DEL");
/** Limits a command to about 1,000 words, and to 256 KiB unless a single element is larger. */
const isFull: IsFull = (wordCount, bytes, nextBytes) =>
  wordCount >= 1000 || (bytes > 0 && bytes + nextBytes > 256 * 1024);

/** Returns whether an expiry, which is 0 for never, has passed at the time `now`. */
export const hasPassed = (expiry: number | bigint, now: number): boolean =>
  Number(expiry) !== 0 && expiry <= now;

/**
 * Reads the value of a key from `input`, which reads `file`. Keys and hash fields that have expired
 * at the time `now` are left out.
 */
export function* commandsOf(
  file: Pick<ReadableFile, "read">,
  input: RdbInput,
  part: KeyPart,
  now: number,
): Generator<Command, void, void> {
  const isExpired = hasPassed(part.expiry, now);
  // The input is already past the value of a module type.
  if (isExpired && part.kind === "module") return;
  for (const command of commandsOfValue(file, input, part, now)) if (!isExpired) yield command;
}

function* commandsOfValue(
  file: Pick<ReadableFile, "read">,
  input: RdbInput,
  part: KeyPart,
  now: number,
): Generator<Command, void, void> {
  const { key, expiry, kind, type } = part;
  if (kind === "module") {
    yield* commandsOfModule(part.contents.type.kind, key, part.contents.elements, expiry);
    return;
  }
  if (kind === "string") {
    const value = input.string();
    yield expiry === 0n ? [SET, key, value] : words(["SET", key, value, "PXAT", String(expiry)]);
    return;
  }
  if (kind === "stream") {
    const begin = input.position;
    const parts = readStream(input, type);
    while (parts.next().done !== true);
    const output = new RdbOutput().u8(type).raw(file.read(begin, input.position - begin));
    const payload = sealPayload(output, versionOf(type));
    yield restoring(key, payload, expiry);
    return;
  }
  yield [DEL, key];
  const step = kind === "hash" ? 2 : 1;
  const additions = new Additions(kind, key, isFull);
  let fieldExpiries: Command[] = [];
  for (const { items, scores, expiries } of readElements(input, type)) {
    for (let at = 0; at < items.length; at += step) {
      const name = items[at]!;
      const fieldExpiry = Math.min(expiries?.[at / 2] ?? 0, MAX_EXPIRY_MS);
      if (hasPassed(fieldExpiry, now)) continue;
      if (scores !== undefined)
        additions.add(fromLatin1(scoreText(scores[at]!)), name, name.length);
      else additions.add(name, kind === "hash" ? items[at + 1] : undefined);
      if (additions.commands.length > 1) {
        yield additions.commands.shift()!;
        yield* fieldExpiries;
        fieldExpiries = [];
      }
      if (fieldExpiry !== 0) fieldExpiries.push(expiringField(key, name, fieldExpiry));
    }
  }
  yield* additions.commands;
  yield* fieldExpiries;
  yield* expiring(key, expiry);
}
