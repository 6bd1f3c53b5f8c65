/**
 * A connection to a member that reconnects automatically. Unanswered commands are sent again if
 * they cannot be applied twice (see RequestKind). Other writes fail with OUTCOME_UNKNOWN.
 */
import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import { notSent } from "../client/not-sent.ts";
import type {
  CommandArgument,
  FreshConnection,
  LongReplyTaker,
  NodeConnection,
  PushListener,
} from "../client/pipelined-client.ts";
import { confirmationsOf } from "../client/pipelined-client.ts";
import { replyError } from "../client/plain-reply.ts";
import { ANY_NODE } from "../client/request-limits.ts";
import { isPermanent, StreamClient } from "../client/stream-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { wrapRequest } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { Backoff } from "../link/backoff.ts";
import type { ByteStream } from "../transport/stream.ts";
import { MAX_SERIES_WRITES } from "./protocol.ts";
import { EdgeRequest } from "./requests.ts";

export interface ResumedConnectionParts {
  readonly runtime: Pick<Runtime, "monotonic" | "randomBytes" | "after" | "application">;
  readonly codec: ClientCodec;
  /** Opens a stream to a member, or rejects with a RingletError. */
  readonly dial: () => Promise<ByteStream>;
  /** Performs the handshake on each new stream. */
  readonly introduce: (opened: FreshConnection) => void;
  /**
   * Called with undefined when connected, or with the reason after a disconnect or failed attempt.
   */
  readonly changed: (reason: RingletError | undefined) => void;
  /** Called when the member has not answered a ping or a handshake in time. */
  readonly timedOut: () => void;
}

/** The reconnect backoff, in ms: the upper bound of the first delay, and of all delays. */
const RECONNECT_MS = { reconnectMinMs: 250, reconnectMaxMs: 10_000 } as const;
/** The backoff is reset after a connection has lasted this many ms. */
const STABLE_AFTER_MS = 5000;
/**
 * The connection is considered lost if a ping takes longer than this many ms. The value exceeds the
 * time that a write may wait for a quorum.
 */
export const PING_TIMEOUT_MS = 7000;
/**
 * The maximum number of pings after a blocking command. A member stops reading from a blocked
 * client after 64 KiB, and would then not notice that the client has cancelled the command.
 */
const MAX_BLOCKED_PINGS = 4000;
/** The timeout for connecting and completing the handshake, in ms. */
const OPEN_TIMEOUT_MS = 15_000;
/** How long a command without `timeoutMs` waits for a connection, in ms. */
export const OFFLINE_TIMEOUT_MS = 30_000;
/** Limits on pending commands. A single command may exceed the byte limit. */
const MAX_WAITING = { commands: 10_000, bytes: 16 * 1024 * 1024 } as const;

export class ResumedConnection implements NodeConnection {
  readonly #parts: ResumedConnectionParts;
  readonly #backoff = new Backoff(RECONNECT_MS);
  /** All unanswered requests in order, and the subset not yet sent on the current stream. */
  readonly #waiting = new Set<EdgeRequest>();
  #unsent = new Set<EdgeRequest>();
  #waitingBytes = 0;
  /** Numbered writes in flight. */
  readonly #numbered = new Set<EdgeRequest>();
  #lastNumber = 0;
  /**
   * The name of the series that the numbers belong to. Undefined if the member does not deduplicate
   * writes.
   */
  #series: string | undefined;
  /**
   * The progress of RINGLET RESUME on the current stream. After a temporary error it is "failed",
   * and the next write triggers another attempt.
   */
  #resumption: "pending" | "failed" | "done" = "pending";
  readonly #listeners = new Map<string, PushListener>();
  #client: StreamClient | undefined;
  /** When the connection became usable, in ms of Runtime.monotonic(). Undefined while offline. */
  #onlineSince: number | undefined;
  #redial: Timer | undefined;
  #ping: Timer | undefined;
  /** The number of unanswered pings that follow a blocking command. */
  #blockedPings = 0;
  #isClosed = false;
  #isHeld = false;

  constructor(parts: ResumedConnectionParts) {
    this.#parts = parts;
    // The handshake can fail synchronously, so wait until the caller has stored this connection and
    // queued its first command.
    void Promise.resolve().then(() => this.#dial());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(
    command: readonly CommandArgument[],
    answered: (value: RespValue) => void,
    failed: (error: RingletError) => void,
    long?: LongReplyTaker,
    hasTimeout = false,
  ): void {
    this.sendTogether([command], answered, failed, long, hasTimeout);
  }

  sendTogether(
    commands: readonly (readonly CommandArgument[])[],
    answered: (value: RespValue) => void,
    failed: (error: RingletError) => void,
    long?: LongReplyTaker,
    hasTimeout = false,
  ): void {
    const command = commands[0]!;
    if (this.#isClosed) {
      failed(closed());
      return;
    }
    const waiter = { answered, failed, long, confirmations: confirmationsOf(command) };
    let written: Uint8Array[];
    try {
      written = commands.map((each) => this.#parts.codec.writeRequest(each, ANY_NODE));
    } catch (error) {
      failed(notSent(error));
      return;
    }
    const waitLimitMs = hasTimeout ? Number.POSITIVE_INFINITY : OFFLINE_TIMEOUT_MS;
    const { runtime } = this.#parts;
    const deadline = runtime.monotonic() + waitLimitMs;
    const fakeDeadline = (runtime.application?.fakeNow() ?? Number.POSITIVE_INFINITY) + waitLimitMs;
    const request = new EdgeRequest(command, written, waiter, deadline, fakeDeadline);
    const bytes = this.#waitingBytes + request.bytes;
    const isFull = this.#waiting.size === MAX_WAITING.commands || bytes > MAX_WAITING.bytes;
    if (isFull && this.#waiting.size !== 0) {
      failed(
        new RingletError("BUSY", "too many commands are waiting for the member; nothing was sent"),
      );
      return;
    }
    this.#waiting.add(request);
    this.#unsent.add(request);
    this.#waitingBytes = bytes;
    this.#sendAll();
  }

  hold(): () => void {
    this.#isHeld = true;
    return () => {
      this.#isHeld = false;
      this.#sendAll();
    };
  }

  abandon(answered: (value: RespValue) => void): void {
    for (const request of this.#unsent) {
      if (request.answered !== answered) continue;
      this.#forget(request);
      return;
    }
  }

  /**
   * Listens for pushes on the current stream, or on the next stream if offline. The listener ends
   * when that stream is lost.
   */
  listen(topic: string, listener: PushListener | undefined): void {
    if (this.#isClosed) {
      listener?.ended(closed());
      return;
    }
    if (listener === undefined) this.#listeners.delete(topic);
    else this.#listeners.set(topic, listener);
    if (this.#onlineSince !== undefined) this.#client?.listen(topic, listener);
  }

  hangUp(): void {
    this.fail(closed());
  }

  /** Closes the connection permanently. */
  fail(error: RingletError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#redial?.cancel();
    this.#endPing();
    this.#client?.hangUp();
    for (const request of [...this.#waiting]) this.#give(request, error);
    this.#endListeners(error);
  }

  /**
   * Checks the connection now: pings the member if online, or reconnects without waiting for the
   * backoff.
   *
   * A ping that follows a blocking command has no timeout, because the member answers it only after
   * that command. The ping keeps proxies from closing the stream, and lets TCP detect a lost peer.
   */
  probe(): void {
    if (this.#isClosed) return;
    if (this.#redial !== undefined) this.#dial();
    const client = this.#client;
    if (this.#onlineSince === undefined || this.#ping !== undefined || client === undefined) return;
    if (this.#isBlocked) {
      if (this.#blockedPings === MAX_BLOCKED_PINGS) return;
      this.#blockedPings++;
      const ended = () => this.#blockedPings--;
      client.send(["PING"], ended, ended);
      return;
    }
    this.#expectAnswer(client, PING_TIMEOUT_MS);
    client.ping(() => this.#endPing(), this.#waiting.size === 0);
  }

  ping(answered: () => void): void {
    const isIdle = this.#onlineSince !== undefined && this.#waiting.size === 0;
    if (isIdle) this.#client?.ping(answered);
    else this.send(["PING"], answered, ignored);
  }

  /** Reconnects if a blocking command prevents this connection from checking the member itself. */
  dropIfBlocked(): void {
    if (this.#isBlocked) this.#client?.fail(notResponding());
  }

  /** True if a blocking command is in flight on the current stream. */
  get #isBlocked(): boolean {
    return [...this.#waiting].some((request) => request.mayBlock && !this.#unsent.has(request));
  }

  #expectAnswer(client: StreamClient, timeoutMs: number): void {
    this.#ping = this.#parts.runtime.after(timeoutMs, () => {
      client.fail(notResponding());
      this.#parts.timedOut();
    });
  }

  #endPing(): void {
    this.#ping?.cancel();
    this.#ping = undefined;
  }

  #dial(): void {
    if (this.#isClosed) return;
    this.#redial?.cancel();
    this.#redial = undefined;
    const { codec, dial, introduce } = this.#parts;
    const client = new StreamClient(codec, dial(), (error) => this.#lost(error));
    this.#client = client;
    this.#expectAnswer(client, OPEN_TIMEOUT_MS);
    introduce(client);
    this.#resume(client);
  }

  #resume(client: StreamClient): void {
    this.#resumption = "pending";
    const names = this.#series === undefined ? [] : [this.#series];
    client.send(["RINGLET", "RESUME", ...names], (value) => this.#resumed(client, value), ignored);
  }

  /** Handles the reply to RINGLET RESUME. */
  #resumed(client: StreamClient, value: RespValue): void {
    const resent = [...this.#waiting].filter(({ number }) => number !== undefined);
    const isTemporary = value.type === "error" && !isPermanent(replyError(value.text));
    if (isTemporary && resent.length !== 0) {
      // These writes need the series, and later commands must not overtake them.
      client.fail(new RingletError("CLOSED", `the member is not available: ${value.text}`));
      return;
    }
    // A member that does not deduplicate writes replies with a permanent error.
    const series = value.type === "bulk" ? decodeUtf8(value.bytes) : undefined;
    if (series !== this.#series) for (const request of resent) this.#give(request, otherRun());
    this.#series = series;
    this.#resumption = isTemporary ? "failed" : "done";
    const isHandshake = this.#onlineSince === undefined;
    if (isHandshake) {
      this.#endPing();
      this.#onlineSince = this.#parts.runtime.monotonic();
      for (const [topic, listener] of this.#listeners) client.listen(topic, listener);
    }
    // Without a series, the queued writes are sent unnumbered. Some, such as PUBLISH and SCRIPT
    // KILL, work during an outage, and the others get the member's error.
    this.#sendAll(true);
    if (isHandshake) this.#parts.changed(undefined);
  }

  /** Sends the queued requests in order. `isAfterResume` prevents another RINGLET RESUME. */
  #sendAll(isAfterResume = false): void {
    if (this.#onlineSince === undefined || this.#isHeld) return;
    for (const request of this.#unsent) {
      const isWrite = request.kind === "write";
      if (isWrite && this.#resumption !== "done" && !isAfterResume) {
        if (this.#resumption === "failed") this.#resume(this.#client!);
        return;
      }
      if (isWrite && this.#series !== undefined) {
        if (this.#numbered.size === MAX_SERIES_WRITES) return;
        this.#numbered.add(request);
        request.number ??= ++this.#lastNumber;
      }
      this.#unsent.delete(request);
      this.#transmit(request);
    }
  }

  #transmit(request: EdgeRequest): void {
    const { encoded, number, long } = request;
    const client = this.#client!;
    request.wasSent = true;
    const ahead = number === undefined ? [] : ["RINGLET", "ONCE", number];
    let unanswered = encoded.length;
    const give = (reply: () => void) => {
      if (--unanswered === 0) this.#forget(request);
      reply();
      this.#sendAll();
    };
    client.sendAllWritten(number === undefined ? encoded : [wrapRequest(ahead, encoded[0]!)], {
      answered: (value) => give(() => request.answered(value)),
      failed: (error) => {
        // If the stream was lost, #lost() handles all pending requests.
        if (client.isClosed) return;
        request.wasSent = false;
        this.#give(request, error);
        this.#sendAll();
      },
      long: long && { maker: long.maker, made: (reply) => give(() => long.made(reply)) },
      ahead: ahead.length,
      confirmations: request.confirmations,
    });
  }

  /** Handles a stream that was lost or could not be opened. */
  #lost(error: RingletError): void {
    if (this.#isClosed) return;
    const { runtime, changed } = this.#parts;
    const now = runtime.monotonic();
    if (this.#onlineSince !== undefined && now - this.#onlineSince > STABLE_AFTER_MS) {
      this.#backoff.reset();
    }
    this.#client = undefined;
    this.#onlineSince = undefined;
    this.#endPing();
    this.#numbered.clear();
    const fakeNow = runtime.application?.fakeNow() ?? Number.NEGATIVE_INFINITY;
    for (const request of [...this.#waiting]) {
      const isLate = now > request.deadline || fakeNow > request.fakeDeadline;
      if (isPermanent(error) || isLate || cannotRetry(request)) this.#give(request, error);
    }
    // A caller whose request has just failed may have closed the connection.
    if (this.#isClosed) return;
    this.#unsent = new Set(this.#waiting);
    this.#redial = runtime.after(this.#backoff.next(runtime), () => this.#dial());
    this.#endListeners(error);
    changed(error);
  }

  #endListeners(error: RingletError): void {
    const listeners = [...this.#listeners.values()];
    this.#listeners.clear();
    for (const { ended } of listeners) ended(error);
  }

  /** Fails a request. A write that was already sent fails with OUTCOME_UNKNOWN. */
  #give(request: EdgeRequest, error: RingletError): void {
    this.#forget(request);
    const mayBeDone =
      (request.kind === "write" || request.kind === "transaction") && request.wasSent;
    request.failed(mayBeDone ? outcomeUnknown(error) : error);
  }

  #forget(request: EdgeRequest): void {
    if (!this.#waiting.delete(request)) return;
    this.#waitingBytes -= request.bytes;
    this.#unsent.delete(request);
    this.#numbered.delete(request);
  }
}

/** Returns true if a request cannot be retried on a new stream. */
function cannotRetry({ kind, wasSent, number }: EdgeRequest): boolean {
  if (kind === "connection") return true;
  return kind !== "read" && wasSent && number === undefined;
}

const closed = (): RingletError =>
  new RingletError("CLOSED", "the node is closed; no further commands are sent");

const notResponding = (): RingletError =>
  new RingletError("CLOSED", "the member is not responding");

const otherRun = (): RingletError =>
  new RingletError(
    "CLOSED",
    "the member that received it has restarted, or the node has connected to another member",
  );

const outcomeUnknown = (cause: RingletError): RingletError =>
  new RingletError(
    "OUTCOME_UNKNOWN",
    `the write may or may not have been applied (${cause.message}): read the data before you retry`,
    { cause },
  );

const ignored = () => {};
