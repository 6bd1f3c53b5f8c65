/**
 * The state machine of an outgoing dnode connection. It performs no I/O.
 *
 * This side sends requests and receives only replies, in request order. Dynomite may skip a request
 * and reply to the next one, so a reply fails all earlier requests that are still outstanding.
 */
import {
  DNODE_ENCRYPTED,
  DNODE_TYPE,
  type DnodeFrameRead,
  type DnodeOptions,
} from "../../codec/dnode.ts";
import type { BulkRequests } from "./bulk.ts";
import type { DnodeCounters } from "./counters.ts";
import { DECRYPT_FAILED, type DnodeCodec, FrameReader, NO_DATA } from "./frame-reader.ts";
import type { DnodeLimits } from "./limits.ts";
import type { DialledKey } from "./payload-cipher.ts";

export type OutboundEvent =
  | { readonly kind: "answer"; readonly id: bigint; readonly payload: Uint8Array }
  /** The peer replied to a later request, so this request will never get a reply. */
  | { readonly kind: "unanswered"; readonly id: bigint }
  /** The peer sent an opening frame of a version 2 link. */
  | { readonly kind: "opening" }
  /**
   * The stream cannot be read any further. The connection must be closed, and all outstanding
   * requests have failed.
   */
  | { readonly kind: "end"; readonly code: string };

export interface DnodeOutboundOptions {
  readonly codec: DnodeCodec;
  readonly payload: DnodeOptions["payload"];
  readonly limits: DnodeLimits;
  readonly counters: DnodeCounters;
  /** True if the peer is in this node's datacenter. */
  readonly sameDc: boolean;
  /**
   * Allocates `count` consecutive IDs (default 1) and returns the first. They are higher than all
   * earlier IDs on this connection.
   */
  nextId(count?: number): bigint;
  /** The encryption key. If omitted, the connection is unencrypted. */
  readonly key?: DialledKey | undefined;
}

/** An outstanding request, or a run of outstanding bulk requests. */
interface Outstanding {
  /** ID of the oldest request in the run. */
  id: bigint;
  count: number;
  /** The Runtime.monotonic() time by which the replies must arrive, in ms. */
  readonly deadlineMs: number;
  readonly isBulk: boolean;
}

/** The valid first bytes of a reply between nodes, which always use RESP2. */
const RESP2_TYPES = new TextEncoder().encode("+-:$*");

export class DnodeOutbound {
  readonly #options: DnodeOutboundOptions;
  readonly #reader: FrameReader;
  readonly #outstanding: Outstanding[] = [];
  #outstandingCount = 0;
  #bulk: BulkRequests | undefined;
  #keySent = false;

  constructor(options: DnodeOutboundOptions) {
    const { codec, payload, limits, counters } = options;
    this.#options = options;
    this.#reader = new FrameReader(codec, { payload, ...limits }, counters);
  }

  /** IDs of the outstanding requests, oldest first. */
  get outstanding(): readonly bigint[] {
    return this.#outstanding.flatMap(({ id, count }) =>
      Array.from({ length: count }, (_, i) => id + BigInt(i)),
    );
  }

  /** True if no more requests may be sent until a reply arrives. */
  get isFull(): boolean {
    return this.#outstandingCount >= this.#options.limits.maxOutstanding;
  }

  /** Encodes a request and records it as outstanding. Must not be called while `isFull` is true. */
  request(
    payload: Uint8Array,
    deadlineMs: number,
    isForwarded: boolean,
  ): { readonly id: bigint; readonly send: Uint8Array } {
    const { nextId, counters } = this.#options;
    const id = nextId();
    const type = isForwarded ? DNODE_TYPE.requestForward : DNODE_TYPE.request;
    this.#outstanding.push({ id, count: 1, deadlineMs, isBulk: false });
    this.#outstandingCount++;
    counters.requestsOut++;
    return { id, send: this.#frame(id, type, payload) };
  }

  /** Sets the producer of bulk requests. The connection must be unencrypted. */
  makeInBulk(bulk: BulkRequests): void {
    this.#bulk = bulk;
  }

  /** Records `count` bulk requests, which use the next IDs, as outstanding. */
  requested(count: number, deadlineMs: number): void {
    const { nextId, counters } = this.#options;
    this.#outstanding.push({ id: nextId(count), count, deadlineMs, isBulk: true });
    this.#outstandingCount += count;
    counters.requestsOut += count;
  }

  /** Processes bytes from the peer. Must not be called after an "end" event. */
  received(bytes: Uint8Array): OutboundEvent[] {
    const events: OutboundEvent[] = [];
    const code = this.#reader.push(
      bytes,
      (frame) => this.#take(frame, events),
      (input) => this.#takeBulk(input),
    );
    if (code !== undefined) events.push({ kind: "end", code });
    return events;
  }

  /**
   * Returns true if a reply is overdue. The connection must then be closed, because the overdue
   * reply could be confused with a later one.
   */
  isLate(nowMs: number): boolean {
    return this.#outstanding.some(({ deadlineMs }) => deadlineMs <= nowMs);
  }

  /**
   * Consumes replies to bulk requests from the start of `input`, and returns the offset after them.
   */
  #takeBulk(input: Uint8Array): number {
    let at = 0;
    for (;;) {
      const head = this.#outstanding[0];
      if (head?.isBulk !== true || at === input.length) return at;
      const { count, end } = this.#bulk!.takeAnswers(input.subarray(at), head.id, head.count);
      at += end;
      this.#options.counters.answersIn += count;
      this.#passHead(count);
      if (head.count > 0) return at;
    }
  }

  /** Removes the `count` oldest requests of the first outstanding run. */
  #passHead(count: number): void {
    const head = this.#outstanding[0]!;
    head.id += BigInt(count);
    head.count -= count;
    this.#outstandingCount -= count;
    if (head.count === 0) this.#outstanding.shift();
  }

  /** Handles one frame. Returns an error code if the connection must be closed. */
  #take(frame: DnodeFrameRead, events: OutboundEvent[]): string | undefined {
    const { counters, key } = this.#options;
    const { id, type } = frame;
    if (type !== DNODE_TYPE.response) {
      counters.ignoredFrames++;
      if (type === DNODE_TYPE.cryptoHandshake) events.push({ kind: "opening" });
      return undefined;
    }
    const at = this.#outstanding.findIndex(
      (one) => id >= one.id && id < one.id + BigInt(one.count),
    );
    if (at === -1) {
      const head = this.#outstanding[0];
      // Ignore a duplicate reply, as Dynomite does. A reply to a request that was never sent would
      // crash Dynomite; here it only closes the connection.
      if (head !== undefined && id > head.id) return "UNKNOWN_ID";
      counters.ignoredFrames++;
      return undefined;
    }
    const payload = this.#reader.open(frame, key?.cipher);
    if (payload === undefined) return DECRYPT_FAILED;
    if (this.#options.payload === "redis" && !RESP2_TYPES.includes(payload[0] ?? 0)) {
      return "DNODE_BAD_PAYLOAD";
    }
    for (let i = 0; i < at; i++) this.#passUnanswered(this.#outstanding[0]!.count, events);
    const answered = this.#outstanding[0]!;
    this.#passUnanswered(Number(id - answered.id), events);
    this.#passHead(1);
    counters.answersIn++;
    if (answered.isBulk) this.#bulk!.answer(payload);
    else events.push({ kind: "answer", id, payload });
    return undefined;
  }

  /** Fails the `count` oldest requests of the first run, which the peer has skipped. */
  #passUnanswered(count: number, events: OutboundEvent[]): void {
    if (count === 0) return;
    const { id, isBulk } = this.#outstanding[0]!;
    this.#options.counters.unanswered += count;
    this.#passHead(count);
    if (isBulk) this.#bulk!.unanswered(count);
    else events.push({ kind: "unanswered", id });
  }

  #frame(id: bigint, type: number, payload: Uint8Array): Uint8Array {
    const { codec, sameDc, key } = this.#options;
    if (key === undefined) {
      return codec.writeDnode({ id, type, flags: 0, sameDc, data: NO_DATA, payload });
    }
    const data = this.#keySent ? NO_DATA : key.wrapped;
    this.#keySent = true;
    const sealed = key.cipher.seal(payload);
    return codec.writeDnode({ id, type, flags: DNODE_ENCRYPTED, sameDc, data, payload: sealed });
  }
}
