/**
 * This node as a member of the group that runs the strict databases: its raft member over the links, and the machine on its log.
 *
 *   units of clients ──> StrictRequests ──> the leader's log ──> machine of every member ──> replies, at the member that was asked
 */

import { capitalised } from "../base/capitalised.ts";
import { RingletError } from "../base/errors.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import type { LogCounters } from "../engine/group-view.ts";
import type { PersistedGroup } from "../group/group-store.ts";
import type { Management } from "../group/operator.ts";
import { OwnMember } from "../group/own-member.ts";
import { ReadRequests } from "../group/reads.ts";
import type { GroupStatus } from "../group/status.ts";
import type { Entry, Snapshot } from "../raft/entry.ts";
import type { Raft } from "../raft/raft.ts";
import { DataChecks } from "./checks/data-checks.ts";
import type { StrictStore } from "./disk/strict-store.ts";
import { decodeEntry, hasScripts, OUTCOMES_KIND, type Proposal } from "./entry.ts";
import { busy, notRun, type StrictError } from "./error.ts";
import { KnownLeader } from "./known-leader.ts";
import { LogClock } from "./log-clock.ts";
import { LIMITS, LogHost } from "./log-host.ts";
import { LogMemory } from "./log-memory.ts";
import { LogVersions } from "./log-versions.ts";
import { LogWriter } from "./log-writer.ts";
import { hasLuaCommand } from "./lua-commands.ts";
import type { Applied } from "./machine.ts";
import type { MemberParts } from "./member-parts.ts";
import { HAS_WRONG_DATA, memberTexts } from "./member-texts.ts";
import type { Asker } from "./replies.ts";
import { StrictRequests } from "./requests.ts";
import { type CommandEntry, ScriptEntries } from "./script-entries.ts";
import { ScriptWrites } from "./script-writes.ts";
import { StateStream } from "./state-stream.ts";

/** How often it is looked whether it can answer clients, in ms. */
const READY_MS = 20;
/** How long one question may take what the newest entry is, in ms. */
const HEARING_MS = 1000;

export class StrictMember {
  readonly #parts: MemberParts;
  /** Looks after the votes, and has the log of the group. */
  readonly own: OwnMember;
  readonly #clock: LogClock;
  readonly #versions: LogVersions;
  readonly #writer: LogWriter;
  readonly #requests: StrictRequests;
  readonly #memory = new LogMemory();
  readonly #reads = new ReadRequests();
  readonly #scripts = new ScriptWrites();
  readonly #scriptEntries: ScriptEntries;
  /** The clock for the timeouts of clients. It stands still while they wait for a long script. */
  readonly #requestClock = { monotonic: () => this.#now() - this.#pausedMs };
  #pausedMs = 0;
  #tickedAt = 0;
  readonly #leader: KnownLeader;
  readonly #stream: StateStream;
  /** Undefined: the group has not begun, as far as this node knows. */
  #host: LogHost | undefined;
  #checks: DataChecks | undefined;
  #isClosed = false;
  /** Why this node has left the group; undefined: it has not. */
  #failure: string | undefined;
  /** Whether it holds what the group has agreed on, if not the newest; one that has joined copies that first. */
  hasState = false;
  /** Hears when entries were applied. */
  onApplied = (): void => {};
  /** Up to where the log was kept: when that was made is not known. */
  #keptUntil = 0;
  /** The state from the disk, while --accept-data-loss may have to replay the log without an entry. */
  #persistedState: Pick<PersistedGroup, "snapshot" | "parts"> | undefined;
  /** Where the log begins again because nobody has kept it. */
  #emptyAfter: number | undefined;

  constructor(parts: MemberParts) {
    const { runtime, settings, machine } = parts;
    this.#parts = parts;
    this.#leader = new KnownLeader(runtime.monotonic());
    this.#clock = new LogClock({ wall: () => runtime.now(), monotonic: () => runtime.monotonic() });
    this.#versions = new LogVersions(parts);
    this.#writer = new LogWriter({
      machine,
      clock: this.#clock,
      versions: this.#versions,
      runtime,
    });
    this.#requests = new StrictRequests(
      { maxWaitingBytes: settings.get("groupMaxWaitingBytes") },
      () => runtime.randomBytes(8),
    );
    machine.timeLimit.now = () => runtime.monotonic();
    machine.timeLimit.thresholdMs = () => settings.get("busyReplyMs");
    this.#scriptEntries = new ScriptEntries(parts, {
      raft: () => this.#raft(),
      wanted: this.#requests,
      touch: () => this.#touch(),
      hurry: this.hurry,
      guard: (task) => this.#guard(task),
      diverged: (index) => this.#checks!.scriptsDiffer(index),
    });
    this.#stream = new StateStream({
      machine,
      runtime,
      peers: () =>
        this.#leader
          .behindOthers(this.own.present.slice(1))
          .filter((node) => this.#checks?.mayCopyFrom(node) !== false),
      guard: (task) => this.#guard(task),
      send: (to, packet) => this.own.tell(to, packet),
      log: () => this.#host!,
      arrived: (message) => {
        this.#raft()?.step(message);
        this.#touch();
      },
      repaired: (snapshot) => this.#repaired(snapshot),
    });
    this.own = this.#newMember();
  }

  #newMember(): OwnMember {
    const { name, fullName, runtime, settings, store } = this.#parts;
    const texts = memberTexts(name);
    const lease = { ms: settings.get("groupElectionMs"), now: () => runtime.monotonic() };
    const states = this.#stream;
    return new OwnMember(
      {
        ...this.#parts,
        linkName: fullName,
        lease,
        states,
        texts,
        memory: this.#memory,
        limits: LIMITS,
        mayBegin: () => store?.hasUnsure !== true,
      },
      {
        emptyState: () => [],
        resume: (persisted) => this.#resume(persisted),
        joined: (raft) => this.#joined(raft),
        append: (batch, from) => {
          // Who has sent it waits until it is committed.
          const raft = this.#raft();
          if (raft !== undefined && this.#writer.append(raft, batch)) raft.hurry(from);
        },
        written: (entry) => this.#scripts.heard(entry),
        isOutdated: (node) => this.#versions.isOutdated(node),
        beginEmpty: (after) => {
          this.#emptyAfter = after;
        },
        ticks: () => this.#ticks(),
        ticked: (raft) => {
          this.#writer.tick(raft);
          this.#scriptEntries.tick();
          if (store !== undefined) this.#keepStore(store);
          this.#host!.shorten();
          this.#checks!.tick();
        },
        touch: () => this.#touch(),
        guard: (task) => this.#guard(task),
        failed: (error) => this.#fail(error),
      },
    );
  }

  /** Joins the others. Throws RingletError DISK_FAILED, and as findGroup(). */
  async start(): Promise<void> {
    this.#versions.start();
    this.hasState = await this.own.start();
    if (!this.hasState) return void this.#awaitState();
    this.#parts.log.info("The strict databases go on with the data on the disk.");
  }

  async #awaitState(): Promise<void> {
    while (!this.hasState && !this.#isClosed) {
      this.hasState = (await this.catchUp(HEARING_MS).catch(() => false)) !== false;
    }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.own.close();
    this.#checks?.close();
    this.#requests.giveUpAll("the node closes");
    this.#reads.close();
    await this.#host?.close();
    await this.#parts.store?.close();
  }

  // ---- For clients ---------------------------------------------------------------------------------------------------

  /** Has all members run a unit, and tells `asker` within `timeoutMs` or soon after; why not, where that is clear at once. */
  order(proposal: Proposal, asker: Asker, timeoutMs: number): StrictError | undefined {
    const refusal =
      this.busy ?? this.#requests.add(this.#forLog(proposal), asker, this.#requestClock, timeoutMs);
    if (this.#requests.becomesDue) this.#host?.touchNow();
    else if (this.#requests.isReady) this.#touch();
    return refusal;
  }

  /** A script that only reads is run like any other in the log: it may have to be suspended. */
  #forLog(proposal: Proposal): Proposal {
    if (!(proposal.runsLua ?? hasLuaCommand(proposal))) return proposal;
    const isRead = proposal.isRead && this.#parts.machine.logVersion === LOG_VERSION.initial;
    return proposal.runsLua === true && proposal.isRead === isRead
      ? proposal
      : { ...proposal, isRead, runsLua: true };
  }

  /** The error for all commands while a script exceeds busy-reply-threshold. */
  get busy(): StrictError | undefined {
    const { busyText } = this.#scriptEntries;
    return busyText === undefined ? undefined : busy(busyText);
  }

  /** See ScriptEntries.kill(). */
  killScript(isFunction: boolean): Promise<void> {
    return this.#scriptEntries.kill(isFunction);
  }

  /** Runs `read` as soon as the machine is settled. Rejects with StrictError. */
  async whenSettled<Result>(read: () => Result, timeoutMs: number): Promise<Result> {
    const { machine } = this.#parts;
    const deadline = this.#requestClock.monotonic() + timeoutMs;
    while (!machine.isSettled) {
      const isOver = this.#requestClock.monotonic() >= deadline || this.outageReason !== undefined;
      const error = this.busy ?? (isOver ? notRun(this.reason) : undefined);
      if (error !== undefined) throw error;
      await machine.nextChance();
    }
    return read();
  }

  /** Resolves when this member is as new as anything that was answered before. Rejects with RingletError. */
  catchUp(timeoutMs: number): Promise<void> {
    const read = this.#reads.add(this.#requestClock.monotonic() + timeoutMs);
    this.#touch();
    return read;
  }

  /** If this member leads, the others hear at once of all that it has applied. */
  readonly hurry = (): void => this.#host?.tellAll();

  /** Whether what was read here until now was the newest. */
  get wasNewest(): boolean {
    const raft = this.#raft();
    if (raft === undefined || this.#leader.id !== raft.id || this.#isClosed) return false;
    // Other members may have applied an entry that is still waiting here.
    if (this.#host!.isBehind) return false;
    // What is committed since then is answered when it is applied here, at the earliest.
    return this.#parts.machine.index >= this.#leader.leadsFrom && raft.holdsLease;
  }

  /** How old the time of the log is, in ms. */
  get age(): number {
    return this.#clock.age;
  }

  /** Resolves when it can answer clients, or has ended. */
  async whenReady(): Promise<void> {
    const { runtime } = this.#parts;
    while (!this.isReady && !this.#isClosed)
      await new Promise<void>((done) => runtime.after(READY_MS, done));
  }

  /** Why nothing can be done now, and will not be in a moment; undefined: it may be. */
  get outageReason(): string | undefined {
    if (this.#isClosed) return this.#failure ?? "this node is shutting down";
    if (this.#checks?.isWrong === true) return HAS_WRONG_DATA;
    if (this.#leader.id !== undefined) return undefined;
    const status = () => (this.#stream.isTaking ? undefined : this.status);
    return this.#leader.outageReason(this.#now(), status);
  }

  /** The same, or what there is to say when the time is over. */
  get reason(): string {
    return (
      this.outageReason ?? this.unavailableReason ?? "the strict databases did not answer in time"
    );
  }

  /** The work of a quiet moment, see EmbeddedStore. */
  keepHouse(): void {
    if (!this.#isClosed) this.#parts.machine.keepHouse();
  }

  // ---- For operators -------------------------------------------------------------------------------------------------

  get leader(): string | undefined {
    return this.#isClosed ? undefined : this.#leader.name;
  }

  get leads(): boolean {
    const { id } = this.#leader;
    return !this.#isClosed && id !== undefined && id === this.#raft()?.id;
  }

  readonly onLeader = (listener: () => void): (() => void) => this.#leader.onChange(listener);

  get unavailableReason(): string | undefined {
    return this.#failure ?? (this.#stream.isTaking ? undefined : this.own.unavailableReason);
  }

  get status(): GroupStatus | undefined {
    return this.own.statusAt(this.#parts.machine.index);
  }

  /** Whether it can answer clients, and another member may end: there is a leader, and it has the state, and the vote that it had. */
  get isReady(): boolean {
    if (this.#isClosed || this.#leader.id === undefined || !this.hasState) return false;
    if (this.#checks?.isWrong === true) return false;
    return this.#parts.machine.store !== undefined && this.status?.role !== "returns";
  }

  get log(): LogCounters | undefined {
    return this.#host?.counters;
  }

  /** States that were taken over from other members since the start. */
  get takenStates(): number {
    return this.#stream.taken;
  }

  get checks(): DataChecks | undefined {
    return this.#checks;
  }

  manage(action: Management, node: string): Promise<void> {
    return this.own.manage(action, node);
  }

  readonly recover = (): void => this.own.recover();

  // ---- Beginning -----------------------------------------------------------------------------------------------------

  #resume({ snapshot, parts, entries }: PersistedGroup): void {
    const { index } = snapshot.at;
    this.#parts.machine.resume(parts, index);
    this.#keptUntil = entries.at(-1)?.index ?? index;
    if (this.#parts.settings.get("acceptDataLoss")) this.#persistedState = { snapshot, parts };
  }

  #joined(raft: Raft): void {
    const { links, runtime, machine, maxLogBytes, store } = this.#parts;
    this.#host = new LogHost({
      raft,
      machine,
      runtime,
      store,
      maxLogBytes,
      scheduler: this.#requests.scheduler,
      send: (message) => {
        this.#scriptEntries.beforeSending(message);
        this.#scripts.send(this.own, message);
      },
      flush: () => links.flush(),
      settled: () => this.#memory.settle(),
      begin: () => this.#tellLeader(raft),
      committed: (entry) => this.#scriptEntries.committed(entry),
      apply: (entry) => this.#apply(entry),
      applied: () => this.#reads.applied(machine.index),
      answerReads: (reads) => this.#reads.answered(reads),
      install: (snapshot) => this.#install(snapshot),
      guard: (task) => this.#guard(task),
      failed: (error) => this.#fail(error),
    });
    this.#checks = new DataChecks({
      ...this.#parts,
      raft,
      peers: () => this.own.present.slice(1),
      copyState: () => this.#stream.repair(),
      guard: (task) => this.#guard(task),
    });
    this.#touch();
  }

  // ---- What is done --------------------------------------------------------------------------------------------------

  #ticks(): void {
    const { outageReason } = this;
    const { machine } = this.#parts;
    const { longEntry } = this.#scriptEntries;
    const isHeldUp = longEntry !== undefined && this.#leader.id !== undefined;
    if (isHeldUp) this.#pausedMs += this.#now() - this.#tickedAt;
    this.#tickedAt = this.#now();
    const now = this.#requestClock.monotonic();
    const refusal = this.busy;
    this.#reads.expire((outageReason ?? refusal) === undefined ? now : Number.POSITIVE_INFINITY);
    this.#requests.tick(now, () => this.reason);
    if (outageReason !== undefined) this.#requests.giveUpAll(outageReason);
    else if (refusal !== undefined) {
      const running = decodeEntry(longEntry!.command);
      if (running.kind === "batch") this.#requests.refuseAll(refusal, running.batch);
    }
    machine.wake();
    if (machine.index >= this.#keptUntil) this.#persistedState = undefined;
    this.#stream.tick();
    this.#versions.tick();
  }

  #keepStore(store: StrictStore): void {
    store.tick().catch((error: unknown) => this.#fail(error));
    // What it had before is of no use when it has the log of the others.
    if (store.hasUnsure && this.isReady) store.dropUnsure();
  }

  /** What has come together in this turn goes to the leader. */
  #tellLeader(raft: Raft): void {
    const { leader } = raft;
    if (leader !== this.#leader.id) {
      this.#leader.changed(raft, this.#now(), () => {
        // What the last one was sent may be in no log.
        this.#requests.sendAgain();
        this.#reads.askAgain();
        this.#scriptEntries.leaderChanged();
      });
    }
    if (leader === undefined) return;
    this.#reads.ask(raft);
    // What has not been sent can still be refused with BUSY.
    if (this.#scriptEntries.longEntry !== undefined) return;
    const { machine, runtime } = this.#parts;
    if (runtime.nextTurn !== undefined && this.#requests.scheduler.lingers(runtime)) {
      this.#touch();
      return;
    }
    for (;;) {
      const isAgreed = leader === raft.id && raft.log.committed === raft.log.last.index;
      const batch = this.#requests.next(machine.index, isAgreed);
      if (batch === undefined) return;
      if (leader !== raft.id) this.own.sendTo(leader, { type: "propose", batch });
      else if (!this.#writer.append(raft, batch)) {
        // The next turn tries again.
        this.#requests.notTaken();
        return;
      }
    }
  }

  /** Returns false if the entry is not finished. */
  #apply(entry: Entry): boolean {
    const { machine, store, log } = this.#parts;
    let applied: Applied | undefined;
    if (entry.kind !== "command" || entry.command[0] === OUTCOMES_KIND) machine.pass(entry.index);
    else if (store?.failedEntries.isSkipped(entry) === true) {
      machine.skip(entry.command, entry.index);
      log.warn(
        `Entry ${entry.index} of the strict log is skipped because of --accept-data-loss. None of its commands has taken effect on this node.`,
      );
    } else {
      applied = this.#applyCommand(entry);
      if (applied === undefined) return false;
      store?.failedEntries.applied(entry);
      this.#clock.applied(applied.time, entry.index <= this.#keptUntil);
      this.#requests.applied(applied, this.#requestClock.monotonic());
      this.onApplied();
    }
    this.#checks!.applied(entry.index, applied?.differs === true);
    return true;
  }

  #applyCommand(entry: CommandEntry): Applied | undefined {
    const { machine, traps } = this.#parts;
    const { command, index } = entry;
    // After a trap elsewhere every call into the kernel throws, which is not this entry's fault.
    if (traps?.failure !== undefined) throw traps.failure;
    try {
      if (machine.logVersion === LOG_VERSION.initial) {
        return this.#scripts.around(entry, this.#raft()?.role === "leader", (scripts) =>
          machine.apply(command, index, this.#requests, scripts),
        );
      }
      if (hasScripts(command)) return this.#scriptEntries.apply(entry);
      return machine.apply(command, index, this.#requests);
    } catch (error) {
      this.#entryFailed(entry, error);
      return undefined;
    }
  }

  /** Names an entry that would fail again at every start. Throws unless it can replay without it. */
  #entryFailed(entry: Entry, error: unknown): void {
    const { machine, store, traps } = this.#parts;
    const isEndless = error instanceof RingletError && error.code === "STRICT_ENDLESS_SCRIPT";
    if (!isEndless && !(error instanceof WebAssembly.RuntimeError)) throw error;
    store?.failedEntries.note(entry);
    const recovery =
      store === undefined
        ? "Restart this node: it copies the state from a member that has applied the entry."
        : "To skip the entry and all commands in it, start each member that reports it once with --accept-data-loss yes.";
    if (!isEndless) {
      traps?.explain(
        `It happened while applying entry ${entry.index} of the strict log. ${recovery}`,
      );
      throw error;
    }
    const persisted = this.#persistedState;
    if (store !== undefined && persisted !== undefined) {
      store.failedEntries.load(true);
      this.#host!.repair(persisted.snapshot, () =>
        machine.resume(persisted.parts, persisted.snapshot.at.index),
      );
      return;
    }
    const failure = new RingletError(
      error.code,
      `the node has stopped at entry ${entry.index} of the strict log: ${error.message}. ${recovery}`,
    );
    traps?.stop(failure);
    throw failure;
  }

  #repaired(snapshot: Snapshot): void {
    // The log behind it may be gone by now.
    if (snapshot.at.index < this.#raft()!.log.start.index) return void this.#stream.repair();
    this.#host!.repair(snapshot, () => this.#install(snapshot));
    this.#parts.log.warn("The strict databases of this node are a copy of another member's now.");
  }

  /** The state that has come takes the place of the one here. */
  #install(snapshot: Snapshot): void {
    const { machine, log } = this.#parts;
    this.#scriptEntries.reset();
    if (snapshot.at.index === this.#emptyAfter) {
      machine.beginAt(snapshot.at.index);
      log.warn("The strict databases begin again empty, because no member has kept their log.");
    } else this.#stream.install(snapshot);
    this.#checks!.replaced();
    this.#requests.restored((session, number) => machine.isDone(session, number));
  }

  // ---- Means ---------------------------------------------------------------------------------------------------------

  #raft(): Raft | undefined {
    return this.own.raft;
  }

  /** What was told to the member is done, and what was sent leaves, at the end of the turn; at once where it is no member yet. */
  #touch(): void {
    if (this.#isClosed || this.#host === undefined) this.#parts.links.flush();
    else this.#host.touch();
  }

  /** Where its log is not that of the others, or its state may be torn, what it holds must be taken for nobody's truth. */
  #guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#failure = this.own.fail(error);
    this.#parts.log.error(`${capitalised(this.#failure)}.`, { reason });
    this.close().catch(() => undefined);
  }

  #now(): number {
    return this.#parts.runtime.monotonic();
  }
}
