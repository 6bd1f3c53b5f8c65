/**
 * Decides a split, on the leader of the shard. When all joining members have caught up, the leader
 * holds new batches back until each of them has the whole committed log. It then appends the entry
 * that gives the slots away. The new shard can therefore start from its members' own logs, whatever
 * happens to this shard afterwards.
 *
 * Nothing here is persisted. A new leader starts again, and finds an earlier decision in the log.
 */
import type { Timer } from "../../base/runtime.ts";
import type { ShardSplit } from "../../cluster/membership/document.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import { isNear } from "../../group/membership/voters.ts";
import type { NodeId, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { halves } from "./edits.ts";
import type { ShardReports } from "./reports.ts";
import type { SplitParts } from "./split-parts.ts";
import type { Decision } from "./split-step.ts";

/** The default of SplitParts.absentMs. */
export const ABSENT_MS = 30_000;
/**
 * How long batches are held back at the first attempt, in ms. The time doubles with each attempt,
 * for members that have a slow disk or are far away.
 */
const FIRST_HOLD_MS = 200;
const MAX_HOLD_MS = 1600;
/** The pause after a failed attempt, as a multiple of the time for which it held batches back. */
const PAUSE_FACTOR = 4;

/** The work of one leader on one split. */
interface Attempts {
  readonly id: number;
  readonly term: Term;
  /** When all joining members were last present, in ms of Runtime.monotonic(). */
  completeAt: number;
  holdMs: number;
  notBefore: number;
  isDecided: boolean;
}

export class Handover {
  readonly #parts: SplitParts;
  readonly #reports: ShardReports;
  readonly #decide: (decision: Decision) => boolean;
  #attempts: Attempts | undefined;
  /** Set while batches are held back. */
  #held: { readonly batches: Uint8Array[]; readonly timer: Timer } | undefined;

  /** `decide` appends a decision to the log, and returns false if the log refuses it. */
  constructor(parts: SplitParts, reports: ShardReports, decide: (decision: Decision) => boolean) {
    this.#parts = parts;
    this.#reports = reports;
    this.#decide = decide;
  }

  get isHolding(): boolean {
    return this.#held !== undefined;
  }

  /** Returns true if the batch is held back, and will be appended later. */
  holds(batch: Uint8Array): boolean {
    this.#held?.batches.push(batch.slice());
    return this.#held !== undefined;
  }

  /** Cancels the split, or starts to hold batches back, if the time has come. */
  tick(leader: Raft, split: ShardSplit): void {
    const { runtime, log, member, absentMs = ABSENT_MS } = this.#parts;
    const { id, shard } = split;
    const now = runtime.monotonic();
    if (this.#attempts?.id !== id || this.#attempts.term !== leader.term) {
      const first = { completeAt: now, holdMs: FIRST_HOLD_MS, notBefore: now, isDecided: false };
      this.#attempts = { id, term: leader.term, ...first };
    }
    const attempts = this.#attempts;
    if (attempts.isDecided || this.isHolding) return;
    const absent = this.#joining.filter((place) => this.#copyAt(place) === undefined);
    if (absent.length === 0) attempts.completeAt = now;
    if (split.isCancelled === true || now - attempts.completeAt >= absentMs) {
      attempts.isDecided = this.#decide({ id });
      if (!attempts.isDecided || split.isCancelled === true) return;
      log.warn(
        "The split of a shard is cancelled, because a member of the new shard is down. The shard keeps all its slots and keys. Start the member, and run ringlet shard split again.",
        { shard, down: absent.join(", ") },
      );
      return;
    }
    const isNearEnd = (one: NodeId) =>
      isNear({ matches: leader.matchOf(one) }, leader.log.committed);
    if (now < attempts.notBefore || this.#readyIds()?.every(isNearEnd) !== true) return;
    const timer = runtime.after(attempts.holdMs, () => {
      attempts.notBefore = runtime.monotonic() + attempts.holdMs * PAUSE_FACTOR;
      attempts.holdMs = Math.min(MAX_HOLD_MS, attempts.holdMs * 2);
      this.#release();
    });
    this.#held = { batches: [], timer };
    member.hurry();
  }

  /** Appends the decision as soon as the joining members have the whole log. */
  step(raft: Raft, split: ShardSplit | undefined): void {
    if (this.#held === undefined) return;
    const { machine, member, votersAmong } = this.#parts;
    const attempts = this.#attempts!;
    const isCurrent = raft.role === "leader" && raft.term === attempts.term;
    const ids = isCurrent && split?.id === attempts.id ? this.#readyIds() : undefined;
    if (ids === undefined) {
      this.#release();
      return;
    }
    if (!machine.unlogged.isEmpty) member.logOutcomes();
    raft.sendDeferred();
    const { index, term } = raft.log.last;
    // The joining members could not apply a script whose outcome only follows the split.
    const isApplied = machine.index === index && term === raft.term && machine.unlogged.isEmpty;
    if (!isApplied || !ids.every((id) => raft.matchOf(id) === index)) return;
    const voting = votersAmong(this.#joining);
    const voters = ids.filter((id) => voting.includes(nodeOf(id)));
    const learners = ids.filter((id) => !voters.includes(id));
    const { shard, ranges } = machine.slots!;
    const { id } = attempts;
    const [staying, slots] = halves(ranges);
    const origin = { id, index, term, voters, learners, slots };
    attempts.isDecided = this.#decide({ id, owns: { shard, ranges: staying }, origin });
    this.#release();
  }

  #release(): void {
    const { batches, timer } = this.#held!;
    this.#held = undefined;
    timer.cancel();
    this.#parts.member.appendHeld(batches);
  }

  get #joining(): readonly string[] {
    return this.#parts.map.own!.joining;
  }

  /** Returns the report of a joining member, if it is copying for the current split. */
  #copyAt(place: string) {
    const copy = this.#reports.of(place)?.copies;
    return copy?.split === this.#attempts!.id ? copy : undefined;
  }

  /** Returns the ids of the joining members, or undefined unless all of them are ready. */
  #readyIds(): readonly NodeId[] | undefined {
    const { present } = this.#parts.member.own;
    const ids = this.#joining.map((place) => {
      const copy = this.#copyAt(place);
      return copy?.isReady === true && present.includes(copy.id!) ? copy.id : undefined;
    });
    return ids.length > 0 && ids.every((id) => id !== undefined) ? ids : undefined;
  }
}
