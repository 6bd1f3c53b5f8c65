/**
 * Decides when the copy may be read. It enforces two rules with barriers (RINGLET COPY-NOW):
 *
 * - A read is local only within `maxStaleMs` after the request of a LATEST barrier was sent.
 * - While the gate is open, the application receives a reply or a message only when the copy is at
 *   least as new. A closed gate delays nothing, and only a later LATEST barrier allows reads again.
 */
import { realNowOf } from "../base/application-time.ts";
import { callEach } from "../base/call-each.ts";
import type { Runtime } from "../base/runtime.ts";
import type { CopyPosition } from "../store/changes/copy-protocol.ts";

/** The reply to a barrier. The copy has reached `position` once it has applied `commit`. */
export interface BarrierReply {
  readonly commit: number;
  readonly position: CopyPosition;
  /** The database's time, in ms since the epoch. */
  readonly time: number;
}

export interface ReadGateParts {
  readonly runtime: Pick<Runtime, "now" | "monotonic" | "application">;
  readonly maxStaleMs: number;
  /** Sends a barrier on the main connection. `ended` gets undefined if the barrier has failed. */
  readonly ask: (isLatest: boolean, ended: (reply: BarrierReply | undefined) => void) => void;
  /** Called when reads have become possible. */
  readonly freshened: () => void;
}

/** A moment on both clocks. The monotonic clock stops while some devices sleep. */
interface Moment {
  readonly monotonic: number;
  readonly wall: number;
}

interface Barrier {
  readonly number: number;
  readonly isLatest: boolean;
  readonly sent: Moment;
  reply?: BarrierReply;
}

interface Held {
  /** The number of the first barrier that covers the delivery. */
  readonly needs: number;
  readonly deliver: () => void;
}

/** The lowest assumed rate of the client's clocks, relative to real time. */
const SLOWEST_CLOCK = 0.9;
/** The highest rate of the database's time relative to those clocks, including its slew of 5%. */
const FASTEST_TIME = 1.2;
/** Each barrier ends a batch of the server's writes, so more would limit the write rate. */
const MAX_BARRIERS = 4;
const SETTLED = Promise.resolve();

export class ReadGate {
  /** The state of the copy. It includes all deliveries. Undefined while that is not known. */
  position: CopyPosition | undefined;
  readonly #parts: ReadGateParts;
  readonly #leaseMs: number;
  #isOpen = false;
  /** The number of the last commit that the copy has applied. */
  #commit = 0;
  /** The barriers that the copy has not reached, oldest first. */
  #barriers: Barrier[] = [];
  /** The numbers of the last barrier that was sent, and of the last that was answered. */
  #sent = 0;
  #answered = 0;
  /** When the last completed LATEST barrier was sent. */
  #confirmed: Moment | undefined;
  /** The last completed barrier. */
  #last: Barrier | undefined;
  /** The deliveries of the main connection, and those of the other connections. */
  readonly #main: Held[] = [];
  readonly #others: Held[] = [];
  /** True if commands were sent on the main connection after the last barrier. */
  #hasUncovered = false;
  #isScheduled = false;
  #probe: object | undefined;

  constructor(parts: ReadGateParts) {
    this.#parts = parts;
    this.#leaseMs = parts.maxStaleMs * SLOWEST_CLOCK;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isFresh(): boolean {
    return this.#confirmed !== undefined && this.#ageOf(this.#confirmed) < this.#leaseMs;
  }

  /** Returns true if the database's time may have reached `time`. Requires `isFresh`. */
  mayHavePassed(time: number): boolean {
    if (time === Number.POSITIVE_INFINITY) return false;
    const { reply, sent } = this.#last!;
    return time <= reply!.time + 1 + this.#ageOf(sent) * FASTEST_TIME;
  }

  /** Starts to delay deliveries, and requests a confirmation. The copy must be following a feed. */
  open(): void {
    if (this.#isOpen) return;
    this.#isOpen = true;
    this.#probe = undefined;
    this.#answered = this.#sent;
    this.#send(true);
  }

  /** Ends local reads, and releases all deliveries. */
  close(): void {
    this.#isOpen = false;
    this.#barriers = [];
    this.#confirmed = this.position = this.#probe = undefined;
    this.#hasUncovered = false;
    callEach([...this.#main.splice(0), ...this.#others.splice(0)].map(({ deliver }) => deliver));
  }

  /** Renews the confirmation. Call it several times within `maxStaleMs` while the copy is in use. */
  tick(): void {
    const [oldest] = this.#barriers;
    if (oldest !== undefined && this.#ageOf(oldest.sent) >= this.#leaseMs) this.close();
    if (this.#isOpen) this.#send(true);
    else if (this.#probe === undefined) this.#sendProbe();
  }

  /** Reports that the copy has applied a commit. Each feed numbers its commits from 1. */
  committed(commit: number, term: string, index: number): void {
    this.#commit = commit;
    if (this.position !== undefined) this.#advance({ history: this.position.history, term, index });
    this.#complete();
  }

  /** Call it before a command is sent on the main connection, so that a barrier shares its packet. */
  beforeCommand(): void {
    if (!this.#isOpen) return;
    this.#hasUncovered = true;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void SETTLED.then(() => {
      this.#isScheduled = false;
      this.#sendNeeded();
    });
  }

  /**
   * Calls `deliver` when the copy includes what has just arrived. The member of the main connection
   * has applied everything that it has sent, so the next reply to a barrier covers that. Anything
   * else needs a LATEST barrier that is sent afterwards.
   */
  hold(isOfMain: boolean, deliver: () => void): void {
    if (!this.#isOpen) {
      deliver();
      return;
    }
    if (isOfMain) this.#main.push({ needs: this.#answered + 1, deliver });
    else this.#others.push({ needs: this.#sent + 1, deliver });
    this.#sendNeeded();
  }

  #sendNeeded(): void {
    if (!this.#isOpen || this.#barriers.length >= MAX_BARRIERS) return;
    const other = this.#others[0];
    const covers = ({ isLatest, number }: Barrier) => isLatest && number >= other!.needs;
    if (other !== undefined && !this.#barriers.some(covers)) this.#send(true);
    else if (this.#hasUncovered || (this.#main.at(-1)?.needs ?? 0) > this.#sent) this.#send(false);
  }

  #send(isLatest: boolean): void {
    const barrier: Barrier = { number: ++this.#sent, isLatest, sent: this.#now() };
    this.#barriers.push(barrier);
    this.#hasUncovered = false;
    this.#parts.ask(isLatest, (reply) => {
      if (!this.#barriers.includes(barrier)) return;
      if (reply === undefined) return this.close();
      barrier.reply = reply;
      this.#answered = barrier.number;
      this.#complete();
    });
  }

  /** Opens the gate only if barriers are fast again, because an open gate delays all replies. */
  #sendProbe(): void {
    const sent = this.#now();
    this.#probe = sent;
    this.#parts.ask(true, (reply) => {
      if (this.#probe !== sent) return;
      this.#probe = undefined;
      if (reply !== undefined && this.#ageOf(sent) < this.#leaseMs) this.open();
    });
  }

  /** Handles the barriers whose commit the copy has applied. */
  #complete(): void {
    while ((this.#barriers[0]?.reply?.commit ?? Number.POSITIVE_INFINITY) <= this.#commit) {
      const barrier = this.#barriers.shift()!;
      const { isLatest, number, sent, reply } = barrier;
      const wasFresh = !isLatest || this.isFresh;
      this.#last = barrier;
      if (isLatest) this.#confirmed = sent;
      this.#advance(reply!.position);
      this.#release(this.#main, number);
      if (isLatest) this.#release(this.#others, number);
      if (!wasFresh && this.isFresh) this.#parts.freshened();
    }
    this.#sendNeeded();
  }

  #advance(position: CopyPosition): void {
    if (position.index >= (this.position?.index ?? 0)) this.position = position;
  }

  #release(queue: Held[], barrier: number): void {
    const later = queue.findIndex(({ needs }) => needs > barrier);
    callEach(queue.splice(0, later < 0 ? queue.length : later).map(({ deliver }) => deliver));
  }

  #now(): Moment {
    const { runtime } = this.#parts;
    return { monotonic: runtime.monotonic(), wall: realNowOf(runtime) };
  }

  /** Returns the age by the clock that has moved further. The wall clock may also be set back. */
  #ageOf({ monotonic, wall }: Moment): number {
    const { runtime } = this.#parts;
    return Math.max(runtime.monotonic() - monotonic, Math.abs(realNowOf(runtime) - wall));
  }
}
