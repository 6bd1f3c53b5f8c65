/**
 * Decides which members are slow, from the times that they take to answer this node. A member is
 * compared with the time in which a majority answers. No member is therefore slow if all are, or
 * if this node is the slow one.
 */

/** A member lags if it takes this many times as long as the majority, and this many ms longer. */
const LAG_FACTOR = 4;
const LAG_MARGIN_MS = 20;
/** A member is slow when it has lagged for this long. Time without lag is deducted by half. In ms. */
const SLOW_AFTER_MS = 1500;
/** Less lag than this does not interrupt a stable period. In ms. */
const BRIEF_LAG_MS = 500;
/** The stable period after which a member is no longer slow, in ms. It doubles with each relapse. */
export const STABLE_MS = 15_000;
const MAX_STABLE_MS = 600_000;
/** The fraction of the stable period that applies if the members that are not slow are too few. */
const SHORT_PERIOD = 1 / 4;
/** A lag that moves to another member this soon after a verdict is caused by the work. In ms. */
const FOLLOWS_WORK_MS = 3000;

/** Returns the delay above which a member lags, if the others take `usualMs`. */
export const lagLimitMs = (usualMs: number): number =>
  Math.max(LAG_FACTOR * usualMs, usualMs + LAG_MARGIN_MS);

interface Verdict {
  /** The member's delay and the lag limit when the member was found slow. */
  readonly delayMs: number;
  readonly limitMs: number;
  /** True if the verdict takes work away from the member. */
  readonly movesWork: boolean;
  ageMs: number;
  /** How long the member has been ready to return. */
  stableMs: number;
}

class History {
  isLagging = false;
  /** The time with lag, minus half of the time without. At most SLOW_AFTER_MS. */
  laggedMs = 0;
  /** The time since the member last had more than a brief lag. */
  calmMs = 0;
  /** True if the member had work during its current lag. The work can move before the verdict. */
  hadWork = false;
  /** The delay that the work of a slow member explains, if this member has taken it over. */
  excusedMs = 0;
  /** The stable period of the latest verdict, or 0 if that is long ago. */
  periodMs = 0;
  verdict: Verdict | undefined;

  add(isLagging: boolean, passedMs: number): void {
    const laggedMs = this.laggedMs + (isLagging ? passedMs : -passedMs / 2);
    this.isLagging = isLagging;
    this.laggedMs = Math.min(Math.max(laggedMs, 0), SLOW_AFTER_MS);
    this.calmMs = this.laggedMs < BRIEF_LAG_MS ? this.calmMs + passedMs : 0;
    if (this.calmMs >= STABLE_MS) this.excusedMs = 0;
    // This also ends a verdict that has lasted only because all members have become slower.
    if (this.calmMs >= MAX_STABLE_MS) this.periodMs = 0;
  }
}

export class Slowness<Id> {
  readonly #histories = new Map<Id, History>();

  isSlow(id: Id): boolean {
    return this.#histories.get(id)?.verdict !== undefined;
  }

  /** Returns true if a member has lagged recently, but has not been found slow. */
  isSuspected(id: Id): boolean {
    const history = this.#histories.get(id);
    return history !== undefined && history.laggedMs > 0 && history.verdict === undefined;
  }

  /** Returns true if the passing of time without lag would change nothing for a member. */
  isSettled(id: Id): boolean {
    const history = this.#histories.get(id);
    if (history === undefined) return true;
    const { verdict, laggedMs, excusedMs, periodMs } = history;
    return verdict === undefined && laggedMs + excusedMs + periodMs === 0;
  }

  forget(id: Id): void {
    this.#histories.delete(id);
  }

  /**
   * Records the delays of the other members during the last `passedMs`, in ms. `needed` of them
   * form a majority with this node. The state of a member that is missing from `delays` does not
   * change. `hasWork` returns true for a Raft leader or a ring executor.
   */
  observe(
    delays: ReadonlyMap<Id, number>,
    needed: number,
    passedMs: number,
    hasWork: (id: Id) => boolean,
  ): void {
    const usualMs = [...delays.values()].sort((a, b) => a - b)[needed - 1];
    if (usualMs === undefined) return;
    const limitMs = lagLimitMs(usualMs);
    const observed = [...delays].map(([id, delayMs]) => {
      const history = this.#histories.get(id) ?? new History();
      this.#histories.set(id, history);
      history.add(delayMs > limitMs, passedMs);
      history.hadWork = history.laggedMs > 0 && (history.hadWork || hasWork(id));
      return { history, delayMs };
    });
    // A member that recovered as soon as it lost its work was overloaded, as its successor will be.
    const relieved = observed.find(
      ({ history: { verdict, isLagging, laggedMs } }) =>
        verdict?.movesWork &&
        verdict.ageMs < FOLLOWS_WORK_MS &&
        !isLagging &&
        laggedMs < SLOW_AFTER_MS - BRIEF_LAG_MS / 2,
    )?.history.verdict;
    const isOverloaded = observed.some(({ history }) => history.excusedMs > 0);
    // If members are slow in turn, those that have recovered are needed for a majority.
    const lacksMajority = observed.filter(({ history }) => !history.verdict).length < needed;
    const share = lacksMajority ? SHORT_PERIOD : 1;
    for (const { history, delayMs } of observed) {
      const { verdict } = history;
      if (verdict !== undefined) {
        verdict.ageMs += passedMs;
        // A member has not recovered merely because the others have become as slow.
        const isReady = delayMs <= verdict.limitMs && !isOverloaded;
        const stableMs = verdict.stableMs + (isReady ? passedMs : -passedMs);
        verdict.stableMs = Math.min(Math.max(stableMs, 0), history.calmMs);
        if (verdict.stableMs >= share * history.periodMs) history.verdict = undefined;
      } else if (history.calmMs === 0 && relieved !== undefined) {
        history.excusedMs = lagLimitMs(relieved.delayMs);
      } else if (history.laggedMs === SLOW_AFTER_MS && delayMs > history.excusedMs) {
        history.excusedMs = 0;
        history.periodMs = Math.min(2 * history.periodMs || STABLE_MS, MAX_STABLE_MS);
        history.verdict = { delayMs, limitMs, movesWork: history.hadWork, ageMs: 0, stableMs: 0 };
      }
    }
  }
}
