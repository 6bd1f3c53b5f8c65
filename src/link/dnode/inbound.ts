/**
 * The state machine of an incoming dnode connection. It performs no I/O.
 *
 * The peer sends requests and gossip, and receives only replies. Each request gets exactly one
 * reply, in request order, or else the connection is closed. The order matters because Dynomite
 * treats an out-of-order reply as a failure of all earlier requests.
 */
import { joined } from "../../codec/concat.ts";
import { DNODE_ENCRYPTED, DNODE_TYPE, type DnodeFrameRead } from "../../codec/dnode.ts";
import { isAdvertisement } from "../opening.ts";
import type { Taken } from "./bulk.ts";
import type { DnodeCounters } from "./counters.ts";
import {
  DECRYPT_FAILED,
  type DnodeCodec,
  FrameReader,
  NO_DATA,
  type PayloadKind,
} from "./frame-reader.ts";
import type { DnodeLimits } from "./limits.ts";
import type { PayloadCipher, UnwrapKey } from "./payload-cipher.ts";

/** A request received from the peer. */
export interface DnodeRequest {
  /** The request's sequence number on this connection, starting at 0. Pass it to answer(). */
  readonly ticket: number;
  /**
   * True for a REQ_FORWARD from another datacenter, which this node must replicate to the other
   * racks of its datacenter. Within a datacenter, the sender has already chosen the replicas, so a
   * REQ_FORWARD runs only on this node, like a REQ.
   */
  readonly isForwarded: boolean;
  /** The client's command, decrypted. */
  readonly payload: Uint8Array;
}

export type InboundEvent =
  | { readonly kind: "request"; readonly request: DnodeRequest }
  | { readonly kind: "gossip"; readonly type: number; readonly payload: Uint8Array }
  /**
   * The stream cannot be read any further, and the connection must be closed. Earlier requests can
   * still be answered.
   */
  | { readonly kind: "end"; readonly code: string };

/** The result of answer(). */
export interface AnswerStep {
  /** The frames that can be sent now. May be empty. */
  readonly send: Uint8Array;
  /** True if no more replies can be sent. The connection must be closed after `send` is written. */
  readonly isOver: boolean;
}

export interface DnodeInboundOptions {
  readonly codec: DnodeCodec;
  readonly payload: PayloadKind;
  readonly limits: DnodeLimits;
  readonly counters: DnodeCounters;
  /** Decrypts session keys. If omitted, the node has no key and closes encrypted connections. */
  readonly unwrapKey?: UnwrapKey | undefined;
  /**
   * Executes and answers simple requests at the start of the input while no other request is
   * outstanding. If omitted, every request is returned as an event.
   */
  readonly answerMany?: ((input: Uint8Array) => Taken) | undefined;
  /**
   * If true, the opening frames of a version 2 link are ignored, as Dynomite ignores them.
   * Otherwise they close the connection.
   */
  readonly passesOpenings?: boolean | undefined;
  /** If true, an unencrypted payload closes the connection like a payload that fails to decrypt. */
  readonly mustEncrypt?: boolean | undefined;
}

/** A request that has no reply yet, or whose reply must wait for an earlier reply. */
interface Waiting {
  readonly id: bigint;
  readonly sameDc: boolean;
  answer: Uint8Array | "none" | undefined;
}

const NOTHING = new Uint8Array(0);

/**
 * Error code for a version 2 advertisement that arrived too late. If the connection were served as
 * dnode, the peer would mistake this node for a Dynomite node.
 */
export const LATE_OPENING = "LATE_OPENING";

export class DnodeInbound {
  readonly #options: DnodeInboundOptions;
  readonly #reader: FrameReader;
  #cipher: PayloadCipher | undefined;
  readonly #waiting: Waiting[] = [];
  /** The ticket of the first request in `#waiting`. */
  #firstTicket = 0;
  #isOver = false;

  constructor(options: DnodeInboundOptions) {
    const { codec, payload, limits, counters } = options;
    this.#options = options;
    this.#reader = new FrameReader(codec, { payload, ...limits }, counters);
  }

  /** Number of requests whose reply has not been sent. */
  get outstanding(): number {
    return this.#waiting.length;
  }

  /** Processes bytes from the peer. Must not be called after an "end" event. */
  received(bytes: Uint8Array): InboundEvent[] {
    const events: InboundEvent[] = [];
    const code = this.#reader.push(
      bytes,
      (frame) => this.#take(frame, events),
      (input) => this.#takeMany(input),
    );
    if (code !== undefined) events.push({ kind: "end", code });
    return events;
  }

  /**
   * Sets the reply to a request. An empty reply means that the peer expects none, so no frame is
   * sent. "none" means that the peer expects a reply but there is none, so the connection ends at
   * that point in the reply order.
   */
  answer(ticket: number, answer: Uint8Array | "none"): AnswerStep {
    const waiting = this.#waiting[ticket - this.#firstTicket];
    if (waiting !== undefined) waiting.answer ??= answer;
    const frames: Uint8Array[] = [];
    for (let head = this.#waiting[0]; head?.answer !== undefined; head = this.#waiting[0]) {
      if (head.answer === "none") this.#isOver = true;
      if (this.#isOver) break;
      if (head.answer.length > 0) frames.push(this.#frame(head, head.answer as Uint8Array));
      this.#waiting.shift();
      this.#firstTicket++;
    }
    this.#options.counters.answersOut += frames.length;
    const send = frames.length === 0 ? NOTHING : joined(frames);
    return { send, isOver: this.#isOver };
  }

  /**
   * Runs the bulk fast path on the start of `input`, provided that no request is outstanding and
   * the connection is unencrypted. Returns the offset after the consumed requests.
   */
  #takeMany(input: Uint8Array): number {
    const { answerMany, mustEncrypt, counters } = this.#options;
    if (answerMany === undefined || mustEncrypt === true || this.#cipher !== undefined) return 0;
    if (this.#waiting.length > 0) return 0;
    const { count, end } = answerMany(input);
    counters.requestsIn += count;
    counters.answersOut += count;
    return end;
  }

  /** Handles one frame. Returns an error code if the connection must be closed. */
  #take(frame: DnodeFrameRead, events: InboundEvent[]): string | undefined {
    const { counters } = this.#options;
    const { type } = frame;
    if (isAdvertisement(frame) && this.#options.passesOpenings !== true) return LATE_OPENING;
    const isRequest = type === DNODE_TYPE.request || type === DNODE_TYPE.requestForward;
    const isGossip = type >= DNODE_TYPE.gossipSyn && type <= DNODE_TYPE.gossipShutdown;
    if (!isRequest && !isGossip) {
      counters.ignoredFrames++;
      return undefined;
    }
    if (frame.flags === DNODE_ENCRYPTED && frame.data.length > 1) {
      this.#cipher = this.#options.unwrapKey?.(frame.data.slice());
    }
    const isRefused = this.#options.mustEncrypt === true && frame.flags !== DNODE_ENCRYPTED;
    const payload = isRefused ? undefined : this.#reader.open(frame, this.#cipher);
    if (payload === undefined) return DECRYPT_FAILED;
    if (isGossip) {
      counters.gossipIn++;
      events.push({ kind: "gossip", type, payload });
      return undefined;
    }
    if (this.#waiting.length >= this.#options.limits.maxOutstanding) return "TOO_MANY_REQUESTS";
    counters.requestsIn++;
    const ticket = this.#firstTicket + this.#waiting.length;
    this.#waiting.push({ id: frame.id, sameDc: frame.sameDc, answer: undefined });
    const isForwarded = type === DNODE_TYPE.requestForward && !frame.sameDc;
    events.push({ kind: "request", request: { ticket, isForwarded, payload } });
    return undefined;
  }

  #frame({ id, sameDc }: Waiting, answer: Uint8Array): Uint8Array {
    const cipher = this.#cipher;
    return this.#options.codec.writeDnode({
      id,
      type: DNODE_TYPE.response,
      flags: cipher === undefined ? 0 : DNODE_ENCRYPTED,
      sameDc,
      data: NO_DATA,
      payload: cipher === undefined ? answer : cipher.seal(answer),
    });
  }
}
