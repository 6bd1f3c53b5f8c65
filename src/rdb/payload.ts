// The payload of DUMP and RESTORE: a value, followed by a footer with the u16 RDB version and the
// u64 checksum of everything before it.

import { PAYLOAD_BYTES } from "../base/layouts/rdb.ts";
import { u32At } from "../base/little-endian.ts";
import type { Progress } from "../base/progress.ts";
import { Crc64 } from "./crc64.ts";
import type { RdbOutput } from "./rdb-output.ts";

/** The newest supported RDB version, which is that of Valkey 9. */
export const NEWEST_VERSION = 80;
const REPORT_BYTES = 1024 * 1024;

export interface OpenPayload {
  readonly version: number;
  /** The payload without its footer. */
  readonly body: Uint8Array;
}

/** Appends the footer to the value that starts at offset `from`, and returns the whole output. */
export function sealPayload(output: RdbOutput, version: number, from = 0): Uint8Array<ArrayBuffer> {
  output.u16(version);
  const { low, high } = new Crc64().add(output.done(), from);
  return output.u32(low).u32(high).done();
}

/**
 * Checks the footer. Returns undefined if the payload is too short or corrupt, or if its version is
 * too new.
 */
export function openPayload(payload: Uint8Array, progress?: Progress): OpenPayload | undefined {
  const end = payload.length - PAYLOAD_BYTES.footer;
  if (end < 0) return undefined;
  const version = payload[end]! | (payload[end + 1]! << 8);
  const sum = new Crc64();
  for (let at = 0; at < end + 2; at += REPORT_BYTES) {
    if (at !== 0) progress?.report();
    sum.add(payload, at, Math.min(at + REPORT_BYTES, end + 2));
  }
  const { low, high } = sum;
  const isIntact = u32At(payload, end + 2) === low && u32At(payload, end + 6) === high;
  if (version > NEWEST_VERSION || !isIntact) return undefined;
  return { version, body: payload.subarray(0, end) };
}
