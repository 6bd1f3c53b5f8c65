/** The kinds of Redis server that a connection can see, and the commands that each kind has. */

/**
 * - any: answers the commands of plain, Cluster and Sentinel clients alike.
 * - plain: a master without replicas, whichever member is the Raft leader. This is the default.
 * - monitored: a master or a replica, to which a Sentinel port sends its clients.
 * - cluster: a Redis Cluster node.
 * - sentinel: a Redis Sentinel, which has no data.
 */
export type ServerKind = "any" | "plain" | "monitored" | "cluster" | "sentinel";

/** The commands of a Redis Sentinel, without SHUTDOWN and PUBLISH, which would affect the data. */
const OF_SENTINEL: ReadonlySet<string> = new Set([
  "acl",
  "auth",
  "client",
  "command",
  "hello",
  "info",
  "ping",
  "psubscribe",
  "punsubscribe",
  "quit",
  "role",
  "sentinel",
  "subscribe",
  "unsubscribe",
]);

/**
 * The SENTINEL subcommands that take a master name. Only a client that is configured for Sentinel
 * knows a name, so no client uses them to detect the kind of server.
 */
export const BY_MASTER_NAME: ReadonlySet<string> = new Set(
  [
    "ckquorum",
    "failover",
    "get-master-addr-by-name",
    "master",
    "replicas",
    "sentinels",
    "slaves",
  ].map((name) => `sentinel|${name}`),
);

/** Returns true if a kind of server knows a command. `fullName` may be that of a subcommand. */
export function hasCommand(kind: ServerKind, fullName: string): boolean {
  if (kind === "any") return true;
  if (kind === "sentinel") return OF_SENTINEL.has(fullName.split("|")[0]!);
  return !fullName.startsWith("sentinel");
}
