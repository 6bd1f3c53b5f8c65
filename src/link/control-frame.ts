/**
 * The control frames of framing version 2, which the link layer handles itself. See frame.ts for
 * the common header. Numbers before fields are byte offsets.
 *
 *   HELLO         0x01   8 JSON in UTF-8 (hello.ts)
 *   PROOF         0x02   8 HMAC-SHA-256, 32 bytes (proof.ts)
 *   REFUSE        0x03   8 code, space and message in UTF-8; the connection then closes
 *   PING          0x04   8 u64 sender's wall clock in ms   16 u64 opaque value
 *   PONG          0x05   8 u64 sender's wall clock in ms   16 u64 opaque value of the PING
 *   BYE           0x06   8 reason in UTF-8; the connection then closes
 *   CAPABILITIES  0x07   8 advertisement (CAP version 1) with the entries that did not fit in
 *                        the opening; only valid before HELLO
 *
 * A PONG whose opaque value is KEEP_ALIVE + n answers no PING. It means that the sender is alive but
 * may send nothing for n ms. If its wall clock is 0, the cause is a long command. Members of earlier
 * releases treat it as any other received data.
 */
import { RingletError } from "../base/errors.ts";
import { FRAME_BYTES, newFrame, view } from "./frame.ts";

export const CONTROL = {
  hello: 0x01,
  proof: 0x02,
  refuse: 0x03,
  ping: 0x04,
  pong: 0x05,
  bye: 0x06,
  capabilities: 0x07,
} as const;

export const KEEP_ALIVE = 1n << 63n;

/** Length of a PING or PONG frame. */
const PING_BYTES = 24;
/** Text from a peer is truncated to this many characters. */
const MAX_TEXT_CHARACTERS = 300;

export interface Ping {
  /** The sender's wall clock time, in ms. */
  readonly wallMs: number;
  readonly opaque: bigint;
}

/** Encodes a PING or PONG frame, depending on `type`. */
export function pingFrame(type: number, { wallMs, opaque }: Ping): Uint8Array {
  const frame = newFrame(PING_BYTES, type);
  const data = view(frame);
  data.setBigUint64(8, BigInt(Math.max(0, Math.trunc(wallMs))), true);
  data.setBigUint64(16, opaque, true);
  return frame;
}

/** Decodes a PING or PONG frame. Throws RingletError BAD_FRAME. */
export function readPing(frame: Uint8Array): Ping {
  if (frame.length !== PING_BYTES) {
    throw new RingletError("BAD_FRAME", `a PING or PONG has ${frame.length} bytes`);
  }
  const data = view(frame);
  return { wallMs: Number(data.getBigUint64(8, true)), opaque: data.getBigUint64(16, true) };
}

/** Encodes a frame with a binary body: HELLO, PROOF or CAPABILITIES. */
export function bodyFrame(type: number, body: Uint8Array): Uint8Array {
  const frame = newFrame(FRAME_BYTES.header + body.length, type);
  frame.set(body, FRAME_BYTES.header);
  return frame;
}

/** Encodes a frame with a text body: REFUSE or BYE. */
export function textFrame(type: number, text: string): Uint8Array {
  return bodyFrame(type, new TextEncoder().encode(text));
}

export function frameBody(frame: Uint8Array): Uint8Array {
  return frame.subarray(FRAME_BYTES.header);
}

/** Returns the text of a peer's frame, sanitized for logging. */
export function readText(frame: Uint8Array): string {
  return printable(new TextDecoder().decode(frameBody(frame).subarray(0, 4 * MAX_TEXT_CHARACTERS)));
}

/**
 * Sanitizes untrusted text for logging by truncating it and replacing unprintable characters,
 * including line breaks.
 */
export function printable(text: string): string {
  return text
    .slice(0, MAX_TEXT_CHARACTERS)
    .replace(/[^\p{L}\p{N}\p{P}\p{S} ]/gu, " ")
    .trim();
}
