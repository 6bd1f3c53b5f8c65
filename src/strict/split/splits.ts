/**
 * Splits shards while they serve clients. The log of the shard decides the outcome, and the topology
 * document announces the request and the outcome to all members:
 *
 *   copying    The document lists one spare member of each rack as joining. They copy the shard as
 *              learners (own-copy.ts).
 *   deciding   The leader appends an entry that gives half of the slots away, or that cancels the
 *              split (handover.ts).
 *   forking    A member that has applied the entry records it in the document. The joining members
 *              continue their copies as a new group, or discard them (own-copy.ts).
 *   cleaning   Each shard deletes the keys of the other (cleanup.ts).
 *
 * Every step follows from the document and the log, so it resumes after any crash.
 */
import { RingletError } from "../../base/errors.ts";
import type { ShardSplit } from "../../cluster/membership/document.ts";
import { isLargeOffset } from "../../group/status/time-offset.ts";
import type { Entry } from "../../raft/entry.ts";
import type { Raft } from "../../raft/raft.ts";
import { decodeEntry, SPLIT_KIND } from "../log/entry.ts";
import type { MemberSplits } from "../member-parts.ts";
import { Cleanup } from "./cleanup.ts";
import { begun, cancelling, ended, notSplit, type SplitDocument } from "./edits.ts";
import { Handover } from "./handover.ts";
import { OwnCopy } from "./own-copy.ts";
import { type CopyReport, type LeaderReport, ShardReports } from "./reports.ts";
import type { SplitParts } from "./split-parts.ts";
import { SplitState } from "./split-state.ts";
import { decodeStep, encodeStep, type SplitStep } from "./split-step.ts";

/** The interval between reports while nothing but the size of a shard changes, in ms. */
const REPORT_MS = 1000;
/** How long a follower leaves it to the leader to record a decision in the document, in ms. */
const LEADER_FIRST_MS = 1000;
/** The delay before another attempt to record a decision, in ms. */
const RETRY_MS = 200;

export class Splits implements MemberSplits {
  readonly reports: ShardReports;
  readonly #parts: SplitParts;
  readonly #state = new SplitState();
  readonly #copy: OwnCopy;
  readonly #handover: Handover;
  readonly #cleanup: Cleanup;
  #reported = { at: Number.NEGATIVE_INFINITY, phase: "" };
  /** The split whose decision is being recorded, and the time of the next attempt. */
  #recording: { readonly id: number; at: number } | undefined;

  /** Must be created before the member starts. */
  constructor(parts: SplitParts) {
    const { machine, member, map, links } = parts;
    const propose = (step: SplitStep) => member.proposeSplit(encodeStep(step));
    this.#parts = parts;
    this.reports = new ShardReports(links);
    this.#copy = new OwnCopy(parts);
    this.#handover = new Handover(parts, this.reports, (decision) =>
      propose({ kind: "decide", ...decision }),
    );
    this.#cleanup = new Cleanup(machine, propose);
    machine.splits = this.#state;
    member.splits = this;
    map.onChange(() => this.#copy.follow());
  }

  // ---- Commands ----

  /**
   * Starts to split a shard. No other change of the document may be in progress. Rejects with
   * RingletError RING_REFUSED, RING_BUSY or RING_UNDECIDED.
   */
  async begin(shard: number): Promise<void> {
    const { keeper, map, runtime } = this.#parts;
    const next = begun(keeper.document, map, shard, runtime.now());
    const { split } = await this.#decide(next, `shard ${shard} is split`);
    if (split?.id === next.split!.id && split.shard === shard) return;
    throw notSplit(shard, "another change of the cluster came first. Try again");
  }

  /** Asks the leader to cancel the split, unless it has decided. Rejects like begin(). */
  async cancel(): Promise<void> {
    const { document } = this.#parts.keeper;
    if (document.split === undefined) {
      throw new RingletError("RING_REFUSED", "no shard is being split, and nothing was changed");
    }
    if (document.split.isCancelled === true) return;
    await this.#decide(cancelling(document), "the split is cancelled");
  }

  async #decide(next: SplitDocument, what: string): Promise<SplitDocument> {
    const decided = await this.#parts.keeper.decide(next);
    if (decided !== undefined) return decided;
    throw new RingletError(
      "RING_UNDECIDED",
      `most members did not answer, so whether ${what} is unknown: start the members that are down, and see ringlet shard status`,
    );
  }

  // ---- MemberSplits ----

  prepare(): Promise<void> {
    return this.#copy.prepare();
  }

  started(): void {
    this.#copy.started();
  }

  get isCopy(): boolean {
    return this.#copy.isCopy;
  }

  /** True while the leader holds batches back. */
  get isHolding(): boolean {
    return this.#handover.isHolding;
  }

  holds(batch: Uint8Array): boolean {
    return this.#handover.holds(batch);
  }

  stopsAt({ command }: Entry & { kind: "command" }): boolean {
    if (command[0] !== SPLIT_KIND) return false;
    const entry = decodeEntry(command);
    const step = entry.kind === "split" ? decodeStep(entry.step) : undefined;
    if (step?.kind !== "decide" || step.origin === undefined) return false;
    const { voters, learners } = step.origin;
    const { id } = this.#parts.member.own.raft!;
    return step.id > this.#state.decided && [...voters, ...learners].includes(id);
  }

  mayCopyTo(place: string): boolean {
    const split = this.#split;
    if (split === undefined || this.#state.decided < split.id) return true;
    return !this.#parts.map.own!.joining.includes(place);
  }

  step(raft: Raft): void {
    const split = this.#split;
    this.#copy.step(raft);
    this.#handover.step(raft, split);
    if (split?.id === this.#state.decided) this.#record(split, raft);
    if (raft.role === "leader" && !this.#handover.isHolding) this.#cleanup.step(raft);
  }

  tick(): void {
    const { member, machine, map } = this.#parts;
    const { raft } = member.own;
    this.#report();
    const { slots } = machine;
    if (raft?.role !== "leader" || slots === undefined || map.own === undefined) return;
    const listed = map.own.slots;
    const split = this.#split;
    if (listed.version > slots.version) {
      // The log has lost the decision, after a power failure with --accept-data-loss.
      const owns = { shard: listed.shard, ranges: listed.ranges };
      const step = encodeStep({ kind: "decide", id: listed.version, owns });
      if (machine.index === raft.log.committed && member.isLinearizable) member.proposeSplit(step);
    } else if (split !== undefined && split.id > this.#state.decided)
      this.#handover.tick(raft, split);
  }

  /** The split of this member's own shard, if one is in progress. */
  get #split(): ShardSplit | undefined {
    const { split } = this.#parts.keeper.document;
    return split !== undefined && split.shard === this.#parts.map.own?.number ? split : undefined;
  }

  /** Records the decision of the log in the topology document. */
  #record({ id, shard }: ShardSplit, raft: Raft): void {
    const { keeper, runtime, log } = this.#parts;
    const now = runtime.monotonic();
    if (this.#recording?.id !== id) {
      this.#recording = { id, at: raft.role === "leader" ? now : now + LEADER_FIRST_MS };
    }
    const recording = this.#recording;
    if (now < recording.at) return;
    recording.at = Number.POSITIVE_INFINITY;
    const { origin } = this.#state;
    const next = ended(keeper.document, origin);
    void keeper
      .decide(next)
      .catch(() => undefined)
      .then((decided) => {
        recording.at = runtime.monotonic() + RETRY_MS;
        if (decided === undefined || decided.split?.id === id) return;
        if (origin === undefined) log.info("The split of a shard was cancelled.", { shard });
        else log.info("A shard was split.", { shard, newShard: next.shards!.length - 1 });
      });
  }

  #report(): void {
    const now = this.#parts.runtime.monotonic();
    const [leads, copies] = [this.#leaderReport(), this.#copyReport()];
    const phase = `${leads && leads.cleaned === undefined} ${copies?.split} ${copies?.id} ${copies?.isReady}`;
    if (phase === this.#reported.phase && now - this.#reported.at < REPORT_MS) return;
    this.#reported = { at: now, phase };
    this.reports.publish({ leads, copies });
  }

  #leaderReport(): LeaderReport | undefined {
    const { member, machine } = this.#parts;
    const { store } = machine;
    if (!member.leads || store === undefined) return undefined;
    return {
      keys: store.databases.reduce((sum, { size }) => sum + size, 0),
      bytes: store.counter("usedBytes"),
      cleaned: store.hidden && this.#cleanup.progress,
      timeOffset: isLargeOffset(member.timeOffset) ? member.timeOffset : undefined,
    };
  }

  #copyReport(): CopyReport | undefined {
    const { member, machine } = this.#parts;
    const { split } = this.#copy;
    if (split === undefined) return undefined;
    const { raft } = member.own;
    const isReady = raft?.leader !== undefined && machine.store !== undefined && member.isCurrent;
    return { split, id: raft?.id, bytes: member.copiedBytes, isReady };
  }
}
