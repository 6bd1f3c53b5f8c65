// The statistics of INFO that are not about commands: connections, traffic between nodes, the event
// loop, expiry, memory pressure and saves. Most are counted where they happen. This file reads them,
// and remembers their values at CONFIG RESETSTAT.

import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import type { LinkHub } from "../link/hub.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { SweepStatistics } from "../store/sweep-statistics.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { DiskTotals } from "./disk-totals.ts";
import type { CommandTimings } from "./latency/command-timings.ts";
import { Rate } from "./rate.ts";
import type { ServingState } from "./serving-state.ts";

/** The iterations of the event loop, and their total duration without the waits. */
export interface EventLoopTotals {
  readonly cycles?: number | undefined;
  readonly microseconds?: number | undefined;
}

/** The parts of the node that count. Only `store` and `runtime` are used in the constructor. */
export interface ActivitySources {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly clients: ClientRegistry;
  readonly settings: Settings;
  readonly facts: { eventLoop?(): EventLoopTotals };
  readonly statistics: { counter(name: "usedBytes"): number };
  readonly timings: CommandTimings;
  readonly state: ServingState;
  readonly ring: { readonly ring: { readonly hub?: Pick<LinkHub, "counters"> } } | undefined;
  readonly persisted: PersistedTable | undefined;
  readonly diskTotals: DiskTotals | undefined;
  readonly keyspaces: Keyspaces<ClientState>;
}

/** The totals since the start of the node. */
const TOTALS = {
  reads: ({ clients }) => clients.total("reads"),
  writes: ({ clients }) => clients.total("writes"),
  overInputLimit: ({ clients }) => clients.disconnected.input,
  overOutputLimit: ({ clients }) => clients.disconnected.output,
  overBudget: ({ clients }) => clients.disconnected.budget,
  replicationInput: ({ ring }, own) =>
    own.fromPrimaryBytes + (ring?.ring.hub?.counters.bytesIn ?? 0),
  replicationOutput: ({ ring }, own) =>
    own.toReplicasBytes + (ring?.ring.hub?.counters.bytesOut ?? 0),
  fullSyncs: (_, own) => own.fullSyncs,
  replicaErrors: (_, own) => own.replicaErrors,
  sweepMs: (_, own) => own.sweeps.ms,
  cappedSweeps: (_, own) => own.sweeps.capped,
  overLimitMs: (_, own) => own.overLimit.totalMs,
  evictedScripts: ({ keyspaces }) =>
    keyspaces.all.reduce(
      (sum, { store }) => sum + ((store?.scripts as Scripts | undefined)?.counters.evicted ?? 0),
      0,
    ),
  // Where the runtime does not report on its event loop, each read is a cycle that runs commands.
  loopCycles: ({ facts, clients }) => facts.eventLoop?.().cycles ?? clients.total("reads"),
  loopMicroseconds: ({ facts, timings }) =>
    facts.eventLoop?.().microseconds ?? timings.histogram.sumSeconds * 1e6,
  commandMicroseconds: ({ timings }) => timings.histogram.sumSeconds * 1e6,
  saves: ({ state }) => state.rdbFile?.status.saves ?? 0,
  rewrites: ({ persisted }) => persisted?.counters.rewrites ?? 0,
  slowSyncs: ({ diskTotals }) => diskTotals?.count("slowSyncs") ?? 0,
} satisfies Record<string, (node: ActivitySources, own: NodeActivity) => number>;

type Total = keyof typeof TOTALS;

export class NodeActivity {
  readonly sweeps: SweepStatistics;
  /** The bytes of Redis's replication protocol, after REPLICAOF and in downloads of RDB files. */
  fromPrimaryBytes = 0;
  toReplicasBytes = 0;
  /** The downloads of RDB files, which use the full synchronization of Redis. */
  fullSyncs = 0;
  /** The commands of the primary that have failed on this node. */
  replicaErrors = 0;
  /** Key counts of the latest load from the data directory, Redis's files or a primary. */
  loaded: { readonly keys: number; readonly expired: number };
  /** The progress, in keys, of each RDB file that is being written. */
  readonly saving = new Set<{ readonly done: number; readonly total: number }>();
  /** How long the data has exceeded maxmemory, in total and since it last fit. */
  readonly overLimit = { totalMs: 0, currentMs: 0 };
  readonly #node: ActivitySources;
  readonly #atReset = new Map<Total, number>();
  readonly #rates = {
    replicationInput: new Rate(),
    replicationOutput: new Rate(),
    loopCycles: new Rate(),
    loopMicroseconds: new Rate(),
  };
  /** The time of the last sample, if the data exceeded maxmemory then. */
  #overLimitAt: number | undefined;

  constructor(node: ActivitySources) {
    const { store, runtime } = node;
    this.#node = node;
    this.sweeps = new SweepStatistics(() => runtime.monotonic());
    store.sweeps = this.sweeps;
    const keys = store.usedDatabases.reduce((sum, { size }) => sum + size, 0);
    this.loaded = { keys, expired: store.counter("expired") };
  }

  /** Returns the increase of a total since the last reset, rounded down. */
  sinceReset(name: Total): number {
    // The script cache of strict databases starts again when their table is replaced.
    return Math.max(0, Math.floor(this.#total(name) - (this.#atReset.get(name) ?? 0)));
  }

  /** Returns the recent increase of a total per second. */
  perSecond(name: `replication${"In" | "Out"}put` | `loop${"Cycles" | "Microseconds"}`): number {
    return this.#rates[name].mean;
  }

  #total(name: Total): number {
    return TOTALS[name](this.#node, this);
  }

  /** `now` is a monotonic time in ms. */
  sample(now: number): void {
    for (const [name, rate] of Object.entries(this.#rates)) {
      rate.sample(this.#total(name as Total), now);
    }
    this.sampleMemory(now);
  }

  /** Brings `overLimit` up to date. */
  sampleMemory(now: number): void {
    const { settings, statistics, store } = this.#node;
    const limit = settings.get("maxMemoryBytes");
    const isOver = limit !== 0 && statistics.counter("usedBytes") + store.searchBytes > limit;
    const ms = now - (this.#overLimitAt ?? now);
    this.overLimit.totalMs += ms;
    this.overLimit.currentMs = isOver ? this.overLimit.currentMs + ms : 0;
    this.#overLimitAt = isOver ? now : undefined;
  }

  reset(): void {
    this.sampleMemory(this.#node.runtime.monotonic());
    this.overLimit.currentMs = 0;
    for (const name of Object.keys(TOTALS) as Total[]) this.#atReset.set(name, this.#total(name));
  }
}
