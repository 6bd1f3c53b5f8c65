/**
 * Extracts dnode frames from a stream that may be split at any byte. Bytes between frames are
 * skipped.
 */
import { CodecError } from "../../codec/codec-error.ts";
import { joined } from "../../codec/concat.ts";
import {
  DNODE_ENCRYPTED,
  DNODE_TYPE,
  type DnodeFace,
  type DnodeFrameRead,
  type DnodeFrames,
  type DnodeOptions,
} from "../../codec/dnode.ts";
import { countOne } from "../counters.ts";
import type { DnodeCounters } from "./counters.ts";
import type { PayloadCipher } from "./payload-cipher.ts";

/** The codec functions that the dnode state machines use. */
export type DnodeCodec = Pick<DnodeFace, "parseDnode" | "parseDnodes" | "writeDnode">;

/** The single error code for any payload that cannot be decrypted. */
export const DECRYPT_FAILED = "DECRYPT_FAILED";
const BAD_PAYLOAD = "DNODE_BAD_PAYLOAD";
/** The placeholder for a data field that carries no information. */
export const NO_DATA = new TextEncoder().encode("d");

/** The protocol of the payloads. With "either", the protocol is detected for each request. */
export type PayloadKind = DnodeOptions["payload"] | "either";

/**
 * Consumes as many complete frames as possible from the start of `input`, and returns the offset
 * after them.
 */
export type TakeMany = (input: Uint8Array) => number;

export class FrameReader {
  readonly #codec: DnodeCodec;
  #options: DnodeOptions;
  /** The protocol to try if a payload does not parse in the protocol of the previous payload. */
  #other: DnodeOptions["payload"] | undefined;
  readonly #counters: DnodeCounters;
  /** The buffered start of an incomplete frame. */
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** Parsing is not retried until this many bytes are buffered. */
  #wantedBytes = 0;

  constructor(
    codec: DnodeCodec,
    { payload, ...limits }: Omit<DnodeOptions, "payload"> & { readonly payload: PayloadKind },
    counters: DnodeCounters,
  ) {
    this.#codec = codec;
    this.#options = { ...limits, payload: payload === "either" ? "redis" : payload };
    this.#other = payload === "either" ? "memcached" : undefined;
    this.#counters = counters;
  }

  /**
   * Offers the input to `takeMany`, then passes each remaining complete frame to `take` until
   * `take` returns an error code. A frame's data and payload are views that are valid only during
   * the call.
   *
   * If the stream cannot be read any further, counts and returns the error code.
   */
  push(
    bytes: Uint8Array,
    take: (frame: DnodeFrameRead) => string | undefined,
    takeMany?: TakeMany,
  ): string | undefined {
    this.#buffered.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes < this.#wantedBytes) {
      // Copy the bytes, because the transport may reuse its buffer.
      this.#buffered[this.#buffered.length - 1] = bytes.slice();
      return undefined;
    }
    const input = joined(this.#buffered);
    const from = takeMany?.(input) ?? 0;
    const { frames, end, skipped, wanted, error } = this.#parse(input, from);
    const rest = input.slice(end);
    this.#buffered = rest.length === 0 ? [] : [rest];
    this.#bufferedBytes = rest.length;
    this.#wantedBytes = rest.length + wanted;
    for (const frame of frames) {
      this.#counters.skippedBytes += frame.skipped;
      const code = take(frame);
      if (code !== undefined) return this.#closing(code);
    }
    this.#counters.skippedBytes += skipped;
    return error === null ? undefined : this.#closing(error.code);
  }

  #parse(input: Uint8Array, from: number): DnodeFrames {
    let found = this.#codec.parseDnodes(input, from, this.#options);
    const frames = [...found.frames];
    while (this.#other !== undefined && found.error?.code === BAD_PAYLOAD) {
      const options = { ...this.#options, payload: this.#other };
      const next = this.#codec.parseDnodes(input, found.end, options);
      if (next.frames.length === 0 && next.error !== null) break;
      this.#counters.skippedBytes += found.skipped;
      this.#other = this.#options.payload;
      this.#options = options;
      frames.push(...next.frames);
      found = next;
    }
    return { ...found, frames };
  }

  #closing(code: string): string {
    countOne(this.#counters.closed, code);
    return code;
  }

  /**
   * Returns a decrypted copy of a frame's payload. If decryption fails for any reason, counts the
   * failure and returns undefined.
   */
  open(frame: DnodeFrameRead, cipher: PayloadCipher | undefined): Uint8Array | undefined {
    const { type, flags, payload } = frame;
    if (flags !== DNODE_ENCRYPTED) return payload.slice();
    const isCommand = type <= DNODE_TYPE.response;
    try {
      if (cipher !== undefined) {
        return cipher.open(payload, (plain) => !isCommand || this.#isOneMessage(type, plain));
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
    }
    this.#counters.decryptFailures++;
    return undefined;
  }

  /**
   * Returns true if `plain` is exactly one request or reply. The check parses it as the payload of
   * an unencrypted frame.
   */
  #isOneMessage(type: number, plain: Uint8Array): boolean {
    const frame = { id: 0n, type, flags: 0, sameDc: true, data: NO_DATA, payload: plain };
    const bytes = this.#codec.writeDnode(frame);
    return [this.#options.payload, this.#other].some((payload) => {
      if (payload === undefined) return false;
      const result = this.#codec.parseDnode(bytes, 0, { ...this.#options, payload });
      return result.status === "complete" && result.frame.payload.length === plain.length;
    });
  }
}
