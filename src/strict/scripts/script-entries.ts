/**
 * Applies the entries that contain scripts (log version 2), and decides which member runs them.
 *
 *     entry N commits ──> the leader runs its scripts ──> outcome entries ──> the others apply N
 *
 * Members also exchange packets on a separate channel. Each packet starts with a u8 from PACKET.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { sleep } from "../../base/sleep.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import type { Entry } from "../../raft/entry.ts";
import type { Message } from "../../raft/message.ts";
import type { LogIndex, NodeId, Position, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { notBusy } from "../../scripts/not-busy.ts";
import { busy, type StrictError } from "../error.ts";
import { OUTCOMES_KIND } from "../log/entry.ts";
import { maxEntryBytes } from "../log/entry-limit.ts";
import {
  decodeOutcomes,
  encodeOutcomes,
  type OutcomePart,
  PART,
  remainderOf,
  scriptsIn,
} from "../log/outcome.ts";
import type { Applied, RepliesWanted } from "../machine/machine.ts";
import type { MemberParts } from "../member-parts.ts";
import { LoggedOutcome } from "./logged-outcome.ts";
import { RunBuffers, type RunContext, type RunSteps, ScriptRun } from "./script-run.ts";
import { maxBlockingMs } from "./script-time-limit.ts";

export type CommandEntry = Extract<Entry, { readonly kind: "command" }>;

/** The parts of the member that ScriptEntries uses. */
export interface EntriesOwner {
  raft(): Raft | undefined;
  readonly wanted: RepliesWanted;
  /** Schedules processing, because there is something to apply or to send. */
  touch(): void;
  /** Announces the commit index to the other members without delay. */
  hurry(): void;
  guard(task: () => void): void;
  /** Reports that the table has writes that are not in the committed outcome of an entry. */
  diverged(index: LogIndex): void;
}

const PACKET = {
  /** Complete outcomes of repeatable scripts, which a member may apply before they are logged. */
  early: 0,
  /** Asks the runner to abort a script: u64 index, run, u32 position of the script in the entry. */
  kill: 1,
  /** Reports that the sender was the runner and has restarted since: u64 index, run. */
  dropped: 2,
  /** An entry of outcomes for the leader to append. */
  submit: OUTCOMES_KIND,
} as const;

/** Outcomes of repeatable scripts are logged on the next tick, or once they reach this size. */
const LAZY_BYTES = 128 * 1024;
/** The pause between two slices of a long script, in ms. */
export const REST_MS = 1;
/** The maximum number of early outcomes stored. A member that lags further waits for the log. */
const MAX_EARLY = 1024;
const MAX_EARLY_BYTES = 16 * 1024 * 1024;
/**
 * How long the runner of an unfinished outcome may be disconnected before it is replaced, in ms.
 */
const DISCONNECTED_MS = 1000;
/** How long a connected runner may be silent, beyond the time that a script may block it, in ms. */
const SILENT_MS = 5000;
/**
 * The polling interval and the timeout with which SCRIPT KILL waits for the script to stop, in ms.
 */
const KILL_LOOK_MS = 10;
const KILL_WAIT_MS = 10_000;

export class ScriptEntries {
  readonly #parts: MemberParts;
  readonly #owner: EntriesOwner;
  readonly #channel: string;
  readonly #context: RunContext;
  readonly #writer = new FieldWriter();
  readonly #logged = new Map<LogIndex, LoggedOutcome>();
  readonly #early = new Map<LogIndex, OutcomePart>();
  #earlyBytes = 0;
  /** For each follower: the commit index sent to it, and the last index of its early outcomes. */
  readonly #told = new Map<NodeId, { committed: LogIndex; early: LogIndex }>();
  /** The next entry to apply, while it is unfinished or has no outcome. */
  #next: CommandEntry | undefined;
  #nextSince = 0;
  #run: { readonly run: ScriptRun; readonly steps: RunSteps<Applied> } | undefined;
  /** Whether applying is paused to let the event loop run. */
  #isResting = false;
  /** The term of the last entry passed to committed(). */
  #seenTerm: Term = 0;
  /** The term in which this member, as leader, has appended another member's part for an entry. */
  readonly #forwarded = new Map<LogIndex, Term>();
  #runId: number;

  constructor(parts: MemberParts, owner: EntriesOwner) {
    const { links, runtime, settings, machine } = parts;
    this.#parts = parts;
    this.#owner = owner;
    this.#channel = `${parts.fullName}\nscripts`;
    this.#runId = runtime.randomBytes(6).reduce((id, byte) => id * 256 + byte, 1);
    this.#context = {
      self: links.self,
      now: () => runtime.monotonic(),
      thresholdMs: () => settings.get("busyReplyMs"),
      ceilingBytes: () => settings.get("ceilingBytes"),
      maxRecordBytes: () => maxEntryBytes(parts),
      loggedOf: ({ index }) => this.#logged.get(index),
      newRunId: () => ++this.#runId,
      submit: (part) => machine.unlogged.add(part),
      buffers: new RunBuffers(),
    };
    links.onPacket(this.#channel, (_from, packet) => owner.guard(() => this.#received(packet)));
  }

  // ---- The log ----

  /**
   * Must be called for each entry as soon as it is committed, because an outcome follows the entry
   * that needs it.
   */
  committed(entry: Entry): void {
    this.#seenTerm = entry.term;
    if (entry.kind !== "command" || entry.command[0] !== OUTCOMES_KIND) return;
    const { index: applied, unlogged } = this.#parts.machine;
    const now = this.#context.now();
    const confirmed = new Set<LogIndex>();
    for (const part of decodeOutcomes(entry.command)) {
      const { index } = part.at;
      const used = index <= applied ? unlogged.of(index) : undefined;
      if (index <= applied && (used === undefined || confirmed.has(index))) continue;
      const logged = this.#logged.get(index) ?? new LoggedOutcome();
      logged.add(part, now);
      if (used === undefined || !logged.isComplete) {
        this.#logged.set(index, logged);
        continue;
      }
      this.#logged.delete(index);
      confirmed.add(index);
      if (logged.latest!.run !== used.run && !isSame(logged, used)) this.#owner.diverged(index);
    }
    const hasLost = this.#run?.run.hasLost === true;
    unlogged.remove(({ at, run, number }) => {
      if (at.index <= applied) return confirmed.has(at.index);
      const logged = this.#logged.get(at.index);
      return hasLost || (logged?.latest?.run === run && number < logged.parts.length);
    });
  }

  /**
   * Applies an entry with scripts as far as possible. Returns undefined if it must be called again.
   */
  apply(entry: CommandEntry): Applied | undefined {
    if (this.#next !== entry) this.#nextSince = this.#context.now();
    this.#next = entry;
    if (this.#isResting) return undefined;
    const isResumed = this.#run !== undefined;
    this.#run ??= this.#begin(entry);
    if (this.#run === undefined) return undefined;
    const { run, steps } = this.#run;
    const step = steps.next();
    if (step.done !== true) {
      this.#submit();
      if (step.value === "rest") this.#rest();
      return undefined;
    }
    this.#run = undefined;
    this.#next = undefined;
    this.#parts.machine.timer.endScripts();
    this.#forget(entry.index);
    if (isResumed) {
      this.#owner.hurry();
      // Let reads and state copies run before the next entry can unsettle the machine again.
      if (this.#parts.machine.wake()) this.#rest();
    } else if (run.id !== 0) this.#announce(entry.index);
    return step.value;
  }

  /** Whether apply() cannot start its entry before more of the log is committed. */
  get awaitsOutcome(): boolean {
    return this.#next !== undefined && this.#run === undefined && !this.#isResting;
  }

  /**
   * Discards all progress, because the state is being replaced and later entries will be replayed.
   */
  reset(): void {
    this.#run?.steps.return(undefined as never);
    this.#run = undefined;
    this.#next = undefined;
    this.#parts.machine.timer.endScripts();
    this.#logged.clear();
    this.#forwarded.clear();
    this.#early.clear();
    this.#earlyBytes = 0;
  }

  #begin(entry: CommandEntry) {
    const { machine } = this.#parts;
    const logged = this.#logged.get(entry.index);
    const early = this.#early.get(entry.index);
    let source: readonly OutcomePart[] | number;
    if (logged?.isComplete === true) source = logged.parts;
    else if (logged === undefined && early?.at.term === entry.term) {
      source = [early];
      machine.unlogged.add(early, this.#context.now());
    } else if (this.#mayRun(entry)) source = ++this.#runId;
    else return undefined;
    // An outcome has several parts if the runner has needed several slices.
    if (typeof source !== "number" && source.length > 1)
      machine.timer.waitedForScripts(entry.command, this.#context.now() - this.#nextSince);
    const at = { index: entry.index, term: entry.term };
    const run = new ScriptRun(this.#context, machine.store!, at, source);
    return { run, steps: machine.steps(entry.command, entry.index, this.#owner.wanted, { run }) };
  }

  /**
   * Returns true if this member is the leader and no other member's run is still alive or on its
   * way into the log.
   */
  #mayRun({ index }: Position): boolean {
    const raft = this.#owner.raft();
    if (raft?.role !== "leader" || this.#seenTerm !== raft.term) return false;
    const logged = this.#logged.get(index);
    if (logged?.latest === undefined) return this.#forwarded.get(index) !== raft.term;
    const { runner } = logged.latest;
    const { links } = this.#parts;
    if (logged.isDropped || runner === links.self) return true;
    const silentMs = this.#context.now() - logged.heardAt;
    if (!links.up.includes(runner)) return silentMs >= DISCONNECTED_MS;
    return silentMs >= maxBlockingMs(this.#context.thresholdMs()) + SILENT_MS;
  }

  #forget(index: LogIndex): void {
    const logged = this.#logged.get(index);
    const { unlogged } = this.#parts.machine;
    if (logged?.isComplete === true) {
      // The outcome may have been committed while this member applied an early outcome in slices.
      const used = unlogged.of(index);
      if (used !== undefined) {
        if (used.number === 0 && !isSame(logged, used)) this.#owner.diverged(index);
        unlogged.remove(({ at }) => at.index === index);
      }
      this.#logged.delete(index);
    }
    this.#forwarded.delete(index);
    this.#earlyBytes -= this.#early.get(index)?.bytes.length ?? 0;
    this.#early.delete(index);
  }

  #rest(): void {
    this.#isResting = true;
    this.#parts.runtime.after(REST_MS, () => {
      this.#isResting = false;
      this.#owner.touch();
    });
  }

  // ---- Other members ----

  /** Must be called before a message is sent, so that early outcomes precede the commit index. */
  beforeSending(message: Message): void {
    if (message.type !== "append" && message.type !== "heartbeat") return;
    const told = this.#told.get(message.to) ?? { committed: 0, early: 0 };
    this.#told.set(message.to, told);
    told.committed = message.committed;
    this.#sendEarly(message.to, told);
  }

  /**
   * Sends the outcome of repeatable scripts that this member has run without waiting for the log.
   */
  #announce(index: LogIndex): void {
    for (const [id, told] of this.#told) if (told.committed >= index) this.#sendEarly(id, told);
    if (this.#parts.machine.unlogged.freshBytes >= LAZY_BYTES) this.#submit();
  }

  #sendEarly(to: NodeId, told: { readonly committed: LogIndex; early: LogIndex }): void {
    const { machine, links } = this.#parts;
    const last = Math.min(told.committed, machine.index);
    if (last <= told.early) return;
    const parts = machine.unlogged.between(told.early, last);
    told.early = last;
    if (parts.length === 0) return;
    links.send(nodeOf(to), this.#channel, encodeOutcomes(parts, this.#writer, PACKET.early));
  }

  leaderChanged(): void {
    this.#told.clear();
    this.#parts.machine.unlogged.resubmitAll();
    this.#submit();
  }

  tick(): void {
    this.#submit();
    const { index: applied } = this.#parts.machine;
    for (const index of this.#early.keys()) if (index <= applied) this.#forget(index);
    const next = this.#next;
    if (next === undefined) return;
    const run = this.#run?.run;
    const logged = this.#logged.get(next.index);
    const leader = this.#owner.raft()?.leader;
    if (run === undefined) {
      if (logged?.latest?.runner !== this.#context.self || leader === undefined) return;
      const packet = this.#writer.clear().u8(PACKET.dropped).integer(next.index);
      this.#send(nodeOf(leader), packet.integer(logged.latest.run).done());
      return;
    }
    // A leader cannot take over an entry that it has partly applied.
    const isStuck = run.hasLost && !logged!.isComplete && this.#mayRun(next);
    if (run.isDiverged || isStuck) this.#owner.diverged(next.index);
  }

  /** Sends the leader the parts that are not in the log yet. */
  #submit(): void {
    const raft = this.#owner.raft();
    const leader = raft?.leader;
    if (leader === undefined) return;
    this.#parts.machine.unlogged.submit(this.#context.now(), (parts) => {
      const entry = encodeOutcomes(parts, this.#writer);
      this.#owner.touch();
      if (leader === raft!.id) return raft!.propose([entry]).outcome === "appended";
      this.#send(nodeOf(leader), entry);
      return true;
    });
  }

  #send(to: string, packet: Uint8Array): void {
    const { links } = this.#parts;
    if (to === links.self) this.#received(packet);
    else links.send(to, this.#channel, packet);
    this.#owner.touch();
  }

  #received(packet: Uint8Array): void {
    const reader = new FieldReader(packet);
    switch (reader.u8()) {
      case PACKET.early:
        for (const part of decodeOutcomes(packet)) this.#storeEarly(part);
        break;
      case PACKET.submit: {
        const raft = this.#owner.raft();
        if (raft?.propose([packet]).outcome !== "appended") break;
        for (const { at, number } of decodeOutcomes(packet)) {
          const isOpen = number === 0 && at.index > this.#parts.machine.index;
          if (isOpen) this.#forwarded.set(at.index, raft.term);
        }
        break;
      }
      case PACKET.kill: {
        const run = this.#run?.run;
        if (reader.integer() === run?.at.index && reader.integer() === run.id)
          run.kill(reader.u32());
        break;
      }
      case PACKET.dropped: {
        const logged = this.#logged.get(reader.integer());
        if (logged?.latest?.run === reader.integer()) logged.isDropped = true;
      }
    }
    this.#owner.touch();
  }

  #storeEarly(part: OutcomePart): void {
    const { index } = part.at;
    if (index <= this.#parts.machine.index || this.#early.has(index)) return;
    if (this.#early.size >= MAX_EARLY || this.#earlyBytes >= MAX_EARLY_BYTES) return;
    this.#early.set(index, part);
    this.#earlyBytes += part.bytes.length;
  }

  // ---- Long scripts ----

  /** The entry whose long script is blocking the log, if any. */
  get longEntry(): CommandEntry | undefined {
    const next = this.#next;
    if (next === undefined) return undefined;
    const run = this.#run?.run;
    if (run?.isDiverged === true) return undefined;
    return run?.isLong === true || this.#logged.has(next.index) ? next : undefined;
  }

  /** The unfinished outcome that the log is waiting for. */
  #running(): LoggedOutcome | undefined {
    const logged = this.#next && this.#logged.get(this.#next.index);
    return logged?.latest === undefined || logged.isComplete ? undefined : logged;
  }

  /** The error for clients while a script exceeds busy-reply-threshold. Undefined otherwise. */
  get busyText(): string | undefined {
    const running = this.#running();
    return running?.has(PART.busy) === true ? busyText(running) : undefined;
  }

  /**
   * Runs SCRIPT KILL or FUNCTION KILL. Resolves when the script has stopped. Rejects with
   * StrictError.
   */
  async kill(isFunction: boolean): Promise<void> {
    const { runtime } = this.#parts;
    const running = this.#running();
    if (running === undefined) throw busy(notBusy().message);
    if (running.has(PART.isFunction) !== isFunction) throw busy(busyText(running));
    const { at, run, runner } = running.latest!;
    const position = running.endedScripts;
    const until = runtime.monotonic() + KILL_WAIT_MS;
    const isSameScript = () =>
      this.#running()?.latest?.run === run && running.endedScripts === position;
    while (isSameScript()) {
      if (running.has(PART.hasWritten)) throw unkillable(runner);
      if (runtime.monotonic() >= until) {
        throw busy(`ERR ${runner} is running the script and does not respond; try again`);
      }
      const packet = new FieldWriter().u8(PACKET.kill).integer(at.index).integer(run);
      this.#send(runner, packet.u32(position).done());
      await sleep(runtime, KILL_LOOK_MS);
    }
  }
}

/** Returns true if a complete outcome has the same writes as the outcome that was applied. */
const isSame = (logged: LoggedOutcome, used: OutcomePart): boolean =>
  remainderOf(scriptsIn(logged.parts), scriptsIn([used]))?.length === 0;

const busyText = (running: LoggedOutcome): string =>
  `BUSY Redis is busy running a script. You can only call ${running.has(PART.isFunction) ? "FUNCTION" : "SCRIPT"} KILL or SHUTDOWN NOSAVE.`;

const unkillable = (runner: string): StrictError =>
  busy(
    `UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or restart ${runner}, which discards the script and all of its writes.`,
  );
