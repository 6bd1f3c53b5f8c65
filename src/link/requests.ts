/** Requests between the hosts of two nodes, and their responses: ids, deadlines, and what a lost link means for each. */
import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { FRAME } from "./frame.ts";
import {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  RESPONSE_STATUS,
} from "./host-frame.ts";
import { LINK_LIMITS } from "./limits.ts";
import type { LinkSession } from "./link.ts";

/** Answers a request: body of the response. Throws RingletError: its code and message reach the asker. */
export type LinkRequestHandler = (request: {
  readonly link: number;
  readonly body: Uint8Array;
  /** When the asker stops waiting, in ms of Runtime.monotonic(). */
  readonly deadline: number;
}) => Uint8Array | Promise<Uint8Array>;

/** A request that waits for its response. */
interface Waiting {
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  readonly timer: Timer;
}

/** The requests of one session, in both directions. */
interface Exchange {
  nextId: number;
  readonly waiting: Map<number, Waiting>;
  running: number;
  /** Long frames that wait until the link has sent what it has. */
  readonly held: HeldFrame[];
  heldBytes: number;
}

interface HeldFrame {
  readonly frame: Uint8Array;
  /** Whether somebody still waits for what it asks. */
  readonly isWanted: () => boolean;
}

/** From this length on, one frame at a time goes to a link: what is short must not wait behind many of them. */
const LONG_FRAME_BYTES = 1024 * 1024;
/** Bytes of long frames that may wait for one link. */
const MAX_HELD_BYTES = 256 * 1024 * 1024;

export class LinkRequests {
  readonly #runtime: Runtime;
  readonly #maxPerLink: number;
  readonly #handlers = new Map<number, LinkRequestHandler>();
  readonly #exchanges = new Map<LinkSession, Exchange>();
  /** Kinds whose handlers need a body until they return. */
  readonly #brief = new Set<number>();

  constructor(runtime: Runtime, maxRequestsPerLink = LINK_LIMITS.maxRequestsPerLink) {
    this.#runtime = runtime;
    this.#maxPerLink = maxRequestsPerLink;
  }

  /** Answers requests of a kind from now on. `isBrief`: the handler needs the body until it returns; left out: it may keep it. */
  onRequest(kind: number, handler: LinkRequestHandler, isBrief = false): void {
    this.#handlers.set(kind, handler);
    if (isBrief) this.#brief.add(kind);
  }

  /** Whether the frame at `at` is needed only until handle() returns; false where too little of it has come to tell. */
  isBrief(bytes: Uint8Array, at: number): boolean {
    return bytes[at + 4] === FRAME.request && this.#brief.has(bytes[at + 16]!);
  }

  /** Requests that wait for a response, of all sessions. */
  get waiting(): number {
    let waiting = 0;
    for (const exchange of this.#exchanges.values()) waiting += exchange.waiting.size;
    return waiting;
  }

  /**
   * Sends a request and resolves to the body of its response. Rejects with RingletError: LINK_DOWN (it was not sent), LINK_BUSY (the
   * same: too many wait already), LINK_LOST (it was sent; whether it ran is unknown), DEADLINE (the same), or the peer's own code.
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
    const exchange = this.#exchangeOf(session);
    if (exchange.waiting.size >= this.#maxPerLink) {
      return Promise.reject(
        new RingletError(
          "LINK_BUSY",
          `${exchange.waiting.size} requests already wait for the node; this one was not sent`,
        ),
      );
    }
    const id = nextId(exchange);
    const wait = Math.max(0, Math.ceil(timeoutMs));
    return new Promise((resolve, reject) => {
      const timer = this.#runtime.after(wait, () => {
        exchange.waiting.delete(id);
        reject(
          new RingletError(
            "DEADLINE",
            `the node did not answer within ${wait} ms; whether it has done what was asked is unknown`,
          ),
        );
      });
      exchange.waiting.set(id, { resolve, reject, timer });
      const frame = encodeRequest({ id, timeoutMs: wait, kind, body });
      if (this.#send(session, exchange, { frame, isWanted: () => exchange.waiting.has(id) }))
        return;
      timer.cancel();
      exchange.waiting.delete(id);
      reject(tooManyLong());
    });
  }

  /** Sends a request that gets no response. It is lost where there is no link, and where too many long ones wait for it. */
  tell(session: LinkSession | undefined, kind: number, body: Uint8Array): void {
    this.tellFrame(session, encodeRequest({ id: 0, timeoutMs: 0, kind, body }));
  }

  /** The same for one that is a frame already: see writeRequestHead(). Its bytes are the caller's again when this returns. */
  tellFrame(session: LinkSession | undefined, frame: Uint8Array): void {
    if (session === undefined || !session.isOpen) return;
    if (frame.length < LONG_FRAME_BYTES) session.send(frame);
    else
      this.#send(session, this.#exchangeOf(session), {
        frame: frame.slice(),
        isWanted: () => true,
      });
  }

  /**
   * Takes a REQUEST or RESPONSE frame that came over a session. Unless isBrief() says so, it must not change afterwards: handlers and
   * those who wait for a response get parts of it.
   */
  handle(session: LinkSession, frame: Uint8Array): void {
    try {
      if (frame[4] === FRAME.request) this.#run(session, frame);
      else this.#respond(session, frame);
    } catch (error) {
      if (!(error instanceof RingletError) || error.code !== "BAD_FRAME") throw error;
      session.reject(error.message);
    }
  }

  /** A session is over: what waits on it fails, and responses to what runs go nowhere. */
  closed(session: LinkSession): void {
    const exchange = this.#exchanges.get(session);
    if (exchange === undefined) return;
    this.#exchanges.delete(session);
    for (const { timer, reject } of exchange.waiting.values()) {
      timer.cancel();
      reject(
        new RingletError(
          "LINK_LOST",
          "the link to the node broke before it answered; whether it has done what was asked is unknown",
        ),
      );
    }
    exchange.waiting.clear();
  }

  #run(session: LinkSession, frame: Uint8Array): void {
    const { id, timeoutMs, kind, body } = decodeRequest(frame);
    if (timeoutMs === 0 && this.#brief.has(kind)) {
      this.#hear(session, kind, body);
      return;
    }
    const exchange = this.#exchangeOf(session);
    const deadline = this.#runtime.monotonic() + timeoutMs;
    const answer = (status: number, bytes: Uint8Array): void => {
      if (timeoutMs === 0 || !session.isOpen) return;
      const response = encodeResponse({ id, status, body: bytes });
      const isWanted = () => this.#runtime.monotonic() < deadline;
      if (!this.#send(session, exchange, { frame: response, isWanted })) fail(tooManyLong());
    };
    const fail = (error: unknown) => answer(RESPONSE_STATUS.error, errorBody(error));
    const handler = this.#handlers.get(kind);
    if (handler === undefined) {
      fail(new RingletError("UNKNOWN_KIND", `this node answers no requests of the kind ${kind}`));
      return;
    }
    if (exchange.running >= this.#maxPerLink) {
      fail(
        new RingletError(
          "LINK_BUSY",
          `${exchange.running} requests of this link are already running`,
        ),
      );
      return;
    }
    let result: Uint8Array | Promise<Uint8Array>;
    try {
      result = handler({ link: session.link, body, deadline });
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

  /** Has a request handled that nobody waits for, not even to hear of an error. */
  #hear({ link }: LinkSession, kind: number, body: Uint8Array): void {
    try {
      this.#handlers.get(kind)!({ link, body, deadline: this.#runtime.monotonic() });
    } catch {}
  }

  /** Sends a frame, a long one when those before it have left; false: too many of those wait. */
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
    // Its deadline has passed, or the peer answers what nobody asked.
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
    `${MAX_HELD_BYTES} bytes of long values already wait for the link; nothing was sent`,
  );

function errorBody(error: unknown): Uint8Array {
  const code = error instanceof RingletError ? error.code : "INTERNAL";
  const message = error instanceof Error ? error.message : String(error);
  return new TextEncoder().encode(`${code} ${message}`);
}

function errorOf(body: Uint8Array): RingletError {
  const text = new TextDecoder().decode(body);
  const match = /^([A-Z][A-Z0-9_]*) (.*)$/s.exec(text);
  return match === null ? new RingletError("REMOTE", text) : new RingletError(match[1]!, match[2]!);
}
