/**
 * Detects that the writes of a node's clients take seconds or time out, and logs the cause. The
 * limits are absolute, so they also hold when all members are equally slow.
 */

import { type Bottleneck, causesAmong, type WriteFindings } from "../../base/bottlenecks.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { PauseDetector } from "../../base/pause-detector.ts";
import { remediesFor } from "../../health/slow-writes.ts";
import { TICK_MS } from "../../node-lifecycle/tick-timer.ts";
import { busyScriptOf, logBusyScript, scriptIn } from "../../server/write-blockers.ts";
import { SYNC_MS } from "../../store/disk/persisted-table.ts";
import { addWriteMetrics } from "../metrics/write-metrics.ts";
import type { ServedNode } from "../served-node.ts";
import { BottleneckWatch, type Period } from "./bottleneck-watch.ts";
import { HOLD_MS, LastingDelay } from "./lasting-delay.ts";
import { QueueWaits, RingWaits } from "./write-waits.ts";

/** The minimum interval between two samples, in ms. */
const SAMPLE_MS = 500;
/** A write is slow if it waits this long, in ms. */
const SLOW_WRITE_MS = 1000;
/** Slow writes are reported after this long, which is more than an election or one timeout. In ms. */
const FOUND_AFTER_MS = 6000;
/** The time with only fast writes after which the report ends, in ms. */
const RECOVERY_MS = 10_000;
/** Only this much of one pause of the process counts, because it may have been suspended. In ms. */
const MAX_PAUSE_MS = 2000;
/** Timers are this late on any busy machine, in ms. */
const USUAL_LATENESS_MS = 50;

type WatchedNode = Pick<ServedNode, "node" | "dispatcher" | "metrics" | "ring">;

/** Starts the watch, and adds its metrics. */
export function watchWrites(served: WatchedNode): void {
  const { node, dispatcher, metrics } = served;
  // A standalone node without strict databases stops ticking while it is idle. If it has a disk, the
  // watch uses the sync timer, which keeps running. Otherwise it ignores the idle periods.
  const hasTicks = node.ring !== undefined || dispatcher.strict !== undefined;
  const synced = hasTicks ? undefined : node.persisted;
  const pauses = synced ? new PauseDetector() : node.pauses;
  const health = new WriteHealth(served, synced ? SYNC_MS : TICK_MS, pauses);
  if (synced) {
    synced.onTick = () => {
      pauses.tick(node.runtime.monotonic());
      health.tick();
    };
  } else node.onTick(() => health.tick(), hasTicks ? undefined : () => Number.POSITIVE_INFINITY);
  dispatcher.state.writeFindings = () => health.findings;
  addWriteMetrics(metrics, health);
}

export class WriteHealth {
  readonly #served: WatchedNode;
  readonly #tickMs: number;
  readonly #pauses: PauseDetector;
  readonly #bottlenecks: BottleneckWatch;
  readonly #writes = new LastingDelay(FOUND_AFTER_MS, RECOVERY_MS);
  readonly #waits = { disk: new QueueWaits(), strict: new QueueWaits(), ring: new RingWaits() };
  #hasTicked = false;
  #sampledAt = 0;
  /** The lateness of the ticks since the last sample, in ms. */
  #lateMs = 0;
  #timedOutAt = Number.NEGATIVE_INFINITY;
  /** The state at the last sample. */
  #last = { blockedMs: 0, timeouts: 0, reachable: 0, hadWrites: false, wasSlow: false };
  /** The causes that the log has named since writes became slow. Undefined while they are not. */
  #logged: Set<Bottleneck> | undefined;
  #hasLoggedScript = false;

  /** `pauses` must follow the timer that calls tick() every `tickMs`. */
  constructor(served: WatchedNode, tickMs: number, pauses = served.node.pauses) {
    this.#served = served;
    this.#tickMs = tickMs;
    this.#pauses = pauses;
    this.#bottlenecks = new BottleneckWatch(served.node, served.dispatcher.facts);
  }

  get findings(): WriteFindings {
    const now = this.#served.node.runtime.monotonic();
    const bottlenecks = this.#bottlenecks.found(now);
    const { dispatcher } = this.#served;
    const [script, pause] = [busyScriptOf(dispatcher), dispatcher.pause.description];
    const kind = now - this.#timedOutAt < HOLD_MS ? "timing-out" : "slow";
    return {
      slowWrites: this.#writes.isFound(now) ? kind : undefined,
      bottlenecks: bottlenecks.length > 0 ? bottlenecks : undefined,
      blockedBy: (script ?? pause) && { script, pause },
    };
  }

  /** Returns the bottlenecks of this node and of the connected members, any of which may delay writes. */
  causes() {
    const { ring } = this.#served.node;
    const others = (ring?.peers ?? []).flatMap(({ member, session }) => {
      const bottlenecks = session && ring!.members.of(member).condition?.bottlenecks;
      return bottlenecks ? { name: formatHostPort(member.address), bottlenecks } : [];
    });
    const links = (ring?.members.links.reported ?? []).map(({ member }) => ({
      name: `the link to ${formatHostPort(member.address)}`,
      bottlenecks: ["network"] as const,
    }));
    return causesAmong([{ name: "this node", ...this.findings }, ...others, ...links]);
  }

  tick(): void {
    const { runtime, persisted, ring } = this.#served.node;
    const { strict, statistics } = this.#served.dispatcher;
    const now = runtime.monotonic();
    if (!this.#hasTicked) this.#sampledAt = now;
    const lateMs = this.#hasTicked ? this.#pauses.gapMs - this.#tickMs : 0;
    this.#hasTicked = true;
    // The ticks of a standalone node follow the fake timers of an application's tests.
    if (lateMs > USUAL_LATENESS_MS && runtime.application?.fakeNow() === undefined)
      this.#lateMs += lateMs;
    if (persisted) this.#waits.disk.look(now, persisted.progress);
    else if (!strict && !ring) {
      // Without a disk or other members, a write has ended as soon as it has begun.
      const changes = statistics.counter("changes");
      this.#waits.disk.look(now, { begun: changes, ended: changes });
    }
    if (strict) this.#waits.strict.look(now, strict.group.progress);
    if (now - this.#sampledAt < SAMPLE_MS) return;
    this.#sample(now);
    this.#log();
  }

  #sample(now: number): void {
    const { node, dispatcher } = this.#served;
    const totalBlockedMs = node.persisted?.disk.meter?.blockedMs ?? 0;
    const blockedMs = totalBlockedMs - this.#last.blockedMs;
    const period: Period = {
      now,
      passedMs: now - this.#sampledAt,
      blockedMs,
      lateMs: Math.max(0, this.#lateMs - blockedMs),
      isBusy: dispatcher.strict?.group.isHeldUp === true,
    };
    this.#last.blockedMs = totalBlockedMs;
    this.#sampledAt = now;
    this.#lateMs = 0;
    if (period.lateMs > MAX_PAUSE_MS) {
      this.#writes.ignoreBefore(now - MAX_PAUSE_MS);
      this.#bottlenecks.ignoreBefore(now - MAX_PAUSE_MS);
    }
    this.#bottlenecks.sample(period);
    this.#forgetOutage(now);
    this.#sampleWrites(period);
  }

  /**
   * Forgets the waits for a member or a leader that has returned. Status has reported that absence
   * already. A slow disk or network can cause such outages again and again, and then they count.
   */
  #forgetOutage(now: number): void {
    const { node, dispatcher } = this.#served;
    let reachable = Number(dispatcher.strict?.group.leader !== undefined);
    for (const { member, session } of node.ring?.peers ?? []) {
      if (session !== undefined && !node.ring!.responsiveness.isSilent(member)) reachable++;
    }
    const hasReturned = reachable > this.#last.reachable;
    this.#last.reachable = reachable;
    if (!hasReturned || this.#bottlenecks.found(now).length > 0) return;
    this.#writes.clear();
    this.#writes.ignoreBefore(now);
  }

  #sampleWrites({ now, passedMs, blockedMs, lateMs }: Period): void {
    const { node, dispatcher, ring } = this.#served;
    const [last, waits, group] = [this.#last, this.#waits, dispatcher.strict?.group];
    const [ofDisk, ofStrict] = [waits.disk.sample(), waits.strict.sample()];
    const ofRing = ring && waits.ring.sample(ring);
    const hasEnded = ofDisk.hasEnded || ofStrict.hasEnded || ofRing?.hasEnded === true;
    const heldMs = Math.max(ofDisk.longestMs, node.persisted?.takeLongestWaitMs() ?? 0);
    // No queue measures unread input in a socket, so a stall of the process counts as a delay.
    const stalledMs = hasEnded || last.hadWrites ? lateMs + blockedMs : 0;
    // A script that runs for too long makes the strict databases refuse commands at once.
    const refusedMs = group?.busy === undefined ? 0 : SLOW_WRITE_MS;
    const waitMs = Math.max(
      stalledMs,
      refusedMs,
      heldMs,
      ofStrict.longestMs,
      ofRing?.longestMs ?? 0,
    );
    const isSlow = waitMs >= SLOW_WRITE_MS;
    if (isSlow) this.#writes.delayed(now, waitMs);
    else if (hasEnded && !last.wasSlow) this.#writes.recovered(passedMs);
    const timeouts = (group?.progress.timeouts ?? 0) + (ring?.counter("slotsExpired") ?? 0);
    if (timeouts > last.timeouts) this.#timedOutAt = now;
    this.#last = { ...last, timeouts, hadWrites: hasEnded, wasSlow: isSlow };
  }

  #log(): void {
    const { log } = this.#served.node;
    const script = scriptIn(this.#served.dispatcher.strict?.group.busy?.message);
    if (this.#hasLoggedScript !== (script !== undefined)) logBusyScript(log, script);
    this.#hasLoggedScript = script !== undefined;
    // The script explains why writes are slow.
    if (script !== undefined) return;
    const { slowWrites } = this.findings;
    if (slowWrites === undefined) {
      if (this.#logged !== undefined) log.info("Writes at this node are no longer slow.");
      this.#logged = undefined;
      return;
    }
    const causes = this.causes();
    const names = causes.map(({ bottleneck }) => bottleneck);
    if (this.#logged !== undefined && names.every((name) => this.#logged!.has(name))) return;
    this.#logged = new Set([...(this.#logged ?? []), ...names]);
    const finding =
      slowWrites === "slow" ? "Writes at this node take seconds" : "Writes at this node time out";
    log.warn(
      `${finding}. ${remediesFor(names)}`,
      Object.fromEntries(
        causes.map(({ bottleneck, nodes }) => [bottleneck, nodes.map(({ name }) => name).join()]),
      ),
    );
  }
}
