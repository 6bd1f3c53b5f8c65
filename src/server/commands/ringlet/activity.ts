// RINGLET ACTIVITY: lets an import or an export find out if keys have changed, through any member.

import { RingletError } from "../../../base/errors.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import { CommandError } from "../../../store/command.ts";
import { type CommandHost, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export interface Writers {
  /** The calls of commands that may change keys, since CONFIG RESETSTAT. */
  readonly writes: number;
  /** The number of clients in a blocking command. */
  readonly blocked: number;
  /**
   * A value that changes with every write, expiry and eviction. Only the member that received
   * RINGLET ACTIVITY counts the writes to unsharded strict databases, after it has caught up. Other
   * members may lag, and would report an old write as new when they apply it.
   */
  readonly changes: string;
  /** The numbers of keys in a member's ring databases, and of those with an expiry. */
  readonly stored?: { readonly rack: string; readonly keys: number; readonly expires: number };
}

/** The members that are up, by index. A member that has not reported its writers has null. */
export type ActivityReport = Record<string, Writers | null>;

const TIMEOUT_MS = 2000;
/** These run other commands, which strict databases do not count. */
const WRAPPERS: ReadonlySet<string> = new Set(["exec", "ringlet|once", "ringlet|sync-write"]);

const mayWrite = ({ write, reads, facts, fullName }: CommandRow): boolean =>
  write || (facts.group === "scripting" && !reads) || WRAPPERS.has(fullName);

const CHANGE_COUNTERS = ["changes", "expired", "expiredFields", "evicted"] as const;

/** Returns the strict databases, or undefined if there are none or they are sharded. */
const unshardedStrict = ({ strict }: Pick<CommandHost, "strict">) =>
  strict?.shards === undefined ? strict : undefined;

export function writersOf(
  host: Pick<CommandHost, "table" | "statistics" | "clients" | "store" | "ring" | "strict">,
  asker: "client" | "member",
): Writers {
  const { table, statistics, clients, store } = host;
  let writes = statistics.memcachedWrites();
  for (const row of table.allRows()) if (mayWrite(row)) writes += statistics.callsOf(row);
  // The statistics count the changes of all databases, and the store only those of ring databases.
  const source = asker === "member" && unshardedStrict(host) !== undefined ? store : statistics;
  const counters = CHANGE_COUNTERS.map((name) => source.counter(name));
  // The records of another node arrive with their stamps, and are not counted as changes.
  const changes = [...counters, store.kernel.lastStampSeen()].join();
  const writers = { writes, blocked: clients.blocked, changes };
  const self = host.ring?.ring.topology.self;
  if (self === undefined) return writers;
  const total = (name: "size" | "volatileSize") =>
    store.databases.reduce((sum, database) => sum + database[name], 0);
  const rack = `${self.datacenter}/${self.rack}`;
  return { ...writers, stored: { rack, keys: total("size"), expires: total("volatileSize") } };
}

export const activity: SessionCommand = subcommand(
  RINGLET,
  {
    name: "activity",
    arity: 2,
    since: "1.0.0",
    summary:
      "Returns the numbers of write commands, blocked clients, changes and keys of each member, as JSON.",
  },
  ({ host, inTransaction, reply }) => {
    const ring = host.ring?.ring;
    const own = () => ({ [ring?.topology.self.index ?? 0]: writersOf(host, "client") });
    if (ring === undefined) return void reply.bulk(encode(own()));
    if (inTransaction) {
      throw new CommandError("ERR RINGLET ACTIVITY is not possible in a transaction");
    }
    return Promise.all([askOthers(ring), unshardedStrict(host)?.catchUp()]).then(
      ([others]) =>
        (later) =>
          later.bulk(encode({ ...others, ...own() })),
    );
  },
);

const encode = (report: ActivityReport) => new TextEncoder().encode(JSON.stringify(report));

async function askOthers(ring: RingPort): Promise<ActivityReport> {
  const { members, self } = ring.topology;
  const report: ActivityReport = {};
  const others = members.filter((member) => member !== self && ring.isUp(member));
  await Promise.all(
    others.map(async (member) => {
      try {
        const body = await ring.request(member, REQUEST_KIND.describe, NO_BODY, TIMEOUT_MS);
        report[member.index] = JSON.parse(new TextDecoder().decode(body)).writers;
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        report[member.index] = null;
      }
    }),
  );
  return report;
}

const NO_BODY = new Uint8Array(0);
