/**
 * Decides, from the start of a region's node until it closes, when the region contacts the others
 * and when it may sleep.
 *
 * A region is *working* while it needs the others: to deliver writes, to change the membership, or
 * for a client's command. It then dials them and keeps them awake. Work that makes no progress is
 * left to the alarm. A region that only serves reads never works.
 */
import { RING_FORMAT } from "../base/ring-format.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { sleep } from "../base/sleep.ts";
import type { Member } from "../cluster/placement/topology.ts";
import type { RegionsDescription } from "../cluster/report/view.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { runKernelOf } from "../ring/commands/batches/run-kernel.ts";
import type { Ring } from "../ring/ring.ts";
import type { ClientHandle } from "../server/clients.ts";
import { runsScripts } from "../store/command.ts";
import { runAsCache } from "./cache-region.ts";
import { Delivery } from "./delivery.ts";
import type { Ledger } from "./ledger.ts";
import { memberIn, othersIn, regionOf } from "./members.ts";
import { watchOwnWrites } from "./own-writes.ts";
import type { RegionName } from "./places.ts";
import { type RegionLists, Roster, type RosterParts } from "./roster.ts";

export interface AwakeRegionParts extends Pick<RosterParts, "invite"> {
  readonly served: ServedNode;
  readonly ledger: Ledger;
  /** The regions to which no link has opened since a dial failed. The set outlasts a sleep. */
  readonly failing?: Set<RegionName>;
  readonly config: RegionLists & {
    readonly idleMs: number;
    readonly writes: "primary" | "nearest";
  };
}

/** Work ends after `idleMs` without progress, but not before this time, in ms. */
const MIN_ATTEMPT_MS = 10_000;
/** The interval at which a working region keeps the others awake, in ms. */
const KEEP_AWAKE_MS = 500;
/** How long a message from another region, or a client's command, keeps the links open, in ms. */
const LINKED_MS = 1500;
/** The longest time that a command waits for the other regions, in ms. */
const MAX_HOLD_MS = 8000;
/** The same limit for a command that probably does not need them. */
const SHORT_HOLD_MS = 2000;
const POLL_MS = 20;

/** The commands that need only the regions with subscribers. */
const NEED_SUBSCRIBERS = /^(s?publish|pubsub\|.*)$/;
/** The commands that reach only the connected regions. */
const NEED_LINKS = /^(script\|(load|flush)|wait|waitaof)$/;
/** The commands that report on all regions, or change them. */
const NEED_STATE = /^ringlet\|(describe|status|members?|growth|repair)$/;
const SUBSCRIBES = /^[ps]?subscribe$/;

const NO_USERS =
  "is a region, which must authenticate clients while the others sleep. Use the options password and ticketKeys";

const FIXED_PASSWORD =
  "it would apply to only one region, and only until that region sleeps. Deploy the Worker with a new password option. Nothing was changed";

export class AwakeRegion {
  /** True while the links to the other regions should be opened. */
  mayDial = false;
  readonly delivery: Delivery;
  readonly roster: Roster;
  readonly #parts: AwakeRegionParts;
  readonly #ring: Ring;
  /** The regions to which a dial has failed since the dialling began. */
  readonly #unreachable = new Set<RegionName>();
  readonly #failing: Set<RegionName>;
  /** The times below are in ms of Runtime.monotonic(). */
  #activeAt = Number.NEGATIVE_INFINITY;
  #heardAt = Number.NEGATIVE_INFINITY;
  #commandAt = Number.NEGATIVE_INFINITY;
  #keptAwakeAt = Number.NEGATIVE_INFINITY;
  #attemptAt: number | undefined;
  #workingSince: number | undefined;
  #lastProgress: string;
  #repair: "due" | "running" | "done";

  constructor(parts: AwakeRegionParts) {
    const { served, ledger, config, invite } = parts;
    const { node, dispatcher } = served;
    this.#parts = parts;
    this.#ring = node.ring!;
    this.#failing = parts.failing ?? new Set();
    this.#lastProgress = this.#progress;
    this.#repair = this.#isPrimary ? "due" : "done";
    ledger.open(node.store.newestStamp);
    const heard = () => {
      this.#heardAt = this.#now;
    };
    this.delivery = new Delivery({ node, ledger, heard });
    this.roster = new Roster({ node, primary: ledger.primary, lists: config, invite });
    watchOwnWrites(node, (mark) => {
      ledger.noteWrite(mark);
      this.#attemptAt = this.#now;
    });
    this.#ring.keeper.onChange(() => ledger.notePending());
    this.#ring.describeRegions = () => this.#describe();
    dispatcher.access.users!.veto = NO_USERS;
    const password = node.settings.get("password");
    node.settings.onChange("password", (wanted) => {
      if (wanted !== password) throw new SettingError("requirepass", FIXED_PASSWORD);
    });
    dispatcher.untilLinked = (command) => this.#untilLinked(command);
    // Commands in runs would bypass #untilSwitched(). The format switch allows them again.
    if (this.#ring.format?.awaitsUnseen) runKernelOf(node.store).allowRunCommands(false);
    node.onTick(() => this.#tick());
    if (node.settings.get("cache")) runAsCache(node, ledger, config.writes);
  }

  /** False if the region is joining or leaving, or lacks data that it could not store. */
  get canServe(): boolean {
    const ring = this.#ring;
    const { comes = [], goes = [] } = ring.keeper.document.change ?? {};
    if ([...comes, ...goes].includes(ring.topology.self.index)) return false;
    if (ring.refusal !== undefined || ring.isFenced) return false;
    return !this.#parts.ledger.lacking.some((origin) => memberIn(ring, origin));
  }

  /** True if nothing remains for an alarm to do. */
  get isDone(): boolean {
    const { keeper, isFenced } = this.#ring;
    const isChanging = keeper.document.change !== undefined || keeper.isOut || isFenced;
    return this.delivery.isComplete && !isChanging && !this.roster.hasWork;
  }

  /**
   * Returns true if the region has had no authenticated client and no work for `idleMs`. Any other
   * client delays the sleep only until its deadline for a login.
   */
  maySleep(idleMs: number): boolean {
    const { store } = this.#parts.served.dispatcher;
    // Each start advances the stamps by up to a second, so short wakes would outrun the clock.
    const isAhead = Number(store.newestStamp >> 16n) > store.now;
    return this.#now - this.#activeAt >= idleMs && !isAhead && this.#clients.length === 0;
  }

  /** Keeps the region awake. `forMs` postpones the start of its idle time. */
  touch(forMs = 0): void {
    this.#activeAt = Math.max(this.#activeAt, this.#now + forMs);
  }

  /** Starts on unfinished work, unless that has been tried since the node started. */
  resume(): void {
    if (this.#attemptAt === undefined) this.attempt();
  }

  /** Starts on unfinished work. */
  attempt(): void {
    this.#attemptAt = this.#now;
    this.#tick();
  }

  /** Contacts the other regions, even without unfinished work. */
  openLinks(): void {
    this.#commandAt = this.#now;
    if (this.#workingSince === undefined) this.#updateLinks();
  }

  dialFailed(region: RegionName): void {
    this.#unreachable.add(region);
    this.#failing.add(region);
  }

  /** Records up to which mark another region has this region's writes, by its own report. */
  noteReported(region: RegionName, received: bigint | "empty"): void {
    const member = memberIn(this.#ring, region);
    if (member === undefined) return;
    const wasDone = this.isDone;
    this.roster.setEmpty(member, received === "empty");
    this.delivery.noteReported(member, received === "empty" ? -1n : received);
    if (wasDone && !this.isDone) this.attempt();
  }

  get #clients(): ClientHandle[] {
    return [...this.#parts.served.dispatcher.clients].filter(({ role }) => role === undefined);
  }

  get #now(): number {
    return this.#parts.served.node.runtime.monotonic();
  }

  /** A value that changes while a membership change advances. */
  get #progress(): string {
    const { keeper, servedPages } = this.#ring;
    const isCopying = keeper.document.change?.step === "copying";
    return `${keeper.version} ${isCopying && servedPages + keeper.copies.records}`;
  }

  get #isAttempting(): boolean {
    if (this.#attemptAt === undefined) return false;
    const limitMs = Math.max(this.#parts.config.idleMs, MIN_ATTEMPT_MS);
    return this.#now - this.#attemptAt < limitMs && !this.isDone;
  }

  /** True if scripts and keyspace notifications of other regions can publish messages. */
  get #hasRemotePublishers(): boolean {
    return this.#parts.config.writes === "nearest" || !this.#isPrimary;
  }

  /** True while a client is in WAIT or WAITAOF, which count only connected regions. */
  get #awaitsReplicas(): boolean {
    return [...this.#parts.served.dispatcher.clients].some(
      ({ session, awaitsReply }) => awaitsReply && session.lastCommand.startsWith("wait"),
    );
  }

  get #isPrimary(): boolean {
    return regionOf(this.#ring.topology.self) === this.#parts.ledger.primary;
  }

  #tick(): void {
    const { ledger } = this.#parts;
    if (this.#ring.isClosed) return;
    const progress = this.#progress;
    if (progress !== this.#lastProgress) this.#attemptAt = this.#now;
    this.#lastProgress = progress;
    if (this.#isAttempting) {
      ledger.notePending();
      this.roster.tick();
    }
    if (this.#repair === "due") void this.#freeTombstones();
    if (this.#repair === "running" || this.#awaitsReplicas) this.openLinks();
    this.#updateLinks();
    const isWorking = this.#workingSince !== undefined;
    this.delivery.tick(isWorking);
    if (isWorking && this.#now - this.#keptAwakeAt >= KEEP_AWAKE_MS) {
      this.#keptAwakeAt = this.#now;
      this.delivery.keepAwake();
    }
    for (const member of othersIn(this.#ring)) {
      if (!this.#ring.isUp(member)) continue;
      this.#failing.delete(regionOf(member));
      this.roster.setEmpty(member, false);
    }
    if (this.mayDial || this.#clients.some(({ session }) => session.authenticated)) this.touch();
  }

  /** Repairs as soon as all regions are linked, because they may sleep before a periodic repair. */
  async #freeTombstones(): Promise<void> {
    const { antiEntropy, peers } = this.#ring;
    if (typeof antiEntropy === "string" || peers.some(({ session }) => !session)) return;
    const { keys, elements } = this.#ring.tombstones;
    this.#repair = keys + elements > 0 ? "running" : "done";
    if (this.#repair === "done") return;
    try {
      // The first repair raises the horizon, and the other regions adopt it in the second.
      await antiEntropy.repair();
      await antiEntropy.repair();
    } finally {
      this.#repair = "done";
    }
  }

  #updateLinks(): void {
    const ring = this.#ring;
    const now = this.#now;
    const { subscribers } = this.#parts.served.dispatcher.channels.counters;
    const isListening = subscribers > 0 && this.#hasRemotePublishers;
    const isWorking = this.#isAttempting || isListening || now - this.#commandAt < LINKED_MS;
    this.#workingSince = isWorking ? (this.#workingSince ?? now) : undefined;
    // The other regions stay ready to dial for this long, and must not wake this one again.
    if (isWorking) this.touch(LINKED_MS);
    const wasDialling = this.mayDial;
    // Votes and the freeing of tombstones also need links between the regions that were woken.
    this.mayDial = (isWorking || now - this.#heardAt < LINKED_MS) && !ring.keeper.isOut;
    if (wasDialling || !this.mayDial) return;
    this.#unreachable.clear();
    for (const { index, address } of othersIn(ring)) ring.hub.moveTo(index, address);
  }

  /** Implements Dispatcher.untilLinked. */
  #untilLinked(command: string): Promise<void> | undefined {
    if (NEED_SUBSCRIBERS.test(command)) return this.#untilSubscribersLinked();
    const needsState = NEED_STATE.test(command);
    const listens = SUBSCRIBES.test(command) && this.#hasRemotePublishers;
    if (!needsState && !listens && !NEED_LINKS.test(command)) return this.#untilSwitched(command);
    return this.#holdFor((member) =>
      this.#ring.isUp(member)
        ? (needsState || listens) && !this.delivery.isCurrent(member) && !this.#isFull(member)
        : !this.#unreachable.has(regionOf(member)),
    );
  }

  /** After an upgrade, the ring format switches only when this region has seen all the others. */
  #untilSwitched(command: string): Promise<void> | undefined {
    const { format } = this.#ring;
    if (format?.awaitsUnseen !== true) return undefined;
    const row = this.#parts.served.dispatcher.table.get(command);
    if (row === undefined) return undefined;
    const isDialling = (failed: ReadonlySet<RegionName>) => (member: Member) =>
      !this.#ring.isUp(member) && !failed.has(regionOf(member));
    if (RING_FORMAT[row.keyspace?.ring?.format ?? "initial"] > format.current)
      return this.#holdFor(isDialling(this.#unreachable));
    // A script, or an option of an older command, can need the new format too.
    if (!row.write && !runsScripts(row.facts)) return undefined;
    return this.#holdFor(isDialling(this.#failing), SHORT_HOLD_MS);
  }

  /** A region with subscribers dials the others itself, so a failing region is awaited only once. */
  #untilSubscribersLinked(): Promise<void> | undefined {
    const { config, ledger } = this.#parts;
    if (config.writes === "primary" && this.#isPrimary) return undefined;
    return this.#holdFor((member) => {
      const region = regionOf(member);
      const canHaveSubscribers = config.writes === "nearest" || region === ledger.primary;
      return canHaveSubscribers && !this.#ring.isUp(member) && !this.#failing.has(region);
    });
  }

  /** Opens the links. Returns a short pause while a command should wait for some member. */
  #holdFor(isAwaited: (member: Member) => boolean, maxMs = MAX_HOLD_MS): Promise<void> | undefined {
    this.openLinks();
    const mayWait = this.#now - this.#workingSince! < maxMs;
    if (!mayWait || !othersIn(this.#ring).some(isAwaited)) return undefined;
    return sleep(this.#parts.served.node.runtime, POLL_MS);
  }

  #isFull(member: Member): boolean {
    return this.#ring.members.of(member).condition?.isOutOfMemory === true;
  }

  #describe(): RegionsDescription {
    const { joining, retiring, problem } = this.roster;
    const behind = othersIn(this.#ring).filter((member) => !this.delivery.isCurrent(member));
    const { primary } = this.#parts.ledger;
    return { primary, behind: behind.map(regionOf), joining, retiring, problem };
  }
}
