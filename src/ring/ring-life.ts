/** Starts and stops a node's ring, and runs its periodic maintenance. */
import { despiteTrap } from "../base/despite-trap.ts";
import type { Timer } from "../base/runtime.ts";
import { settingNames } from "../base/settings/setting-table.ts";
import { MAX_EXTENSION_MS } from "../cluster/peers/long-commands.ts";
import { OverfilledFilters } from "../cluster/report/overfilled-filters.ts";
import type { Listener } from "../transport/stream.ts";
import { setKernelLimits } from "./kernel-setup.ts";
import { Rest } from "./rest.ts";
import type { RingAssembly, RingDriver } from "./ring-assembly.ts";
import type { RingParts } from "./ring-parts.ts";

/**
 * How long commands wait after the start for members that neither accept nor refuse a connection,
 * in ms.
 */
const MEETING_MS = 1000;
/** The interval between STATUS frames, in ms. */
const STATUS_INTERVAL_MS = 1000;
/**
 * How long a node that starts without data waits for a member of another datacenter, which may have
 * the data, in ms.
 */
const OTHER_DATACENTERS_MS = 5000;
/**
 * How long a starting node waits for the replicas of all ranges before it reports itself as ready
 * without them, in ms.
 */
const GATHERING_MS = 5000;

export class RingLife {
  readonly rest = new Rest();
  readonly #ring: Pick<RingDriver, "claims" | "epoch" | "topology">;
  readonly #parts: RingParts;
  readonly #own: RingAssembly;
  readonly #overfilledFilters: OverfilledFilters;
  readonly #timers: Timer[] = [];
  #listener: Listener | undefined;
  #isClosed = false;
  #isFounding = false;
  #areSlotsExtended = false;

  constructor(
    ring: Pick<RingDriver, "claims" | "epoch" | "topology">,
    parts: RingParts,
    own: RingAssembly,
  ) {
    this.#ring = ring;
    this.#parts = parts;
    this.#own = own;
    this.#overfilledFilters = new OverfilledFilters(parts);
    const { rest } = this;
    rest.requires(() => this.#isIdle);
    rest.watches(() => parts.store.newestStamp);
    own.peers.onChange(rest.interrupt);
    own.keeper.onChange(rest.interrupt);
    for (const name of settingNames) parts.settings.onChange(name, rest.interrupt);
  }

  /** True if all members are connected, and the checks that a rest omits have nothing to do. */
  get #isIdle(): boolean {
    const { catchingUp, clockWatch, keeper, peers, slowMembers, status } = this.#own;
    if (this.#parts.clock.isInDoubt || clockWatch.reason !== undefined) return false;
    if (catchingUp.awaitsRefused || catchingUp.turns.hasBacklog) return false;
    for (const { session, state } of peers.all) {
      if (session === undefined || state?.users !== status.users) return false;
    }
    return keeper.isIdle && slowMembers.isIdle;
  }

  /** The listener for peers. Undefined until the ring has started. */
  get listener(): Listener | undefined {
    return this.#listener;
  }

  /** True once close() has been called. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Starts the timeout of the wait for replicas. It starts only once the cluster has formed. */
  #limitGathering(): void {
    const { runtime, persisted } = this.#parts;
    this.#isFounding = persisted?.founding?.waitsFor !== undefined;
    if (this.#isFounding) return;
    this.#timers.push(runtime.after(GATHERING_MS, () => this.#own.readiness.stopGathering()));
  }

  /** Starts listening for peers and dialling them. Resolves when the listener is open. */
  async start(): Promise<void> {
    const { runtime, listen } = this.#parts;
    const { catchingUp, gossiping, hints, hub, members, readiness, status } = this.#own;
    this.#own.format.start();
    await this.#own.rollback.start();
    await members.start();
    await hints.start();
    this.#listener = await hub.listen(listen);
    hub.start();
    this.#own.search?.start();
    this.#timers.push(
      runtime.every(STATUS_INTERVAL_MS, () => {
        this.remember();
        if (!this.#isFounding) this.#own.lag.sample();
        status.sayPeriodically(this.rest.isSteady);
      }),
      runtime.after(OTHER_DATACENTERS_MS, () => catchingUp.stopWaiting()),
      runtime.after(MEETING_MS, () => readiness.stopMeeting()),
    );
    this.#limitGathering();
    gossiping?.start();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { catchingUp, gossiping, heartbeats, hints, hub, members, repairs, turns } = this.#own;
    for (const timer of this.#timers) timer.cancel();
    despiteTrap(() => catchingUp.stop());
    despiteTrap(() => repairs.stop());
    despiteTrap(() => turns.flush());
    hints.stop();
    this.#ring.claims?.removals.stop();
    this.#own.search?.stop();
    this.#own.duplicate.stop();
    this.#own.slowMembers.stop();
    try {
      await Promise.all([this.#own.rollback.close(), members.close()]);
    } finally {
      gossiping?.close();
      heartbeats.close();
      await hub.close();
    }
  }

  /** Runs the periodic work, such as checking deadlines and clocks, and starting copies. */
  tick(): void {
    if (this.#isClosed) return;
    const { kernel } = this.#parts.store;
    const { catchingUp, clockWatch, heartbeats, heldBack, repairs } = this.#own;
    const { hints, keeper, members, peers, readiness, turns } = this.#own;
    const { rest } = this;
    rest.tick();
    kernel.ringSetClock(this.#parts.runtime.monotonic());
    this.#extendSlots();
    if (kernel.expireSlots() !== 0) turns.touch();
    if (this.#isFounding) this.#limitGathering();
    if (readiness.isStarting || readiness.isGathering) {
      readiness.considerPeers();
      readiness.publish();
    } else if (!this.#own.boot.isConfirmed) readiness.publish();
    if (!rest.isOnForRing && clockWatch.consider()) readiness.publish();
    catchingUp.considerRefused();
    this.#own.incomplete.update();
    turns.flush();
    hints.tick();
    heldBack.tell(peers.sessions);
    members.tick();
    this.#own.search?.tick();
    if (!rest.isOnForRing) this.#own.duplicate.tick();
    this.#own.responsiveness.tick();
    if (!rest.isOnForRing) this.#own.slowMembers.tick();
    heartbeats.tick();
    if (!rest.isOnForRing) keeper.tick();
    this.#own.format.consider();
    if (!rest.isOnForRing) catchingUp.begin();
    repairs.tick();
    this.#own.rollback.tick();
    if (!rest.isOnForRing) this.#overfilledFilters.tick();
  }

  /** Applies LongCommands.extended() to the requests that the kernel waits for. */
  #extendSlots(): void {
    const { runtime, settings, store } = this.#parts;
    const now = runtime.monotonic();
    const isExtended = this.#own.longCommands.extended(now) > now;
    if (!isExtended && !this.#areSlotsExtended) return;
    this.#areSlotsExtended = isExtended;
    setKernelLimits(store, settings, isExtended ? MAX_EXTENSION_MS : 0);
  }

  /** Persists the state from which this node resumes after a restart. */
  remember(): void {
    const { isFenced, lacksSince } = this.#own.catchingUp;
    const state = isFenced ? undefined : { epoch: this.#ring.epoch, since: lacksSince };
    this.#parts.memory?.remember(state);
  }

  fenceChanged(isFenced: boolean): void {
    const { peers, readiness, status } = this.#own;
    this.remember();
    readiness.publish();
    this.#parts.log.info(
      isFenced
        ? "This node is not serving reads."
        : "This node has its ranges and is serving reads.",
    );
    peers.tell(isFenced ? "fenced" : "caught-up", this.#ring.topology.self);
    status.sayToAll();
  }
}
