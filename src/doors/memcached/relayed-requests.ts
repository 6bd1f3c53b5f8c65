// Relays the requests of one memcached client to a memcached backend. Requests are passed on
// unchanged, in runs (batches), over a connection that clients share.

import type { Backend } from "../../backend/backend.ts";
import type { BackendConnection, ReplySink } from "../../backend/connection.ts";
import { type BackendError, failureText } from "../../backend/failure.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { continuesLine, isInLongLine } from "../../codec/memcached-line.ts";
import type { MemcachedRelay, MemcachedRun } from "../../codec/memcached-relay.ts";
import type { CommandRest } from "../../codec/resp-relay.ts";
import {
  type ClientRequests,
  FAILED,
  ifWritable,
  type RequestClient,
} from "../../proxy/backend-client.ts";
import type { HeldRequests } from "../../proxy/held-requests.ts";
import type { ServingState } from "../../server/serving-state.ts";
import { binaryRun, isBinary, refuseBinary } from "./binary.ts";
import { MergedParts, partsOfGat } from "./gat-parts.ts";
import { faultOf } from "./line-faults.ts";

const TEXT = new TextEncoder();
/** Appended to a run with an unknown number of replies. Its reply marks the end of the run. */
const VERSION = TEXT.encode("version\r\n");
/** An upper bound on the command line of a request with a long value. */
const HEAD_BYTES = 4096;
const LF = 10;

/** The fields of a run that determine how it is sent. */
type Sending = Pick<MemcachedRun, "answered" | "isMarked" | "versions">;

export interface RelayedParts {
  readonly backend: Backend;
  readonly state: Pick<ServingState, "refusal">;
  /** Returns the maximum value size that the node buffers for a client. */
  readonly maxValueBytes: () => number;
}

export class RelayedRequests implements ClientRequests<MemcachedRun>, ReplySink {
  readonly tooLong = "SERVER_ERROR object too large for cache\r\n";
  readonly isBlocking = false;
  readonly isRaw = false;
  outstanding = 0;
  /** True until the client's first bytes have been parsed. */
  #isNew = true;
  readonly #client: RequestClient;
  readonly #backend: Backend;
  readonly #relay: MemcachedRelay;
  readonly #maxValueBytes: () => number;
  readonly #state: Pick<ServingState, "refusal">;
  /**
   * The shared backend connection of this client. Order is guaranteed only on a single connection.
   */
  #shared: BackendConnection | undefined;

  constructor(client: RequestClient, { backend, state, maxValueBytes }: RelayedParts) {
    this.#client = client;
    this.#backend = backend;
    this.#relay = backend.codec.memcachedRelay;
    this.#maxValueBytes = maxValueBytes;
    this.#state = state;
  }

  read(bytes: Uint8Array, at: number, limit: number): MemcachedRun {
    if (this.#isNew && isBinary(bytes, at)) return binaryRun(at, limit);
    this.#isNew = false;
    return this.#relay.requests(bytes, at, limit, this.#maxValueBytes());
  }

  pass(bytes: Uint8Array, run: MemcachedRun): boolean {
    const isJoined = run.joined.length !== 0 && this.#backend.joinsGets;
    return isJoined ? this.#passJoined(bytes, run) : this.#pass([bytes], run);
  }

  passLong(held: HeldRequests, end: number): boolean {
    const head = held.head(HEAD_BYTES);
    const { block } = this.read(head, 0, head.length);
    return this.#pass(held.peek(end), { answered: 1, isMarked: false, ...block, versions: 0 });
  }

  continuationOf(bytes: Uint8Array): HeldRequests["continues"] {
    return isInLongLine(bytes) ? continuesLine : undefined;
  }

  /** A request has only one data block, so there is never more to read after it. */
  rest(): CommandRest {
    return { status: "error", end: 0, wanted: 0, left: 0 };
  }

  perform(bytes: Uint8Array, { stop }: MemcachedRun): boolean {
    switch (stop.kind) {
      case "reply":
        return this.#answerFault(bytes, stop.line);
      case "binary":
        this.#client.reply(refuseBinary(bytes));
        this.#client.endWith("");
        return true;
      case "fatal":
        this.#client.endWith(`${stop.line}\r\n`);
        return true;
      case "quit":
        this.#client.endWith("");
        return true;
      case "long gat":
        return this.#passGat(bytes);
    }
  }

  /** Answers an invalid request instead of relaying it. `request` is the part received so far. */
  #answerFault(request: Uint8Array, reply: string): boolean {
    const line = request.subarray(0, request.indexOf(LF) + 1);
    const fault = faultOf({ line, reply });
    if (fault.removes === undefined) return this.#answer(fault.reply);
    const connection = this.#open(1);
    if (connection === undefined) return false;
    if (connection === FAILED) return true;
    this.outstanding++;
    const sink: ReplySink = {
      replies: (_, count) => {
        this.outstanding -= count;
        if (count !== 0 && fault.reply !== undefined)
          this.#client.reply(TEXT.encode(`${fault.reply}\r\n`));
      },
      failed: (count, error, torn) => this.failed(count, error, torn),
      settled: () => this.settled(),
    };
    connection.send(sink, 1, fromLatin1(`${fault.removes.line}\r\n`));
    return true;
  }

  refuseLong(): boolean {
    return this.#answer("CLIENT_ERROR bad data chunk");
  }

  drop(): void {}

  #pass(parts: readonly Uint8Array[], { answered, isMarked, versions }: Sending): boolean {
    const connection = this.#open(answered);
    if (connection === undefined) return false;
    if (connection === FAILED) return true;
    const [first, ...others] = parts;
    if (isMarked) {
      const count = answered + 1;
      this.outstanding += count;
      connection.send(this.#markedSink(), count, first!, { marks: versions + 1 });
    } else {
      this.outstanding += answered;
      connection.send(this, answered, first!);
    }
    for (const part of others) connection.write(part);
    if (isMarked) connection.write(VERSION);
    return true;
  }

  /**
   * Relays a run in which consecutive gets are merged. The requests between them are sent
   * unchanged.
   */
  #passJoined(bytes: Uint8Array, { answered, joined }: MemcachedRun): boolean {
    const connection = this.#open(answered);
    if (connection === undefined) return false;
    if (connection === FAILED) return true;
    this.outstanding += answered;
    let at = 0;
    let sent = 0;
    for (const { start, end, gets, before, line } of joined) {
      if (start > at) connection.send(this, before - sent, bytes.subarray(at, start));
      connection.send(this, gets, line, { joined: true });
      at = end;
      sent = before + gets;
    }
    if (at < bytes.length) connection.send(this, answered - sent, bytes.subarray(at));
    return true;
  }

  /**
   * Returns the sink for a run that ends with a VERSION marker. The last counted reply is the
   * marker's.
   */
  #markedSink(): ReplySink {
    return {
      replies: (bytes, count) => {
        this.outstanding -= count;
        if (bytes.length !== 0) this.#client.reply(bytes);
      },
      failed: (count, error, torn) => {
        this.outstanding -= count;
        this.#fail(count - 1, error, torn);
      },
      settled: () => this.settled(),
    };
  }

  /**
   * Relays a long gat or gats as several lines, because the backend limits their length. The client
   * gets a single reply.
   */
  #passGat(line: Uint8Array): boolean {
    const connection = this.#open(1);
    if (connection === undefined) return false;
    if (connection === FAILED) return true;
    const parts = partsOfGat(line);
    this.outstanding += parts.length;
    const sink = new MergedParts(parts.length, {
      reply: (bytes) => this.#client.reply(bytes),
      fail: (error, torn) => this.#fail(1, error, torn),
      settled: (count) => {
        this.outstanding -= count;
        this.settled();
      },
    });
    for (const part of parts) connection.send(sink, 1, part);
    return true;
  }

  /**
   * Returns the backend connection. Returns undefined if the requests must wait, or FAILED if
   * `answered` error replies have been sent instead.
   */
  #open(answered: number): BackendConnection | typeof FAILED | undefined {
    const refusal = this.#state.refusal(true);
    if (refusal !== undefined)
      return this.#answer(`SERVER_ERROR ${refusal}`, answered) ? FAILED : undefined;
    if (this.#client.isFull) return this.#client.waitFor("output");
    if (this.#shared?.isOpen !== true) {
      // Requests that were lost with the previous connection have already been answered.
      this.#shared = this.#backend.share();
      if (this.#shared === undefined) {
        this.#backend.counters.droppedRequests += answered;
        this.#fail(answered, this.#backend.error, false);
        return FAILED;
      }
    }
    return ifWritable(this.#shared, this.#client);
  }

  /**
   * Sends a reply from the node itself, after all outstanding replies. Returns false if it has to
   * wait for them.
   */
  #answer(line: string | undefined, count = 1): boolean {
    if (this.outstanding !== 0) {
      this.#client.waitFor("replies");
      return false;
    }
    if (count !== 0 && line !== undefined)
      this.#client.reply(TEXT.encode(`${line}\r\n`.repeat(count)));
    return true;
  }

  #fail(count: number, error: BackendError, torn: boolean): void {
    if (this.#client.isClosed) return;
    if (torn) this.#client.destroy();
    else if (count !== 0) {
      this.#client.reply(TEXT.encode(`SERVER_ERROR ${failureText(error)}\r\n`.repeat(count)));
    }
  }

  // ReplySink: replies from the backend.

  replies(bytes: Uint8Array, count: number): void {
    this.outstanding -= count;
    this.#client.reply(bytes);
  }

  failed(count: number, error: BackendError, torn: boolean): void {
    this.outstanding -= count;
    this.#fail(count, error, torn);
  }

  settled(): void {
    if (this.#client.isClosed || this.outstanding !== 0) return;
    this.#client.goOn("replies");
    this.#client.endWhenDone();
  }
}
