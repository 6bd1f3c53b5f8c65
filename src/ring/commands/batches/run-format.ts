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
// A host run has entries instead of requests (host-run.ts). Its result counts all bytes as run, and
// the flag means that the first entry without a reply must be sent in a batch of its own.

import { RingletError } from "../../../base/errors.ts";
import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import { view } from "../../../link/frame.ts";

export const RUN_HEADER_BYTES = 6;
export const RESULT_HEADER_BYTES = 9;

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

/** Returns the runs of a batch. Throws RingletError MALFORMED_REQUEST. */
export function runsOf(batch: Uint8Array): RunPlace[] {
  const data = view(batch);
  const runs: RunPlace[] = [];
  for (let at = 0; at < batch.length; ) {
    const start = at + RUN_HEADER_BYTES;
    const end = start > batch.length ? start : start + data.getUint32(at + 2, true);
    if (end > batch.length || batch[at]! > 15) {
      throw new RingletError(
        "MALFORMED_REQUEST",
        "a batch of commands is malformed; nothing of it was run",
      );
    }
    runs.push({ database: batch[at]!, flags: batch[at + 1]!, start, end });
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
