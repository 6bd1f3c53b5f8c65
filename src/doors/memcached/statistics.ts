// The counters of the memcached door, and the reply to "stats".

import type { Settings } from "../../base/settings/settings.ts";
import type { NodeFacts } from "../../server/session-command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/**
 * The memcached version that the door is compatible with. Clients check it before they use a
 * command.
 */
export const MEMCACHED_VERSION = "1.6.18";

/** The counters, by their names in "stats". */
const COUNTERS = [
  "cmd_get",
  "cmd_set",
  "cmd_flush",
  "cmd_touch",
  "cmd_meta",
  "get_hits",
  "get_misses",
  "delete_misses",
  "delete_hits",
  "incr_misses",
  "incr_hits",
  "decr_misses",
  "decr_hits",
  "cas_misses",
  "cas_hits",
  "cas_badval",
  "touch_hits",
  "touch_misses",
  "total_connections",
  "rejected_connections",
  "total_items",
] as const;

export type CounterName = (typeof COUNTERS)[number];

/** The counters of the requests that may change a key. */
const WRITES: readonly CounterName[] = [
  "cmd_set",
  "cmd_flush",
  "cmd_touch",
  "cmd_meta",
  "delete_hits",
  "incr_hits",
  "decr_hits",
];

/** The values other than counters that "stats" reports. */
export interface Measured {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly facts: NodeFacts;
  readonly connections: number;
  readonly items: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  readonly upSeconds: number;
}

type Counter = readonly [name: string, value: string | number];

export class MemcachedStatistics {
  readonly #counts = new Map<CounterName, number>(COUNTERS.map((name) => [name, 0]));
  /** The values of the counters at the last "stats reset". */
  readonly #before = new Map<CounterName, number>(COUNTERS.map((name) => [name, 0]));

  count(name: CounterName, by = 1): void {
    this.#counts.set(name, this.#counts.get(name)! + by);
  }

  /** Restarts the counters that "stats" reports from zero. */
  reset(): void {
    for (const name of COUNTERS) this.#before.set(name, this.#counts.get(name)!);
  }

  /** Returns a counter's total since the node started, ignoring resets. */
  total(name: CounterName): number {
    return this.#counts.get(name)!;
  }

  /** The number of requests that may have changed a key since the node started. */
  get writes(): number {
    return WRITES.reduce((sum, name) => sum + this.total(name), 0);
  }

  /** Returns the fields of "stats" without arguments. */
  general(measured: Measured): Counter[] {
    const { store, settings, facts, upSeconds } = measured;
    const cpu = facts.cpuSeconds();
    const count = (name: CounterName): Counter => [
      name,
      this.#counts.get(name)! - this.#before.get(name)!,
    ];
    return [
      ["pid", facts.processId],
      ["uptime", Math.floor(upSeconds)],
      ["time", Math.floor(store.now / 1000)],
      ["version", MEMCACHED_VERSION],
      ["ringlet_version", facts.version],
      ["pointer_size", 32],
      ["rusage_user", cpu.user.toFixed(6)],
      ["rusage_system", cpu.system.toFixed(6)],
      ["max_connections", settings.get("maxClients")],
      ["curr_connections", measured.connections],
      count("total_connections"),
      count("rejected_connections"),
      ["connection_structures", measured.connections],
      ...COUNTERS.filter((name) => !LATER.has(name)).map(count),
      ["get_expired", 0],
      ["get_flushed", 0],
      ["auth_cmds", 0],
      ["auth_errors", 0],
      ["bytes_read", measured.inputBytes],
      ["bytes_written", measured.outputBytes],
      ["limit_maxbytes", settings.get("maxMemoryBytes") || settings.get("ceilingBytes")],
      ["accepting_conns", 1],
      ["listen_disabled_num", 0],
      ["threads", 1],
      ["bytes", store.counter("usedBytes")],
      ["curr_items", measured.items],
      count("total_items"),
      ["evictions", store.counter("evicted")],
      ["reclaimed", store.counter("expired")],
    ];
  }
}

/** Counters that appear separately from the others in the reply. */
const LATER: ReadonlySet<CounterName> = new Set([
  "total_connections",
  "rejected_connections",
  "total_items",
]);

/** Returns the reply lines for "stats" with the given arguments. */
export function statisticsLines(
  tokens: readonly string[],
  { statistics, measure, port }: StatisticsParts,
): string[] {
  let counters: readonly Counter[] = [];
  switch (tokens[0]) {
    case undefined:
      counters = statistics.general(measure());
      break;
    case "settings":
      counters = settingsCounters(measure().settings, port());
      break;
    case "reset":
      statistics.reset();
      return ["RESET"];
    case "items":
    case "slabs":
    case "sizes":
    case "conns":
    case "extstore":
      break;
    default:
      return ["ERROR"];
  }
  return [...counters.map(([name, value]) => `STAT ${name} ${value}`), "END"];
}

export interface StatisticsParts {
  readonly statistics: MemcachedStatistics;
  readonly measure: () => Measured;
  readonly port: () => number;
}

/** Returns the fields of "stats settings", with memcached's names. */
function settingsCounters(settings: Settings, port: number): Counter[] {
  const policy = settings.get("maxMemoryPolicy");
  return [
    ["maxbytes", settings.get("maxMemoryBytes") || settings.get("ceilingBytes")],
    ["maxconns", settings.get("maxClients")],
    ["tcpport", port],
    ["udpport", 0],
    ["verbosity", 0],
    ["evictions", policy === "noeviction" ? "off" : "on"],
    ["num_threads", 1],
    ["cas_enabled", "yes"],
    ["auth_enabled_sasl", "no"],
    ["item_size_max", settings.get("maxBulkBytes")],
    ["flush_enabled", "yes"],
    ["idle_timeout", settings.get("idleTimeoutSeconds")],
  ];
}
