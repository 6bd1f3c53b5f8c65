/**
 * The encoding of the outcome of an entry with scripts (log version 2): the writes and the reply of
 * each script. One member runs the scripts, and the log carries the outcome to all others, in one
 * or more parts.
 *
 *     entry    u8 OUTCOMES_KIND, then parts, each preceded by its u32 length
 *     part     u64 index, term: the entry with the scripts   u64 run, replaces   u32 number
 *              u8 flags   text runner   records, preceded by their u32 total length
 *     record   u8 tag, u32 length, bytes: write commands in RESP, or the reply that ends a script
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Position } from "../../raft/position.ts";
import { OUTCOMES_KIND } from "./entry.ts";

export const PART = {
  /** The outcome is complete with this part. */
  last: 1,
  /** The running script has taken so long that no member can have replied to it early. */
  long: 2,
  /** The running script has exceeded the runner's busy-reply-threshold. */
  busy: 4,
  isFunction: 8,
  hasWritten: 16,
  /**
   * The single part of an outcome that every run would produce. Clients may already have its
   * replies.
   */
  repeatable: 32,
} as const;

export interface PartHead {
  readonly at: Position;
  /** Identifies one attempt by one member to run the scripts of the entry. Never 0. */
  readonly run: number;
  /** The unfinished run that this run replaces, or 0 if there is none. */
  readonly replaces: number;
  /** The sequence number of the part within its run, starting at 0. */
  readonly number: number;
  /** Bits of PART. */
  readonly flags: number;
  /** The node that runs the scripts. Empty in the last part. */
  readonly runner: string;
}

export interface OutcomePart extends PartHead {
  readonly records: Uint8Array;
  /** The whole part, encoded. */
  readonly bytes: Uint8Array;
}

/** The writes and the reply of one script in an entry. */
export interface ScriptOutcome {
  /** Complete commands in RESP. */
  readonly writes: Uint8Array[];
  /** Empty if only the runner needed the reply. Undefined if the script has not finished. */
  reply: Uint8Array | undefined;
}

export const RECORD = { writes: 0, reply: 1 } as const;

/** Encodes a part. The result is a view of the writer's buffer. */
export function encodePart(head: PartHead, records: Uint8Array, writer: FieldWriter): Uint8Array {
  const { at, run, replaces, number, flags, runner } = head;
  writer.clear().integer(at.index).integer(at.term).integer(run).integer(replaces);
  return writer.u32(number).u8(flags).text(runner).bytes(records).done();
}

/** Decodes a part. The result holds views of `bytes`. Throws RingletError MALFORMED_REQUEST. */
export function decodePart(bytes: Uint8Array): OutcomePart {
  const reader = new FieldReader(bytes);
  return {
    at: { index: reader.integer(), term: reader.integer() },
    run: reader.integer(),
    replaces: reader.integer(),
    number: reader.u32(),
    flags: reader.u8(),
    runner: reader.text(),
    records: reader.bytes(),
    bytes,
  };
}

/** Encodes a log entry, or a packet whose first byte is `kind`. */
export function encodeOutcomes(
  parts: readonly OutcomePart[],
  writer = new FieldWriter(),
  kind: number = OUTCOMES_KIND,
): Uint8Array {
  writer.clear().u8(kind);
  for (const { bytes } of parts) writer.bytes(bytes);
  return writer.done();
}

export function decodeOutcomes(entry: Uint8Array): OutcomePart[] {
  const reader = new FieldReader(entry.subarray(1));
  const parts: OutcomePart[] = [];
  while (!reader.isAtEnd) parts.push(decodePart(reader.bytes()));
  return parts;
}

/**
 * Returns the scripts in the parts of one run, in order. An unfinished script is omitted until it
 * has written.
 */
export function scriptsIn(parts: readonly Pick<OutcomePart, "records">[]): ScriptOutcome[] {
  const scripts: ScriptOutcome[] = [];
  let script: ScriptOutcome | undefined;
  for (const { records } of parts) {
    for (const reader = new FieldReader(records); !reader.isAtEnd;) {
      const tag = reader.u8();
      const bytes = reader.bytes();
      if (script === undefined) {
        script = { writes: [], reply: undefined };
        scripts.push(script);
      }
      if (tag === RECORD.writes) script.writes.push(bytes);
      else {
        script.reply = bytes;
        script = undefined;
      }
    }
  }
  return scripts;
}

/**
 * Returns the rest of `agreed` that a member must apply after applying `own`, or undefined if `own`
 * has a write that `agreed` does not. Only the last script of `own` may be unfinished, and its
 * remaining writes come first in the result.
 */
export function remainderOf(
  agreed: readonly ScriptOutcome[],
  own: readonly ScriptOutcome[],
): ScriptOutcome[] | undefined {
  const rest: ScriptOutcome[] = [];
  for (const [index, { writes, reply }] of own.entries()) {
    const script = agreed[index];
    const left = script && after(script.writes, writes);
    if (left === undefined || (reply !== undefined && left.length !== 0)) return undefined;
    if (reply === undefined) rest.push({ writes: left, reply: script!.reply });
  }
  return [...rest, ...agreed.slice(own.length)];
}

/**
 * Returns the bytes of `whole` that follow `prefix`, regardless of how either is split into pieces.
 * Returns undefined if `prefix` is not a prefix.
 */
function after(
  whole: readonly Uint8Array[],
  prefix: readonly Uint8Array[],
): Uint8Array[] | undefined {
  let [piece, at] = [0, 0];
  for (const bytes of prefix) {
    for (let index = 0; index < bytes.length; index++) {
      if (whole[piece]?.[at++] !== bytes[index]) return undefined;
      if (at === whole[piece]!.length) [piece, at] = [piece + 1, 0];
    }
  }
  return whole.slice(piece).map((bytes, index) => (index === 0 ? bytes.subarray(at) : bytes));
}
