/**
 * How a link opens: in framing version 1, with frames that a version 1 peer passes over (type 6, flags 0, no payload), and a question
 * that only such a peer answers.
 *
 *   dialler   "   $2014$ 0 6 0 1 1 *" length " " advertisement (CAP version 1) " *0" CR LF
 *             "   $2014$ 0 3 0 1 1 *1 d *14" CR LF and PING as a command: the probe
 *   acceptor  its advertisement, once it has read the dialler's
 *   each      "   $2014$ 1 6 0 1 1 *8 RINGLET2 *0" CR LF      the marker: every byte behind it is framing version 2
 *
 * The marker is sent to nobody who has not advertised ringlet_framing 2. Anything else is a peer that only speaks version 1.
 */
import { RingletError } from "../base/errors.ts";
import type { CapabilitiesFace, CapabilityEntry } from "../codec/capabilities.ts";
import { concat } from "../codec/concat.ts";
import { DNODE_TYPE, type DnodeFace } from "../codec/dnode.ts";
import { OWN_PREFIX } from "./capability.ts";

/** What of the codec a link uses. */
export type LinkCodec = Pick<
  DnodeFace & CapabilitiesFace,
  "parseDnode" | "parseDnodes" | "writeDnode" | "encodeCapabilities" | "decodeCapabilities"
>;

/** An advertisement with its header has at most so many bytes: what Dynomite was seen to pass over. */
export const MAX_ADVERTISEMENT_BYTES = 400;
/** What does not fit into it, the capabilities of programs, has at most so many bytes: anybody can send as many. */
export const MAX_MORE_BYTES = 256 * 1024;

const NOTHING = new Uint8Array(0);
const MARKER = new TextEncoder().encode("RINGLET2");
const CAP = new TextEncoder().encode("CAP");
const PROBE_DATA = new TextEncoder().encode("d");
const PING = new TextEncoder().encode("*1\r\n$4\r\nPING\r\n");

/** What a node advertises, as it is sent. */
export interface Advertisement {
  readonly data: Uint8Array;
  readonly frame: Uint8Array;
  /** Body of the CAPABILITIES frame that follows where the peer takes one; undefined: all is in the first. */
  readonly more: Uint8Array | undefined;
}

/**
 * Has all entries in the first frame, or where that would be too long those of nodes alone (OWN_PREFIX), and the others in the second.
 * Throws RingletError ADVERTISEMENT_TOO_LONG, CodecError CAP_…
 */
export function advertisementOf(
  codec: LinkCodec,
  entries: readonly CapabilityEntry[],
): Advertisement {
  const own = entries.filter(({ name }) => name.startsWith(OWN_PREFIX));
  const others = entries.filter(({ name }) => !name.startsWith(OWN_PREFIX));
  const more = others.length === 0 ? undefined : codec.encodeCapabilities(others);
  if (more !== undefined && more.length > MAX_MORE_BYTES) throw tooLong(more, MAX_MORE_BYTES);
  if (more === undefined || more.length <= MAX_ADVERTISEMENT_BYTES) {
    const data = codec.encodeCapabilities(entries);
    const frame = openingFrame(codec, 0n, data);
    if (frame.length <= MAX_ADVERTISEMENT_BYTES) return { data, frame, more: undefined };
  }
  const data = codec.encodeCapabilities(own);
  const frame = openingFrame(codec, 0n, data);
  if (frame.length > MAX_ADVERTISEMENT_BYTES) throw tooLong(frame, MAX_ADVERTISEMENT_BYTES);
  return { data, frame, more };
}

function tooLong({ length }: Uint8Array, limit: number): RingletError {
  return new RingletError(
    "ADVERTISEMENT_TOO_LONG",
    `the capabilities take ${length} bytes of at most ${limit}; advertise fewer, or shorter ones`,
  );
}

/** The frame behind which framing version 2 begins. */
export function markerFrame(codec: LinkCodec): Uint8Array {
  return openingFrame(codec, 1n, MARKER);
}

/** Whether a frame is an advertisement, the first that a link opens with. */
export function isAdvertisement(frame: {
  readonly type: number;
  readonly flags: number;
  readonly data: Uint8Array;
}): boolean {
  return (
    frame.type === DNODE_TYPE.cryptoHandshake && frame.flags === 0 && beginsWith(frame.data, CAP)
  );
}

/** Whom a dialler has advertised to, it asks this: a peer of version 1 answers at once, one of version 2 passes over it. */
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

/** What TLS begins with: a record of its handshake (RFC 8446, 5.1). */
const TLS_HANDSHAKE = 0x16;
const NO_FRAME = "it sent something that is not a frame between nodes";
const SPEAKS_TLS =
  "it uses TLS between members, and this node does not: give --peer-tls-cert-file to all members, or to none";

/** What the peer's side of the opening holds. */
export type OpeningEvent =
  | {
      readonly kind: "advertisement";
      readonly data: Uint8Array;
      readonly entries: readonly CapabilityEntry[];
    }
  /** Framing version 2 begins; `rest` are its first bytes. */
  | { readonly kind: "marker"; readonly rest: Uint8Array }
  /** Traffic of version 1. */
  | { readonly kind: "dnode" }
  /** No node at all. */
  | { readonly kind: "broken"; readonly reason: string };

/** Reads the opening of a peer, wherever it is cut. */
export class OpeningReader {
  readonly #codec: LinkCodec;
  readonly #maxBytes: number;
  readonly #skipsJunk: boolean;
  #kept: Uint8Array = NOTHING;
  #hasAdvertisement = false;

  /** `skipsJunk`: what is no opening is taken for version 1, which passes over what is no frame. */
  constructor(codec: LinkCodec, maxBytes: number, skipsJunk = false) {
    this.#codec = codec;
    this.#maxBytes = maxBytes;
    this.#skipsJunk = skipsJunk;
  }

  /** What has come and is no part of the opening: with "dnode", the first bytes of that traffic. */
  get unread(): Uint8Array {
    return this.#kept;
  }

  /** What came with these bytes, in order. Nothing may be pushed after a marker, "dnode" or "broken". */
  push(bytes: Uint8Array): OpeningEvent[] {
    const input = this.#kept.length === 0 ? bytes : concat([this.#kept, bytes]);
    const events: OpeningEvent[] = [];
    let at = 0;
    while (at < input.length) {
      // A frame of the opening is short: what lies behind is not looked at before the marker.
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
        return [...events, broken(error instanceof Error ? error.message : String(error))];
      }
    }
    this.#kept = input.slice(at);
    return events;
  }

  #dnode(input: Uint8Array, at: number): OpeningEvent {
    this.#kept = input.slice(at);
    return { kind: "dnode" };
  }
}

function broken(reason: string): OpeningEvent {
  return { kind: "broken", reason };
}

function beginsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  return bytes.length >= start.length && start.every((byte, i) => bytes[i] === byte);
}
