/**
 * Makes two replicas equal at one key, at a cost that depends on the difference and not on the size.
 * One replica runs reconcileKey(), and the other answers with KeyAnswers. Neither uses a socket.
 *
 * 1. They exchange small states whole, and only the headers of large ones.
 * 2. Each scans its elements into a sketch. The asker fetches symbols until it can decode the
 *    difference. Elements that are written after the first step are left to normal replication.
 * 3. They exchange the elements that differ, in pages. If nearly all differ, they exchange all.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { PageWindow } from "../transfer/page-window.ts";
import { runTransfer } from "../transfer/transfer.ts";
import {
  decodeKeyMessage,
  encodeKeyMessage,
  type KeyMessage,
  malformedKeyMessage,
  STEP,
} from "./key-messages.ts";
import type { Bounds, KeyState, Pager } from "./key-state.ts";
import { NEVER } from "./replica-records.ts";
import { type Difference, type Sketch, SYMBOL_BYTES, wordsOf } from "./sketch.ts";

export interface KeyOutcome {
  /** Whether this replica, and the other one, has received something new. */
  changedHere: boolean;
  changedThere: boolean;
  /** The oldest stamp that was new to either replica, or NEVER. */
  oldest: bigint;
}

/** The connection to the other replica. */
export interface KeyPartner {
  readonly window: PageWindow;
  send(request: Uint8Array): Promise<Uint8Array>;
  /** Is called after each answer with the bytes sent and received, and may delay the next request. */
  pace(bytes: number): Promise<void>;
}

/** An answer, and the size of it and its request together. */
interface Exchanged {
  readonly answer: KeyMessage;
  readonly bytes: number;
}

/** The number of symbols in the first request: enough for about 60 differences. */
const FIRST_SYMBOLS = 96;
/** The longest sketch, which takes 2 MB and decodes about 90,000 differences. */
const MAX_SYMBOLS = 131_072;
/** The number of symbols that decoding needs per difference, with a margin. */
const SYMBOLS_PER_DIFFERENCE = 1.5;
/** Larger pages are merged in separate turns, even if they have arrived together. */
const LARGE_PAGE_BYTES = 64 * 1024;

/** This replica has received all the data of the other replica, which has no memory for the rest. */
export class PartnerIsFull extends RingletError {
  constructor() {
    super("OUT_OF_MEMORY", "OOM the other replica has no memory for the data that it is missing");
  }
}

/**
 * Reconciles a key with another replica. Rejects with OutOfMemory if this replica
 * is full, with PartnerIsFull if only the other one is, and otherwise with RingletError.
 */
export async function reconcileKey(state: KeyState, partner: KeyPartner): Promise<KeyOutcome> {
  const asker = new Asker(state, partner);
  await asker.run();
  if (asker.isPartnerFull) throw new PartnerIsFull();
  return asker.outcome;
}

const NO_PAGE = { frames: new Uint8Array(0), isComplete: true };

class Asker {
  readonly #state: KeyState;
  readonly #partner: KeyPartner;
  #overlapsPages = false;
  readonly outcome: KeyOutcome = { changedHere: false, changedThere: false, oldest: NEVER };
  isPartnerFull = false;

  constructor(state: KeyState, partner: KeyPartner) {
    this.#state = state;
    this.#partner = partner;
  }

  async run(): Promise<void> {
    const state = this.#state;
    const { version } = state;
    const own = state.summary();
    const other = await this.#ask({ step: STEP.open, version, ...own });
    this.#overlapsPages = other.overlapsPages;
    this.#apply(other.payload);
    const isEqual = other.version === version || other.version === state.version;
    if (isEqual || (own.isComplete && other.isComplete)) return;
    const bounds = {
      stamp: newer(state.stamp, other.stamp),
      horizon: newer(state.horizon, other.horizon),
    };
    // If only one state is small, nearly all of the other one is missing.
    if (own.isComplete || other.isComplete) return this.#exchange(bounds, undefined);
    const size = Math.max(state.size, other.size);
    await this.#compare(bounds, Math.min(MAX_SYMBOLS, Math.max(FIRST_SYMBOLS, size >>> 1)));
  }

  async #compare(bounds: Bounds, size: number): Promise<void> {
    const ask = (first: number, end: number) =>
      this.#ask({ step: STEP.sketch, ...bounds, size, first, end });
    const [answer, [sketch, count]] = await Promise.all([
      ask(0, FIRST_SYMBOLS),
      this.#state.sketch(bounds, size),
    ]);
    // Tombstones that were freed during the scans would look like differences.
    const horizon = newer(this.#state.horizon, answer.horizon);
    if (horizon > bounds.horizon) return this.#compare({ ...bounds, horizon }, size);
    const needed = Math.ceil(SYMBOLS_PER_DIFFERENCE * Math.abs(count - answer.size));
    let symbols = answer.payload;
    let difference: Difference | undefined;
    for (let end = FIRST_SYMBOLS; ;) {
      if (symbols.length !== end * SYMBOL_BYTES) throw malformedKeyMessage();
      const decoding = sketch.differenceInSteps(symbols);
      let step = decoding.next();
      for (; !step.done; step = decoding.next()) await this.#state.pause();
      difference = step.value;
      if (difference !== undefined || end === size || needed > size) break;
      const first = end;
      end = Math.min(size, Math.max(needed, 3 * end));
      symbols = concat([symbols, (await ask(first, end)).payload]);
    }
    await this.#exchange(bounds, difference);
  }

  /** Exchanges the elements of a difference, or all elements if it is undefined. */
  async #exchange(bounds: Bounds, difference: Difference | undefined): Promise<void> {
    const state = this.#state;
    const nextPage = state.pages(bounds, difference && wordsOf(difference.onlyHere));
    const words = wordsOf(difference?.onlyThere ?? []);
    const select = { step: STEP.select, wantsAll: !difference, words };
    /** The tombstones that the other replica lacks, which are sent with the next page. */
    const buried: Uint8Array[] = [];
    let [sent, taken] = [0, 0];
    let [hasSentAll, hasReceivedAll] = [false, false];
    await runTransfer<Exchanged>(this.#partner.window, {
      next: async (size) => {
        // Most differences fit into the first page.
        if (sent > taken && (taken === 0 || !this.#overlapsPages)) return undefined;
        if (hasSentAll && hasReceivedAll && buried.length === 0) return undefined;
        const page = this.isPartnerFull ? NO_PAGE : await nextPage(size);
        hasSentAll = page.isComplete;
        const payload = concat([...buried.splice(0), page.frames]);
        const step = sent++ === 0 ? select : { step: hasReceivedAll ? STEP.push : STEP.page };
        const request = this.#encode({ ...step, ...bounds, size, payload });
        const bytes = request.length + (hasReceivedAll ? 0 : size);
        return { bytes, send: () => this.#send(request) };
      },
      sizeOf: ({ bytes }) => bytes,
      // The partner applies one rate limit to all keys.
      bytesPerSecond: () => Number.MAX_SAFE_INTEGER,
      take: async (exchanged) => {
        const { payload, isComplete } = await this.#take(exchanged);
        this.#apply(payload);
        const tombstones = state.buried(payload, bounds);
        if (tombstones.length > 0) buried.push(tombstones);
        hasReceivedAll ||= isComplete;
        taken++;
        if (payload.length > LARGE_PAGE_BYTES) await state.pause();
        return true;
      },
    });
  }

  async #ask(request: Partial<KeyMessage>): Promise<KeyMessage> {
    return this.#take(await this.#send(this.#encode(request)));
  }

  #encode(request: Partial<KeyMessage>): Uint8Array {
    const { database, key } = this.#state;
    return encodeKeyMessage({ ...request, database, key });
  }

  async #send(request: Uint8Array): Promise<Exchanged> {
    const body = await this.#partner.send(request);
    return { answer: decodeKeyMessage(body), bytes: request.length + body.length };
  }

  /** Records what an answer says about the other replica. */
  async #take({ answer, bytes }: Exchanged): Promise<KeyMessage> {
    await this.#partner.pace(bytes);
    if (answer.isFull) this.isPartnerFull = true;
    if (answer.hasChanged) {
      this.outcome.changedThere = true;
      this.#note(answer.oldest);
    }
    return answer;
  }

  #apply(frames: Uint8Array): void {
    const { count, oldest } = this.#state.apply(frames);
    if (count > 0) this.outcome.changedHere = true;
    this.#note(oldest);
  }

  #note(oldest: bigint): void {
    if (oldest < this.outcome.oldest) this.outcome.oldest = oldest;
  }
}

/** The data that an answering replica needs again for the next request about a key. */
interface Session {
  readonly sketch?: Sketch;
  readonly nextPage?: Pager;
  /** True if no request has used the session since the last call of forgetIdle(). */
  isIdle: boolean;
}

/** Answers the requests of reconcileKey(). */
export class KeyAnswers {
  readonly #stateOf: (database: number, key: Uint8Array) => KeyState;
  readonly #sessions = new Map<string, Session>();

  /** `stateOf` may refuse a key by throwing a RingletError. */
  constructor(stateOf: (database: number, key: Uint8Array) => KeyState) {
    this.#stateOf = stateOf;
  }

  /** Answers a request from the member `link`, which reconciles each key only once at a time. */
  async answer(link: number, body: Uint8Array): Promise<Uint8Array> {
    const request = decodeKeyMessage(body);
    const { database, key } = request;
    const state = this.#stateOf(database, new Uint8Array(key));
    const name = `${link} ${database} ${latin1(key)}`;
    switch (request.step) {
      case STEP.open:
        return encodeKeyMessage(answerOpen(state, request));
      case STEP.sketch:
        return encodeKeyMessage(await this.#sketch(name, state, request));
      case STEP.select: {
        const nextPage = state.pages(request, request.wantsAll ? undefined : request.words);
        this.#sessions.set(name, { nextPage: inOrder(nextPage), isIdle: false });
        return encodeKeyMessage(await this.#page(name, state, request));
      }
      case STEP.page:
        return encodeKeyMessage(await this.#page(name, state, request));
      case STEP.push:
        return encodeKeyMessage({ ...applyPage(state, request), isComplete: true });
      default:
        throw malformedKeyMessage();
    }
  }

  /** Forgets the sessions that have not been used since the last call. Their askers are gone. */
  forgetIdle(): void {
    for (const [name, session] of this.#sessions) {
      if (session.isIdle) this.#sessions.delete(name);
      session.isIdle = true;
    }
  }

  async #sketch(name: string, state: KeyState, request: KeyMessage): Promise<Partial<KeyMessage>> {
    const { first, end, size } = request;
    if (first > end || end > size || size > MAX_SYMBOLS) throw malformedKeyMessage();
    if (first !== 0) return { payload: this.#resume(name, "sketch").encode(first, end) };
    const [sketch, count] = await state.sketch(request, size);
    this.#sessions.set(name, { sketch, isIdle: false });
    return { size: count, horizon: state.horizon, payload: sketch.encode(0, end) };
  }

  async #page(name: string, state: KeyState, request: KeyMessage): Promise<Partial<KeyMessage>> {
    const nextPage = this.#resume(name, "nextPage");
    const { frames, isComplete } = await nextPage(request.size || Number.POSITIVE_INFINITY);
    if (isComplete && this.#sessions.get(name)?.nextPage === nextPage) {
      // After the first page, further requests may be in flight.
      if (request.step === STEP.select) this.#sessions.delete(name);
      else this.#sessions.set(name, { nextPage: noMorePages, isIdle: false });
    }
    const applied = applyPage(state, request);
    return { ...applied, isComplete, payload: concat([applied.payload, frames]) };
  }

  #resume<Part extends "sketch" | "nextPage">(name: string, part: Part) {
    const session = this.#sessions.get(name);
    const value = session?.[part];
    if (session === undefined || value === undefined) {
      throw new RingletError("DEADLINE", "the reconciliation of a key was idle for too long");
    }
    session.isIdle = false;
    return value as NonNullable<Session[Part]>;
  }
}

const noMorePages: Pager = async () => NO_PAGE;

/** Returns a pager that may be called before its previous page is complete. */
function inOrder(nextPage: Pager): Pager {
  let last: ReturnType<Pager> | undefined;
  return (limitBytes) => {
    last = last?.then(() => nextPage(limitBytes)) ?? nextPage(limitBytes);
    return last;
  };
}

function answerOpen(state: KeyState, request: KeyMessage): Partial<KeyMessage> {
  if (state.version === request.version) return { version: request.version };
  const applied = applyRequest(state, request);
  const { version, stamp, horizon, size } = state;
  const summary = version === request.version ? {} : state.summary();
  return { ...applied, ...summary, version, stamp, horizon, size, overlapsPages: true };
}

function applyPage(state: KeyState, request: KeyMessage) {
  const applied = applyRequest(state, request);
  return { ...applied, payload: state.buried(request.payload, request) };
}

/** Merges the frames of a request. A full replica still answers, so that it can be read. */
function applyRequest(state: KeyState, { payload }: KeyMessage): Partial<KeyMessage> {
  try {
    const { count, oldest } = state.apply(payload);
    return { hasChanged: count > 0 || oldest !== NEVER, oldest };
  } catch (error) {
    if (error instanceof OutOfMemory) return { isFull: true };
    throw error;
  }
}

function newer(one: bigint, other: bigint): bigint {
  return one > other ? one : other;
}
