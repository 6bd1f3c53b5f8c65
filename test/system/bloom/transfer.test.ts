// Tests Bloom filters in RDB files, append-only files and migrations.

import { createHash } from "node:crypto";
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { useMode } from "../helpers/modes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { FOLLOWING, startMigration, startSource } from "../migration/migration.ts";
import {
  connect,
  exportFrom,
  HOST,
  importInto,
  logOf,
  runLines,
  runSnapshot,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

/** A file of Redis 8.8, and the digests of the chunks that Redis returned for its keys. */
const FILE = fileURLToPath(new URL("../../fixtures/redis-8.8-bloom.rdb", import.meta.url));
const DIGESTS = { empty: "bac3eb", full: "8c6b60", grown: "0b0d5c", sparse: "5f1b72" };
const CREATE_IN_VALKEY = "BF.INSERT v CAPACITY 100 ERROR 0.01 TIGHTENING 0.5 SEED s ITEMS a";

const items = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

async function digestsOf(client: Redis): Promise<Record<string, string>> {
  const digests: Record<string, string> = {};
  for (const key of await client.keys("*")) {
    const hash = createHash("md5");
    let iterator = 0;
    do {
      const [next, chunk] = (await client.callBuffer("BF.SCANDUMP", key, iterator)) as [
        number,
        Buffer,
      ];
      hash.update(chunk);
      iterator = Number(next);
    } while (iterator !== 0);
    digests[key] = hash.digest("hex").slice(0, 6);
  }
  return digests;
}

function appendOnlyFile(...lines: string[]): string {
  const path = join(temporaryFolder(), "appendonly.aof");
  writeFileSync(path, logOf(...lines));
  return path;
}

/** The table in ../moves/ also exports filters from strict databases. */
const MODES = ["standalone", "ring", "strict"] as const;

describe.each(MODES.slice(0, breadth(2, 3)))("%s", (mode) => {
  const open = useMode(mode, { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" });

  it("imports the filters of Redis, and exports them with the same bits", async () => {
    const node = connect(open().options.port!);
    const { client } = node;
    await importInto(node, FILE);
    expect(await digestsOf(client)).toEqual(DIGESTS);
    await client.call("BF.INSERT", "large", "CAPACITY", 1e6, "ITEMS", ...items("a", 100));
    await client.restore("restored", 0, await client.dumpBuffer("large"));
    const digests = await digestsOf(client);
    expect(digests.restored).toBe(digests.large);

    const path = join(temporaryFolder(), "dump.rdb");
    await expect(exportFrom(node, path, "--target", "valkey")).rejects.toThrow("is a Bloom filter");
    expect(existsSync(path)).toBe(false);
    // Without DUMP, the export can read the large filters only in chunks.
    await client.call("ACL", "SETUSER", "default", "-dump", "+mdump");
    expect(await exportFrom(node, path)).toContain("only Ringlet and Redis 8");
    await client.flushall();
    await importInto(node, path);
    expect(await digestsOf(client)).toEqual(digests);
    expect(await client.pexpiretime("sparse")).toBe("9000000000000");
  });
});

it("a first start imports filters, and a save under writes has them as of one moment", async () => {
  const dir = temporaryFolder();
  const path = join(dir, "dump.rdb");
  copyFileSync(FILE, path);
  const { client, port } = await startStandalone({ dir });
  expect(await digestsOf(client)).toEqual(DIGESTS);
  await client.call("BF.INSERT", "large", "CAPACITY", 2e6, "ITEMS", ...items("a", 500));
  let isSaving = true;
  const saved = connect(port)
    .client.save()
    .finally(() => (isSaving = false));
  for (let at = 0; isSaving; at++)
    await client.multi().call("BF.ADD", "large", `b${at}`).incr("count").exec();
  await saved;
  const copy = await startStandalone();
  await importInto(copy, path);
  const count = Number(await copy.client.get("count"));
  expect(await copy.client.call("BF.CARD", "large")).toBe(String(500 + count));
  const asked = [...items("a", 500), ...items("b", count + 1)];
  const found = (await copy.client.call("BF.MEXISTS", "large", ...asked)) as number[];
  expect(found.indexOf(0)).toBe(500 + count);

  const before = readFileSync(path);
  await client.config("SET", "rdb-target", "valkey");
  await expect(client.save()).rejects.toThrow("is a Bloom filter");
  expect(readFileSync(path).equals(before)).toBe(true);
});

it("an import writes nothing if a filter is above the memory limit", async () => {
  const node = await startStandalone({ maxMemoryBytes: 5_000_000 });
  const path = appendOnlyFile("SET a 1", "BF.RESERVE f 0.01 5000000");
  await expect(importInto(node, path)).rejects.toThrow(/RDB_DOES_NOT_FIT.*"f" needs 6/);
  expect(await node.client.keys("*")).toEqual([]);
});

describe("an append-only file", () => {
  it("can have the items that a full filter has refused, but no other errors", async () => {
    const node = await startStandalone();
    const lines = ["BF.RESERVE f 0.001 1 NONSCALING", "BF.MADD f a b", "BF.ADD f c"];
    await importInto(node, appendOnlyFile(...lines, "BF.INSERT seed ITEMS seed"));
    expect(await node.client.call("BF.MEXISTS", "f", "a", "b", "c")).toEqual([1, 0, 0]);
    // The second layer would exceed the size limit.
    const growing = [
      "BF.RESERVE g 1e-300 400 EXPANSION 32768",
      `BF.MADD g ${items("a", 450).join(" ")}`,
    ];
    await expect(importInto(node, appendOnlyFile(...growing))).rejects.toThrow("problem inserting");
  });

  it("of Valkey has unsupported filters", async () => {
    const node = await startStandalone();
    const path = appendOnlyFile(
      CREATE_IN_VALKEY,
      "RENAME v w",
      "BF.ADD w b",
      "BF.LOAD x data",
      "SET a 1",
    );
    await expect(importInto(node, path)).rejects.toThrow("creates a Bloom filter of Valkey");
    expect(await importInto(node, path, "--skip-unsupported")).toContain("2 of bloomfltr");
    expect(await node.client.keys("*")).toEqual(["a"]);
  });

  it("is sent unchanged to a backend that has BF.ADD, but no chunks", async (context) => {
    const backend = await startServer(
      context,
      "redis-server",
      temporaryFolder(),
      "--rename-command",
      "SADD",
      "BF.ADD",
    );
    const node = await createNode({
      listen: `${HOST}:0`,
      entropyListen: `${HOST}:0`,
      entropyAllowPlain: true,
      backend: { address: `${HOST}:${backend.port}` },
    });
    onTestFinished(() => node.close());
    await node.ready();
    const flags = ["--to", `${HOST}:${node.entropyAddress!.port}`, "--entropy-allow-plain", "yes"];
    await runSnapshot("import", appendOnlyFile("BF.ADD f a"), ...flags);
    expect(await backend.client.smembers("f")).toEqual(["a"]);
  });
});

it("a migration passes over a full filter, and stops at a filter of Valkey", async (context) => {
  // The source has no module, so other commands put these names into its replication stream.
  const renamed = ["--rename-command", "RPUSH", "BF.INSERT", "--rename-command", "LPUSH", "BF.ADD"];
  const source = await startSource(context, "redis-server", ...renamed);
  const node = await startStandalone();
  const run = startMigration(source, node);
  await run.shows(FOLLOWING);
  await runLines(source, "BF.INSERT f CAPACITY 1 NONSCALING ITEMS a b", "BF.ADD f c", "SET done 1");
  await until(async () => (await node.client.get("done")) === "1");
  expect(await node.client.call("BF.MEXISTS", "f", "a", "c")).toEqual([1, 0]);
  await runLines(source, CREATE_IN_VALKEY);
  expect(await run.result).toContain(`BF.INSERT "v": Valkey's Bloom filters use another hash`);
});
