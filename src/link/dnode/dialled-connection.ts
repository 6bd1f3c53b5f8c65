/**
 * A connection that this node has dialled to a peer that shows no more than version 1, on its stream. It is proven by the answer to a
 * PING: a peer that is only slow, and one that speaks version 2, answer by their opening first.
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

/** The way to a version 1 peer, while it is open. */
export interface DnodeSession {
  /** Link number: index of the member in the topology. */
  readonly link: number;
  readonly isOpen: boolean;
  readonly remoteAddress: string;
  /**
   * Sends a command as its RESP bytes; `isForwarded`: as REQ_FORWARD. `deadlineMs` of Runtime.monotonic(). Resolves to the reply's
   * bytes; rejects with RingletError LINK_DOWN (it was not sent), LINK_LOST (whether it ran is unknown) or DEADLINE (the same).
   * A request that is late fails alone; the connection ends when Dynomite would give it up, which for `writes` is later.
   */
  request(
    payload: Uint8Array,
    isForwarded: boolean,
    deadlineMs: number,
    writes?: boolean,
  ): Promise<Uint8Array>;
  /**
   * The peer would pass a REQ on to the other racks, as a client's: from now on all requests go as REQ_FORWARD, which it runs by itself.
   */
  sendRouted(): void;
  /** Sends gossip, which has no answer, in the clear: nothing where the connection is encrypted. `type`: of the frame. */
  tell(type: number, payload: Uint8Array): void;
  readonly isEncrypted: boolean;
  /** Bytes that wait to leave. */
  readonly bufferedBytes: number;
  /** Has requests made in bulk from now on; it is told the next id. Not where it is encrypted. */
  makeInBulk(bulk: BulkRequests): void;
  /** Sends `count` requests that were made in bulk; `deadlineMs` as for request(), and Dynomite's patience is that for reads. */
  sendBulk(frames: Uint8Array, count: number, deadlineMs: number): void;
}

export interface DialledConnectionOptions extends DnodeOutboundOptions {
  readonly link: number;
  readonly stream: ByteStream;
  readonly runtime: Runtime;
  /** How long the PING may take, in ms. */
  readonly proofTimeoutMs: number;
  /** Bytes that may wait to leave when more are sent; beyond them the connection is closed. */
  readonly maxQueueBytes: () => number;
  /** What leaves in a second at most; undefined: there is no bound. */
  readonly rate?: MessageRate | undefined;
  /** The peer has answered as a version 1 peer does. Called once. */
  proven(connection: DialledConnection): void;
  /** The connection is over. Called once. */
  closed(connection: DialledConnection, reason: string, wasProven: boolean): void;
}

interface Waiting {
  readonly deadlineMs: number;
  resolve(reply: Uint8Array): void;
  reject(error: RingletError): void;
}

const PING = new TextEncoder().encode("*1\r\n$4\r\nPING\r\n");
/** A request that may not leave yet. */
interface Held extends Waiting {
  readonly payload: Uint8Array;
  readonly isForwarded: boolean;
  readonly writes: boolean;
}

/** How much longer than its deadline Dynomite waits for an answer before it closes the connection, in ms. */
const NEAR_TIMEOUT_MS = 200;
const FAR_TIMEOUT_MS = 5000;
const WRITES_TIMEOUT_MS = 20_000;
/** How long what is held back waits at least, in ms. */
const RELEASE_MS = 5;
/** How often is looked for answers that are late, in ms. */
const LATE_CHECK_MS = 100;

export class DialledConnection implements StreamHandler, DnodeSession {
  readonly link: number;
  readonly #options: DialledConnectionOptions;
  readonly #outbound: DnodeOutbound;
  readonly #waiting = new Map<bigint, Waiting>();
  readonly #timer: Timer;
  /** What the rate does not let leave yet, in the order of the requests. */
  #held: Held[] = [];
  #release: Timer | undefined;
  /** Whether the peer has sent anything. */
  #isHeard = false;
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

  get isHeard(): boolean {
    return this.#isHeard;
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

  /** Sends the PING whose answer proves what the peer is. */
  prove(): void {
    const { runtime, proofTimeoutMs, proven } = this.#options;
    const answered = (): void => {
      this.#isProven = true;
      proven(this);
    };
    // Whatever it answers: a node whose server is down says so.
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
      // The transport may use its memory again.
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

  /** The same requests as REQ_FORWARD. */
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

  /** Sends what is held back as soon as the rate allows it. */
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

  /** Fails each request that is late; later ones may still be answered. */
  #checkLate(nowMs: number): void {
    for (const [id, { deadlineMs, reject }] of this.#waiting) {
      if (deadlineMs > nowMs) continue;
      this.#waiting.delete(id);
      reject(new RingletError("DEADLINE", `${this.remoteAddress} has not answered in time`));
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
      `${this.remoteAddress} accepts no requests now; nothing was sent to it`,
    );
  }

  received(bytes: Uint8Array): void {
    if (!this.#isOpen || bytes.length === 0) return;
    this.#isHeard = true;
    for (const event of this.#outbound.received(bytes)) {
      switch (event.kind) {
        case "answer":
          this.#take(event.id)?.resolve(event.payload);
          break;
        case "unanswered":
          this.#take(event.id)?.reject(lost("it has answered later requests, but not this one"));
          break;
        case "opening":
          if (!this.#isProven) this.close("it speaks version 2, and was slow to say so");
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

  /** Closes it; requests without an answer fail. */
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
