/**
 * A connection to a member that reconnects automatically. Unanswered commands are sent again if
 * they cannot be applied twice (see RequestKind). Other writes fail with OUTCOME_UNKNOWN.
 */
import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { Introduce } from "../client/client-connections.ts";
import { notSent } from "../client/not-sent.ts";
import type {
  CommandArgument,
  LongReplyTaker,
  NodeConnection,
  PushListener,
} from "../client/pipelined-client.ts";
import { confirmationsOf } from "../client/pipelined-client.ts";
import { replyError } from "../client/plain-reply.ts";
import { ANY_NODE } from "../client/request-limits.ts";
import { isPermanent } from "../client/stream-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import { wrapRequest } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { Dialer } from "./dialer.ts";
import type { MemberStream, StreamLoad } from "./member-stream.ts";
import { MAX_SERIES_WRITES } from "./protocol.ts";
import { EdgeRequest, outcomeUnknown } from "./requests.ts";

/** The behaviour in which edge nodes and other clients differ. */
export interface ConnectionRules {
  /**
   * True to reconnect even if nothing waits for the connection, and to let calls wait for
   * OFFLINE_TIMEOUT_MS however long the outage has lasted. Writes are then numbered even if there
   * is only one address.
   */
  readonly staysConnected?: boolean;
  /** If set, a stream is closed after this many ms without calls or listeners. */
  readonly idleTimeoutMs?: number | undefined;
}

export interface ResumedConnectionParts extends ConnectionRules {
  readonly runtime: Pick<Runtime, "monotonic" | "after" | "application">;
  readonly codec: ClientCodec;
  readonly dialer: Dialer;
  /** Performs the handshake on each new stream. */
  readonly introduce: Introduce;
  /** Returns the ms since a connection of the client went online or offline, or Infinity. */
  readonly outageMs: () => number;
  /**
   * Called with undefined when connected, or with the reason after a disconnect or failed attempt.
   */
  readonly changed: (reason: RingletError | undefined) => void;
  /** Called when the connection has been closed permanently. */
  readonly ended: () => void;
}

/** The timeout of a handshake with a member that answers other connections, in ms. */
const OPEN_TIMEOUT_MS = 15_000;
/** How long a command without `timeoutMs` waits for a connection at most, in ms. */
export const OFFLINE_TIMEOUT_MS = 30_000;
/**
 * After an outage of this many ms, or before the first connection, a command without `timeoutMs`
 * fails as soon as every address has failed. See ConnectionRules.staysConnected.
 */
const SHORT_OUTAGE_MS = 10_000;
/** The longest delay between connection attempts while a command waits, in ms. */
const MAX_WAITING_DELAY_MS = 1000;
/**
 * Limits on the pending commands of an edge node, and of other clients during an outage. A single
 * command may exceed the byte limit.
 */
const MAX_WAITING = { commands: 10_000, bytes: 16 * 1024 * 1024 } as const;

export class ResumedConnection implements NodeConnection {
  readonly #parts: ResumedConnectionParts;
  readonly #delayAfter: (closed: MemberStream) => number;
  /** All unanswered requests in order, and the subset not yet sent on the current stream. */
  readonly #waiting = new Set<EdgeRequest>();
  #unsent = new Set<EdgeRequest>();
  #waitingBytes = 0;
  /** Numbered writes in flight. */
  readonly #numbered = new Set<EdgeRequest>();
  #lastNumber = 0;
  /**
   * The name of the series that the numbers belong to. Undefined if writes are not numbered.
   */
  #series: string | undefined;
  /**
   * The progress of RINGLET RESUME on the current stream. It is "needed" if the handshake got a
   * temporary error, and the next write then sends the command again.
   */
  #resumption: "pending" | "needed" | "done" = "pending";
  readonly #listeners = new Map<string, PushListener>();
  #client: MemberStream | undefined;
  #redial: Timer | undefined;
  /** The number of attempts that have failed since the last stream was online. */
  #failures = 0;
  /** True from a lost stream or a failed attempt until the connection is online or unused. */
  #isInOutage = false;
  /** When a call last ended, in ms of Runtime.monotonic(). Only set with `idleTimeoutMs`. */
  #usedAt = 0;
  #idleTimer: Timer | undefined;
  #isScheduled = false;
  #isClosed = false;
  #isHeld = false;

  constructor(parts: ResumedConnectionParts) {
    this.#parts = parts;
    this.#delayAfter = parts.dialer.backoff();
    this.#dial();
  }

  get #isOnline(): boolean {
    return this.#client?.onlineSince !== undefined;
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
    const request = new EdgeRequest(commands, written, waiter, deadline, fakeDeadline);
    const bytes = this.#waitingBytes + request.bytes;
    const isFull = this.#waiting.size >= MAX_WAITING.commands || bytes > MAX_WAITING.bytes;
    const isLimited = this.#parts.staysConnected || this.#isInOutage;
    if (isFull && isLimited && this.#waiting.size !== 0) {
      failed(
        new RingletError("BUSY", "too many commands are waiting for the member; nothing was sent"),
      );
      return;
    }
    this.#waiting.add(request);
    this.#unsent.add(request);
    this.#waitingBytes = bytes;
    // The first command does not wait for the backoff, because the member may be back.
    if (this.#waiting.size === 1) this.connect();
    // Earlier commands that are still queued wait for an event, which sends this command too.
    if (this.#unsent.size === 1) this.#sendAll();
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
      this.#sendSoon();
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
    if (this.#isOnline) this.#client!.listen(topic, listener);
    else if (listener !== undefined && this.#redial === undefined) this.connect();
  }

  hangUp(): void {
    this.fail(closed());
  }

  /** Closes the connection permanently. */
  fail(error: RingletError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#redial?.cancel();
    this.#idleTimer?.cancel();
    this.#client?.cancel();
    this.#parts.ended();
    for (const request of [...this.#waiting]) this.#give(request, error);
    this.#endListeners(error);
  }

  /** Opens a stream now, unless one is open or being opened. */
  connect(): void {
    if (this.#client === undefined) this.#dial();
  }

  /** Checks the connection now: pings the member, or reconnects without waiting for the backoff. */
  probe(): void {
    if (this.#redial !== undefined) this.#dial();
    else this.#client?.check();
  }

  ping(answered: () => void): void {
    if (this.#isOnline && this.#waiting.size === 0) this.#client!.ping(answered);
    else this.send(["PING"], answered, ignored);
  }

  #dial(): void {
    if (this.#isClosed) return;
    this.#redial?.cancel();
    this.#redial = undefined;
    const client: MemberStream = this.#parts.dialer.open({
      logIn: (_, { password }) => this.#logIn(client, password),
      load: () => this.#load(),
      renew: (_, ticket) => {
        // During the handshake, the requests for pushes are still to come, and follow this login.
        const listeners = this.#isOnline ? [...this.#listeners.values()] : [];
        client.renew(ticket, () => {
          for (const { renewed } of listeners) renewed?.();
        });
      },
      closed: (error) => this.#lost(client, error),
    });
    this.#client = client;
  }

  #load(): StreamLoad {
    let patienceMs = this.#isOnline && this.#resumption !== "pending" ? 0 : OPEN_TIMEOUT_MS;
    let hasScript = false;
    for (const request of this.#waiting) {
      // Requests are sent in order.
      if (this.#unsent.has(request)) break;
      patienceMs = Math.max(patienceMs, request.patienceMs);
      hasScript ||= request.hasScript;
    }
    const isListening = [...this.#listeners.values()].some(({ isIdle }) => !isIdle?.());
    return { patienceMs, hasScript, isListening };
  }

  #logIn(client: MemberStream, password: string): void {
    const { introduce, dialer, staysConnected } = this.#parts;
    introduce(client, password);
    // Members run the numbered writes of a connection one at a time, which is much slower than a
    // pipeline. Only edge nodes and clients that can fail over accept that cost.
    if (staysConnected || dialer.addressCount > 1) this.#resume(client);
    else {
      this.#resumption = "done";
      client.send(["PING"], () => this.#opened(client), ignored);
    }
  }

  #resume(client: MemberStream): void {
    this.#resumption = "pending";
    const names = this.#series === undefined ? [] : [this.#series];
    client.send(["RINGLET", "RESUME", ...names], (value) => this.#resumed(client, value), ignored);
  }

  /** Handles the reply to RINGLET RESUME. */
  #resumed(client: MemberStream, value: RespValue): void {
    const resent = [...this.#waiting].filter(({ number }) => number !== undefined);
    const error = value.type === "error" ? replyError(value.text) : undefined;
    const isTemporary = error !== undefined && !isPermanent(error);
    // Another member may have a quorum. BUSY is no reason to move, because of SCRIPT KILL.
    const hasOthers = !this.#isOnline && this.#failures < this.#parts.dialer.addressCount - 1;
    // Resent writes need the series, and later commands must not overtake them.
    if (isTemporary && (resent.length !== 0 || (hasOthers && error.code !== "BUSY"))) {
      client.fail(new RingletError("CLOSED", `the member is not available: ${error.message}`));
      return;
    }
    // A member that does not deduplicate writes replies with a permanent error.
    const series = value.type === "bulk" ? decodeUtf8(value.bytes) : undefined;
    if (series !== this.#series) for (const request of resent) this.#give(request, otherRun());
    this.#series = series;
    this.#resumption = isTemporary ? "needed" : "done";
    // Without a series, the queued writes are sent unnumbered. Some, such as PUBLISH and SCRIPT
    // KILL, work during an outage, and the others get the member's error.
    if (this.#isOnline) this.#sendAll(true);
    else this.#opened(client, true);
  }

  /** Completes the handshake. */
  #opened(client: MemberStream, isAfterResume = false): void {
    if (client.isClosed) return;
    client.onlineSince = this.#parts.runtime.monotonic();
    this.#failures = 0;
    this.#isInOutage = false;
    for (const [topic, listener] of this.#listeners) client.listen(topic, listener);
    this.#sendAll(isAfterResume);
    this.#closeWhenIdle(client);
    this.#parts.changed(undefined);
  }

  #closeWhenIdle(client: MemberStream): void {
    const { runtime, idleTimeoutMs } = this.#parts;
    if (idleTimeoutMs === undefined) return;
    const now = runtime.monotonic();
    if (this.#isNeeded || this.#idleTimer === undefined) this.#usedAt = now;
    const leftMs = this.#usedAt + idleTimeoutMs - now;
    if (leftMs <= 0) client.cancel();
    else this.#idleTimer = runtime.after(leftMs, () => this.#closeWhenIdle(client));
  }

  get #isNeeded(): boolean {
    return this.#parts.staysConnected || this.#waiting.size + this.#listeners.size !== 0;
  }

  /** Sends the queued requests in order. `isAfterResume` prevents another RINGLET RESUME. */
  #sendAll(isAfterResume = false): void {
    if (!this.#isOnline || this.#isHeld) return;
    for (const request of this.#unsent) {
      const isWrite = request.kind === "write";
      if (isWrite && this.#resumption !== "done" && !isAfterResume) {
        if (this.#resumption === "needed") this.#resume(this.#client!);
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

  /** Sends queued requests once for all replies that have arrived together. */
  #sendSoon(): void {
    if (this.#isScheduled || this.#unsent.size === 0) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#sendAll();
    });
  }

  #transmit(request: EdgeRequest): void {
    const { encoded, number, long } = request;
    const client = this.#client!;
    request.sendings++;
    const ahead = number === undefined ? [] : ["RINGLET", "ONCE", number];
    let unanswered = encoded.length;
    const give = (reply: () => void) => {
      if (--unanswered === 0) this.#forget(request);
      reply();
      this.#sendSoon();
    };
    client.sendAllWritten(number === undefined ? encoded : [wrapRequest(ahead, encoded[0]!)], {
      answered: (value) => give(() => request.answered(value)),
      failed: (error) => {
        // If the stream was lost, #lost() handles all pending requests.
        if (client.isClosed) return;
        request.sendings = 0;
        this.#give(request, error);
        this.#sendSoon();
      },
      long: long && { maker: long.maker, made: (reply) => give(() => long.made(reply)) },
      ahead: ahead.length,
      confirmations: request.confirmations,
    });
  }

  /** Handles a stream that was lost or could not be opened. */
  #lost(client: MemberStream, error: RingletError): void {
    if (this.#isClosed) return;
    const { runtime, dialer, changed, staysConnected, outageMs } = this.#parts;
    const now = runtime.monotonic();
    const wasOnline = client.onlineSince !== undefined;
    if (!wasOnline) this.#failures++;
    this.#client = undefined;
    this.#isInOutage = true;
    this.#idleTimer?.cancel();
    this.#idleTimer = undefined;
    this.#numbered.clear();
    this.#unsent = new Set(this.#waiting);
    // The timer is set first, so that a caller who reacts to an error finds a consistent state.
    const delayMs = this.#delayAfter(client);
    const maxDelayMs = this.#waiting.size === 0 ? delayMs : MAX_WAITING_DELAY_MS;
    this.#redial = runtime.after(Math.min(delayMs, maxDelayMs), () => this.#dial());
    const isUnreachable =
      !staysConnected && this.#failures >= dialer.addressCount && outageMs() > SHORT_OUTAGE_MS;
    const fakeNow = runtime.application?.fakeNow() ?? Number.NEGATIVE_INFINITY;
    for (const request of [...this.#waiting]) {
      const isLate = now > request.deadline || fakeNow > request.fakeDeadline;
      // A numbered write waits longer, because only the member can report its outcome.
      const mayWait = request.number !== undefined || request.deadline === Number.POSITIVE_INFINITY;
      if (isPermanent(error) || isLate || (isUnreachable && !mayWait) || cannotRetry(request)) {
        this.#give(request, error);
      }
    }
    // A caller whose request has just failed may have closed the connection.
    if (this.#isClosed) return;
    this.#endListeners(error);
    this.#restIfUnused();
    changed(error);
  }

  /** Stops reconnecting if nothing waits, so that the process can exit. The next call connects. */
  #restIfUnused(): void {
    if (this.#isNeeded || this.#isOnline) return;
    this.#redial?.cancel();
    this.#redial = undefined;
    this.#failures = 0;
    this.#isInOutage = false;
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
      (request.kind === "write" || request.kind === "transaction") && request.sendings > 0;
    request.failed(mayBeDone ? outcomeUnknown(error) : error);
  }

  #forget(request: EdgeRequest): void {
    if (!this.#waiting.delete(request)) return;
    if (this.#idleTimer !== undefined) this.#usedAt = this.#parts.runtime.monotonic();
    this.#waitingBytes -= request.bytes;
    this.#unsent.delete(request);
    this.#numbered.delete(request);
  }
}

/** Returns true if a request cannot be retried on a new stream. */
function cannotRetry({ kind, sendings, number }: EdgeRequest): boolean {
  if (kind === "connection") return true;
  return kind !== "read" && sendings > 0 && number === undefined;
}

const closed = (): RingletError =>
  new RingletError("CLOSED", "the node is closed; no further commands are sent");

const otherRun = (): RingletError =>
  new RingletError(
    "CLOSED",
    "the member that received it has restarted, or the node has connected to another member",
  );

const ignored = () => {};
