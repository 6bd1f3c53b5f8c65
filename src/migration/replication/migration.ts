// Runs a live migration from a server or a Redis Cluster, from the first checks to the cut-over. The
// target has a marker key (backup/migration-marker.ts) until the cut-over has succeeded.

import { randomUUID } from "node:crypto";
import { CrossSlot } from "../../backup/cross-slot.ts";
import {
  MigrationError,
  reasonOf,
  SourceError,
  targetNotEmpty,
  UnknownOutcome,
  UnsafeCutover,
} from "../../backup/migration-errors.ts";
import {
  awaitWritable,
  completeMarker,
  discardCopy,
  MARKER_KEY,
  type Marker,
  markerLost,
  readMarker,
  removeMarker,
  removeMovedMarker,
  requireNotRunning,
  USERS_NOTE,
  writeMarker,
} from "../../backup/migration-marker.ts";
import type { Progress } from "../../backup/progress.ts";
import { ringDatabasesOf } from "../../backup/rdb/fit-memory.ts";
import type { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { countKeys, hasData } from "../../backup/rdb/node-data.ts";
import { readOwners } from "../../backup/rdb/owners.ts";
import { RingletError } from "../../base/errors.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { Codec } from "../../codec/codec.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { performance, sleep } from "../../runtime/node/real-time.ts";
import { TargetLease } from "../target-lease.ts";
import { ClusterFollower } from "./cluster/cluster-follower.ts";
import { LayoutWatch } from "./cluster/layout-watch.ts";
import type { Depth } from "./cutover/final-comparison.ts";
import { countedKeys } from "./cutover/outcome.ts";
import { noteWrite } from "./cutover/written-keys.ts";
import { CutoverCheck, depthOf, type OpenSides } from "./cutover-check.ts";
import { DeferredExpiry } from "./deferred-expiry.ts";
import { Follower, type Target } from "./follower.ts";
import { type HasRestarted, watchRestarts } from "./restarts.ts";
import { HELLO_CHANNEL, HELLO_SILENCE_MS, SENTINEL_ADVICE } from "./sentinels.ts";
import { type Source, SourceConnection } from "./source-connection.ts";
import { FINAL_PAUSE_HOURS, type Pause, type Position, SourcePause } from "./source-pause.ts";

export interface MigrationParts {
  readonly source: Source;
  readonly codec: Codec;
  readonly progress: Progress;
  /** A connection to the target, for the marker. */
  readonly control: NodeConnection;
  /** Opens another connection to the target. */
  connect(): Promise<NodeConnection>;
  readonly openSides: OpenSides;
}

/** The state of a cut-over in progress. */
interface Cutover {
  /** Undefined for a forced cut-over. */
  readonly pause: Pause | undefined;
  readonly check?: CutoverCheck;
  readonly depth?: Depth;
  readonly startedAt: number;
  /** The position that the target must reach, for each primary. Empty for a forced cut-over. */
  positions: readonly Position[];
  /** The number of writes at the time when the expiry times were restored. */
  writes?: number;
}

/** A cut-over waits until the lag is below this, so that the source is paused only briefly. */
const CUTOVER_LAG_BYTES = 1024 * 1024;
/** A cut-over is cancelled if the target does not catch up with the paused source in this time. */
const CATCH_UP_MS = 20_000;
const RATE_MS = 1000;
/** The keys are counted again after this time, because a replica in a ring may lag. */
const RECOUNT_MS = 1000;
/** The comparison for a cut-over ends if nobody has requested the cut-over for this long. */
const REQUEST_SILENCE_MS = 5000;
const DOUBTED = "fields that may have expired too early during a cancelled cut-over";

export class Migration implements Target {
  readonly isRead = false;
  readonly tickMs = 100;
  crossSlot: CrossSlot | undefined;
  readonly #parts: MigrationParts;
  readonly #id = randomUUID();
  readonly #expiry = new DeferredExpiry();
  readonly #lease: TargetLease;
  #control: NodeConnection;
  /** One of these two is set while the migration runs. */
  #follower: Follower | undefined;
  #cluster: ClusterFollower | undefined;
  #lastMarkerUse: Promise<unknown> = Promise.resolve();
  #cutover: Cutover | undefined;
  /** The comparison for the requested cut-over, and the time of the last request. */
  #check: CutoverCheck | undefined;
  #requestedAt = 0;
  #heartbeats = 0;
  #hasRestarted: HasRestarted = async () => true;
  /** When the target had the whole snapshot, from performance.now(). */
  #loadedAt = 0;
  #rate = { at: performance.now(), writes: 0, perSecond: 0 };
  /** The summary, once the cut-over has succeeded. */
  #summary: string | undefined;
  #isStopped = false;

  constructor(parts: MigrationParts) {
    this.#parts = parts;
    this.#control = parts.control;
    this.#lease = new TargetLease(() => parts.connect());
  }

  /** Resolves to a summary after the cut-over. Rejects with RingletError. */
  run(replaces: boolean): Promise<string> {
    return this.#run(replaces).finally(() => this.#lease.release());
  }

  async #run(replaces: boolean): Promise<string> {
    const { source, codec, progress } = this.#parts;
    const earlier = await this.#checkTarget(replaces);
    const watch = await checkSource(this.#parts);
    if (await readOwners(this.#control)) this.crossSlot = new CrossSlot();
    // The lease follows the checks, so that a wrong address does not stop the writes of a server.
    await this.#lease.start();
    if (!replaces) await this.#requireEmpty(earlier);
    progress.note(USERS_NOTE);
    const link = { source, codec, progress, port: 0, retriesFirstAttempt: false };
    if (watch === undefined) this.#follower = new Follower(link, this);
    else {
      const isCuttingOver = () => this.#cutover !== undefined;
      this.#cluster = new ClusterFollower({ ...this.#parts, isCuttingOver }, watch, this);
    }
    const follower = this.#cluster ?? this.#follower!;
    if (this.#isStopped) follower.stop();
    try {
      await follower.run();
      if (this.#summary !== undefined) return this.#summary;
      throw new MigrationError("MIGRATION_INTERRUPTED", "it was interrupted before the cut-over");
    } catch (error) {
      await this.#cutover?.pause?.cancel();
      const left = await this.#abandon(error, follower.hasWritten, earlier);
      if (!(error instanceof RingletError)) throw error;
      const text = `the migration has stopped: ${reasonOf(error)}. ${left}`;
      throw new MigrationError(error.code, text, { cause: error });
    } finally {
      this.#endCheck();
      this.#control.close();
    }
  }

  /** Interrupts the migration. */
  stop(): void {
    this.#isStopped = true;
    (this.#cluster ?? this.#follower)?.stop();
  }

  /** One follower for each primary of the source. */
  get #followers(): readonly Follower[] {
    return this.#cluster?.followers ?? (this.#follower === undefined ? [] : [this.#follower]);
  }

  get #isCopied(): boolean {
    const followers = this.#followers;
    return followers.length > 0 && followers.every(({ copy }) => copy !== undefined);
  }

  #sum(count: (follower: Follower) => number): number {
    return this.#followers.reduce((sum, follower) => sum + count(follower), 0);
  }

  /** The source, for messages. */
  get #sourceName(): string {
    return `${this.#cluster === undefined ? "" : "the cluster at "}${this.#parts.source.at}`;
  }

  /** Resolves to the marker of an earlier migration, which has no fields if there was none. */
  async #checkTarget(replaces: boolean): Promise<Marker> {
    const node = this.#control;
    // Emptying a Redis server or a proxy's backend could destroy the source itself.
    if ((await node.info("memory")).get("mem_allocator") !== "ringlet") {
      throw new MigrationError(
        "MIGRATION_BAD_TARGET",
        `${node.at} is not a Ringlet node that stores its own data, or does not allow INFO. Give the source with --from, and a standalone node or cluster member with --node`,
      );
    }
    await awaitWritable(node);
    const marker = await requireNotRunning(node);
    if (!replaces) await this.#requireEmpty(marker);
    return marker;
  }

  async #requireEmpty(marker: Marker): Promise<void> {
    const node = this.#control;
    if (await hasData(node)) throw targetNotEmpty(node.at, marker.state !== undefined);
    await node.require("SELECT", 0);
  }

  /** Leaves the target so that nobody takes it for complete. Resolves to what was done. */
  async #abandon(error: unknown, hasWritten: boolean, earlier: Marker): Promise<string> {
    const code = error instanceof RingletError ? error.code : "";
    if (code === "MIGRATION_MARKER_LOST") return "The target is incomplete";
    const again = "The source has all its data. To start again, add --replace";
    try {
      if (this.#control.client.isClosed) this.#control = await this.#parts.connect();
      const node = this.#control;
      if (!hasWritten) {
        await removeMarker(node);
        if (earlier.state !== undefined) await writeMarker(node, earlier);
        return "The target is unchanged";
      }
      if (this.#mayHaveOnlyCopy(error)) {
        await this.#expiry.restore(node, await ringDatabasesOf(node), async () => {});
        await node.require("SELECT", 0);
        const { at: source } = this.#parts.source;
        await removeMarker(node);
        await writeMarker(node, { source, state: "failed", detail: reasonOf(error) });
        return `The target keeps its last copy, which may miss writes. To use it, delete the key ${MARKER_KEY}. To start again, add --replace`;
      }
      await discardCopy(node, this.#parts.source.at, reasonOf(error));
      return `The incomplete copy was deleted, and the key ${MARKER_KEY} on the target records the failure. ${again}`;
    } catch {
      return `The target is incomplete, and could not be emptied: do not use it. ${again}`;
    }
  }

  /** Returns true if the target has had all data, and the source cannot provide a newer copy. */
  #mayHaveOnlyCopy(error: unknown): boolean {
    const followers = this.#followers;
    if (this.#loadedAt === 0 || followers.some(({ content }) => content === "partial"))
      return false;
    return error instanceof RdbError || followers.some(({ link }) => link.lastError !== undefined);
  }

  // ---- Target -----------------------------------------------------------------------------------

  async connect(): Promise<NodeConnection> {
    await this.#cancelCutover(this.#cluster ? "data is copied again" : "the target failed");
    const { outages } = this.#control;
    for (;;) {
      try {
        if (this.#control.client.isClosed) this.#control = await this.#parts.connect();
        // A target without persistence loses the marker when it restarts.
        await writeMarker(this.#control, this.#marker());
        const node = await this.#parts.connect();
        this.#hasRestarted = await watchRestarts(node);
        outages.end();
        return node;
      } catch (cause) {
        if (!this.#isStopped && (await outages.pause(reasonOf(cause)))) continue;
        throw new MigrationError("MIGRATION_TARGET_LOST", reasonOf(cause), { cause });
      }
    }
  }

  resume(): Promise<NodeConnection | undefined> {
    return this.#withMarker(async () => {
      const cutover = this.#cutover;
      if (cutover?.writes !== undefined) {
        // Some expiry times have been restored, so only a forced cut-over can go on.
        if (cutover.pause !== undefined) return undefined;
        delete cutover.writes;
      }
      let node: NodeConnection | undefined;
      while (!this.#isStopped) {
        try {
          node = await this.#parts.connect();
          if (await this.#hasRestarted(node)) break;
          if (this.#control.client.isClosed) this.#control = await this.#parts.connect();
          this.#control.outages.end();
          this.#parts.progress.note("reconnected to the target, which has every write");
          return node;
        } catch (cause) {
          node?.close();
          if (await this.#control.outages.pause(reasonOf(cause))) continue;
          throw new MigrationError("MIGRATION_TARGET_LOST", reasonOf(cause), { cause });
        }
      }
      node?.close();
      return undefined;
    });
  }

  get shift(): Target["shift"] {
    return this.#expiry;
  }

  adjust(name: string, command: Command, database?: number): Command {
    return this.#expiry.defer(name, command, database);
  }

  noteCommand(database: number, name: string, command: Command): void {
    this.#expiry.largeHashes.noteMove(database, name, command);
    if (this.#check !== undefined) noteWrite(this.#check, database, name, command);
  }

  replacing(work: () => Promise<void>, swapped?: number): Promise<void> {
    return this.#withMarker(async () => {
      await this.#readOwnMarker();
      await work();
      // Removing the marker before the swap is not enough, because `cutover` also writes to it.
      if (swapped !== undefined) await removeMovedMarker(this.#control, swapped);
      await writeMarker(this.#control, this.#marker());
    });
  }

  /** Serializes the uses of the marker, which is briefly missing while the target is emptied. */
  #withMarker<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#lastMarkerUse.then(work);
    this.#lastMarkerUse = done.catch(() => {});
    return done;
  }

  async loaded(): Promise<void> {
    this.#expiry.reset();
    this.#endCheck();
    this.#loadedAt = performance.now();
    this.#parts.progress.note(
      `following the source. To switch over, run: ringlet migrate cutover --node ${shellWord(this.#control.at)}`,
    );
  }

  async tick(node: NodeConnection): Promise<boolean> {
    const { request, refusal } = await this.#withMarker(() => this.#readOwnMarker());
    if (request) await writeMarker(this.#control, { request: "" });
    if (request || this.#cutover !== undefined) this.#requestedAt = performance.now();
    else if (performance.now() - this.#requestedAt > REQUEST_SILENCE_MS) this.#endCheck();
    try {
      // A request that crossed a refusal is void, because its sender has given up.
      if ((request && !refusal) || this.#cutover !== undefined) {
        const cutOver = async () => {
          if (this.#cutover === undefined) await this.#startCutover(request);
          return this.#cutover !== undefined && this.#advanceCutover(this.#cutover, node);
        };
        if (await (this.#cluster?.whileHeld(cutOver) ?? cutOver())) return true;
      } else if (this.#expiry.largeHashes.isDeferringAgain) {
        const deferAgain = async () => {
          if (this.#isCopied) await this.#expiry.largeHashes.advance(this.#control);
          return false;
        };
        await (this.#cluster?.whileHeld(deferAgain) ?? deferAgain());
      }
    } catch (error) {
      if (!(error instanceof SourceError || error instanceof UnsafeCutover)) throw error;
      const wasRestored = this.#cutover?.writes !== undefined;
      await this.#refuseCutover(
        error instanceof UnsafeCutover
          ? error.message
          : `${error.message}. If the source is gone, or you have stopped all writes yourself, add --force`,
      );
      if (wasRestored) throw new UnknownOutcome("the expiry times have been restored too early");
    }
    await this.#report();
    return false;
  }

  // ---- Progress ---------------------------------------------------------------------------------

  async #readOwnMarker(): Promise<Marker> {
    const marker = await readMarker(this.#control);
    if (marker.id === this.#id) return marker;
    throw markerLost();
  }

  #marker(detail?: string): Marker {
    const { at: source } = this.#parts.source;
    const isCopied = this.#isCopied;
    const state = this.#cutover ? "cutting over" : isCopied ? "following" : "copying";
    const shards = this.#cluster === undefined ? "" : `: ${this.#cluster.copyStatus}`;
    if (this.#check?.isReady === false) detail ??= `comparing the keys, and ${this.#lagText()}`;
    if (!this.#cutover && this.#expiry.largeHashes.isRestoring)
      detail ??= `restoring the expiry times of large hashes, and ${this.#lagText()}`;
    detail ??= isCopied ? this.#lagText() : `copying the data of ${this.#sourceName}${shards}`;
    const heartbeat = String(++this.#heartbeats);
    return { id: this.#id, source, state, heartbeat, detail };
  }

  async #report(detail?: string): Promise<void> {
    const marker = this.#marker(detail);
    await writeMarker(this.#control, marker);
    // The follower of a single server reports the progress of a copy itself.
    const hasOwnProgress = marker.state === "copying" && this.#cluster === undefined;
    if (!hasOwnProgress && this.#check?.isReady !== false)
      this.#parts.progress.show(() => marker.detail!);
  }

  #lagText(): string {
    const writes = this.#sum((follower) => follower.writes);
    const now = performance.now();
    const { at, writes: before } = this.#rate;
    if (now - at >= RATE_MS) {
      this.#rate = {
        at: now,
        writes,
        perSecond: Math.round((Math.max(0, writes - before) * 1000) / (now - at)),
      };
    }
    const down = this.#followers.find(({ link }) => link.state !== "up")?.link;
    let lag = `lag ${this.#sum(({ copy }) => copy!.received - copy!.applied!)} bytes`;
    if (down !== undefined) {
      lag = `disconnected for ${Math.round((now - down.downAt) / 1000)} s`;
      if (this.#cluster !== undefined) lag = `a primary is ${lag}`;
    } else if (this.#cluster?.isResharding) lag = "waiting for the end of a resharding";
    return `following ${this.#sourceName}: ${lag}, ${this.#rate.perSecond} writes/s, ${writes} applied`;
  }

  // ---- Cut-over ---------------------------------------------------------------------------------

  async #startCutover(request: Marker["request"]): Promise<void> {
    const isForced = request === "force";
    const { source, codec, progress, openSides } = this.#parts;
    if (!this.#isCopied || (isForced && this.#cluster?.isResharding)) return;
    if (this.#sum(({ copy }) => copy!.backlog.bytes) > (isForced ? 0 : CUTOVER_LAG_BYTES)) return;
    const { largeHashes, hasShiftedFields } = this.#expiry;
    if (isForced) {
      await largeHashes.review(this.#control);
      this.#cutover = { pause: undefined, startedAt: performance.now(), positions: [] };
      return;
    }
    if (this.#check?.isReady === false) return;
    const depth = depthOf(request);
    this.#check?.requireShortPause(depth);
    if (hasShiftedFields && this.#check?.canRepairFields) {
      largeHashes.startRestoring();
      if (!(await largeHashes.advance(this.#control))) return;
    }
    const startedAt = performance.now();
    const pause = await (this.#cluster?.openPause() ?? SourcePause.open(source, codec));
    const isSafe = await this.#hasNoSentinel(pause).catch((error: unknown) => {
      pause.close();
      throw error;
    });
    if (!isSafe || this.#followers.some(({ link }) => link.state !== "up" || link.hasNewCopy)) {
      pause.close();
      return;
    }
    if (this.#check === undefined) {
      pause.close();
      progress.note("cut-over: comparing the target with the source");
      const primary = this.#cluster?.firstPrimary?.addresses;
      this.#check = new CutoverCheck({
        openSides: (opened) => openSides(opened, primary),
        progress,
        shift: this.#expiry,
        depth,
        lease: this.#lease,
      });
      return;
    }
    this.#cutover = {
      pause,
      check: this.#check,
      depth,
      startedAt,
      positions: [],
    };
    this.#cutover.positions = await pause.hold();
    progress.note("cut-over: writes on the source are paused");
  }

  /** Resolves to false while it is too early to know. Rejects like Pause.check(). */
  async #hasNoSentinel(pause: Pause): Promise<boolean> {
    if (await pause.check()) return true;
    const since = performance.now() - HELLO_SILENCE_MS;
    if (this.#follower!.sentinelHeardAt > since) throw new UnsafeCutover(SENTINEL_ADVICE);
    return this.#loadedAt <= since;
  }

  /** Does the steps that are possible now. Resolves to true when the cut-over is complete. */
  async #advanceCutover(cutover: Cutover, node: NodeConnection): Promise<boolean> {
    const { pause, check } = cutover;
    if (!this.#hasCaughtUp(cutover)) {
      if (cutover.writes === undefined && performance.now() - cutover.startedAt > CATCH_UP_MS) {
        await this.#refuseCutover("the target did not catch up with the paused source in time");
      }
      return false;
    }
    if (cutover.writes === undefined) {
      if (check !== undefined)
        await this.#whilePaused(pause!, check.finish(cutover.depth, cutover.startedAt));
      if (pause !== undefined) await this.#compareCounts(pause);
      await this.#cluster?.copyFunctions(node, pause === undefined);
      cutover.writes = this.#sum(({ writes }) => writes);
      await this.#restoreExpiry(node, pause);
      if (this.#expiry.hasShifted) await check?.checkRestoredExpiry();
      // The stream up to these positions shows whether the source stayed paused in the meantime.
      cutover.positions = (await pause?.hold(FINAL_PAUSE_HOURS * 3_600_000)) ?? [];
      if (!this.#hasCaughtUp(cutover)) return false;
    }
    await pause?.check();
    await this.#complete(cutover);
    return true;
  }

  /** Throws SourceError if the target cannot reach the positions of the cut-over any more. */
  #hasCaughtUp({ positions, writes }: Cutover): boolean {
    const followers = this.#followers;
    const hasNewWrites = writes !== undefined && writes !== this.#sum((one) => one.writes);
    const isLost = ({ id }: Position, at: number) =>
      followers[at]?.link.state !== "up" || followers[at].copy?.id !== id;
    if (!this.#isCopied || hasNewWrites || positions.some(isLost)) {
      throw new SourceError(
        "MIGRATION_SOURCE_LOST",
        "the source did not stay paused and connected",
      );
    }
    return positions.every(({ offset }, at) => followers[at]!.copy!.applied! >= offset);
  }

  /**
   * Compares the numbers of keys if the source or the target has several shards. One shard of the
   * target can lose its keys without the migration's connection noticing.
   */
  async #compareCounts(pause: Pause): Promise<void> {
    if (this.#cluster === undefined && this.crossSlot === undefined) return;
    const expected = await pause.keys();
    const node = this.#control;
    // The marker is one of the target's keys.
    const count = async () => (await countKeys(node).finally(() => node.require("SELECT", 0))) - 1;
    const found = (await count()) === expected ? expected : await sleep(RECOUNT_MS).then(count);
    if (found !== expected) {
      throw new UnsafeCutover(
        `the source has ${expected} keys, but the target has ${found}. If a member of the target has lost data, or a client has written to the target, start again with --replace. To accept the difference, stop all writes yourself and add --force`,
      );
    }
    this.#parts.progress.note(`cut-over: the source and the target both have ${found} keys`);
  }

  /** Extends the pause, and reports progress, until `comparing` has ended. */
  async #whilePaused(pause: Pause, comparing: Promise<void>): Promise<void> {
    const ended = comparing.then(() => true);
    while (!(await Promise.race([ended, sleep(this.tickMs)]))) {
      await pause.hold();
      await this.#report("comparing the keys that were written last");
    }
  }

  #endCheck(): void {
    this.#check?.close();
    this.#check = undefined;
    this.#expiry.largeHashes.stopRestoring();
  }

  async #restoreExpiry(node: NodeConnection, pause: Pause | undefined): Promise<void> {
    const isRing = await ringDatabasesOf(node);
    let reportedAt = performance.now();
    await this.#expiry.restore(node, isRing, async (keys) => {
      if (performance.now() - reportedAt < RATE_MS) return;
      reportedAt = performance.now();
      await pause?.hold();
      await this.#report(`restoring expiry times: ${keys} keys checked`);
    });
  }

  #outcomeOf({ pause, check, startedAt }: Cutover): string {
    const cluster = this.#cluster;
    if (pause !== undefined) {
      const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
      const each = cluster === undefined ? "" : " on every primary";
      return `the cut-over is complete after ${seconds} s: the target has every write of ${this.#sourceName}. ${check!.outcome}. Point your clients at the target, and stop the source. Writes on the source stay paused for ${FINAL_PAUSE_HOURS} hours, or until CLIENT UNPAUSE${each}`;
    }
    const extent =
      cluster === undefined ? `up to offset ${this.#follower!.copy!.applied}` : "that have arrived";
    // The deletion of a moved key can arrive long before its copy from the other primary.
    const moves = cluster?.mayMissKeys
      ? "Slots have moved during the migration, so"
      : "If slots were being moved,";
    const moved = cluster === undefined ? "" : `. ${moves} their keys may be missing too`;
    const doubted = this.#expiry.largeHashes.doubtedKeys;
    const fields =
      doubted.length === 0
        ? ""
        : `. ${countedKeys(doubted.length, doubted, [`has ${DOUBTED}`, `have ${DOUBTED}`])}`;
    return `the cut-over is complete: the target has the writes of ${this.#sourceName} ${extent}. The source was not paused, so any later write is missing${moved}${fields}. The keys were not verified. Point your clients at the target`;
  }

  async #complete(cutover: Cutover): Promise<void> {
    const detail = `${this.#outcomeOf(cutover)}. ${USERS_NOTE}`;
    // The target has all data now. Whatever happens to the marker, it must not be copied again.
    this.#summary = detail;
    cutover.pause?.close();
    await this.#lease.release();
    this.#summary = await completeMarker(this.#control, detail);
  }

  /** Reports to `ringlet migrate cutover` that the migration continues instead. */
  async #refuseCutover(reason: string): Promise<void> {
    await this.#cancelCutover(reason);
    const refusal = `the cut-over was cancelled, and the migration continues: ${reason}`;
    await writeMarker(this.#control, { refusal, request: "" });
  }

  async #cancelCutover(reason: string): Promise<void> {
    const cutover = this.#cutover;
    this.#endCheck();
    if (cutover === undefined) return;
    this.#cutover = undefined;
    await cutover.pause?.cancel();
    this.#parts.progress.note(`the cut-over was cancelled: ${reason}`);
  }
}

/**
 * Refuses a source whose stream would not give the target all its data. Resolves to the layout if
 * the source is a node of a Redis Cluster.
 */
async function checkSource({
  source,
  codec,
  progress,
}: MigrationParts): Promise<LayoutWatch | undefined> {
  const connection = await SourceConnection.open(source, codec);
  const read = async () =>
    [await connection.info(), (await connection.subscribers(HELLO_CHANNEL)) ?? 0] as const;
  const [info, sentinels] = await read().finally(() => connection.close());
  const refusal = (reason: string) =>
    new MigrationError("MIGRATION_BAD_SOURCE", `the source at ${source.at} ${reason}`);
  // Older servers send relative expiry times.
  if (!(Number.parseInt(info.get("redis_version") ?? "", 10) >= 7)) {
    throw refusal("is older than Redis 7.0. Upgrade it, or use ringlet snapshot import");
  }
  if (sentinels > 0) progress.note(SENTINEL_ADVICE);
  if (info.get("cluster_enabled") !== "1") return undefined;
  const watch = await LayoutWatch.discover(source, codec);
  const { length } = watch.layout.primaries;
  progress.note(
    `the source is a Redis Cluster with ${length} ${length === 1 ? "primary" : "primaries"}`,
  );
  return watch;
}
