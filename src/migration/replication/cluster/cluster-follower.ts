// Keeps a target equal to a Redis Cluster, with one follower for each shard (shard.ts).

import { reasonOf, UnsafeCutover } from "../../../backup/migration-errors.ts";
import type { Progress } from "../../../backup/progress.ts";
import { loadFunctions } from "../../../backup/rdb/import-checked.ts";
import { NoAnswerError, type NodeConnection } from "../../../backup/rdb/node-connection.ts";
import { clear } from "../../../backup/rdb/node-data.ts";
import type { Codec } from "../../../codec/codec.ts";
import { RdbError } from "../../../rdb/rdb-error.ts";
import { performance, sleep } from "../../../runtime/node/real-time.ts";
import type { Follower, Target } from "../follower.ts";
import { Recovery } from "../recovery.ts";
import type { Source } from "../source-connection.ts";
import { ClusterPause } from "./cluster-pause.ts";
import { type ClusterPrimary, slotsText, sourceFor } from "./layout.ts";
import type { LayoutWatch } from "./layout-watch.ts";
import { allLibraries } from "./libraries.ts";
import { Shard } from "./shard.ts";

export interface ClusterParts {
  /** The node that the user has named. */
  readonly source: Source;
  readonly codec: Codec;
  readonly progress: Progress;
  /** While this is true, no shard is restarted. The cut-over notices moved slots itself. */
  isCuttingOver(): boolean;
}

/** A resharding counts as finished when no slot has moved for this long. */
const SETTLE_MS = 3000;
const HOLD_POLL_MS = 2;

export class ClusterFollower {
  /** True from the moment at which the target is first emptied. */
  hasWritten = false;
  readonly #parts: ClusterParts;
  readonly #watch: LayoutWatch;
  readonly #target: Target;
  readonly #recovery: Recovery;
  #shards: readonly Shard[] = [];
  /** The shards that have not written since the target was emptied, or undefined before that. */
  #unwritten: Set<Shard> | undefined;
  #lastLoad: Promise<unknown> = Promise.resolve();
  #lastConnect: Promise<unknown> = Promise.resolve();
  #held: Promise<void> | undefined;
  /** Whether the target has been notified that it has all snapshots. */
  #isLoaded = false;
  #isResharding = false;
  #isStopped = false;

  constructor(parts: ClusterParts, watch: LayoutWatch, target: Target) {
    this.#parts = parts;
    this.#watch = watch;
    this.#target = target;
    this.#recovery = new Recovery(parts.progress);
  }

  get followers(): readonly Follower[] {
    return this.#shards.map(({ follower }) => follower);
  }

  get firstPrimary(): ClusterPrimary | undefined {
    return this.#shards[0]?.primary;
  }

  /** True if slots have moved, and their shards are about to be copied again. */
  get isResharding(): boolean {
    return this.#isResharding && this.#watch.isCurrent;
  }

  /** True if the target may be missing keys that have moved to another primary. */
  get mayMissKeys(): boolean {
    return this.#isResharding || this.#shards.some(({ hasIgnoredKeys }) => hasIgnoredKeys);
  }

  /** Describes the shards that are being copied. */
  get copyStatus(): string {
    const copying = this.#shards.filter(({ follower }) => follower.copy === undefined);
    const busy = copying.find(({ status }) => !status.startsWith("waiting")) ?? copying[0];
    const done = `${this.#shards.length - copying.length} of ${this.#shards.length} primaries copied`;
    return busy === undefined ? done : `${done}; ${busy.at}: ${busy.status}`;
  }

  /** Follows the cluster until stop() is called or tick() says so. Rejects with RingletError. */
  async run(): Promise<void> {
    void this.#watch.run();
    try {
      while (!this.#isStopped) {
        // One failure of the target can lose the writes of any shard, so all are copied again.
        await this.#attempt().catch((error: unknown) => this.#recovery.after(error));
      }
    } finally {
      this.#watch.close();
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const follower of this.followers) follower.stop();
  }

  /**
   * Runs `work` while no shard writes to the target. If a shard is being copied, `work` starts at
   * once, and must check for that before its first await. It resolves to true to stop following.
   */
  async whileHeld(work: () => Promise<boolean>): Promise<boolean> {
    let release!: () => void;
    this.#held = new Promise((resolve) => {
      release = resolve;
    });
    try {
      for (const follower of this.followers) follower.tickSoon();
      while (this.#hasAllCopies && !this.#shards.every(({ isHeld }) => isHeld)) {
        await sleep(HOLD_POLL_MS);
      }
      const isFinished = await work();
      // The shards must not write again after the cut-over.
      if (isFinished) this.stop();
      return isFinished;
    } finally {
      this.#held = undefined;
      release();
    }
  }

  openPause(): Promise<ClusterPause> {
    const primaries = this.#shards.map(({ primary }) => primary);
    return ClusterPause.open(this.#parts.source, primaries, this.#parts.codec);
  }

  /** Gives the target the current libraries of all primaries. Rejects with UnsafeCutover. */
  async copyFunctions(node: NodeConnection, isForced: boolean): Promise<void> {
    const codes = allLibraries(this.#shards, isForced);
    await node.probe("FUNCTION", "FLUSH");
    await loadFunctions(node, codes, "required").catch((error: unknown) => {
      if (!(error instanceof RdbError && error.code === "RDB_DOES_NOT_FIT")) throw error;
      throw new UnsafeCutover(reasonOf(error));
    });
  }

  get #hasAllCopies(): boolean {
    return this.followers.every(({ copy }) => copy !== undefined);
  }

  async #attempt(): Promise<void> {
    let node = await this.#connect();
    // After an earlier attempt, each shard deletes only its own keys, once it has a new snapshot.
    this.#unwritten = this.hasWritten ? new Set() : undefined;
    this.#shards = this.#watch.layout.primaries.map((primary) => this.#start(primary));
    try {
      while (!this.#isStopped) {
        await this.#followLayout();
        for (const { failure } of this.#shards) if (failure !== undefined) throw failure;
        if (this.#hasAllCopies) await this.#noteLoaded();
        try {
          if (await this.#target.tick?.(node)) this.stop();
          else await sleep(this.#target.tickMs);
        } catch (error) {
          const next = error instanceof NoAnswerError && (await this.#target.resume?.());
          if (!next) throw error;
          node.close();
          node = next;
        }
      }
    } finally {
      await stopAll(this.#shards);
      node.close();
    }
  }

  async #noteLoaded(): Promise<void> {
    if (this.followers.every(({ copy }) => copy!.applied === copy!.received))
      this.#recovery.reset();
    if (this.#isLoaded) return;
    this.#isLoaded = true;
    await this.#target.loaded?.();
  }

  /** Follows new primaries at once, and copies shards again when their slots have settled. */
  async #followLayout(): Promise<void> {
    const { source, progress } = this.#parts;
    const { layout, movedAt } = this.#watch;
    const shards = layout.primaries.map((primary) => {
      const shard = this.#shards.find((one) => one.primary.ranges === primary.ranges);
      if (shard === undefined) return undefined;
      // A node that has not heard of a failover yet still names the old primary.
      if (primary.id !== shard.primary.id) {
        if (primary.epoch <= shard.primary.epoch) return shard;
        progress.note(
          `the primary of ${slotsText(primary)} is now ${sourceFor(source, primary).at}`,
        );
      }
      shard.moveTo(primary);
      return shard;
    });
    const outdated = this.#shards.filter((shard) => !shards.includes(shard));
    if (outdated.length > 0 && !this.#isResharding) {
      progress.note("slots are moving. Their primaries are copied again after the resharding");
    }
    this.#isResharding = outdated.length > 0;
    if (!this.#isResharding || performance.now() - movedAt < SETTLE_MS) return;
    if (this.#parts.isCuttingOver()) return;
    await stopAll(outdated);
    for (const { failure } of outdated) if (failure !== undefined) throw failure;
    this.#shards = layout.primaries.map((primary, at) => shards[at] ?? this.#start(primary));
    this.#isResharding = false;
  }

  #start(primary: ClusterPrimary): Shard {
    const { source: seed, codec, progress } = this.#parts;
    const target = this.#target;
    return new Shard(primary, {
      seed,
      codec,
      progress,
      retriesFirstAttempt: this.hasWritten,
      target: {
        connect: () => this.#connect(),
        resume: async () => target.resume?.(),
        adjust: (name, command, database) => target.adjust?.(name, command, database) ?? command,
        noteCommand: (...noted) => target.noteCommand?.(...noted),
        shift: target.shift,
      },
      // Loading one snapshot after another lets each memory check see the earlier ones.
      inTurn: (load) => {
        const loaded = this.#lastLoad.then(load);
        this.#lastLoad = loaded.catch(() => {});
        return loaded;
      },
      prepare: (node, shard) => this.#prepare(node, shard),
      held: () => this.#held,
    });
  }

  #connect(): Promise<NodeConnection> {
    // After a failure, the other shards fail too instead of waiting for the target again.
    const connected = this.#lastConnect.then(() => this.#target.connect());
    this.#lastConnect = connected;
    return connected;
  }

  async #prepare(node: NodeConnection, shard: Shard): Promise<boolean> {
    this.#isLoaded = false;
    if (this.#unwritten === undefined) {
      this.hasWritten = true;
      await this.#target.replacing(() => clear(node));
      this.#unwritten = new Set(this.#shards);
    }
    return this.#unwritten.delete(shard);
  }
}

async function stopAll(shards: readonly Shard[]): Promise<void> {
  for (const { follower } of shards) follower.stop();
  await Promise.all(shards.map(({ ended }) => ended));
}
