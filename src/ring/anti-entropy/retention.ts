/**
 * Frees tombstones in the ranges that are never compared, and warns when tombstones pile up.
 *
 * A range with a single replica needs no proof, so its tombstones are freed once they are older than
 * `repairSettleMs`, or after a second if there are many. A cache cannot have a proof. Its tombstones
 * are freed after `repairSettleMs` if all replicas have been connected for that long, and none is
 * owed any writes. If memory is short, it is enough that all replicas have received them.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Range } from "../../cluster/placement/ranges.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { TombstoneReport } from "../../cluster/report/view.ts";
import { nextStamp, observeStamp } from "../../cluster/stamps/stamp-limit.ts";
import { dataLimitBytes } from "../../store/capacity.ts";
import { evictsAnyKey, isFull } from "../../store/fullness.ts";
import { oldestOf } from "../catch-up/oldest.ts";
import { Deliveries, type DeliveriesParts } from "./deliveries.ts";
import { MemoryTrend } from "./memory-trend.ts";
import type { TableRecords } from "./table-records.ts";

export interface RetentionParts extends DeliveriesParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly log: Logger;
}

/** The interval between two checks, as a share of `repairSettleMs`. */
const CHECK_SHARE = 1 / 60;
/** The number of tombstones at which the first warning is logged: about 5 MB. */
const FIRST_WARNING = 100_000;

/** The age at which a sole replica frees tombstones early, in ms. */
const EARLY_MS = 1000;
/** It does so if there are this many, and at least one for this many keys. */
const EARLY_TOMBSTONES = 1000;
const EARLY_KEYS_PER_TOMBSTONE = 16;
/** Each early walk through the table is followed by a pause of a millisecond for this many keys. */
const EARLY_KEYS_PER_MS = 1000;
/** The share of its memory limit from which a cache frees element tombstones early. */
const PRESSURE_SHARE = 0.5;
/** The share from which a cache that may refuse writes frees them however few they are. */
const NEARLY_FULL_SHARE = 0.9;

export class Retention {
  readonly #parts: RetentionParts;
  readonly #deliveries: Deliveries | undefined;
  readonly #trend = new MemoryTrend();
  #ranges: readonly Range[] = [];
  #records: TableRecords | undefined;
  /** The time before which nothing is freed early. */
  #earlyAt = 0;
  #isFreeing = false;
  #checkedAt = 0;
  /** The lowest horizon, and since when it has not moved although there were tombstones. */
  #lowest = 0n;
  #stalledAt: number | undefined;
  #warnsAt = FIRST_WARNING;

  constructor(parts: RetentionParts) {
    this.#parts = parts;
    if (parts.settings.get("cache")) {
      // The files do not record what an earlier process has evicted.
      parts.store.kernel.assumeEvictions();
      this.#deliveries = new Deliveries(parts, () => this.#noteDelivered());
    }
  }

  setRanges(ranges: readonly Range[], records: TableRecords): void {
    const { store, settings } = this.#parts;
    this.#ranges = ranges;
    this.#records = records;
    // After a membership change, writes from the former owners may still arrive.
    if (this.#checkedAt !== 0 && !records.isCache) {
      this.#earlyAt = store.now + settings.get("repairSettleMs");
    }
  }

  tick(): void {
    const { store, settings, ring } = this.#parts;
    const records = this.#records;
    if (records === undefined || ring.isFenced) return;
    if (records.isCache) {
      this.#advanceStamps();
      this.#deliveries?.tick();
    } else if (store.ordersWrites) this.#noteSoleRanges();
    if (Math.abs(store.now - this.#checkedAt) < settings.get("repairSettleMs") * CHECK_SHARE)
      return;
    this.#checkedAt = store.now;
    this.#noteDelivered();
    this.#free(records);
    this.#watch(records);
  }

  stop(): void {
    this.#deliveries?.stop();
  }

  report(): TombstoneReport {
    const { store, settings } = this.#parts;
    // A healthy range moves its horizon once per `repairSettleMs`, in the next comparison.
    const usualMs = 2 * (settings.get("repairSettleMs") + settings.get("repairIntervalMs"));
    const overdueMs = Math.max(0, store.now - (this.#stalledAt ?? store.now) - usualMs);
    const waitingFor = this.#absent();
    const fullInMs = waitingFor.length === 0 ? undefined : this.#trend.msUntil(this.#limitBytes);
    return { ...this.#counts(), overdueMs, waitingFor, fullInMs };
  }

  get #limitBytes(): number {
    return dataLimitBytes(this.#parts.settings, this.#parts.store.sharedLimitBytes);
  }

  #absent(): Member[] {
    const { ring, peers } = this.#parts;
    return [...new Set(this.#ranges.flatMap(({ members }) => members))].filter((member) => {
      const peer = peers.of(member.index);
      return member !== ring.topology.self && (peer?.session === undefined || peer.state?.fenced);
    });
  }

  #counts(): Pick<TombstoneReport, "keys" | "elements"> {
    const { store } = this.#parts;
    const keys = store.databases.reduce(
      (sum, { index }) => sum + store.kernel.tombstoneCount(index),
      0,
    );
    return { keys, elements: store.counter("removedElements") };
  }

  get #isNearlyFull(): boolean {
    const { store, catchingUp } = this.#parts;
    if (evictsAnyKey(store)) return false;
    if (catchingUp.lacksStorage()) return true;
    return store.counter("usedBytes") >= this.#limitBytes * NEARLY_FULL_SHARE || isFull(store);
  }

  /** Expiries are confirmed by later stamps, which a cache that refuses all writes does not mint. */
  #advanceStamps(): void {
    const { store, ring } = this.#parts;
    if (store.now < Number(store.newestStamp >> 16n) + EARLY_MS || !this.#isNearlyFull) return;
    const { keys, elements } = this.#counts();
    if (keys + elements === 0 || ring.refusal !== undefined) return;
    observeStamp(store, nextStamp(store, store.now));
  }

  /** A range with a single replica has no deliveries to wait for. */
  #noteSoleRanges(): void {
    const { store } = this.#parts;
    for (const { number, members } of this.#ranges) {
      if (members.length === 1) store.kernel.noteDelivered(number, store.newestStamp);
    }
  }

  /**
   * Lets the kernel of a cache free the delivered tombstones of keys at the memory limit. Those of
   * elements take a walk through the table, which must begin before that.
   */
  #noteDelivered(): void {
    const { store } = this.#parts;
    const [records, deliveries] = [this.#records, this.#deliveries];
    if (!records?.isCache || deliveries === undefined) return;
    const stamps = new Map<number, bigint>();
    for (const { number, members } of this.#ranges) {
      const removals = deliveries.stampOf(members, "removals");
      store.kernel.noteDelivered(number, deliveries.stampOf(members, "all"));
      store.kernel.noteRemovalsDelivered(number, removals);
      stamps.set(number, removals);
    }
    const elements = store.counter("removedElements");
    const isUrgent = elements > 0 && this.#isNearlyFull;
    if (!isUrgent && store.counter("usedBytes") < this.#limitBytes * PRESSURE_SHARE) return;
    if (this.#isWorthFreeingEarly(elements, isUrgent)) this.#follow(records, stamps);
  }

  #free(records: TableRecords): void {
    const { store, settings } = this.#parts;
    const { stepMs } = records;
    // Replicas of a cache choose the same horizons, so that they differ only briefly.
    const settledAt = Math.floor((store.now - settings.get("repairSettleMs")) / stepMs) * stepMs;
    const horizon = BigInt(Math.max(0, settledAt)) << 16n;
    const due = this.#ranges.filter((range) => this.#needsNoProof(range, horizon));
    if (due.length === 0 || !records.hasDead) return;
    const { keys, elements } = this.#counts();
    const isEarly =
      due.every(({ members }) => members.length === 1) &&
      this.#isWorthFreeingEarly(keys + elements);
    const early = BigInt(Math.floor(store.now - EARLY_MS)) << 16n;
    const until = isEarly && early > horizon ? early : horizon;
    this.#follow(records, new Map(due.map(({ number }) => [number, until])));
  }

  #follow(records: TableRecords, horizons: ReadonlyMap<number, bigint>): void {
    this.#isFreeing = true;
    records
      .follow(horizons)
      .catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
      })
      .finally(() => {
        this.#isFreeing = false;
      });
  }

  /** Returns true if a walk through the table frees enough for its cost, and delays the next one. */
  #isWorthFreeingEarly(tombstones: number, isUrgent = false): boolean {
    const { store } = this.#parts;
    if (this.#isFreeing || store.now < this.#earlyAt || !store.ordersWrites) return false;
    const live = store.databases.reduce((sum, { size }) => sum + size, 0);
    const enough = Math.max(EARLY_TOMBSTONES, live / EARLY_KEYS_PER_TOMBSTONE);
    if (tombstones < enough && !isUrgent) return false;
    this.#earlyAt = store.now + (live + this.#counts().keys) / EARLY_KEYS_PER_MS;
    return true;
  }

  #needsNoProof({ members }: Range, horizon: bigint): boolean {
    if (members.length === 1) return true;
    const { ring, peers, runtime, settings, store, catchingUp, isOwed } = this.#parts;
    if (this.#deliveries === undefined || catchingUp.isBehind) return false;
    const delivered = this.#deliveries.stampOf(members, "removals");
    if (delivered < horizon && delivered < store.newestStamp) return false;
    return members.every((member) => {
      if (member === ring.topology.self) return true;
      const peer = peers.of(member.index);
      if (peer?.session === undefined || peer.state?.fenced !== false) return false;
      const connectedMs = runtime.monotonic() - peer.session.openedAt;
      return connectedMs >= settings.get("repairSettleMs") && !isOwed(member);
    });
  }

  #watch(records: TableRecords): void {
    const { runtime, store, log } = this.#parts;
    const horizons = this.#ranges.map(({ number }) => records.horizon(number));
    const lowest = horizons.reduce((one, other) => oldestOf(one, other)!, horizons[0] ?? 0n);
    const { keys, elements } = this.#counts();
    const count = keys + elements;
    if (count === 0 || this.#absent().length === 0) this.#trend.clear();
    this.#trend.add({
      at: runtime.monotonic(),
      bytes: store.counter("usedBytes"),
      tombstones: count,
    });
    if (count === 0 || lowest !== this.#lowest) {
      this.#stalledAt = undefined;
      this.#warnsAt = FIRST_WARNING;
    }
    this.#lowest = lowest;
    if (count !== 0) this.#stalledAt ??= store.now;
    if (count < this.#warnsAt) return;
    const { overdueMs, waitingFor } = this.report();
    if (overdueMs === 0) return;
    this.#warnsAt = 2 * count;
    log.warn(
      "Tombstones of deleted keys or elements are piling up, because not all replicas are known to have them. They count toward the memory limit, at which writes that add data are refused. Bring the missing members back, or remove them with `ringlet member remove`. If none is missing, run `ringlet repair`.",
      { tombstones: count, waitingFor: waitingFor.map(memberName).join(", ") },
    );
  }
}
