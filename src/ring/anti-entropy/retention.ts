/**
 * Frees tombstones in the ranges that are never compared, and warns when tombstones pile up.
 *
 * A range with a single replica needs no proof, so its tombstones are freed once they are older than
 * `repairSettleMs`, or after a second if there are many. A cache cannot have a proof. Its element
 * tombstones are freed after `repairSettleMs` if all replicas have been connected for that long, and
 * none is owed any writes.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { oldestOf } from "../catch-up/oldest.ts";
import type { Peers } from "../peers/peers.ts";
import { memberName } from "../placement/member.ts";
import type { Range } from "../placement/ranges.ts";
import type { Member } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import type { TableRecords } from "./table-records.ts";

export interface RetentionParts {
  readonly ring: Pick<RingPort, "topology" | "isFenced">;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly peers: Peers;
  /** Returns true while this node is copying writes that it has missed. */
  isBehind(): boolean;
  /** Returns true if a member has missed writes of this node that it has not received yet. */
  isOwed(member: Member): boolean;
}

/** The tombstones of this node. */
export interface TombstoneReport {
  readonly keys: number;
  readonly elements: number;
  /** How long freeing has been overdue in the slowest range, in ms. 0 if it is on schedule. */
  readonly overdueMs: number;
  /** The replicas that are down or fenced, and therefore prevent freeing. */
  readonly waitingFor: readonly Member[];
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

export class Retention {
  readonly #parts: RetentionParts;
  #ranges: readonly Range[] | undefined;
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
  }

  tick(ranges: readonly Range[], records: TableRecords): void {
    const { store, settings, ring } = this.#parts;
    const settleMs = settings.get("repairSettleMs");
    if (Math.abs(store.now - this.#checkedAt) < settleMs * CHECK_SHARE || ring.isFenced) return;
    this.#checkedAt = store.now;
    this.#free(ranges, records);
    this.#watch(ranges, records);
  }

  report(ranges: readonly Range[]): TombstoneReport {
    const { ring, peers, store, settings } = this.#parts;
    // A healthy range moves its horizon once per `repairSettleMs`, in the next comparison.
    const usualMs = 2 * (settings.get("repairSettleMs") + settings.get("repairIntervalMs"));
    const overdueMs = Math.max(0, store.now - (this.#stalledAt ?? store.now) - usualMs);
    const waitingFor = [...new Set(ranges.flatMap(({ members }) => members))].filter((member) => {
      const peer = peers.of(member.index);
      return member !== ring.topology.self && (peer?.session === undefined || peer.state?.fenced);
    });
    return { ...this.#counts(), overdueMs, waitingFor };
  }

  #counts(): Pick<TombstoneReport, "keys" | "elements"> {
    const { store } = this.#parts;
    const keys = store.databases.reduce(
      (sum, { index }) => sum + store.kernel.tombstoneCount(index),
      0,
    );
    return { keys, elements: store.counter("removedElements") };
  }

  #free(ranges: readonly Range[], records: TableRecords): void {
    const { store, settings } = this.#parts;
    const { stepMs } = records;
    // Replicas of a cache choose the same horizons, so that they differ only briefly.
    const settledAt = Math.floor((store.now - settings.get("repairSettleMs")) / stepMs) * stepMs;
    const horizon = BigInt(Math.max(0, settledAt)) << 16n;
    // After a membership change, writes from the former owners may still arrive.
    if (ranges !== (this.#ranges ?? ranges))
      this.#earlyAt = store.now + settings.get("repairSettleMs");
    this.#ranges = ranges;
    const due = ranges.filter((range) => this.#needsNoProof(range));
    if (due.length === 0 || !records.hasDead) return;
    const isEarly = due.every(({ members }) => members.length === 1) && this.#isWorthFreeingEarly();
    const early = BigInt(Math.floor(store.now - EARLY_MS)) << 16n;
    const until = isEarly && early > horizon ? early : horizon;
    this.#isFreeing = true;
    records
      .follow(new Map(due.map(({ number }) => [number, until])))
      .catch((error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
      })
      .finally(() => {
        this.#isFreeing = false;
      });
  }

  /** Returns true if a walk through the table frees enough for its cost, and delays the next one. */
  #isWorthFreeingEarly(): boolean {
    const { store } = this.#parts;
    if (this.#isFreeing || store.now < this.#earlyAt || !store.ordersWrites) return false;
    const { keys, elements } = this.#counts();
    const live = store.databases.reduce((sum, { size }) => sum + size, 0);
    if (keys + elements < Math.max(EARLY_TOMBSTONES, live / EARLY_KEYS_PER_TOMBSTONE)) return false;
    this.#earlyAt = store.now + (live + keys) / EARLY_KEYS_PER_MS;
    return true;
  }

  #needsNoProof({ members }: Range): boolean {
    if (members.length === 1) return true;
    const { ring, peers, runtime, settings, isBehind, isOwed } = this.#parts;
    if (!settings.get("cache") || isBehind()) return false;
    return members.every((member) => {
      if (member === ring.topology.self) return true;
      const peer = peers.of(member.index);
      if (peer?.session === undefined || peer.state?.fenced !== false) return false;
      const connectedMs = runtime.monotonic() - peer.session.openedAt;
      return connectedMs >= settings.get("repairSettleMs") && !isOwed(member);
    });
  }

  #watch(ranges: readonly Range[], records: TableRecords): void {
    const { store, settings, log } = this.#parts;
    const horizons = ranges.map(({ number }) => records.horizon(number));
    const lowest = horizons.reduce((one, other) => oldestOf(one, other)!, horizons[0] ?? 0n);
    const { keys, elements } = this.#counts();
    // A cache leaves the tombstones of keys to eviction, so they are never overdue.
    const count = elements + (settings.get("cache") ? 0 : keys);
    if (count === 0 || lowest !== this.#lowest) {
      this.#stalledAt = undefined;
      this.#warnsAt = FIRST_WARNING;
    }
    this.#lowest = lowest;
    if (count !== 0) this.#stalledAt ??= store.now;
    if (count < this.#warnsAt) return;
    const { overdueMs, waitingFor } = this.report(ranges);
    if (overdueMs === 0) return;
    this.#warnsAt = 2 * count;
    log.warn(
      "Tombstones of deleted keys or elements are piling up, because not all replicas are known to have them. They count toward the memory limit, at which writes that add data are refused. Bring the missing members back, or remove them with `ringlet member remove`. If none is missing, run `ringlet repair`.",
      { tombstones: count, waitingFor: waitingFor.map(memberName).join(", ") },
    );
  }
}
