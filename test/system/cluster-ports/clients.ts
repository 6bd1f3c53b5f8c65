/** Cluster clients of several libraries, which stay connected and run the same steps. */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { Cluster } from "ioredis";
import { createCluster } from "redis";
import { onTestFinished } from "vitest";

export const HOST = "127.0.0.1";
export const KEYS = Array.from({ length: 24 }, (_, index) => `key${index}`).sort();
export const LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
const TIMEOUT_MS = 20_000;

export interface Seeds {
  readonly ports: readonly number[];
  /** The file of the certificate authority, if the ports use TLS. */
  readonly ca?: string;
}

/** Every step but the first goes to all masters that the client knows. An error reply rejects. */
export interface ScenarioClient {
  write(): Promise<unknown>;
  count(): Promise<number>;
  scan(): Promise<string[]>;
  load(): Promise<unknown>;
  unload(): Promise<unknown>;
  flush(): Promise<unknown>;
}

type Send = (...words: [string, ...string[]]) => Promise<unknown>;

/** Implements the steps for a library that leaves it to the application to visit the masters. */
function overMasters(
  set: (key: string) => Promise<unknown>,
  masters: () => Send[],
): ScenarioClient {
  const sendAll = (...words: Parameters<Send>) =>
    Promise.all(masters().map((send) => send(...words)));
  return {
    async write() {
      for (const key of KEYS) await set(key);
    },
    count: async () => (await sendAll("DBSIZE")).map(Number).reduce((sum, size) => sum + size),
    async scan() {
      const keys: string[] = [];
      for (const send of masters()) {
        let cursor = "0";
        do {
          const [next, page] = (await send("SCAN", cursor)) as [string, string[]];
          keys.push(...page);
          cursor = next;
        } while (cursor !== "0");
      }
      return keys;
    },
    load: () => sendAll("FUNCTION", "LOAD", LIBRARY),
    unload: () => sendAll("FUNCTION", "DELETE", "shop"),
    flush: () => sendAll("FLUSHALL"),
  };
}

export async function ioredis({ ports, ca }: Seeds): Promise<ScenarioClient> {
  const client = new Cluster(
    ports.map((port) => ({ host: HOST, port })),
    { slotsRefreshTimeout: TIMEOUT_MS, redisOptions: ca ? { tls: { ca: readFileSync(ca) } } : {} },
  ).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return overMasters(
    (key) => client.set(key, 1),
    () =>
      client.nodes("master").map(
        (node): Send =>
          (...words) =>
            node.call(...words),
      ),
  );
}

export async function nodeRedis({ ports, ca }: Seeds): Promise<ScenarioClient> {
  const client = createCluster({
    rootNodes: ports.map((port) => ({ socket: { host: HOST, port } })),
    defaults: ca ? { socket: { tls: true, ca: readFileSync(ca) } } : {},
    topologyRefreshOnReconnectionAttemptStrategy: 100,
  }).on("error", () => {});
  await client.connect();
  onTestFinished(() => client.destroy());
  const masters = () =>
    client.masters.map(
      (node): Send =>
        async (...words) =>
          (await client.nodeClient(node)).sendCommand(words),
    );
  return {
    ...overMasters((key) => client.set(key, "1"), masters),
    load: () => client.functionLoad(LIBRARY),
    unload: () => client.functionDelete("shop"),
  };
}

/** `folder` has the package. */
export async function glide(folder: string, { ports, ca }: Seeds): Promise<ScenarioClient> {
  const { ClusterScanCursor, GlideClusterClient, Logger } = createRequire(`${folder}/`)(
    "@valkey/valkey-glide",
  );
  Logger.init("off");
  const client = await GlideClusterClient.createClient({
    addresses: ports.map((port) => ({ host: HOST, port })),
    useTLS: ca !== undefined,
    requestTimeout: TIMEOUT_MS,
    advancedConfiguration: {
      connectionTimeout: TIMEOUT_MS,
      ...(ca && { tlsAdvancedConfiguration: { rootCertificates: readFileSync(ca) } }),
    },
  });
  onTestFinished(() => client.close());
  return {
    async write() {
      for (const key of KEYS) await client.set(key, "1");
    },
    count: () => client.dbsize(),
    async scan() {
      const keys: string[] = [];
      for (let cursor = new ClusterScanCursor(); !cursor.isFinished();) {
        const [next, page] = await client.scan(cursor);
        keys.push(...page);
        cursor = next;
      }
      return keys;
    },
    load: () => client.functionLoad(LIBRARY),
    unload: () => client.functionDelete("shop"),
    flush: () => client.flushall(),
  };
}

/** Starts a script that reads the name of a step from each line, and prints a line of JSON. */
export async function script(program: string, file: string, seeds: Seeds): Promise<ScenarioClient> {
  const options = JSON.stringify({ ...seeds, host: HOST, keys: KEYS, library: LIBRARY });
  const child = spawn(program, [fileURLToPath(new URL(file, import.meta.url)), options], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const step = (name: keyof ScenarioClient) => async () => {
    child.stdin.write(`${name}\n`);
    const { result, error } = JSON.parse((await lines.next()).value);
    if (error !== undefined) throw new Error(error);
    return result;
  };
  return {
    write: step("write"),
    count: step("count"),
    scan: step("scan"),
    load: step("load"),
    unload: step("unload"),
    flush: step("flush"),
  };
}

/** Runs all steps, and leaves the cluster empty. */
export async function observe(client: ScenarioClient) {
  await client.write();
  const [count, keys] = [await client.count(), (await client.scan()).sort()];
  await client.load();
  await client.unload();
  await client.flush();
  return { count, keys, afterFlush: await client.count() };
}

export const EXPECTED = { count: KEYS.length, keys: KEYS, afterFlush: 0 };
