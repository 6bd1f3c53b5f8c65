// The manifest of an append-only folder (Redis 7 and later, Valkey). Each line describes one file:
//
//   file appendonly.aof.2.base.rdb seq 2 type b
//
// Type b is the base, type i holds the commands since then, and type h is left over from before
// the last rewrite. Names are quoted like the arguments of an inline command.

import { statSync } from "node:fs";
import type { RespRequestFace } from "../../codec/resp-request.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { readTextFile } from "../../runtime/node/files/named-file.ts";

/** A manifest has one line of about 60 bytes for each rewrite that has failed in a row. */
const MAX_MANIFEST_BYTES = 1024 * 1024;

type Parser = Pick<RespRequestFace, "parseRequests">;

/** Returns the names of the files that a server loads, in order. Throws RdbError AOF_BROKEN. */
export function readManifest(path: string, codec: Parser): string[] {
  const broken = (reason: string) =>
    new RdbError("AOF_BROKEN", `the manifest ${path} ${reason}. Copy the folder again`);
  if (statSync(path).size > MAX_MANIFEST_BYTES) throw broken("is larger than 1 MiB");
  let base: string | undefined;
  const increments: string[] = [];
  let lastSequence = 0;
  const lines = readTextFile(path).split(/\r\n|\r|\n/);
  for (const [index, text] of lines.entries()) {
    const line = text.trim();
    if (line === "" || line.startsWith("#")) continue;
    const brokenLine = (reason: string) => broken(`is invalid in line ${index + 1}: ${reason}`);
    const fields = fieldsOf(line, codec);
    const name = fields.get("file");
    const sequence = Number(fields.get("seq"));
    const type = fields.get("type")?.toLowerCase();
    if (!name || !Number.isInteger(sequence) || (type !== "b" && type !== "i" && type !== "h")) {
      throw brokenLine('expected "file <name> seq <number> type <b, i or h>"');
    }
    if (/[/\\\0]/.test(name)) throw brokenLine("a file name cannot be a path");
    if (type === "h") continue;
    if (name === base || increments.includes(name)) throw brokenLine("the file is listed twice");
    if (type === "b") {
      if (base !== undefined) throw brokenLine("there is a second base file");
      base = name;
    } else {
      if (sequence <= lastSequence) throw brokenLine("the sequence numbers do not increase");
      lastSequence = sequence;
      increments.push(name);
    }
  }
  if (base === undefined && increments.length === 0) throw broken("lists no files");
  return base === undefined ? increments : [base, ...increments];
}

/** Returns the name and value pairs of a line, or an empty map if the line is malformed. */
function fieldsOf(line: string, codec: Parser): Map<string, string> {
  const [command = []] = codec.parseRequests(new TextEncoder().encode(`${line}\n`)).commands;
  const words = command.map((word) => new TextDecoder().decode(word));
  const fields = new Map<string, string>();
  if (words.length % 2 !== 0) return fields;
  for (let at = 0; at < words.length; at += 2) fields.set(words[at]!.toLowerCase(), words[at + 1]!);
  return fields;
}
