// Makes a process the writer of a log, once the previous writer has released it or has gone silent.

import { hasCode } from "../base/errors.ts";
import { appendRecord, createAsk, putAsk, startHeader } from "./append.ts";
import { ASK, type RecordHeader } from "./format.ts";
import { lastListedAfter } from "./head.ts";
import { lateUpTo } from "./late-periods.ts";
import { type Instant, instantOf, TAKEOVER_MS } from "./lease.ts";
import type { Follower } from "./log-reader.ts";
import { probeRecovery, probeStore, unrecoverable } from "./probe.ts";
import { chooseProperties, logProperties, type NamedProperties } from "./properties.ts";
import type { Session } from "./session.ts";

/** The right to append to a log. */
export interface Term {
  readonly start: RecordHeader;
  readonly retentionMs: number;
  /** The time of the record before the start, or of the start in an empty bucket. */
  readonly previousTime: number;
  /** The ask that the start record has answered, and the moment before the record was sent. */
  readonly answered: Uint8Array;
  readonly sent: Instant;
}

export interface TakeoverRules {
  readonly named: NamedProperties;
  /** Returns what the start record says about the new writer. */
  identity(last: RecordHeader | undefined): Parameters<typeof startHeader>[2];
  /** Throws if this process must never continue the log. Returns false if it must not yet. */
  mayContinue(last: RecordHeader): boolean;
  /** While this returns false, the process continues only after a release. */
  readonly mayAsk?: (() => boolean) | undefined;
  readonly wantsHandover?: boolean | undefined;
  readonly reclaims?: ((head: RecordHeader) => boolean) | undefined;
  readonly rank?: (() => Rank) | undefined;
  /** How long the first ask must stay unanswered, in ms. Only a backup may shorten it. */
  readonly firstWaitMs?: number | undefined;
  /** Called when the process begins to wait, and when it learns more about the writer. */
  readonly onWait?: ((wait: TakeoverWait) => void) | undefined;
}

/**
 * Decides which process continues a home whose writer has standbys. The successor expects a release,
 * which may be reserved for it. An outsider that has seen the writer alive lets the standbys go first.
 */
export type Rank = "successor" | "standby" | "outsider";

export interface TakeoverWait {
  /** The last record, which names the writer. */
  readonly head: RecordHeader;
  /** True if the writer has appended a record since this process first saw it. */
  readonly isAlive: boolean;
}

const POLL_MS = 500;
/** The interval while a handover is expected, during which nobody serves. */
const HANDOVER_POLL_MS = 100;
/** A request for a handover is repeated, because another ask may have replaced it. */
const HANDOVER_REPEAT_MS = 2500;
/** How long a handover is reserved for the process that has requested it. */
const HANDOVER_RESERVED_MS = 5000;
/** An outsider waits this much longer, because standbys need about 6 s to notice a frozen writer. */
const STANDBYS_FIRST_MS = 10_000;
/**
 * A process asks again only after the log has been still for a while, because each answer is an
 * upload. This time doubles with every answer.
 */
const FIRST_STILL_MS = 2000;
const MAX_STILL_MS = 15_000;
/** A start relies on a listing of this age if the log has not grown since. */
const LISTING_MS = 15_000;

export class Takeover {
  readonly #session: Session;
  readonly #rules: TakeoverRules;
  #isProbed = false;
  #waitMs: number;
  /** The last record, and when this process first saw it. */
  #seen: { readonly head: RecordHeader; readonly at: number } | undefined;
  /** When the first ask after that record was stored. */
  #askedAt: number | undefined;
  #handoverAskedAt = Number.NEGATIVE_INFINITY;
  /** The last record of the first listing, and when the follower had read it. */
  #listed: { readonly id: string | undefined; readonly at: number } | undefined;
  #stillMs = 0;
  #isAlive = false;
  #reported = "";

  constructor(session: Session, rules: TakeoverRules) {
    this.#session = session;
    this.#rules = rules;
    this.#waitMs = rules.firstWaitMs ?? TAKEOVER_MS;
  }

  /** Asks before the data is loaded, so that the wait and the load overlap. */
  async askEarly(head: RecordHeader | undefined): Promise<void> {
    if (head === undefined || !this.#observe(head)) return;
    if (head.kind !== "release" && this.#mayAsk) await this.#ask(head, false);
  }

  async run(follower: Follower): Promise<Term> {
    await follower.catchUp();
    this.#listed = { id: follower.last?.id, at: this.#now };
    // A log that is refused is not even probed.
    if (follower.last !== undefined) this.#observe(follower.last);
    await this.#probe();
    for (;;) {
      if (this.#isFree(follower.last)) {
        const term = await this.#start(follower);
        if (term !== undefined) return term;
      }
      const head = follower.last;
      const expectsHandover = head !== undefined && (await this.#wait(head));
      await this.#session.sleep(expectsHandover ? HANDOVER_POLL_MS : POLL_MS);
      await follower.poll();
    }
  }

  get #now(): number {
    return this.#session.bucket.runtime.monotonic();
  }

  get #mayAsk(): boolean {
    return this.#rules.mayAsk?.() ?? true;
  }

  #wantsHandover(head: RecordHeader): boolean {
    return this.#rules.wantsHandover === true || this.#rules.reclaims?.(head) === true;
  }

  /** Notes whether the log has grown. Returns false if this process must not continue it yet. */
  #observe(head: RecordHeader): boolean {
    const before = this.#seen?.head;
    if (before?.id !== head.id) {
      const wasAnswered = this.#askedAt !== undefined;
      if (before !== undefined) this.#waitMs = TAKEOVER_MS;
      this.#isAlive = before !== undefined && head.kind !== "release";
      // A new writer is asked at once, or a release that crashes in a loop would always be first.
      if (before?.term !== head.term) this.#stillMs = 0;
      else if (this.#stillMs === 0) this.#stillMs = FIRST_STILL_MS;
      else if (wasAnswered) this.#stillMs = Math.min(MAX_STILL_MS, 2 * this.#stillMs);
      this.#seen = { head, at: this.#now };
      this.#askedAt = undefined;
    }
    return this.#rules.mayContinue(head);
  }

  #isFree(head: RecordHeader | undefined): boolean {
    if (head === undefined) return true;
    if (!this.#observe(head)) return false;
    const rank = this.#rules.rank?.();
    if (head.kind === "release") {
      if (!head.isHandover || this.#wantsHandover(head) || rank === "successor") return true;
      return this.#now - this.#seen!.at >= HANDOVER_RESERVED_MS;
    }
    const defers = rank === "outsider" && this.#isAlive && head.refusesHandover;
    const waitMs = this.#waitMs + (defers ? STANDBYS_FIRST_MS : 0);
    return this.#askedAt !== undefined && this.#now - this.#askedAt >= waitMs && this.#mayAsk;
  }

  /** Asks if it is time to. Returns true if the writer is expected to hand over. */
  async #wait(head: RecordHeader): Promise<boolean> {
    const mayContinue = this.#observe(head);
    this.#report(head);
    // A standby is allowed to ask when it loses the writer, and must not delay that ask.
    if (!this.#mayAsk) this.#stillMs = 0;
    if (!mayContinue || head.kind === "release") return false;
    if (!this.#mayAsk) return this.#rules.rank?.() === "successor";
    if (this.#wantsHandover(head) && !head.refusesHandover) {
      if (this.#now - this.#handoverAskedAt >= HANDOVER_REPEAT_MS) await this.#ask(head, true);
      return true;
    }
    const isStill = this.#now - this.#seen!.at >= this.#stillMs;
    if (isStill && this.#askedAt === undefined) await this.#ask(head, false);
    return false;
  }

  #report(head: RecordHeader): void {
    const state = `${head.term} ${this.#isAlive} ${head.refusesHandover}`;
    if (state === this.#reported) return;
    this.#reported = state;
    this.#rules.onWait?.({ head, isAlive: this.#isAlive });
  }

  async #ask(head: RecordHeader, isHandover: boolean): Promise<void> {
    await this.#probe();
    try {
      await putAsk(this.#session, {
        slot: head.slot,
        handover: isHandover ? head.term : undefined,
      });
    } catch (error) {
      if (!hasCode(error, "BUCKET_UNAVAILABLE")) throw error;
      return;
    }
    // The wait begins with the reply, because the ask may have been stored only just before it.
    this.#askedAt ??= this.#now;
    if (isHandover) this.#handoverAskedAt = this.#now;
  }

  async #probe(): Promise<void> {
    if (this.#isProbed) return;
    const { store, runtime, log } = this.#session.bucket;
    await this.#session.request(({ signal }) => probeStore(store, runtime, signal));
    const head = this.#seen?.head;
    // A writer that has stored properties has run the second probe.
    if (head?.properties === undefined) {
      const problem = await this.#session.request(({ signal }) =>
        probeRecovery(store, runtime, signal),
      );
      if (problem !== undefined && head === undefined) throw unrecoverable(problem);
      if (problem !== undefined)
        log.warn(`${problem} The node continues, because the bucket already has data.`);
    }
    this.#isProbed = true;
  }

  async #start(follower: Follower): Promise<Term | undefined> {
    const session = this.#session;
    const { id, at } = this.#listed!;
    const isListed = id === follower.last?.id && this.#now - at < LISTING_MS;
    let [answered] = await Promise.all([
      session.get(ASK),
      isListed ? follower.poll() : follower.catchUp(),
    ]);
    const { last } = follower;
    // If somebody has deleted the ask, the writer may never have seen it.
    if (answered === undefined) this.#askedAt = undefined;
    if (!this.#isFree(last)) return undefined;
    const chosen = await chooseProperties(session, last, this.#rules.named);
    const { properties } = chosen;
    const continued = last && { ...last, late: await lateUpTo(session, last) };
    const start = startHeader(session, continued, { ...this.#rules.identity(last), properties });
    // The release may look like the end only because a later writer's records have been deleted.
    if (last?.kind === "release") {
      answered = await session
        .repeat(() => putAsk(session, { slot: last.slot }))
        .catch((error) => {
          // A store that refuses to replace objects still allows a start after a release.
          if (hasCode(error, "BUCKET_UNAVAILABLE")) throw error;
          return session.get(ASK);
        });
    }
    const sent = instantOf(session.bucket.runtime);
    const isStored = await appendRecord(session, { header: start, changes: [] });
    // After a long pause, the slot may have been free only because it had been collected.
    if (isStored && (await lastListedAfter(session, start.slot)) === 0) {
      logProperties(session.bucket.log, this.#rules.named, chosen);
      const { retentionMs } = properties;
      return {
        start,
        retentionMs,
        previousTime: (last ?? start).time,
        answered: answered ?? (await createAsk(session, start.slot)),
        sent,
      };
    }
    await follower.catchUp();
    return undefined;
  }
}
