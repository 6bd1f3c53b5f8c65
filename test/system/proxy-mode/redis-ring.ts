/**
 * Starts rings in which each node has a real redis-server backend, and reads the backends' data.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { onTestFinished, type TestContext } from "vitest";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import {
  type Cluster,
  type ClusterMember,
  freePorts,
  type Place,
  places,
  startCluster,
} from "../helpers/cluster-harness.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";

export const SIDE_DATABASE = 15;

export interface RedisRing {
  readonly cluster: Cluster;
  readonly members: readonly ClusterMember[];
  readonly servers: readonly RestartableServer[];
}

/**
 * Starts a ring with all consistency levels set to `level`. `serverFlags` are extra flags for each
 * server, and `portOf` returns the port at which its node reaches it.
 */
export async function startRing(
  context: TestContext,
  level: string,
  members: readonly Place[] = places(3),
  serverFlags: readonly string[] = [],
  portOf: (server: RestartableServer, index: number) => number | Promise<number> = ({ port }) =>
    port,
): Promise<RedisRing> {
  const ports = await freePorts(members.length);
  const servers = await Promise.all(
    ports.map((port) => RestartableServer.redis(context, { port }, ...serverFlags)),
  );
  const reached = await Promise.all(servers.map(portOf));
  const directory = temporaryFolder();
  const flagsOf = (index: number) => {
    const path = join(directory, `node${index}.yml`);
    const text = [
      "dyn_o_mite:",
      "  data_store: 0",
      "  server_retry_timeout: 500",
      "  servers:",
      `  - 127.0.0.1:${reached[index]}:1`,
    ];
    writeFileSync(path, `${text.join("\n")}\n`);
    return [
      ...["--conf-file", path],
      ...["--read-consistency", level, "--write-consistency", level],
    ];
  };
  const cluster = await startCluster({ places: members, flagsOf });
  await cluster.ready();
  return { cluster, members: cluster.members, servers };
}

/** Like startRing(), with the members in the test's process. */
export async function startRingInProcess(
  context: TestContext,
  level: "dc_one" | "dc_quorum" | "dc_safe_quorum",
  members: readonly Place[] = places(3),
  settings: object = {},
) {
  const servers = await Promise.all(members.map(() => RestartableServer.redis(context)));
  const ring = await InProcessRing.start(members, (index) => ({
    backend: { address: `127.0.0.1:${servers[index]!.port}` },
    ...settings,
    hashTag: undefined,
    readConsistency: level,
    writeConsistency: level,
  }));
  onTestFinished(() => ring.close());
  return { ring, members: ring.indexes.map((index) => ring.node(index).address), servers };
}

export function clientOf({ port }: { readonly port: number }, db = 0): Redis {
  const client = new Redis({ port, host: "127.0.0.1", db, maxRetriesPerRequest: 0 });
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Returns all data of a server: DUMP values, expiry times and side records. */
export async function contentsOf(server: RestartableServer): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  const values = clientOf(server);
  const side = clientOf(server, SIDE_DATABASE);
  await Promise.all(
    (await values.keys("*")).map(async (key) => {
      contents[key] = `${await shownValue(values, key)} ${await values.pexpiretime(key)}`;
    }),
  );
  await Promise.all(
    (await side.keys("*")).map(async (key) => {
      contents[`stamp of ${key}`] = (await side.get(key)) ?? "";
    }),
  );
  values.disconnect();
  side.disconnect();
  return contents;
}

/** Sorts sets, because each server stores them in its own order. */
async function shownValue(client: Redis, key: string): Promise<string> {
  if ((await client.type(key)) === "set") return (await client.smembers(key)).sort().join();
  return (await client.dumpBuffer(key))?.toString("hex") ?? "";
}

/** Waits until all servers hold the same data, and returns it. */
export async function becomeEqual(
  servers: readonly RestartableServer[],
): Promise<Record<string, string>> {
  let contents: Record<string, string>[] = [];
  await until(
    async () => {
      contents = await Promise.all(servers.map(contentsOf));
      return contents.every(
        (one) => JSON.stringify(sorted(one)) === JSON.stringify(sorted(contents[0]!)),
      );
    },
    () => `the servers differ: ${JSON.stringify(contents).slice(0, 2000)}`,
  );
  return contents[0]!;
}

function sorted(contents: Record<string, string>): [string, string][] {
  return Object.entries(contents).sort(([one], [other]) => (one < other ? -1 : 1));
}
