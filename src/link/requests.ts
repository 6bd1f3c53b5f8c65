/**
 * Request-response messaging between the hosts of two nodes. Matches responses to requests by ID,
 * enforces deadlines, and fails pending requests when a link is lost.
 */
import { messageOf, RingletError } from "../base/errors.ts";
import { FRAME_AT } from "../base/layouts/frames.ts";
import { replyTooLongForLink, tooLongForLink } from "../base/link-size-texts.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { FRAME, FRAME_BYTES } from "./frame.ts";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  RESPONSE_STATUS,
} from "./host-frame.ts";
import { LINK_LIMITS } from "./limits.ts";
import type { LinkSession } from "./link.ts";

/**
 * Handles a request and returns the response body. If the handler throws a RingletError, the
 * requester receives its code and message.
 */
export type LinkRequestHandler = (request: {
  readonly link: number;
  readonly body: Uint8Array;
  /** The Runtime.monotonic() time at which the requester gives up, in ms. */
  readonly deadline: number;
  readonly respondEarly?: RespondEarly;
}) => Uint8Array | Promise<Uint8Array>;

/**
 * Sends a response now, in one write with the frames that `before` sends. The handler's own result is
 * then discarded.
 */
export type RespondEarly = (body: Uint8Array, before: () => void) => void;

/** A request that is waiting for its response. */
interface Waiting {
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  timer: Timer;
}

/** The state of one session's requests, in both directions. */
interface Exchange {
  nextId: number;
  readonly waiting: Map<number, Waiting>;
  running: number;
  /** Long frames that are waiting for the send queue to drain. */
  readonly held: HeldFrame[];
  heldBytes: number;
}

interface HeldFrame {
  readonly frame: Uint8Array;
  /** Returns false if the frame is no longer needed because its requester has given up. */
  readonly isWanted: () => boolean;
}

/**
 * Frames of at least this length are sent one at a time, so that short frames do not queue behind
 * many long ones.
 */
export const LONG_FRAME_BYTES = 1024 * 1024;
/** Maximum total size of the long frames waiting for one link. */
const MAX_HELD_BYTES = 256 * 1024 * 1024;

export class LinkRequests {
  /** The maximum size of a request or a response. The peer would close the link at a longer frame. */
  readonly maxBodyBytes: number;
  /** Returns the time at which a request of a kind expires. It may be later than its deadline. */
  expiryOf = (_kind: number, deadline: number): number => deadline;
  readonly #runtime: Runtime;
  readonly #maxPerLink: number;
  readonly #handlers = new Map<number, LinkRequestHandler>();
  readonly #exchanges = new Map<LinkSession, Exchange>();
  /** The request kinds whose handlers do not use the body after they return. */
  readonly #brief = new Set<number>();

  constructor(
    runtime: Runtime,
    maxRequestsPerLink = LINK_LIMITS.maxRequestsPerLink,
    maxFrameBytes = LINK_LIMITS.maxFrameBytes,
  ) {
    this.maxBodyBytes = maxFrameBytes - Math.max(FRAME_BYTES.request, FRAME_BYTES.response);
    this.#runtime = runtime;
    this.#maxPerLink = maxRequestsPerLink;
  }

  /**
   * Registers the handler for a kind of request. Set `isBrief` if the handler does not use the body
   * after it returns. By default, a handler may retain the body.
   */
  onRequest(kind: number, handler: LinkRequestHandler, isBrief = false): void {
    this.#handlers.set(kind, handler);
    if (isBrief) this.#brief.add(kind);
  }

  /** Returns true if a kind of request has a handler. */
  serves(kind: number): boolean {
    return this.#handlers.has(kind);
  }

  /**
   * Returns true if the frame at `at` is not needed after handle() returns. Returns false if too
   * little of the frame has arrived to decide.
   */
  isBrief(bytes: Uint8Array, at: number): boolean {
    return bytes[at + FRAME_AT.type] === FRAME.request && this.#brief.has(bytes[at + 16]!);
  }

  /** Number of requests waiting for a response, across all sessions. */
  get waiting(): number {
    let waiting = 0;
    for (const exchange of this.#exchanges.values()) waiting += exchange.waiting.size;
    return waiting;
  }

  /**
   * Sends a request and resolves to the response body. Rejects with a RingletError that has the
   * peer's error code or one of these:
   * - LINK_DOWN: there is no link. The request was not sent.
   * - LINK_BUSY: too many requests are waiting. The request was not sent.
   * - TOO_LONG: the request does not fit into a frame, and was not sent.
   * - REPLY_TOO_LONG: the request has run, but its response does not fit into a frame.
   * - LINK_LOST: the link closed or dropped the response. The request may or may not have run.
   * - DEADLINE: the request timed out. It may or may not have run.
   */
  request(
    session: LinkSession | undefined,
    kind: number,
    body: Uint8Array,
    timeoutMs: number,
  ): Promise<Uint8Array> {
    if (session === undefined || !session.isOpen) {
      return Promise.reject(
        new RingletError("LINK_DOWN", "there is no link to the node; the request was not sent"),
      );
    }
    if (body.length > this.maxBodyBytes) {
      const text = tooLongForLink(body.length, this.maxBodyBytes, this.#runtime.advice);
      return Promise.reject(new RingletError("TOO_LONG", text));
    }
    const exchange = this.#exchangeOf(session);
    if (exchange.waiting.size >= this.#maxPerLink) {
      return Promise.reject(
        new RingletError(
          "LINK_BUSY",
          `${exchange.waiting.size} requests are already waiting for the node; this request was not sent`,
        ),
      );
    }
    const id = nextId(exchange);
    const runtime = this.#runtime;
    const wait = Math.max(0, Math.ceil(timeoutMs));
    const deadline = runtime.monotonic() + wait;
    return new Promise((resolve, reject) => {
      const expire = (): void => {
        const expiry = this.expiryOf(kind, deadline);
        const leftMs = expiry - runtime.monotonic();
        if (expiry > deadline && leftMs > 0) {
          waiting.timer = runtime.after(Math.ceil(leftMs), expire);
          return;
        }
        exchange.waiting.delete(id);
        reject(
          new RingletError(
            "DEADLINE",
            `the node did not answer within ${wait} ms; whether it ran the request is unknown`,
          ),
        );
      };
      const waiting: Waiting = { resolve, reject, timer: runtime.after(wait, expire) };
      exchange.waiting.set(id, waiting);
      const frame = encodeRequest({ id, timeoutMs: wait, kind, body });
      if (this.#send(session, exchange, { frame, isWanted: () => exchange.waiting.has(id) }))
        return;
      waiting.timer.cancel();
      exchange.waiting.delete(id);
      reject(tooManyLong());
    });
  }

  /**
   * Sends a one-way request. The request is dropped if there is no link, if it is too long, or if
   * too many long frames are waiting.
   */
  tell(session: LinkSession | undefined, kind: number, body: Uint8Array): void {
    this.tellFrame(session, encodeRequest({ id: 0, timeoutMs: 0, kind, body }));
  }

  /**
   * Sends a one-way request that is already encoded (see writeRequestHead()). The caller may reuse
   * the buffer after the call.
   */
  tellFrame(session: LinkSession | undefined, frame: Uint8Array): void {
    if (session === undefined || !session.isOpen) return;
    if (frame.length - FRAME_BYTES.request > this.maxBodyBytes) return;
    if (frame.length < LONG_FRAME_BYTES) session.send(frame);
    else
      this.#send(session, this.#exchangeOf(session), {
        frame: frame.slice(),
        isWanted: () => true,
      });
  }

  /**
   * Handles a received REQUEST or RESPONSE frame. Unless isBrief() is true for the frame, the
   * caller must not modify it afterwards, because handlers and requesters receive views of it.
   */
  handle(session: LinkSession, frame: Uint8Array): void {
    try {
      if (frame[FRAME_AT.type] === FRAME.request) this.#run(session, frame);
      else this.#respond(session, frame);
    } catch (error) {
      if (!(error instanceof RingletError) || error.code !== "BAD_FRAME") throw error;
      session.reject(error.message);
    }
  }

  /**
   * Fails the pending requests of a closed session. Responses to requests that are still running
   * are discarded.
   */
  closed(session: LinkSession): void {
    const exchange = this.#exchanges.get(session);
    if (exchange === undefined) return;
    this.#exchanges.delete(session);
    for (const { timer, reject } of exchange.waiting.values()) {
      timer.cancel();
      reject(
        new RingletError(
          "LINK_LOST",
          "the link to the node broke before it answered; whether it ran the request is unknown",
        ),
      );
    }
    exchange.waiting.clear();
  }

  #run(session: LinkSession, frame: Uint8Array): void {
    const { id, timeoutMs, kind, body } = decodeRequest(frame);
    if (timeoutMs === 0 && this.#brief.has(kind)) {
      this.#runOneWay(session, kind, body);
      return;
    }
    const exchange = this.#exchangeOf(session);
    const deadline = this.#runtime.monotonic() + timeoutMs;
    let hasResponded = false;
    const answer = (status: number, bytes: Uint8Array): void => {
      if (timeoutMs === 0 || hasResponded || !session.isOpen) return;
      if (bytes.length > this.maxBodyBytes) {
        fail(
          new RingletError(
            "REPLY_TOO_LONG",
            replyTooLongForLink(this.maxBodyBytes, this.#runtime.advice),
          ),
        );
        return;
      }
      const response = encodeResponse({ id, status, body: bytes });
      const isWanted = () => this.#runtime.monotonic() < this.expiryOf(kind, deadline);
      if (!this.#send(session, exchange, { frame: response, isWanted })) fail(responseDropped());
    };
    const fail = (error: unknown): void => answer(RESPONSE_STATUS.error, errorBody(error));
    const handler = this.#handlers.get(kind);
    if (handler === undefined) {
      fail(new RingletError("UNKNOWN_KIND", `this node does not support requests of kind ${kind}`));
      return;
    }
    if (exchange.running >= this.#maxPerLink) {
      fail(
        new RingletError(
          "LINK_BUSY",
          `${exchange.running} requests from this link are already running`,
        ),
      );
      return;
    }
    const respondEarly: RespondEarly = (bytes, before) => {
      session.inOneWrite(() => {
        before();
        answer(RESPONSE_STATUS.ok, bytes);
      });
      hasResponded = true;
    };
    let result: Uint8Array | Promise<Uint8Array>;
    try {
      result = handler({ link: session.link, body, deadline, respondEarly });
    } catch (error) {
      fail(error);
      return;
    }
    if (result instanceof Uint8Array) {
      answer(RESPONSE_STATUS.ok, result);
      return;
    }
    exchange.running++;
    const done = () => exchange.running--;
    result.then(
      (bytes) => {
        done();
        answer(RESPONSE_STATUS.ok, bytes);
      },
      (error) => {
        done();
        fail(error);
      },
    );
  }

  /** Runs the handler of a one-way request. Errors are ignored, because no requester is waiting. */
  #runOneWay({ link }: LinkSession, kind: number, body: Uint8Array): void {
    try {
      this.#handlers.get(kind)!({ link, body, deadline: this.#runtime.monotonic() });
    } catch {}
  }

  /**
   * Sends a frame. A long frame waits until the earlier long frames have been sent. Returns false
   * if too many long frames are waiting.
   */
  #send(session: LinkSession, exchange: Exchange, held: HeldFrame): boolean {
    const { length } = held.frame;
    if (length < LONG_FRAME_BYTES) session.send(held.frame);
    else {
      if (exchange.heldBytes + length > MAX_HELD_BYTES && exchange.held.length !== 0) return false;
      exchange.held.push(held);
      exchange.heldBytes += length;
      if (exchange.held.length === 1) this.#sendHeld(session, exchange);
    }
    return true;
  }

  #sendHeld(session: LinkSession, exchange: Exchange): void {
    while (exchange.held.length !== 0 && session.isOpen) {
      if (session.bufferedBytes >= LONG_FRAME_BYTES) {
        session.whenDrained(() => this.#sendHeld(session, exchange));
        return;
      }
      const { frame, isWanted } = exchange.held.shift()!;
      exchange.heldBytes -= frame.length;
      if (isWanted()) session.send(frame);
    }
  }

  #respond(session: LinkSession, frame: Uint8Array): void {
    const { id, status, body } = decodeResponse(frame);
    const exchange = this.#exchanges.get(session);
    const waiting = exchange?.waiting.get(id);
    // The request has timed out, or the peer responded to a request that was never sent.
    if (exchange === undefined || waiting === undefined) return;
    exchange.waiting.delete(id);
    waiting.timer.cancel();
    if (status === RESPONSE_STATUS.ok) waiting.resolve(body);
    else waiting.reject(errorOf(body));
  }

  #exchangeOf(session: LinkSession): Exchange {
    let exchange = this.#exchanges.get(session);
    if (exchange === undefined) {
      exchange = { nextId: 0, waiting: new Map(), running: 0, held: [], heldBytes: 0 };
      if (session.isOpen) this.#exchanges.set(session, exchange);
    }
    return exchange;
  }
}

function nextId(exchange: Exchange): number {
  do {
    exchange.nextId = (exchange.nextId + 1) >>> 0;
  } while (exchange.waiting.has(exchange.nextId));
  return exchange.nextId;
}

const tooManyLong = (): RingletError =>
  new RingletError(
    "LINK_BUSY",
    `${MAX_HELD_BYTES} bytes of large values are already queued for the link; nothing was sent`,
  );

/** The request has run, so the requester must not get LINK_BUSY, which means that it has not. */
const responseDropped = (): RingletError =>
  new RingletError(
    "LINK_LOST",
    `the node ran the request, but dropped the response because ${MAX_HELD_BYTES} bytes of large values are already queued for the link`,
  );

function errorBody(error: unknown): Uint8Array {
  const code = error instanceof RingletError ? error.code : "INTERNAL";
  const message = messageOf(error);
  return new TextEncoder().encode(`${code} ${message}`);
}

function errorOf(body: Uint8Array): RingletError {
  const text = new TextDecoder().decode(body);
  const match = /^([A-Z][A-Z0-9_]*) (.*)$/s.exec(text);
  return match === null ? new RingletError("REMOTE", text) : new RingletError(match[1]!, match[2]!);
}
