/**
 * Measures whether commands complete at this member. A probe is a command that changes no data, and
 * that takes the same path as the writes of clients. Unlike their commands, it is never long, never
 * blocks, and has no client that could read slowly.
 */

/**
 * "declined" stands for replies such as BUSY and OOM, which are neither failures nor progress.
 * "read-only" means that the probe has completed, although a write could not have been stored.
 */
export type ProbeResult = "completed" | "failed" | "declined" | "read-only";

/** A way on which commands run: a Raft log, or the replicas of a range. */
export interface CommandPath {
  /** Identifies the path on all members whose commands take it. */
  readonly name: string;
  readonly databases: "ring" | "strict";
  /** Never rejects. */
  probe(): Promise<ProbeResult>;
}

/** A point in time on two clocks, in ms. */
export interface Moment {
  /** Runtime.monotonic(). */
  readonly real: number;
  /** The clock that stands still during pauses and long commands. */
  readonly running: number;
}

const INTERVAL_MS = 500;
/** Only a probe that completes within this many ms proves that a member serves. */
export const PROMPT_MS = 1000;
/** A probe that takes longer has failed. The gap to PROMPT_MS keeps members of similar speed equal. */
const LATE_MS = 2000;
/** Bounds the probes of a path on which none ends. */
const MAX_PENDING = 16;

export class PathProbes {
  readonly path: CommandPath;
  /** The start of the first probe after the last one that was answered in time. */
  unansweredSince: Moment | undefined;
  /** The real start times of the first and the last probe in the current series of prompt ones. */
  prompt: { readonly first: number; readonly last: number } | undefined;
  readonly #now: () => Moment;
  readonly #isServedElsewhere: () => boolean;
  #isReadOnly = false;
  /** The starts of the pending probes, oldest first. */
  readonly #pending = new Set<Moment>();
  /** The real start time of the latest probe, and of the latest one that has ended. */
  #startedAt = Number.NEGATIVE_INFINITY;
  #decidedAt = Number.NEGATIVE_INFINITY;

  constructor(path: CommandPath, now: () => Moment, isServedElsewhere: () => boolean) {
    this.path = path;
    this.#now = now;
    this.#isServedElsewhere = isServedElsewhere;
  }

  /** True if writes complete promptly on the path. */
  get isServed(): boolean {
    return this.prompt !== undefined && !this.#isReadOnly;
  }

  /** Starts a probe if one is due. */
  tick(): void {
    const start = this.#now();
    if (this.#isOverdue(start)) this.prompt = undefined;
    if (start.real - this.#startedAt < INTERVAL_MS || this.#pending.size >= MAX_PENDING) return;
    this.#startedAt = start.real;
    this.#pending.add(start);
    this.unansweredSince ??= start;
    void this.path.probe().then((result) => this.#ended(start, result));
  }

  /** How long no probe has been answered in time, in ms of the running clock. */
  get stalledMs(): number {
    const { running } = this.#now();
    return running - (this.unansweredSince?.running ?? running);
  }

  /** True until the first probe has ended or is overdue. */
  get isUndecided(): boolean {
    return this.#decidedAt === Number.NEGATIVE_INFINITY && !this.#isOverdue(this.#now());
  }

  /** Returns true if a probe after the latest one that has ended can no longer be prompt. */
  #isOverdue({ real }: Moment): boolean {
    for (const start of this.#pending) {
      if (start.real > this.#decidedAt) return real - start.real > PROMPT_MS;
    }
    return false;
  }

  #ended(start: Moment, result: ProbeResult): void {
    const now = this.#now();
    this.#pending.delete(start);
    // A probe that was lost may time out long after later ones have completed.
    if (start.real < this.#decidedAt) return;
    this.#decidedAt = start.real;
    this.#isReadOnly = result === "read-only";
    // A member that stores nothing still serves reads, which is enough if no other member stores.
    const hasFailed = result === "failed" || (this.#isReadOnly && this.#isServedElsewhere());
    const isPrompt = !hasFailed && result !== "declined" && now.real - start.real <= PROMPT_MS;
    this.prompt = isPrompt
      ? { first: this.prompt?.first ?? start.real, last: start.real }
      : undefined;
    if (hasFailed || now.running - start.running > LATE_MS) return;
    this.unansweredSince = [...this.#pending].find(({ real }) => real > start.real);
  }
}
