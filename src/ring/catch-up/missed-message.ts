/**
 * The body of a REQUEST_KIND.missed request, which notifies a peer of writes that could not be sent
 * to it. It holds the range of their stamps, in little-endian:
 *
 *   0 u64 oldest stamp   8 u64 newest stamp
 */
import { RingletError } from "../../base/errors.ts";
import type { StampRange } from "../../cluster/stamps/stamp-range.ts";

const BODY_BYTES = 16;

export function encodeMissed({ since, until }: StampRange): Uint8Array {
  const body = new Uint8Array(BODY_BYTES);
  const data = new DataView(body.buffer);
  data.setBigUint64(0, since, true);
  data.setBigUint64(8, until, true);
  return body;
}

/** Throws RingletError BAD_REQUEST if the body is malformed. */
export function decodeMissed(body: Uint8Array): StampRange {
  if (body.length !== BODY_BYTES) {
    throw new RingletError("BAD_REQUEST", "a message about missed writes has no valid stamp");
  }
  const data = new DataView(body.buffer, body.byteOffset, body.length);
  return { since: data.getBigUint64(0, true), until: data.getBigUint64(8, true) };
}
