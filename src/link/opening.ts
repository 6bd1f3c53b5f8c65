/**
 * The opening of a link, which uses dnode framing (version 1) to detect what the peer speaks. It
 * consists of frames that a dnode peer ignores (type 6, flags 0, no payload) and a probe that only
 * a dnode peer replies to.
 *
 *   advertisement   "   $2014$ 0 6 0 1 1 *" length " " advertisement (CAP version 1) " *0" CRLF
 *   probe           "   $2014$ 0 3 0 1 1 *1 d *14" CRLF, followed by a PING command
 *   marker          "   $2014$ 1 6 0 1 1 *8 RINGLET2 *0" CRLF
 *
 * The dialler sends its advertisement and the probe. The acceptor sends its advertisement after
 * reading the dialler's. Each side then sends the marker, and every later byte uses framing version
 * 2. The marker is sent only to a peer that has advertised ringlet_framing 2. Any other peer speaks
 * only version 1.
 */
import { messageOf, RingletError } from "../base/errors.ts";
import type { CapabilitiesFace, CapabilityEntry } from "../codec/capabilities.ts";
import { concat } from "../codec/concat.ts";
import { DNODE_TYPE, type DnodeFace } from "../codec/dnode.ts";
import { OWN_PREFIX } from "./capability.ts";
import { OPENING_NAMES } from "./ringlet-capabilities.ts";

/** The codec functions that a link uses. */
export type LinkCodec = Pick<
  DnodeFace & CapabilitiesFace,
  "parseDnode" | "parseDnodes" | "writeDnode" | "encodeCapabilities" | "decodeCapabilities"
>;

/**
 * Maximum length of an advertisement frame, including its header. Dynomite has been observed to
 * ignore frames up to this size.
 */
export const MAX_ADVERTISEMENT_BYTES = 400;
/**
 * Maximum size of the application capabilities that do not fit in the advertisement. Any
 * unauthenticated peer can send this many bytes.
 */
export const MAX_MORE_BYTES = 256 * 1024;

const NOTHING = new Uint8Array(0);
const MARKER = new TextEncoder().encode("RINGLET2");
const CAP = new TextEncoder().encode("CAP");
const PROBE_DATA = new TextEncoder().encode("d");
const PING = new TextEncoder().encode("*1\r\n$4\r\nPING\r\n");

/** A node's encoded advertisement. */
export interface Advertisement {
  readonly data: Uint8Array;
  readonly frame: Uint8Array;
  /**
   * The body of the CAPABILITIES frame that follows if the peer supports it. Undefined if all
   * entries fit in the first frame.
   */
  readonly more: Uint8Array | undefined;
  /** The built-in capabilities that are sent in the hello. Undefined if there are none. */
  readonly inHello: Uint8Array | undefined;
}

/** Returns true for a built-in capability that is negotiated in the hello. */
export const isSentInHello = ({ name }: CapabilityEntry): boolean =>
  name.startsWith(OWN_PREFIX) && !OPENING_NAMES.has(name);

/**
 * Encodes an advertisement. If the entries do not fit in one frame, the first frame holds only the
 * built-in capabilities of OPENING_NAMES, and `more` holds those of the application.
 *
 * Throws RingletError ADVERTISEMENT_TOO_LONG, or a CodecError with a CAP_ code.
 */
export function advertisementOf(
  codec: LinkCodec,
  entries: readonly CapabilityEntry[],
): Advertisement {
  const later = entries.filter(isSentInHello);
  const inHello = later.length === 0 ? undefined : codec.encodeCapabilities(later);
  const own = entries.filter(({ name }) => OPENING_NAMES.has(name));
  const others = entries.filter(({ name }) => !name.startsWith(OWN_PREFIX));
  const more = others.length === 0 ? undefined : codec.encodeCapabilities(others);
  if (more !== undefined && more.length > MAX_MORE_BYTES) throw tooLong(more, MAX_MORE_BYTES);
  if (more === undefined || more.length <= MAX_ADVERTISEMENT_BYTES) {
    const data = codec.encodeCapabilities(entries.filter((entry) => !isSentInHello(entry)));
    const frame = openingFrame(codec, 0n, data);
    if (frame.length <= MAX_ADVERTISEMENT_BYTES) return { data, frame, more: undefined, inHello };
  }
  const data = codec.encodeCapabilities(own);
  const frame = openingFrame(codec, 0n, data);
  if (frame.length > MAX_ADVERTISEMENT_BYTES) throw tooLong(frame, MAX_ADVERTISEMENT_BYTES);
  return { data, frame, more, inHello };
}

function tooLong({ length }: Uint8Array, limit: number): RingletError {
  return new RingletError(
    "ADVERTISEMENT_TOO_LONG",
    `the capabilities take ${length} bytes, and the limit is ${limit}; advertise fewer or shorter ones`,
  );
}

/** Returns the marker frame, after which framing version 2 starts. */
export function markerFrame(codec: LinkCodec): Uint8Array {
  return openingFrame(codec, 1n, MARKER);
}

/** Returns true if the frame is an advertisement, which is the first frame of a link. */
export function isAdvertisement(frame: {
  readonly type: number;
  readonly flags: number;
  readonly data: Uint8Array;
}): boolean {
  return (
    frame.type === DNODE_TYPE.cryptoHandshake && frame.flags === 0 && beginsWith(frame.data, CAP)
  );
}

/**
 * Returns the PING that a dialler sends after its advertisement. A dnode peer replies immediately,
 * and a version 2 peer ignores it.
 */
export function probeFrame(codec: LinkCodec): Uint8Array {
  const type = DNODE_TYPE.request;
  return codec.writeDnode({
    id: 0n,
    type,
    flags: 0,
    sameDc: true,
    data: PROBE_DATA,
    payload: PING,
  });
}

function openingFrame(codec: LinkCodec, id: bigint, data: Uint8Array): Uint8Array {
  const type = DNODE_TYPE.cryptoHandshake;
  return codec.writeDnode({ id, type, flags: 0, sameDc: true, data, payload: NOTHING });
}

/** The first byte of a TLS connection: the record type of a handshake (RFC 8446, section 5.1). */
const TLS_HANDSHAKE = 0x16;
const NO_FRAME = "it sent something that is not a frame between nodes";
const SPEAKS_TLS =
  "it uses TLS between members, and this node does not: give --peer-tls-cert-file to all members, or to none";

/** An item parsed from the peer's opening. */
export type OpeningEvent =
  | {
      readonly kind: "advertisement";
      readonly data: Uint8Array;
      readonly entries: readonly CapabilityEntry[];
    }
  /** Framing version 2 starts. `rest` holds its first bytes. */
  | { readonly kind: "marker"; readonly rest: Uint8Array }
  /** The peer is sending ordinary dnode traffic. */
  | { readonly kind: "dnode" }
  /** The input is neither a valid opening nor dnode traffic. */
  | { readonly kind: "broken"; readonly reason: string };

/** Parses a peer's opening. The input may be split at any byte. */
export class OpeningReader {
  readonly #codec: LinkCodec;
  readonly #maxBytes: number;
  readonly #skipsJunk: boolean;
  #buffered: Uint8Array = NOTHING;
  #hasAdvertisement = false;

  /**
   * If `skipsJunk` is true, input that is not an opening is treated as dnode traffic, in which
   * bytes outside frames are skipped.
   */
  constructor(codec: LinkCodec, maxBytes: number, skipsJunk = false) {
    this.#codec = codec;
    this.#maxBytes = maxBytes;
    this.#skipsJunk = skipsJunk;
  }

  /**
   * The received bytes that are not part of the opening. After a "dnode" event, these are the first
   * bytes of that traffic.
   */
  get unread(): Uint8Array {
    return this.#buffered;
  }

  /**
   * Returns the events that these bytes complete, in order. Must not be called after a "marker",
   * "dnode" or "broken" event.
   */
  push(bytes: Uint8Array): OpeningEvent[] {
    const input = this.#buffered.length === 0 ? bytes : concat([this.#buffered, bytes]);
    const events: OpeningEvent[] = [];
    let at = 0;
    while (at < input.length) {
      // Opening frames are short, so limit how far the parser looks ahead before the marker.
      const window = input.subarray(0, at + this.#maxBytes);
      const result = this.#codec.parseDnode(window, at);
      const isJunk = result.status === "error" || result.skipped > 0;
      const isLong = result.status === "incomplete" && input.length - at >= this.#maxBytes;
      if (isJunk && input[0] === TLS_HANDSHAKE) return [...events, broken(SPEAKS_TLS)];
      if ((isJunk || isLong) && this.#skipsJunk) return [...events, this.#dnode(input, at)];
      if (isJunk) return [...events, broken(NO_FRAME)];
      if (isLong) {
        return [...events, broken(`its opening has more than ${this.#maxBytes} bytes`)];
      }
      if (result.status !== "complete") break;
      const { frame, end } = result;
      if (frame.type !== DNODE_TYPE.cryptoHandshake || frame.flags !== 0) {
        const isOfProbe = frame.id === 0n && frame.flags === 0;
        if (isOfProbe && frame.type === DNODE_TYPE.response) {
          return [...events, this.#dnode(input, end)];
        }
        if (!isOfProbe || frame.type !== DNODE_TYPE.request || !this.#hasAdvertisement) {
          return [...events, this.#dnode(input, at)];
        }
        at = end;
        continue;
      }
      at = end;
      if (beginsWith(frame.data, MARKER)) {
        return [...events, { kind: "marker", rest: input.slice(at) }];
      }
      if (!beginsWith(frame.data, CAP)) continue;
      try {
        const data = frame.data.slice();
        const entries = this.#codec.decodeCapabilities(data);
        events.push({ kind: "advertisement", data, entries });
        this.#hasAdvertisement = true;
      } catch (error) {
        return [...events, broken(messageOf(error))];
      }
    }
    this.#buffered = input.slice(at);
    return events;
  }

  #dnode(input: Uint8Array, at: number): OpeningEvent {
    this.#buffered = input.slice(at);
    return { kind: "dnode" };
  }
}

function broken(reason: string): OpeningEvent {
  return { kind: "broken", reason };
}

function beginsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  return bytes.length >= start.length && start.every((byte, i) => bytes[i] === byte);
}
