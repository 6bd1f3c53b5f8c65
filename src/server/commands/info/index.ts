// INFO: reports the node's state and statistics as sections of "name:value" lines.

import type { Arguments } from "../../../store/arguments.ts";
import { NO_KEYS } from "../../../store/command.ts";
import type { ClientState } from "../../client-state.ts";
import type { CommandHost, SessionCommand } from "../../session-command.ts";
import type { ClusterCounts } from "../../shards/shard-forwarding.ts";
import { backend } from "./backend.ts";
import { clients } from "./clients.ts";
import { cluster } from "./cluster.ts";
import { commandstats, errorstats, latencystats } from "./commandstats.ts";
import { cpu } from "./cpu.ts";
import { keyspace, keyspaceWith } from "./keyspace.ts";
import { memory } from "./memory.ts";
import { modules } from "./modules.ts";
import { persistence } from "./persistence.ts";
import { replication } from "./replication.ts";
import { ring } from "./ring.ts";
import { ringlet } from "./ringlet.ts";
import { search } from "./search.ts";
import type { Section } from "./section.ts";
import { sentinel } from "./sentinel.ts";
import { server } from "./server.ts";
import { stats } from "./stats.ts";

export const info: SessionCommand = {
  name: "info",
  scope: "info",
  arity: -1,
  syntax: "[section [section ...]]",
  flags: ["loading", "stale"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(N) where N is the number of clients and of commands.",
  summary: "Reports the node's state and statistics, for the given sections or the default ones.",
  dangerous: true,
  needs: () => [],
  redisServer: { way: "info" },
  dynomite: { isPassedOn: true },
  needsAllCommands: (args) => sectionsIn(args).some((name) => OF_ALL_COMMANDS.has(name)),
  run({ host, session, args, reply, inTransaction }) {
    const asked = sectionsIn(args);
    const textWith = (counts?: ClusterCounts) => infoText(host, asked, session, counts);
    const { forwarding } = host;
    if (
      !forwarding?.seesAllShards(session) ||
      !sectionsFor(host, asked, session).includes(keyspace)
    ) {
      reply.verbatim("txt", textWith());
    } else if (inTransaction) reply.verbatim("txt", textWith(forwarding.countOwnKeys()));
    else
      return forwarding.countKeys().then((counts) => (to) => to.verbatim("txt", textWith(counts)));
    return undefined;
  },
};

/**
 * What client libraries need to know. A ticket without `admin` gets no other fields, and the port
 * of --open-sentinel adds only its own section.
 */
const PUBLIC_FIELDS: ReadonlySet<string> = new Set([
  "redis_version",
  "valkey_version",
  "redis_mode",
  "loading",
  "role",
  "maxmemory_policy",
  "cluster_enabled",
]);

const OF_ALL_COMMANDS: ReadonlySet<string> = new Set(["commandstats", "all", "everything"]);

const sectionsIn = (args: Arguments): string[] =>
  Array.from({ length: args.length - 1 }, (_, index) => args.word(index + 1));

/**
 * Formats the requested sections in their standard order, or the default sections if none are
 * requested.
 */
export function infoText(
  host: CommandHost,
  asked: readonly string[] = [],
  session?: ClientState,
  ofShards?: ClusterCounts,
): string {
  const isOpenPort = session !== undefined && host.clustering.ports.isOpenSentinel(session);
  const isLimited = isOpenPort || session?.ticket?.grant.isAdmin === false;
  let text = "";
  for (const section of sectionsFor(host, asked, session)) {
    const showsAll = !isLimited || (isOpenPort && section === sentinel);
    const lines = (section === keyspace ? keyspaceWith(ofShards) : section).lines(host, session);
    text += `${text === "" ? "" : "\r\n"}# ${section.title}\r\n`;
    // INFO seldom runs often enough to be optimized, and until then iterators are slow.
    for (let i = 0; i < lines.length; i++) {
      const line = lines[i]!;
      if (showsAll || PUBLIC_FIELDS.has(line[0])) text += `${line[0]}:${line[1]}\r\n`;
    }
  }
  return text;
}

function sectionsFor(
  host: CommandHost,
  asked: readonly string[],
  session?: ClientState,
): Section[] {
  const names = new Set(asked.length === 0 ? ["default"] : asked);
  const all = names.has("all") || names.has("everything");
  const byDefault = names.has("default");
  const offered = host.clustering.modeOf(session) === "sentinel" ? OF_SENTINEL : SECTIONS;
  return offered.filter(
    (section) => all || (byDefault && section.byDefault) || names.has(section.title.toLowerCase()),
  );
}

/** Returns all sections as nested objects, for the /info HTTP endpoint. Numbers stay numbers. */
export function infoSnapshot(host: CommandHost): Record<string, Record<string, string | number>> {
  return Object.fromEntries(
    SECTIONS.map((section) => [
      section.title.toLowerCase(),
      Object.fromEntries(section.lines(host)),
    ]),
  );
}

const OF_SENTINEL: readonly Section[] = [server, clients, stats, cpu, sentinel];

const SECTIONS: readonly Section[] = [
  server,
  clients,
  memory,
  persistence,
  stats,
  replication,
  cpu,
  modules,
  commandstats,
  errorstats,
  latencystats,
  cluster,
  keyspace,
  search,
  ring,
  backend,
  ringlet,
];
