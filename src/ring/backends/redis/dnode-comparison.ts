/**
 * Anti-entropy for mixed rings: compares the local backend with the backends of the other replicas,
 * for keys that have a replica on a Dynomite node.
 *
 * Dynomite nodes have no stamps and cannot serve range copies. However, if a majority of a key's
 * configured replicas agree on a value that differs from the local value, this node has missed a
 * write, because it was down or a Dynomite node had not yet reconnected to it. The node then adopts
 * the majority's value with a new stamp.
 *
 * A write in flight must not be mistaken for a difference, so a key is repaired only if it stays
 * unchanged for SETTLE_MS. At DC_ONE, this node may have acknowledged a write that the other
 * replicas lack. If clients write at that level, only values without a ring stamp are replaced.
 *
 * A Dynomite reply can carry at most one array, so each batch of keys is queried with one script.
 */

import type { Backend } from "../../../backend/backend.ts";
import { STATES, TAKE } from "../../../backend/redis/scripts.ts";
import { itemsOf, scalarText } from "../../../backend/redis/server-scripts.ts";
import type { StampedStore, TakenValue } from "../../../backend/redis/stamped-store.ts";
import { FieldWriter } from "../../../base/fields.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Runtime, Timer } from "../../../base/runtime.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import { majority } from "../../../cluster/quorum/levels.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import type { RespValue } from "../../../codec/resp-value.ts";

export interface DnodeComparisonParts {
  readonly ring: RingPort;
  readonly store: StampedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly codec: Pick<Backend["codec"], "parseReplies">;
  /** Returns true if the current configuration requires a quorum to acknowledge writes. */
  readonly writesAtQuorum: () => boolean;
}

/**
 * The longest time that a Dynomite node may wait before it reconnects to this node, plus a margin,
 * in ms. It sends no writes to this node until then.
 */
export const REJOIN_MS = 12_000;
/** Time in ms for which a difference must stay unchanged. Longer than any request is in flight. */
export const SETTLE_MS = 5000;
/** Interval between full comparisons while a Dynomite node is up, in ms. */
export const COMPARE_EVERY_MS = 10 * 60_000;
/** Timeout for a Dynomite node's response to one batch, in ms. */
const ANSWER_MS = 10_000;
/** Maximum keys and key bytes per batch. A batch must be smaller than one Dynomite buffer. */
const BATCH_KEYS = 64;
const BATCH_BYTES = 8192;
/** Maximum number of differences that one pass rechecks. The next pass finds the rest. */
const MAX_DIFFERENCES = 100_000;

/** A key for which the other replicas agree on a state that differs from the local state. */
interface Difference {
  readonly key: Uint8Array;
  readonly own: string;
  readonly theirs: string;
  /** One of the replicas that agree. */
  readonly from: Member;
}

const TEXT = new TextEncoder();

export class DnodeComparison {
  readonly #parts: DnodeComparisonParts;
  #timer: Timer | undefined;
  #isRunning = false;
  #isStopped = false;

  constructor(parts: DnodeComparisonParts) {
    this.#parts = parts;
  }

  /**
   * Schedules a comparison when a Dynomite node comes up, as it may have writes this node missed.
   */
  peerUp(): void {
    this.#schedule(REJOIN_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #schedule(waitMs: number): void {
    if (this.#isStopped) return;
    this.#timer?.cancel();
    this.#timer = this.#parts.runtime.after(waitMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { log } = this.#parts;
    if (this.#isRunning) return this.#schedule(REJOIN_MS);
    this.#isRunning = true;
    let waitMs = REJOIN_MS;
    try {
      const taken = await this.#pass();
      if (taken !== undefined) {
        log.info("The node has compared its server with those of the other replicas.", taken);
        waitMs = COMPARE_EVERY_MS;
      }
    } catch (error) {
      log.warn(
        "The node could not compare its server with those of the other replicas. It tries again later.",
        {
          reason: String(error),
        },
      );
    }
    this.#isRunning = false;
    if (this.#voters.length > 0) this.#schedule(waitMs);
  }

  /**
   * Runs one full comparison. Returns undefined if this node is still fenced or has no reachable
   * replica to compare with.
   */
  async #pass(): Promise<{ readonly keys: number; readonly taken: number } | undefined> {
    const voters = this.#voters;
    if (voters.length === 0 || this.#parts.ring.isFenced) return undefined;
    const found = new Map<string, Difference>();
    let keys = 0;
    const note = async (batch: readonly Uint8Array[], onlyMissing: boolean) => {
      keys += batch.length;
      for (const one of await this.#differences(batch, onlyMissing)) {
        if (found.size < MAX_DIFFERENCES) found.set(latin1(one.key), one);
      }
    };
    await this.#walk(
      (cursor) => this.#ownStep(cursor),
      (batch) => note(batch, false),
    );
    for (const member of voters) {
      await this.#walk(
        (cursor) => this.#stepOf(member, cursor),
        (batch) => note(batch, true),
      );
    }
    if (found.size === 0) return { keys, taken: 0 };
    await new Promise<void>((resolve) => {
      this.#parts.runtime.after(SETTLE_MS, resolve);
    });
    let taken = 0;
    for (const batch of batchesOf([...found.values()].map(({ key }) => key))) {
      for (const again of await this.#differences(batch, false)) {
        const before = found.get(latin1(again.key))!;
        if (before.own !== again.own || before.theirs !== again.theirs) continue;
        if (await this.#take(again)) taken++;
      }
    }
    return { keys, taken };
  }

  async #walk(
    step: (cursor: string) => Promise<{ readonly next: string; readonly keys: Uint8Array[] }>,
    each: (batch: readonly Uint8Array[]) => Promise<void>,
  ): Promise<void> {
    let cursor = "0";
    do {
      if (this.#isStopped) return;
      const { next, keys } = await step(cursor);
      for (const batch of batchesOf(keys)) await each(batch);
      cursor = next;
    } while (cursor !== "0");
  }

  async #ownStep(cursor: string) {
    const { next, keys } = await this.#parts.store.walk("keys", Number(cursor), BATCH_KEYS);
    return { next: String(next), keys: [...keys] };
  }

  async #stepOf(member: Member, cursor: string) {
    const [next, keys] = await this.#ask(member, ["SCAN", cursor, "COUNT", String(BATCH_KEYS)]);
    const items = itemsOf(keys!).flatMap((item) =>
      item.type === "bulk" ? [item.bytes.slice()] : [],
    );
    return { next: scalarText(next!), keys: items };
  }

  /**
   * Returns the keys for which a majority of the configured replicas agree on a state that differs
   * from the local state.
   */
  async #differences(
    keys: readonly Uint8Array[],
    onlyMissing: boolean,
  ): Promise<readonly Difference[]> {
    const own = await this.#parts.store.states(keys);
    const bySet = new Map<ReplicaSet, number[]>();
    for (const [i, key] of keys.entries()) {
      if (onlyMissing && own[i] !== NOTHING_HELD) continue;
      const set = this.#parts.ring.replicasOf(key);
      if (!set.local.includes(this.#parts.ring.topology.self) || !this.#hasC(set)) continue;
      bySet.set(set, [...(bySet.get(set) ?? []), i]);
    }
    const differences: Difference[] = [];
    for (const [set, indexes] of bySet) {
      const voters = set.local.filter((member) => this.#isVoter(member));
      const need = majority(set.local.length);
      if (voters.length < need) continue;
      const some = indexes.map((i) => keys[i]!);
      const told = await Promise.all(voters.map((member) => this.#statesOf(member, some)));
      for (const [at, i] of indexes.entries()) {
        const states = told.map((states) => states[at]!);
        const theirs = states.find(
          (state) => state !== own[i] && states.filter((one) => one === state).length >= need,
        );
        if (theirs === undefined) continue;
        const from = voters[states.indexOf(theirs)]!;
        differences.push({ key: keys[i]!, own: own[i]!, theirs, from });
      }
    }
    return differences;
  }

  async #take({ key, own, theirs, from }: Difference): Promise<boolean> {
    const [state, kind, value, left] = await this.#ask(from, ["EVAL", TAKE, "1", key]);
    if (scalarText(state!) !== theirs || value?.type !== "bulk") return false;
    const taken: TakenValue = {
      state: theirs,
      kind: scalarText(kind!),
      value: value.bytes,
      left: scalarText(left!),
    };
    return this.#parts.store.adopt(key, own, taken, this.#parts.writesAtQuorum());
  }

  async #statesOf(member: Member, keys: readonly Uint8Array[]): Promise<readonly string[]> {
    const items = await this.#ask(member, ["EVAL", STATES, String(keys.length), ...keys]);
    return items.map(scalarText);
  }

  async #ask(
    member: Member,
    args: readonly (string | Uint8Array)[],
  ): Promise<readonly RespValue[]> {
    const { ring, runtime, codec } = this.#parts;
    const bytes = args.map((one) => (typeof one === "string" ? TEXT.encode(one) : one));
    const deadline = runtime.monotonic() + ANSWER_MS;
    const reply =
      ring.dnode(member) === undefined
        ? await ring.request(
            member,
            REQUEST_KIND.peerCommand,
            new FieldWriter().list(bytes).done(),
            ANSWER_MS,
          )
        : await ring.sendDnode(member, bytes, false, deadline);
    return itemsOf(codec.parseReplies(reply).values[0]!);
  }

  /** The reachable members that share a replica set with both this node and a Dynomite node. */
  get #voters(): readonly Member[] {
    const { ring } = this.#parts;
    const { self } = ring.topology;
    const sets = ring.sets.filter((set) => set.local.includes(self) && this.#hasC(set));
    return [...new Set(sets.flatMap(({ local }) => local))].filter((one) => this.#isVoter(one));
  }

  #hasC({ local }: ReplicaSet): boolean {
    return local.some((member) => this.#parts.ring.dnode(member) === "up");
  }

  #isVoter(member: Member): boolean {
    const { ring } = this.#parts;
    if (member === ring.topology.self) return false;
    return ring.isUp(member) || ring.dnode(member) === "up";
  }
}

const NOTHING_HELD = "n";

/** Splits keys into batches that each fit in one request. Skips keys longer than BATCH_BYTES. */
function batchesOf(keys: readonly Uint8Array[]): Uint8Array[][] {
  const batches: Uint8Array[][] = [];
  let bytes = BATCH_BYTES;
  for (const key of keys) {
    if (key.length > BATCH_BYTES) continue;
    const last = batches.at(-1);
    if (last === undefined || last.length === BATCH_KEYS || bytes + key.length > BATCH_BYTES) {
      batches.push([key]);
      bytes = key.length;
    } else {
      last.push(key);
      bytes += key.length;
    }
  }
  return batches;
}
