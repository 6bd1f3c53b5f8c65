/** Finds the resources of this node that are slow, from the syncs, ticks and pings that happen anyway. */
import { BOTTLENECKS, type Bottleneck } from "../../base/bottlenecks.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { NodeFacts } from "../../server/session-command.ts";
import { LastingDelay } from "./lasting-delay.ts";

/** A bottleneck is found sooner than slow writes, and ends later, so that these have their cause. */
const FOUND_AFTER_MS = 3000;
const RECOVERY_MS = 20_000;

/** The delays that count, in ms. A write can need two syncs, several turns and two round trips. */
const SLOW_MS = { sync: 400, blockedWrites: 100, lateTicks: 100, roundTrip: 300 } as const;

/** A late process lacks memory at this rate of reads from swap, or this share of its heap limit. */
const PAGE_FAULTS_PER_SECOND = 50;
const FULL_HEAP_SHARE = 0.9;

/** The time since the previous sample. All durations are in ms. */
export interface Period {
  readonly now: number;
  readonly passedMs: number;
  /** The time for which writes to the disk have blocked the process. */
  readonly blockedMs: number;
  /** The further time by which the ticks were late. */
  readonly lateMs: number;
  /** True if a script or a long command holds up the Raft log. */
  readonly isBusy: boolean;
}

export class BottleneckWatch {
  readonly #node: RingletNode;
  readonly #facts: Pick<NodeFacts, "majorPageFaults">;
  readonly #delays = Object.fromEntries(
    BOTTLENECKS.map((name) => [name, new LastingDelay(FOUND_AFTER_MS, RECOVERY_MS)]),
  ) as Record<Bottleneck, LastingDelay>;
  #pageFaults: { readonly count: number; readonly at: number } | undefined;

  constructor(node: RingletNode, facts: Pick<NodeFacts, "majorPageFaults">) {
    this.#node = node;
    this.#facts = facts;
  }

  found(now: number): Bottleneck[] {
    return BOTTLENECKS.filter((name) => this.#delays[name].isFound(now));
  }

  ignoreBefore(time: number): void {
    for (const name of BOTTLENECKS) this.#delays[name].ignoreBefore(time);
  }

  sample(period: Period): void {
    this.#sampleDisk(period);
    this.#sampleProcess(period);
    this.#sampleLinks(period);
  }

  #sampleDisk({ now, passedMs, blockedMs, lateMs }: Period): void {
    const meter = this.#node.persisted?.disk.meter;
    if (meter === undefined) return;
    const { disk } = this.#delays;
    const endedMs = meter.takeLongestMs();
    // A late process also learns late that a sync has ended.
    const syncMs = Math.max(endedMs ?? 0, meter.pendingMs) - lateMs;
    if (syncMs >= SLOW_MS.sync) disk.delayed(now, syncMs);
    else if (blockedMs >= Math.max(SLOW_MS.blockedWrites, passedMs / 2))
      disk.delayed(now, blockedMs);
    else if (endedMs !== undefined) disk.recovered(passedMs);
  }

  #sampleProcess({ now, passedMs, lateMs, isBusy }: Period): void {
    const isLate = lateMs >= SLOW_MS.lateTicks;
    const late = isLate && this.#lacksMemory(now) ? "memory" : "processor";
    for (const name of ["memory", "processor"] as const) {
      if (isBusy && name === "processor") this.#delays[name].delayed(now, passedMs);
      else if (isLate && name === late) this.#delays[name].delayed(now, lateMs);
      else this.#delays[name].recovered(passedMs);
    }
  }

  #lacksMemory(now: number): boolean {
    const count = this.#facts.majorPageFaults?.() ?? 0;
    const before = this.#pageFaults ?? { count, at: 0 };
    this.#pageFaults = { count, at: now };
    if (count - before.count > ((now - before.at) / 1000) * PAGE_FAULTS_PER_SECOND) return true;
    const heap = this.#node.runtime.heap?.();
    return heap !== undefined && heap.usedBytes > FULL_HEAP_SHARE * heap.limitBytes;
  }

  /** Only a member with mostly slow links names itself, so one slow member is not blamed on all. */
  #sampleLinks({ now, passedMs, lateMs }: Period): void {
    const { ring } = this.#node;
    if (ring === undefined) return;
    let [links, slow] = [0, 0];
    for (const { member, session } of ring.peers) {
      if (session === undefined) continue;
      links++;
      const delayMs = ring.responsiveness.isSilent(member) ? 0 : (session.delayMs ?? 0);
      if (delayMs - lateMs >= SLOW_MS.roundTrip) slow++;
    }
    if (2 * slow > links) this.#delays.network.delayed(now, passedMs);
    else if (links > 0) this.#delays.network.recovered(passedMs);
  }
}
