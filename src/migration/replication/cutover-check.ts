// Compares the target of a migration with its source, while pausing the source only briefly.
//
// All keys are compared while the source still takes writes. The keys that did not match, and those
// that have been written since the comparison began, are *open*. They are compared again, in the end
// with a paused source (cutover/final-comparison.ts). The check does not depend on how the copy is made.

import { UnsafeCutover } from "../../backup/migration-errors.ts";
import type { Marker } from "../../backup/migration-marker.ts";
import type { Progress } from "../../backup/progress.ts";
import type { HostPort } from "../../base/host-port.ts";
import { clockDifference, isDamage } from "../../digest/difference-rules.ts";
import { Verification } from "../../digest/verification.ts";
import { words } from "../../native-snapshot/commands/command-words.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { performance } from "../../runtime/node/real-time.ts";
import { compareSides } from "../compare/comparison.ts";
import { CHANGING, mismatchOf, verdictOf } from "../compare/key-state.ts";
import { clockErrorOf, clocksOf, readBoth, type Sides } from "../compare/read-both.ts";
import { isMarker } from "../compare/running-migration.ts";
import { CompareError, type Server } from "../compare/server.ts";
import { copyFields } from "./cutover/copy-key.ts";
import {
  type Depth,
  FinalComparison,
  isUnreplicated,
  MAX_PAUSE_MS,
  pauseTooLong,
  selectBoth,
} from "./cutover/final-comparison.ts";
import { LargeKeyChecks } from "./cutover/large-key-checks.ts";
import { findLarge } from "./cutover/large-keys.ts";
import { OpenKeys } from "./cutover/open-keys.ts";
import { CutoverOutcome } from "./cutover/outcome.ts";
import type { WriteListener } from "./cutover/written-keys.ts";
import type { DeferredExpiry } from "./deferred-expiry.ts";

/**
 * Connects to the source and the target, and adds the connections to `opened`. For a Redis Cluster,
 * `primary` has the addresses of a running primary, because the node given with --from may have
 * failed. Rejects with CompareError.
 */
export type OpenSides = (opened: Server[], primary?: readonly HostPort[]) => Promise<Sides>;

export interface CutoverParts {
  readonly openSides: OpenSides;
  readonly progress: Progress;
  /** Set if the target stores postponed expiry times until the cut-over. See deferred-expiry.ts. */
  readonly shift?: DeferredExpiry;
  /** The default is "complete". */
  readonly depth?: Depth;
  /** Undefined for a target that does not refuse the writes of other clients. */
  readonly lease?: { readonly isUnbroken: boolean } | undefined;
}

/** More open keys than this are compared again before the pause, as long as their number falls. */
const FEW_KEYS = 2000;
/** The search for large busy keys is repeated, because others become busy meanwhile. */
const LARGE_KEY_ROUNDS = 3;
/** The errors of a server on which the migration's user cannot read keys. */
const FORBIDDEN = /: (NOPERM|ERR unknown command)/;

export const depthOf = (request: Marker["request"]): Depth =>
  request === "full" || request === "short" ? request : "complete";

/** The caller must report every key that it changes on the target from now on. */
export class CutoverCheck implements WriteListener {
  /** True when finish() may be called. */
  isReady = false;
  readonly #parts: CutoverParts;
  readonly #opened: Server[] = [];
  readonly #outcome = new CutoverOutcome();
  readonly #large = new LargeKeyChecks();
  readonly #preparing: Promise<void>;
  /** The databases that may have keys. */
  readonly #databases = new Set<number>();
  #sides!: Sides;
  #open = new OpenKeys();
  #isAllStale = false;
  #isClosed = false;

  /** Starts to compare. No command may be in flight to the target. */
  constructor(parts: CutoverParts) {
    this.#parts = parts;
    this.#preparing = this.#reading(() => this.#prepare());
    void this.#preparing
      .catch(() => {})
      .then(() => {
        this.isReady = true;
        if (this.#isClosed) this.close();
      });
  }

  /** Sentences for the summary of the cut-over, without the last full stop. */
  get outcome(): string {
    return this.#outcome.text;
  }

  /** True if the source can be read, and the target's clock would not delete hash fields early. */
  get canRepairFields(): boolean {
    const { obstacle, clocks } = this.#outcome;
    return this.#sides !== undefined && obstacle === undefined && (clocks?.leadMs ?? 0) <= 0;
  }

  noteKey(database: number, key: Uint8Array, name?: string, command?: Command): void {
    this.#large.noteWrite(database, key, name, command);
    this.#databases.add(database);
    this.#open.open(database, key, "busy");
  }

  noteDatabase(database?: number): void {
    this.#large.noteDatabase(database);
    if (database === undefined) this.#isAllStale = true;
    else {
      this.#databases.add(database);
      this.#open.staleDatabases.add(database);
    }
  }

  /** Throws UnsafeCutover if the large keys would prolong the pause too much, with `otherMs` of copying. */
  requireShortPause(depth: Depth, otherMs = 0): void {
    const { costs } = this.#large;
    const ms = costs.reduce((sum, { costMs }) => sum + costMs, otherMs);
    if (depth !== "complete" || costs.length === 0 || ms <= MAX_PAUSE_MS) return;
    throw pauseTooLong(
      `the source was not paused: a complete verification would pause it for about ${Math.ceil(ms / 1000)} s`,
      costs,
    );
  }

  /**
   * Compares the open keys, and repairs a few that differ. The target must have all writes of the
   * paused source. `pausedAt` is from performance.now(). Rejects with UnsafeCutover.
   */
  async finish(depth: Depth = "complete", pausedAt = performance.now()): Promise<void> {
    await this.#preparing;
    if (this.#sides === undefined) return;
    await this.#repairFields().catch((error: unknown) => {
      throw error instanceof CompareError ? notCompared(error.message) : error;
    });
    const open = this.#open;
    if (this.#isAllStale) for (const database of this.#databases) open.staleDatabases.add(database);
    const comparison = new FinalComparison(this.#sides, this.#outcome, {
      depth,
      pausedAt,
      large: this.#large,
      isExclusive: this.#parts.lease?.isUnbroken === true,
      shift: this.#parts.shift,
      mayHaveEvicted: this.#sides[1].servers.some(mayHaveEvicted),
      reasonOf: (database, key) => open.reasonOf(database, key),
    });
    await this.#reading(async () => {
      for await (const [database, keys] of this.#lastBatches()) {
        await comparison.compare(database, keys);
        if (comparison.hasTooMany) break;
      }
    });
    await comparison
      .repair()
      .finally(() => this.#requireNoEvictions())
      .catch((error: unknown) => {
        throw error instanceof CompareError ? notCompared(error.message) : error;
      });
  }

  /** Compares the expiry of a sample of keys, after the cut-over has restored it. */
  async checkRestoredExpiry(): Promise<void> {
    if (this.#outcome.obstacle !== undefined) return;
    const verification = new Verification();
    await this.#reading(async () => {
      const sides = this.#sides;
      for (const database of this.#databases) {
        await selectBoth(sides, database);
        const { value: keys = [] } = await sides[0].scan().next();
        const [ofSource, ofTarget] = await Promise.all(
          sides.map((side) => side.readExpiries(keys)),
        );
        for (const [at, a] of ofSource!.entries()) {
          const [key, b] = [keys[at]!, ofTarget![at]];
          const mismatch = a && b && mismatchOf(a, b, 0);
          const verdict =
            mismatch && verdictOf({ key, a, b, clocks: clocksOf(sides) }, mismatch, "none");
          if (verdict && isDamage(verdict)) verification.differs(database, key, "different");
        }
      }
    });
    if (!verification.hasFailed) return;
    throw new UnsafeCutover(
      `the restored expiry times do not equal those of the source: ${verification.differences}`,
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const server of this.#opened) server.close("the cut-over has ended");
  }

  /** Runs `work`. A missing permission leaves keys unverified, and other errors are failures. */
  async #reading(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof CompareError)) throw error;
      this.#noteProblem(error.message);
    }
  }

  #noteProblem(problem: string): void {
    if (!FORBIDDEN.test(problem)) throw notCompared(problem);
    this.#outcome.obstacle ??= problem;
  }

  async #prepare(): Promise<void> {
    this.#sides = await this.#parts.openSides(this.#opened);
    if (this.#isClosed) return;
    this.#sides[1].isShifted = this.#parts.shift !== undefined;
    this.#noteClocks();
    await this.#compareAll();
    for (let before = Number.POSITIVE_INFINITY; ;) {
      const { size } = this.#open;
      if (size <= FEW_KEYS || size >= 0.9 * before) break;
      before = size;
      await this.#compareOpen();
    }
    await this.#examineLargeStreams();
    if (this.#parts.depth === "short") return;
    for (let round = 0; round < LARGE_KEY_ROUNDS && (await this.#prepareLargeKeys()); round++);
  }

  /** Resolves to true if it has found a large busy key that was not prepared yet. */
  async #prepareLargeKeys(): Promise<boolean> {
    let hasFound = false;
    for (const [database, busy] of [...this.#open.batches("busy")]) {
      await selectBoth(this.#sides, database);
      const keys = busy.filter((key) => !this.#large.isMeasured(database, key));
      const isLarge = await findLarge(this.#sides[0], keys);
      for (const key of keys.filter((_, at) => isLarge[at])) {
        await this.#large.prepare(this.#sides, database, key);
        hasFound = true;
      }
    }
    return hasFound;
  }

  #noteClocks(): void {
    const clocks = clocksOf(this.#sides);
    const names = ["the source", "the target"] as const;
    const difference = clockDifference(clocks, names, clockErrorOf(this.#sides));
    if (difference === undefined) return;
    this.#parts.progress.note(`cut-over: ${difference}`);
    this.#outcome.clocks = { difference, leadMs: clocks.copy - clocks.original };
  }

  async #compareAll(): Promise<void> {
    const [source, target] = this.#sides;
    const { progress } = this.#parts;
    const options = { toleranceMs: 0, isKeysOnly: true, progress, isWatched: true };
    await compareSides(source, target, this.#open, { ...options, migrationTarget: target });
    for (const database of this.#open.databases) this.#databases.add(database);
    for (const problem of this.#open.problems) this.#noteProblem(problem);
  }

  async #compareOpen(): Promise<void> {
    const earlier = this.#open;
    // A write that is in flight now is applied before the keys are read, or causes a mismatch.
    const open = new OpenKeys();
    this.#open = open;
    for (const database of earlier.staleDatabases) open.staleDatabases.add(database);
    for (const [database, keys] of earlier.batches()) {
      await selectBoth(this.#sides, database);
      for (const { key, a, b } of await readBoth(this.#sides, keys, { needsTypes: false })) {
        const mismatch = mismatchOf(a, b, 0);
        if (mismatch === undefined) continue;
        open.add(
          "key",
          database,
          key,
          earlier.reasonOf(database, key) === "busy" ? CHANGING : mismatch,
        );
      }
    }
  }

  /** Copies the hash fields again that the target may have expired before a write to them. */
  async #repairFields(): Promise<void> {
    const { shift } = this.#parts;
    await shift?.largeHashes.repair(async (database, key, fields) => {
      await selectBoth(this.#sides, database);
      this.noteKey(database, key, "hdel", words(["HDEL", key, ...fields]));
      await copyFields(this.#sides, key, fields, (name, one) => shift.defer(name, one, database));
    });
  }

  /** Finds the large streams whose difference is harmless, because the pause has no time for that. */
  async #examineLargeStreams(): Promise<void> {
    const [source] = this.#sides;
    for (const [database, keys] of this.#open.batches("differs")) {
      await selectBoth(this.#sides, database);
      const isLarge = await Promise.all(this.#sides.map((side) => findLarge(side, keys)));
      for (const key of keys.filter((_, at) => isLarge.some((onSide) => onSide[at]))) {
        const [state] = await source.read([key], { needsTypes: true, isOutline: true });
        if (state!.type !== "stream" || !(await isUnreplicated(this.#sides, key))) continue;
        this.#open.open(database, key, "unreplicated");
      }
    }
  }

  /** Yields the open keys and all keys of the stale databases, after it has selected their database. */
  async *#lastBatches(): AsyncGenerator<readonly [database: number, keys: Uint8Array[]]> {
    for (const [database, keys] of this.#open.batches()) {
      await selectBoth(this.#sides, database);
      yield [database, keys];
    }
    for (const database of this.#open.staleDatabases) {
      await selectBoth(this.#sides, database);
      const known = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
      const isNew = (key: Uint8Array) => !isMarker(database, key) && known.add(database, key);
      for (const side of this.#sides) {
        for await (const keys of side.scan()) yield [database, keys.filter(isNew)];
      }
    }
  }

  /** An evicted key may have been verified already, and a repair can cause further evictions. */
  async #requireNoEvictions(): Promise<void> {
    for (const server of this.#sides[1].servers) {
      const [before, now] = [server.info, await server.readInfo("stats")];
      const evicted = Number(now.get("evicted_keys")) - Number(before.get("evicted_keys"));
      if (!(evicted > 0)) continue;
      throw new UnsafeCutover(
        `the target at ${server.at} reached its memory limit and evicted ${evicted} keys. The source has all its data. Give the target a higher maxmemory, and restart the migration with --replace`,
      );
    }
  }
}

const notCompared = (problem: string) =>
  new UnsafeCutover(`the keys were not compared: ${problem}`);

/** A member of a cluster counts only its own evictions. */
const mayHaveEvicted = ({ info }: Server): boolean =>
  /^(allkeys|volatile)-/.test(info.get("maxmemory_policy") ?? "") &&
  (info.get("ring_enabled") === "1" || info.get("evicted_keys") !== "0");
