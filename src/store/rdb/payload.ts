// What DUMP replies: a value, the version of its format, u16, and the checksum of both, u64.

import { Crc64 } from "./crc64.ts";
import { RdbInput } from "./rdb-input.ts";
import type { RdbOutput } from "./rdb-output.ts";

/** The newest that is known: that of Valkey 9. */
export const NEWEST_VERSION = 80;

const FOOT_BYTES = 10;

export interface OpenPayload {
  readonly version: number;
  /** Without the foot. */
  readonly body: Uint8Array;
}

/** Ends a payload. */
export function sealPayload(output: RdbOutput, version: number): Uint8Array<ArrayBuffer> {
  output.u16(version);
  return output.u64(new Crc64().add(output.done()).value).done();
}

/** Undefined: it is none, it was changed, or a newer release has written it. */
export function openPayload(payload: Uint8Array): OpenPayload | undefined {
  const end = payload.length - FOOT_BYTES;
  if (end < 0) return undefined;
  const foot = RdbInput.of(payload.subarray(end)).view(FOOT_BYTES);
  const version = foot.getUint16(0, true);
  const sum = new Crc64().add(payload.subarray(0, end + 2)).value;
  if (version > NEWEST_VERSION || foot.getBigUint64(2, true) !== sum) return undefined;
  return { version, body: payload.subarray(0, end) };
}
