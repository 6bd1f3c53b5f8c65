/**
 * Orders the blocked clients (BLPOP and similar commands) of all members in one queue, or "line",
 * per key. Every member applies every attempt, so all members see the same lines. A member retries
 * its client's command only when the client is first in line and data is available. The writer of
 * that data gets its reply afterwards, so that its next command cannot come in between.
 *
 * The lines are not part of the replicated state. They decide when a command enters the log, and
 * never what it does there. No element is therefore popped for a client whose member has died: the
 * other members wait briefly for that client and then skip it.
 */

import { applicationMs } from "../../base/application-time.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { availableAt, idleSince } from "../../commands/available.ts";
import { IdleClaimers } from "../../engine/idle-claimers.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { AwaitedCounts } from "../../store/waits/key-waits.ts";
import type { AwaitedType } from "../../store/waits/wait-request.ts";
import { AttemptWindow } from "../clients/attempt-window.ts";

/**
 * Identifies a blocked client: the current process of its member, and a number within that process.
 */
export interface WaiterId {
  readonly member: string;
  readonly number: number;
}

/** The data that an attempt did not find. */
export interface Wanted {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly type: AwaitedType;
  /** See WaitRequest.group. */
  readonly group: string | undefined;
  /** The minimum idle time of XREADGROUP … CLAIM. */
  readonly minIdleMs?: number | undefined;
}

/** Observes blocked clients while entries are applied. */
export interface Waiting {
  /**
   * Called when an attempt has been applied. `wanted` is undefined if the client no longer waits.
   */
  hear(id: WaiterId, wanted: Wanted | undefined): void;
  /**
   * Resolves when the clients unblocked by the writes since forgetWrites() or the last call have
   * had their turn. Returns undefined if there are no such clients.
   */
  whenServed(): Promise<unknown> | undefined;
  forgetWrites(): void;
  /**
   * Called after each proposal. If a command such as BLMOVE has unblocked further clients, the
   * writers that have unblocked that command wait for these clients too.
   */
  followChain(): void;
}

export interface LinesParts {
  /** A name that is unique across all members and restarts. */
  readonly self: string;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "application">;
  /** On the leader, announces the applied entries to the other members without delay. */
  hurry(): void;
}

/**
 * How often some blocked clients repeat their attempts although nothing was written, in ms. That
 * shows the other members that the clients still wait, and it detects a lost majority.
 */
export const RETRY_MS = 5000;
/** The number of clients per member that repeat their attempts each time, in rotation. */
export const RETRIED_CLIENTS = 32;
/** How long a member may take to use its client's turn before it is skipped, in ms. */
export const TURN_MS = 250;
/** A client of another member is forgotten when it has missed this many rotations. */
const MISSED_ROTATIONS = 3;

interface Waiter extends WaiterId {
  readonly lines: readonly Line[];
  /** The position in the order in which all clients have blocked. */
  readonly arrival: number;
  /** For a client of another member: when it is forgotten, in ms of Runtime.monotonic(). */
  expiresAt: number;
}

/** A write whose reply is held. */
interface Writer {
  /** The last arrival before the write. Waiting for later clients could go on forever. */
  readonly lastArrival: number;
  /** The number of turns that the reply waits for. */
  turns: number;
  readonly reply: () => void;
}

/** The clients that compete for the data at one key. If one finds no new data, neither would the others. */
interface Line extends Omit<Wanted, "keys" | "minIdleMs"> {
  readonly name: string;
  readonly key: Uint8Array;
  readonly waiters: Set<Waiter>;
  /** The local clients that also wait for idle entries. Members do not take turns for those. */
  claimers?: IdleClaimers<Waiter>;
  readonly unwatch: () => void;
  /** Whether the key has been written since the last attempt that found nothing. */
  hasNews: boolean;
  /** Set while it is the turn of another member's client. */
  turn: { readonly waiter: Waiter; readonly timer: Timer } | undefined;
  /** Writers whose replies are held until all waiters up to `last` have had their turn. */
  writers: { last: Waiter; readonly writer: Writer }[];
}

export class WaitingLines implements Waiting {
  readonly window = new AttemptWindow();
  readonly #self: string;
  readonly #runtime: LinesParts["runtime"];
  readonly #hurry: () => void;
  #store: EmbeddedStore | undefined;
  readonly #lines = new Map<string, Line>();
  /** All waiters, by member and number. */
  readonly #waiters = new Map<string, Map<number, Waiter>>();
  /**
   * The waiters of this member that have not been called since their last attempt, oldest first.
   */
  readonly #resting = new Set<Waiter>();
  /** Runs while this member has blocked clients. */
  #retryTimer: Timer | undefined;
  #lastExpiryAt = Number.NEGATIVE_INFINITY;
  /** The callback that makes each local client retry, by waiter number. */
  readonly #calls = new Map<number, () => void>();
  /** The lines whose keys were recently written. See whenServed(). */
  readonly #written = new Set<Line>();
  #hasHadTurn = false;
  /** The writers that were waiting for the turn that has just been applied. */
  readonly #causes: Writer[] = [];
  #lastNumber = 0;
  #lastArrival = 0;
  /** The log's time minus applicationMs(), at the last attempt that found nothing to claim. */
  #clockOffsetMs = 0;

  constructor({ self, runtime, hurry }: LinesParts) {
    this.#self = self;
    this.#runtime = runtime;
    this.#hurry = hurry;
  }

  /** The number of keys on which local clients are blocked. */
  get counts(): AwaitedCounts {
    const own = [...(this.#waiters.get(this.#self)?.values() ?? [])];
    const lines = [...new Set(own.flatMap((waiter) => waiter.lines))];
    const keysOf = (some: readonly Line[]) =>
      new Set(some.map(({ database, key }) => `${database} ${latin1(key)}`)).size;
    const ofGroups = lines.filter(({ group }) => group !== undefined);
    return { keys: keysOf(lines), withRemoval: keysOf(ofGroups) };
  }

  get hasOwnClients(): boolean {
    return this.#calls.size !== 0;
  }

  /** Registers a local client that may have to block. `call` makes the client retry. */
  enter(call: () => void): WaiterId {
    this.#calls.set(++this.#lastNumber, call);
    return { member: this.#self, number: this.#lastNumber };
  }

  /** Unregisters a local client. Returns true if the other members still have it in a line. */
  leave(id: WaiterId): boolean {
    this.#calls.delete(id.number);
    if (this.#calls.size === 0) {
      this.#retryTimer?.cancel();
      this.#retryTimer = undefined;
    }
    const waiter = this.#find(id);
    if (waiter === undefined) return false;
    this.#remove([waiter]);
    return waiter.lines.every(isShared);
  }

  /** Makes all blocked clients of this member retry. */
  callAll(): void {
    for (const waiter of this.#resting) this.#call(waiter);
  }

  /** Switches to a new table. Any key may have changed, so all local clients retry. */
  moveTo(store: EmbeddedStore): void {
    for (const line of [...this.#lines.values()]) this.#close(line);
    this.#waiters.clear();
    this.#resting.clear();
    this.#store = store;
    for (const call of this.#calls.values()) call();
  }

  hear(id: WaiterId, wanted: Wanted | undefined): void {
    const isOwn = id.member === this.#self;
    // Release the slot now rather than at the reply, which may wait for clients that need slots
    // too.
    if (isOwn) this.window.release(id.number);
    const known = this.#find(id);
    // A writer on another member may be waiting for this attempt.
    if (known?.lines.some((line) => line.hasNews && isShared(line))) this.#hurry();
    if (wanted === undefined) {
      if (known === undefined) return;
      // This client has had its turn, so its reply need not wait for the clients after it.
      this.forgetWrites();
      this.#hasHadTurn = true;
      for (const line of known.lines) {
        for (const { writer } of line.writers) {
          writer.turns++;
          this.#causes.push(writer);
        }
      }
      this.#remove([known]);
      return;
    }
    if (isOwn ? !this.#calls.has(id.number) : !isShared(wanted)) return;
    if (wanted.minIdleMs !== undefined) {
      this.#clockOffsetMs = this.#store!.now - applicationMs(this.#runtime);
    }
    const waiter = known ?? this.#lineUp(id, wanted);
    const now = this.#runtime.monotonic();
    if (isOwn) this.#rest(waiter);
    else waiter.expiresAt = now + MISSED_ROTATIONS * this.#rotationMs(id.member);
    for (const line of waiter.lines) {
      line.hasNews = false;
      this.#look(line);
    }
    this.#forgetExpired(now);
  }

  whenServed(): Promise<unknown> | undefined {
    if (this.#hasHadTurn) this.forgetWrites();
    if (this.#written.size === 0) return undefined;
    let isHeld = false;
    const served = new Promise<void>((reply) => {
      const writer = { lastArrival: this.#lastArrival, turns: 0, reply };
      this.#hold(writer);
      isHeld = writer.turns !== 0;
    });
    this.#written.clear();
    return isHeld ? served : undefined;
  }

  followChain(): void {
    if (this.#causes.length === 0) return;
    for (const writer of this.#causes.splice(0)) {
      this.#hold(writer);
      endTurn(writer);
    }
  }

  /** Makes a writer wait for the clients that the recent writes have unblocked. */
  #hold(writer: Writer): void {
    for (const line of this.#written) {
      const last = lastOf(line.waiters, this.#servedAt(line), writer.lastArrival);
      if (last === undefined) continue;
      const held = line.writers.find((one) => one.writer === writer);
      if (held !== undefined) held.last = last;
      else {
        writer.turns++;
        line.writers.push({ last, writer });
      }
    }
  }

  forgetWrites(): void {
    this.#hasHadTurn = false;
    if (this.#written.size !== 0) this.#written.clear();
  }

  #find({ member, number }: WaiterId): Waiter | undefined {
    return this.#waiters.get(member)?.get(number);
  }

  /** Returns how long a member takes to repeat the attempts of all its clients. */
  #rotationMs(member: string): number {
    return Math.ceil(this.#waiters.get(member)!.size / RETRIED_CLIENTS) * RETRY_MS;
  }

  #rest(waiter: Waiter): void {
    this.#resting.delete(waiter);
    this.#resting.add(waiter);
    this.#retryTimer ??= this.#runtime.after(RETRY_MS, () => this.#retrySome());
  }

  #call(waiter: Waiter): void {
    if (this.#resting.delete(waiter)) this.#calls.get(waiter.number)!();
  }

  #retrySome(): void {
    this.#retryTimer = this.#runtime.after(RETRY_MS, () => this.#retrySome());
    const resting = [...this.#resting];
    // The other members do not track plain XREAD. One such client is enough to test the majority.
    const shared = resting.filter(({ lines }) => lines.every(isShared));
    const chosen = shared.length === 0 ? resting.slice(0, 1) : shared.slice(0, RETRIED_CLIENTS);
    for (const waiter of chosen) this.#call(waiter);
  }

  #lineUp(id: WaiterId, wanted: Wanted): Waiter {
    const lines = [...new Set(wanted.keys.map((key) => this.#lineAt(key, wanted, id)))];
    const arrival = ++this.#lastArrival;
    const waiter = { member: id.member, number: id.number, lines, arrival, expiresAt: Infinity };
    const ofMember = this.#waiters.get(id.member) ?? new Map<number, Waiter>();
    this.#waiters.set(id.member, ofMember.set(id.number, waiter));
    for (const { waiters } of lines) waiters.add(waiter);
    if (wanted.minIdleMs !== undefined && id.member === this.#self) {
      for (const line of lines) this.#claimersAt(line).add(waiter, wanted.minIdleMs);
    }
    return waiter;
  }

  #claimersAt(line: Line): IdleClaimers<Waiter> {
    line.claimers ??= new IdleClaimers({
      runtime: this.#runtime,
      longestIdleMs: () => {
        // The store's time stands still between log entries.
        const now = Math.max(this.#store!.now, applicationMs(this.#runtime) + this.#clockOffsetMs);
        return now - idleSince(this.#store!, line);
      },
      wake: (waiter) => {
        this.#call(waiter);
        return true;
      },
    });
    return line.claimers;
  }

  #lineAt(key: Uint8Array, wanted: Wanted, id: WaiterId): Line {
    const { database, type, group } = wanted;
    const who = isShared(wanted) ? (group ?? "") : id.number;
    const name = JSON.stringify([database, type, who, latin1(key)]);
    const known = this.#lines.get(name);
    if (known !== undefined) return known;
    const retry = (): boolean => {
      line.hasNews = true;
      if (isShared(line)) this.#written.add(line);
      this.#look(line);
      return true;
    };
    const unwatch = this.#store!.waits.begin({
      database,
      keys: [key],
      type,
      mindsRemoval: true,
      retry,
    });
    const line: Line = {
      name,
      database,
      key,
      type,
      group,
      unwatch,
      waiters: new Set(),
      hasNews: false,
      turn: undefined,
      writers: [],
    };
    this.#lines.set(name, line);
    return line;
  }

  /** Makes the local clients at the front of a line retry, as many as there is data for. */
  #look(line: Line): void {
    let left = this.#servedAt(line);
    if (left === 0) line.claimers?.check();
    this.#releaseWriters(line, left === 0);
    const [first] = line.waiters;
    this.#giveTurn(line, left === 0 || first!.member === this.#self ? undefined : first);
    // Wait until the clients already called have finished, or each would rescan all the others.
    if (!this.#resting.has(first!)) return;
    for (const waiter of line.waiters) {
      if (left-- === 0 || waiter.member !== this.#self) return;
      this.#call(waiter);
    }
  }

  /** Returns the number of clients in a line that can get a reply now. */
  #servedAt(line: Line): number {
    return line.hasNews ? availableAt(this.#store!, line) : 0;
  }

  #giveTurn(line: Line, waiter: Waiter | undefined): void {
    if (line.turn?.waiter === waiter) return;
    line.turn?.timer.cancel();
    if (waiter !== undefined) this.#hurry();
    line.turn = waiter && {
      waiter,
      timer: this.#runtime.after(TURN_MS, () => this.#passOver(waiter.member)),
    };
  }

  #releaseWriters(line: Line, all: boolean): void {
    if (line.writers.length === 0) return;
    line.writers = line.writers.filter(({ last, writer }) => {
      const waits = !all && line.waiters.has(last);
      if (!waits) endTurn(writer);
      return waits;
    });
  }

  /**
   * Skips all clients of a member that has missed its turn. If the member is alive, its clients
   * rejoin the lines with their next attempts.
   */
  #passOver(member: string): void {
    this.#remove([...this.#waiters.get(member)!.values()]);
  }

  #forgetExpired(now: number): void {
    if (now - this.#lastExpiryAt < RETRY_MS) return;
    this.#lastExpiryAt = now;
    const all = [...this.#waiters.values()].flatMap((ofMember) => [...ofMember.values()]);
    this.#remove(all.filter(({ expiresAt }) => expiresAt < now));
  }

  #remove(waiters: readonly Waiter[]): void {
    for (const waiter of waiters) {
      const ofMember = this.#waiters.get(waiter.member)!;
      ofMember.delete(waiter.number);
      if (ofMember.size === 0) this.#waiters.delete(waiter.member);
      this.#resting.delete(waiter);
      for (const line of waiter.lines) {
        line.waiters.delete(waiter);
        line.claimers?.delete(waiter);
      }
    }
    for (const line of new Set(waiters.flatMap(({ lines }) => lines))) {
      if (line.waiters.size === 0) this.#close(line);
      else this.#look(line);
    }
  }

  #close(line: Line): void {
    line.turn?.timer.cancel();
    line.claimers?.stop();
    line.unwatch();
    this.#releaseWriters(line, true);
    this.#written.delete(line);
    this.#lines.delete(line.name);
  }
}

function endTurn(writer: Writer): void {
  if (--writer.turns === 0) writer.reply();
}

/** Returns the last of the first `count` waiters, ignoring those after `lastArrival`. */
function lastOf(
  waiters: ReadonlySet<Waiter>,
  count: number,
  lastArrival: number,
): Waiter | undefined {
  let last: Waiter | undefined;
  let left = count;
  for (const waiter of waiters) {
    if (left-- === 0 || waiter.arrival > lastArrival) break;
    last = waiter;
  }
  return last;
}

/**
 * Returns false for a stream reader without a group, which consumes nothing and gets its own line.
 */
const isShared = ({ type, group }: Pick<Wanted, "type" | "group">): boolean =>
  type !== "stream" || group !== undefined;
