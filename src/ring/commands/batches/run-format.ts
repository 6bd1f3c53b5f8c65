// The encoding of a batch of runs and of its result. A run is a sequence of consecutive requests of
// one client, in RESP as the client sent them. All integers are little-endian.
//
//   batch    for each run: u8 database   u8 CONNECTION flags   u32 length   the requests
//   result   for each run: u32 bytes of requests that ran   u8 1 if the next request must go
//            through the host   u32 length   the replies
//            then, for each error reply: u8 command number   u8 first letter of the error code
//
// From ring format 5 on, a run may contain transactions, which run completely or not at all.
//
// From ring format 6 on, a run may contain scripts, or be a single transaction with watched keys.
//
//   watched run      u8 WATCHED_RUN   bytes: (bytes: a key list   the watched keys)   the requests
//   watched keys     u32 count   for each key: u8 database   bytes: the key   text: its version
//   error of script  u8 0   u8 command number - firstScript   u8 length   the start of the reply
//
// A host run has entries instead of requests (host-run.ts). Its result counts all bytes as run, and
// the flag means that the first entry without a reply must be sent in a batch of its own.

import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import { RUN_COMMAND } from "../../../base/layouts/runs.ts";
import type { WatchedKey } from "../../../engine/transaction.ts";
import { view } from "../../../link/frame.ts";
import { appendKey } from "../claims/key-lists.ts";

export const RUN_HEADER_BYTES = 6;
export const RESULT_HEADER_BYTES = 9;

/** The first byte of a run with watched keys. Other runs for the kernel start with "*". */
const WATCHED_RUN = 2;

/** The part of a script's error reply that is reported, which covers the longest error code. */
const MAX_CODE_BYTES = 40;

/**
 * No further transactions or entries of host runs start once a result has this many bytes. The
 * longest reply then still fits into a frame.
 */
export const MAX_BYTES_BEFORE_ENTRY = 512 * 1024;

/** A run within a batch. `start` and `end` are the offsets of its requests. */
export interface RunPlace {
  readonly database: number;
  readonly flags: number;
  readonly start: number;
  readonly end: number;
  /** The watched keys of the transaction that is the only content of the run, also as a key list. */
  readonly watched: { readonly keys: readonly WatchedKey[]; readonly list: Uint8Array } | undefined;
}

/** Appends a run, whose requests `write` adds to the batch. */
export function appendRun(
  batch: GrowingBytes,
  database: number,
  flags: number,
  write: () => void,
): void {
  const at = batch.take(RUN_HEADER_BYTES);
  batch.bytes[at] = database;
  batch.bytes[at + 1] = flags;
  write();
  batch.view.setUint32(at + 2, batch.length - at - RUN_HEADER_BYTES, true);
}

/** Appends what precedes the requests of a run with watched keys. */
export function appendWatched(batch: GrowingBytes, watched: readonly WatchedKey[]): void {
  const out = new FieldWriter(batch).u8(WATCHED_RUN);
  const all = out.skip(4);
  const list = out.skip(4);
  for (const { database, key } of watched) appendKey(batch, database, key);
  out.endBytes(list);
  writeWatched(out, watched);
  out.endBytes(all);
}

export function writeWatched(out: FieldWriter, watched: readonly WatchedKey[]): void {
  out.u32(watched.length);
  for (const { database, key, version } of watched) out.u8(database).bytes(key).text(version);
}

/** Throws RingletError MALFORMED_REQUEST. */
export function readWatched(reader: FieldReader): WatchedKey[] {
  const watched: WatchedKey[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    watched.push({ database: readDatabase(reader), key: reader.bytes(), version: reader.text() });
  }
  return watched;
}

export function readDatabase(reader: FieldReader): number {
  const database = reader.u8();
  if (database > 15) throw malformed();
  return database;
}

export const malformed = (): RingletError =>
  new RingletError("MALFORMED_REQUEST", "a batch of commands is malformed; nothing of it was run");

/** Returns the runs of a batch. Throws RingletError MALFORMED_REQUEST. */
export function runsOf(batch: Uint8Array): RunPlace[] {
  const data = view(batch);
  const runs: RunPlace[] = [];
  for (let at = 0; at < batch.length;) {
    let start = at + RUN_HEADER_BYTES;
    const end = start > batch.length ? start : start + data.getUint32(at + 2, true);
    if (end > batch.length || batch[at]! > 15) throw malformed();
    let watched: RunPlace["watched"];
    if (start < end && batch[start] === WATCHED_RUN) {
      const section = new FieldReader(batch.subarray(start + 1, end)).bytes();
      const reader = new FieldReader(section);
      watched = { list: reader.bytes(), keys: readWatched(reader) };
      start += 5 + section.length;
    }
    runs.push({ database: batch[at]!, flags: batch[at + 1]!, start, end, watched });
    at = end;
  }
  return runs;
}

/** Fills in the header at `at` of the run whose replies end the result. */
export function endRunResult(result: GrowingBytes, at: number, ran: number, toHost: boolean): void {
  result.view.setUint32(at, ran, true);
  result.bytes[at + 4] = toHost ? 1 : 0;
  result.view.setUint32(at + 5, result.length - at - RESULT_HEADER_BYTES, true);
}

/** Decodes the header at `at` of a result. `end` is the offset after the run's replies. */
export function runResultAt(result: DataView, at: number) {
  return {
    ran: result.getUint32(at, true),
    toHost: result.getUint8(at + 4) === 1,
    end: at + RESULT_HEADER_BYTES + result.getUint32(at + 5, true),
  };
}

/** Appends the report of an error reply to the bytes that end a result. */
export function appendFailure(failures: number[], command: number, reply: Uint8Array): void {
  if (command < RUN_COMMAND.firstScript) {
    failures.push(command, reply[1]!);
    return;
  }
  // A script can return any error code.
  const start = reply.subarray(0, MAX_CODE_BYTES);
  failures.push(0, command - RUN_COMMAND.firstScript, start.length, ...start);
}

/** Reports the error replies from the offset `at` to the end of a result. */
export function readFailures(
  result: Uint8Array,
  at: number,
  ofCommand: (command: number, letter: number) => void,
  ofScript: (command: number, reply: Uint8Array) => void,
): void {
  while (at < result.length) {
    if (result[at] !== 0) {
      ofCommand(result[at]!, result[at + 1]!);
      at += 2;
      continue;
    }
    const end = at + 3 + result[at + 2]!;
    ofScript(RUN_COMMAND.firstScript + result[at + 1]!, result.subarray(at + 3, end));
    at = end;
  }
}
