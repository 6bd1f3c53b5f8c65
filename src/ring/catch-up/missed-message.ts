/**
 * The body of a request REQUEST_KIND.missed, by which a node tells a peer what it could not send to
 * it:
 *
 *   0   u64 oldest and 8 u64 latest stamp of records that the peer may lack (little-endian)
 */
import { RingletError } from "../../base/errors.ts";
import type { StampRange } from "../stamps/stamp-range.ts";

const BODY_BYTES = 16;

export function encodeMissed({ since, until }: StampRange): Uint8Array {
  const body = new Uint8Array(BODY_BYTES);
  const data = new DataView(body.buffer);
  data.setBigUint64(0, since, true);
  data.setBigUint64(8, until, true);
  return body;
}

/** Throws RingletError BAD_REQUEST for a body that is none. */
export function decodeMissed(body: Uint8Array): StampRange {
  if (body.length !== BODY_BYTES) {
    throw new RingletError("BAD_REQUEST", "a message about missed writes has no valid stamp");
  }
  const data = new DataView(body.buffer, body.byteOffset, body.length);
  return { since: data.getBigUint64(0, true), until: data.getBigUint64(8, true) };
}
