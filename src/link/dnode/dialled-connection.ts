/**
 * An outgoing connection to a peer that appears to speak only dnode (framing version 1). A reply to
 * PING proves that it is a dnode peer. A Ringlet peer that was merely slow sends its version 2
 * opening before any reply.
 */
import { RingletError } from "../../base/errors.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { joined } from "../../codec/concat.ts";
import { DNODE_TYPE } from "../../codec/dnode.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { BulkRequests } from "./bulk.ts";
import { NO_DATA } from "./frame-reader.ts";
import type { MessageRate } from "./message-rate.ts";
import { DnodeOutbound, type DnodeOutboundOptions } from "./outbound.ts";

/** An established connection to a dnode peer. */
export interface DnodeSession {
  /** The link number, which is the member's index in the topology. */
  readonly link: number;
  readonly isOpen: boolean;
  readonly remoteAddress: string;
  /**
   * Sends a RESP-encoded command and resolves to the encoded reply. If `isForwarded` is true, the
   * frame type is REQ_FORWARD. `deadlineMs` is a Runtime.monotonic() time.
   *
   * Rejects with RingletError LINK_DOWN if the request was not sent, and with LINK_LOST or DEADLINE
   * if it may or may not have run. A missed deadline fails only that request. The connection is
   * closed when Dynomite would close it, which is later if `writes` is true.
   */
  request(
    payload: Uint8Array,
    isForwarded: boolean,
    deadlineMs: number,
    writes?: boolean,
  ): Promise<Uint8Array>;
  /**
   * Sends all further requests as REQ_FORWARD, which the peer executes locally. Use this for a peer
   * that would replicate a REQ to the other racks like a client's request.
   */
  sendRouted(): void;
  /**
   * Sends an unencrypted gossip frame of the given type, which gets no reply. Does nothing on an
   * encrypted connection.
   */
  tell(type: number, payload: Uint8Array): void;
  close(reason: string): void;
  readonly isEncrypted: boolean;
  /** Number of bytes waiting to be sent. */
  readonly bufferedBytes: number;
  /**
   * Enables bulk requests and passes the next request ID to `bulk`. The connection must be
   * unencrypted.
   */
  makeInBulk(bulk: BulkRequests): void;
  /**
   * Sends `count` requests that were encoded in bulk. `deadlineMs` is as for request(), and
   * Dynomite's timeout for reads applies.
   */
  sendBulk(frames: Uint8Array, count: number, deadlineMs: number): void;
}

export interface DialledConnectionOptions extends DnodeOutboundOptions {
  readonly link: number;
  readonly stream: ByteStream;
  readonly runtime: Runtime;
  /** Timeout for the initial PING, in ms. */
  readonly proofTimeoutMs: number;
  /**
   * Returns the maximum size of the send queue, in bytes. The connection is closed if the queue is
   * larger when more is sent.
   */
  readonly maxQueueBytes: () => number;
  /** The rate limit for requests. Undefined if there is no limit. */
  readonly rate?: MessageRate | undefined;
  /** Called once, when the peer has replied like a dnode peer. */
  proven(connection: DialledConnection): void;
  /** Called once, when the connection has closed. */
  closed(connection: DialledConnection, reason: string, wasProven: boolean): void;
}

interface Waiting {
  readonly deadlineMs: number;
  resolve(reply: Uint8Array): void;
  reject(error: RingletError): void;
}

const PING = new TextEncoder().encode("*1\r\n$4\r\nPING\r\n");
/** A request delayed by the rate limit. */
interface Held extends Waiting {
  readonly payload: Uint8Array;
  readonly isForwarded: boolean;
  readonly writes: boolean;
}

/**
 * Time after a request's deadline at which Dynomite closes the connection, in ms: within a
 * datacenter, across datacenters, and in addition for writes.
 */
const NEAR_TIMEOUT_MS = 200;
const FAR_TIMEOUT_MS = 5000;
const WRITES_TIMEOUT_MS = 20_000;
/** Minimum delay before rate-limited requests are sent, in ms. */
const RELEASE_MS = 5;
/** Interval between checks for overdue replies, in ms. */
const LATE_CHECK_MS = 100;

export class DialledConnection implements StreamHandler, DnodeSession {
  readonly link: number;
  readonly #options: DialledConnectionOptions;
  readonly #outbound: DnodeOutbound;
  readonly #waiting = new Map<bigint, Waiting>();
  readonly #timer: Timer;
  /** Requests delayed by the rate limit, in order. */
  #held: Held[] = [];
  #release: Timer | undefined;
  #heard: Heard = "nothing";
  #bulk: BulkRequests | undefined;
  #sendsRouted = false;
  #isProven = false;
  #isOpen = true;

  constructor(options: DialledConnectionOptions) {
    const { runtime } = options;
    this.link = options.link;
    this.#options = options;
    this.#outbound = new DnodeOutbound(options);
    this.#timer = runtime.every(LATE_CHECK_MS, () => this.#checkLate(runtime.monotonic()));
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get heard(): Heard {
    return this.#heard;
  }

  get remoteAddress(): string {
    return this.#options.stream.remoteAddress;
  }

  get isEncrypted(): boolean {
    return this.#options.key !== undefined;
  }

  get bufferedBytes(): number {
    return this.#options.stream.bufferedBytes;
  }

  /** Sends the PING whose reply proves that the peer speaks dnode. */
  prove(): void {
    const { runtime, proofTimeoutMs, proven } = this.#options;
    const answered = (): void => {
      this.#isProven = true;
      proven(this);
    };
    // Any reply counts, because a node whose backend is down replies with an error.
    this.request(PING, false, runtime.monotonic() + proofTimeoutMs).then(answered, () =>
      this.close("timeout"),
    );
  }

  request(
    payload: Uint8Array,
    isForwarded: boolean,
    deadlineMs: number,
    writes = false,
  ): Promise<Uint8Array> {
    this.#bulk?.flush();
    this.#closeOverflowing();
    const isFull =
      this.#outbound.isFull || this.#held.length >= this.#options.limits.maxOutstanding;
    if (!this.#isOpen || isFull) return Promise.reject(this.#notSent());
    return new Promise((resolve, reject) => {
      const one = { payload, isForwarded, writes, deadlineMs, resolve, reject };
      const { rate, runtime } = this.#options;
      if (this.#held.length === 0 && rate?.take(runtime.monotonic()) !== false) {
        this.#send(one);
        return;
      }
      // Copy the payload, because the transport may reuse its buffer.
      this.#held.push({ ...one, payload: payload.slice() });
      this.#releaseLater();
    });
  }

  sendRouted(): void {
    this.#sendsRouted = true;
  }

  tell(type: number, payload: Uint8Array): void {
    if (!this.#isOpen || this.isEncrypted) return;
    const { stream, codec, counters, sameDc } = this.#options;
    stream.write(codec.writeDnode({ id: 0n, type, flags: 0, sameDc, data: NO_DATA, payload }));
    counters.gossipOut++;
    this.#closeOverflowing();
  }

  makeInBulk(bulk: BulkRequests): void {
    this.#bulk = bulk;
    this.#outbound.makeInBulk(bulk);
    bulk.continueAt(this.#options.nextId(0));
  }

  sendBulk(frames: Uint8Array, count: number, deadlineMs: number): void {
    if (!this.#isOpen) return;
    this.#outbound.requested(count, deadlineMs + NEAR_TIMEOUT_MS);
    this.#options.stream.write(this.#sendsRouted ? this.#routed(frames) : frames);
    this.#closeOverflowing();
  }

  /** Re-encodes request frames as REQ_FORWARD. */
  #routed(frames: Uint8Array): Uint8Array {
    const { codec } = this.#options;
    const requests = codec.parseDnodes(frames).frames;
    const type = DNODE_TYPE.requestForward;
    return joined(requests.map((request) => codec.writeDnode({ ...request, type })));
  }

  #send({ payload, isForwarded, writes, ...waiting }: Held): void {
    const { sameDc, stream } = this.#options;
    const timeoutFactor =
      (sameDc ? NEAR_TIMEOUT_MS : FAR_TIMEOUT_MS) + (writes ? WRITES_TIMEOUT_MS : 0);
    const closeAtMs = waiting.deadlineMs + timeoutFactor;
    const { id, send } = this.#outbound.request(
      payload,
      closeAtMs,
      isForwarded || this.#sendsRouted,
    );
    this.#bulk?.continueAt(id + 1n);
    this.#waiting.set(id, waiting);
    stream.write(send);
  }

  /** Schedules the delayed requests to be sent as soon as the rate limit allows. */
  #releaseLater(): void {
    const { rate, runtime } = this.#options;
    if (rate === undefined || this.#release !== undefined) return;
    const waitMs = Math.max(RELEASE_MS, rate.waitMs(runtime.monotonic()));
    this.#release = runtime.after(waitMs, () => {
      this.#release = undefined;
      while (this.#held.length > 0 && !this.#outbound.isFull) {
        if (!rate.take(runtime.monotonic())) break;
        this.#send(this.#held.shift()!);
      }
      if (this.#held.length > 0) this.#releaseLater();
    });
  }

  /** Fails every request that has missed its deadline. Later requests can still succeed. */
  #checkLate(nowMs: number): void {
    for (const [id, { deadlineMs, reject }] of this.#waiting) {
      if (deadlineMs > nowMs) continue;
      this.#waiting.delete(id);
      reject(new RingletError("DEADLINE", `${this.remoteAddress} did not reply in time`));
    }
    const overdue = this.#held.filter(({ deadlineMs }) => deadlineMs <= nowMs);
    if (overdue.length > 0) {
      this.#held = this.#held.filter(({ deadlineMs }) => deadlineMs > nowMs);
      for (const { reject } of overdue) reject(this.#notSent());
    }
    if (this.#outbound.isLate(nowMs)) this.close("timeout");
  }

  #notSent(): RingletError {
    return new RingletError(
      "LINK_DOWN",
      `${this.remoteAddress} is not accepting requests; nothing was sent to it`,
    );
  }

  received(bytes: Uint8Array): void {
    if (!this.#isOpen || bytes.length === 0) return;
    this.#heard = "data";
    for (const event of this.#outbound.received(bytes)) {
      switch (event.kind) {
        case "answer":
          this.#take(event.id)?.resolve(event.payload);
          break;
        case "unanswered":
          this.#take(event.id)?.reject(
            lost("the peer skipped this request and replied to later ones"),
          );
          break;
        case "opening":
          this.#heard = "opening";
          if (!this.#isProven)
            this.close("the peer speaks version 2, but its opening arrived late");
          break;
        case "end":
          this.close(`rejected: ${event.code}`);
          break;
      }
      if (!this.#isOpen) return;
    }
  }

  ended(): void {
    this.close("lost");
  }

  drained(): void {}

  closed(): void {
    this.close("lost");
  }

  /** Closes the connection and fails all outstanding requests. */
  close(reason: string): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#timer.cancel();
    this.#options.stream.destroy();
    this.#release?.cancel();
    const error = lost(`the connection was closed: ${reason}`);
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
    for (const { reject } of this.#held.splice(0)) reject(this.#notSent());
    this.#options.closed(this, reason, this.#isProven);
  }

  #closeOverflowing(): void {
    const { stream, maxQueueBytes } = this.#options;
    if (this.#isOpen && stream.bufferedBytes > maxQueueBytes()) this.close("overflow");
  }

  #take(id: bigint): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }
}

const lost = (why: string): RingletError =>
  new RingletError("LINK_LOST", `${why}; whether the request was run is unknown`);

/** The input received from a peer so far. "opening" means a slow peer with protocol version 2. */
export type Heard = "nothing" | "opening" | "data";
