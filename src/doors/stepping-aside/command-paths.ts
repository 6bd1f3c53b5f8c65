/** Lists the paths that the commands of a member's clients take, each with its probe. */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import { canStoreAt, isDiskOutdone } from "../../cluster/report/tolerance.ts";
import type { RingView } from "../../cluster/report/view.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { Origin } from "../../engine/origin.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { CHEAP_READ } from "../../server/shards/all-shards.ts";
import { NOBODY } from "../../server/shards/calls.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { CommandPath, ProbeResult } from "./probes.ts";

/** A larger ring is probed in a sample of its ranges. */
const MAX_RANGES = 16;
/** The number of keys that are tried to find one in each range. */
const CANDIDATE_KEYS = 256;
/** A member that has not found a leader this many ms after its start is judged like any other. */
const START_MS = 10_000;
const PROBE: Origin = { isGone: false, isProbe: true, untilChecked: () => undefined };
const DECLINED = /^-(UNKNOWN )?(BUSY|OOM|MISCONF|LOADING|TRYAGAIN) /;

function resultOf(reply: Uint8Array): ProbeResult {
  if (!isError(reply)) return "completed";
  return DECLINED.test(latin1(reply)) ? "declined" : "failed";
}

export class CommandPaths {
  readonly #node: RingletNode;
  readonly #host: Dispatcher;
  readonly #view: RingView;
  readonly #startedAt: number;
  #wasReady = false;
  #keys: { readonly of: readonly ReplicaSet[]; readonly all: readonly string[] } | undefined;

  constructor(node: RingletNode, host: Dispatcher, view: RingView) {
    this.#view = view;
    this.#node = node;
    this.#host = host;
    this.#startedAt = node.runtime.monotonic();
  }

  /**
   * Returns true if the strict databases have served here before, or should have by now, and are
   * not ready. Must be called on each tick.
   */
  areStrictOut(): boolean {
    const group = this.#host.strict?.group;
    if (group === undefined) return false;
    const { isReady } = group;
    this.#wasReady ||= isReady;
    if (isReady || group.leader !== undefined) return false;
    return this.#wasReady || this.#node.runtime.monotonic() - this.#startedAt >= START_MS;
  }

  list(): CommandPath[] {
    const { strict } = this.#host;
    return [...(strict === undefined ? [] : this.#strictPaths(strict)), ...this.#ringPaths()];
  }

  #strictPaths(strict: StrictKeyspace): CommandPath[] {
    const map = strict.shards?.map;
    const probeOwn = async (): Promise<ProbeResult> => {
      const { isReady, hasState } = strict.group;
      // A member that loads or copies its first state is not ready for that reason.
      if (!isReady)
        return this.areStrictOut() || (this.#wasReady && hasState) ? "failed" : "declined";
      const client = { ...NOBODY, reads: "logged", origin: PROBE } as const;
      return resultOf(await strict.runFor(client, CHEAP_READ, true));
    };
    if (map === undefined) return [this.#path("strict", "strict", probeOwn)];
    return map.all.map(({ number }) =>
      this.#path(`shard ${number}`, "strict", async () =>
        map.own?.number === number
          ? probeOwn()
          : resultOf(await this.#host.forwarding!.readThroughLog(number)),
      ),
    );
  }

  #ringPaths(): CommandPath[] {
    const { settings, ring, proxy } = this.#node;
    if (settings.get("strictDatabases") === "all" || proxy?.memcached !== undefined) return [];
    const keyspace = this.#host.ring!;
    const { read, write } = keyspace.defaultLevels;
    // PERSIST of a missing key runs at the executor, like any write. A backend would store a stamp.
    const name = proxy === undefined ? "persist" : "exists";
    const client = { ...NOBODY, database: this.#ringDatabase, readLevel: read, writeLevel: write };
    return this.#keysOfRanges().map((key) =>
      this.#path(`${ring!.topology.self.datacenter} ${read} ${write} ${key}`, "ring", async () => {
        const view = this.#view;
        // Such a member refuses writes before it routes them, and others store them.
        if (view.writeRefusal !== undefined && isDiskOutdone(view)) return "failed";
        const args = [name, key].map(fromLatin1);
        const result = resultOf(
          await keyspace.commands.probe({ name, args, client, origin: PROBE }),
        );
        if (result !== "completed") return result;
        // A probe stores nothing, so it does not notice a disk that accepts no writes.
        const { local } = ring!.replicasOf(fromLatin1(key));
        return view.writeRefusal === undefined && canStoreAt(view, local) ? result : "read-only";
      }),
    );
  }

  get #ringDatabase(): number {
    let database = 0;
    while (this.#host.strict?.covers(database) && database < DATABASES - 1) database++;
    return database;
  }

  /** Returns a key for each range. All members of a datacenter find the same keys. */
  #keysOfRanges(): readonly string[] {
    const ring = this.#node.ring!;
    if (this.#keys?.of === ring.sets) return this.#keys.all;
    const byReplicas = new Map<string, string>();
    for (let number = 0; number < CANDIDATE_KEYS && byReplicas.size < MAX_RANGES; number++) {
      const key = `${number}:ringlet-probe:${number}`;
      const { local } = ring.replicasOf(fromLatin1(key));
      const replicas = local.map(({ index }) => index).join();
      if (!byReplicas.has(replicas)) byReplicas.set(replicas, key);
    }
    this.#keys = { of: ring.sets, all: [...byReplicas.values()] };
    return this.#keys.all;
  }

  /** Like a client's reply, the result of a probe waits until the member's changes are on its disk. */
  #path(name: string, databases: CommandPath["databases"], run: CommandPath["probe"]): CommandPath {
    const probe = async (): Promise<ProbeResult> => {
      const result = await run();
      const { persisted } = this.#node;
      if (persisted?.isSettled === false) await new Promise((done) => persisted.whenSettled(done));
      return result;
    };
    return { name, databases, probe: () => probe().catch(() => "failed") };
  }
}
