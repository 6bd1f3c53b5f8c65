/** Tests that an import which the target cannot hold is refused before the first key is written. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  type Endpoint,
  HOST,
  importInto,
  logOf,
  runSnapshot,
  startStandalone,
} from "../migration/servers.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";

const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_safe_quorum" } as const;

const UNSWITCHED = { ...QUORUM, formatUpgrade: "postpone" } as const;

async function startCluster(members: number, options: StrictOptions): Promise<Endpoint[]> {
  const nodes = await startNodes(members, options);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await Promise.all(nodes.map((node) => node.ready()));
  return nodes.map((node) => connect(node.address.port));
}

function fileOf(log: string): string {
  const path = join(temporaryFolder(), "appendonly.aof");
  writeFileSync(path, log, "latin1");
  return path;
}

const CODE = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const FUNCTION = `*3\r\n$8\r\nFUNCTION\r\n$4\r\nLOAD\r\n$${CODE.length}\r\n${CODE}\r\n`;

it("a ring that has not switched refuses new types, and takes a file in which they are gone", async () => {
  const [ring] = (await startCluster(2, UNSWITCHED)) as [Endpoint];
  for (const [log, reason] of [
    [logOf("RPUSH z a"), /database 0 cannot store the key "z".*no lists/],
    [logOf("SELECT 9", "XADD z 1-1 a 1"), /database 9 .*no streams/],
    [logOf("HSETEX z PXAT 4000000000000 FIELDS 1 a 1"), /no hash fields that expire/],
    [FUNCTION, /it has functions.*--skip-functions/],
  ] as const) {
    await expect(importInto(ring, fileOf(logOf("SET a 1") + log))).rejects.toThrow(reason);
    expect(await contentsOf(ring)).toEqual({});
  }
  const history = logOf(
    ...["RPUSH list a", "LPOP list", "HSET h a 1", "HSETEX h PXAT 1000000000000 FIELDS 1 b 2"],
  );
  const line = await importInto(ring, fileOf(history + FUNCTION), "--skip-functions");
  expect(line).toContain("skipped 1 function library");
  expect(await contentsOf(ring)).toEqual({
    "0 h": { type: "hash", expiry: "-1", value: ["a 1 -1"] },
  });
});

it("each database is checked if only some are strict, through any member", async () => {
  const [unswitched] = (await startCluster(2, { ...UNSWITCHED, strict: "1" })) as [Endpoint];
  const log = logOf(
    ...["SET a 1", "SELECT 1", "RPUSH list a", "XGROUP CREATE empty g $ MKSTREAM"],
    ...["XADD s 1-1 f v", "XGROUP CREATE s g 0", "XNACK s g FAIL IDS 1 1-1 FORCE"],
  );
  const inRing = fileOf(log + logOf("SELECT 2", "RPUSH list a"));
  await expect(importInto(unswitched, inRing)).rejects.toThrow(/database 2 cannot store/);
  expect(await contentsOf(unswitched)).toEqual({});

  const members = await startCluster(3, { ...QUORUM, strict: "1" });
  const standalone = await startStandalone();
  await importInto(standalone, fileOf(log));
  const expected = await contentsOf(standalone);
  expect(Object.keys(expected).sort()).toEqual(["0 a", "1 empty", "1 list", "1 s"]);
  for (const member of members) await importInto(member, fileOf(log));
  for (const member of members) {
    await until(async () => (await member.client.get("a")) === "1");
    expect(await contentsOf(member)).toEqual(expected);
  }
});

it("a key, a value or an element that is too long is refused", async () => {
  const node = await startStandalone({ protoMaxBulkLen: 1024 * 1024 });
  const long = "x".repeat(1024 * 1024 + 1);
  for (const line of [`SET ${long} 1`, `SET z ${long}`, `RPUSH z a ${long}`]) {
    await expect(importInto(node, fileOf(logOf("SET a 1", line)))).rejects.toThrow(
      /RDB_DOES_NOT_FIT.*--proto-max-bulk-len/,
    );
    expect(await contentsOf(node)).toEqual({});
  }
});

const many = (count: number, line: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => logOf(line(index))).join("");

const SHAPES: Readonly<Record<string, string>> = {
  strings: many(4000, (i) => `SET key:${i} ${i} PXAT 4000000000000`),
  hashes: many(8000, (i) => `HSET h:${i % 20} field:${i} ${i}`),
  "sorted sets": many(8000, (i) => `ZADD z:${i % 3} ${(i * 7919) % 8000} member:${i}`),
  streams: many(6000, (i) => `XADD s:${i % 30} ${i + 1}-1 field ${i}`),
};
const TARGETS = {
  standalone: [1, {}],
  "a cache": [1, { maxMemoryPolicy: "allkeys-lru" }],
  strict: [1, { strict: "all" }],
  ring: [2, QUORUM],
} as const;

describe.each(Object.entries(TARGETS))("at the memory limit of %s", (name, [members, options]) => {
  const shapes = Object.keys(SHAPES);
  const some = name === "standalone" ? shapes : breadth(["hashes"], shapes);
  it.each(some)("%s are imported completely or not at all", async (shape) => {
    const path = fileOf(SHAPES[shape]!);
    const nodes = await startCluster(members, options);
    const { client } = nodes[0]!;
    const used = async () => Number(/used_memory:(\d+)/.exec(await client.info("memory"))![1]);
    await importInto(nodes[0]!, path);
    const [needed, keys] = [await used(), await client.dbsize()];
    const outcomes = [];
    for (const share of [0.6, 0.97, ...breadth([], [1, 1.03, 1.1]), 1.4]) {
      await client.flushall();
      await until(async () => (await used()) < 1000);
      for (const node of nodes) {
        await node.client.config("SET", "maxmemory", Math.ceil(needed * share));
      }
      const outcome = await importInto(nodes[0]!, path).catch(({ message }: Error) => message);
      expect(outcome).toMatch(/^(imported|RDB_DOES_NOT_FIT.*--maxmemory)/);
      outcomes.push(outcome.startsWith("imported"));
      expect(await client.dbsize()).toBe(outcomes.at(-1) ? keys : "0");
    }
    expect([outcomes[0], outcomes.at(-1)]).toEqual([false, true]);
    // The keys that are there are replaced, so they need no memory a second time.
    expect(await importInto(nodes[0]!, path)).toMatch(/^imported/);
  });
});

it("--memory-ceiling is a limit, too", async () => {
  const node = await startStandalone({ ceilingBytes: 32 * 1024 * 1024 });
  const megabytes = (count: number) => fileOf(many(count, (i) => `SETRANGE key:${i} 1000000 x`));
  await expect(importInto(node, megabytes(31))).rejects.toThrow(/higher --memory-ceiling/);
  expect(await node.client.dbsize()).toBe("0");
  expect(await importInto(node, megabytes(10))).toMatch(/^imported 10 keys/);
});

describe("over the entropy channel", () => {
  const CHANNEL = { entropyListen: `${HOST}:0`, entropyAllowPlain: true } as const;
  const PLAIN = ["--entropy-allow-plain", "yes"];
  const log = SHAPES.strings! + SHAPES.hashes! + logOf("SELECT 5", "XADD last 1-1 f v");

  /** Returns a file with the data. A snapshot has many streams, with the key "last" in the last. */
  async function fileAs(format: "records" | "commands" | "aof"): Promise<string> {
    if (format === "aof") return fileOf(log);
    await using source = await createNode({
      ...CHANNEL,
      listen: `${HOST}:0`,
      entropyStreamBytes: 20_000,
      entropyFormat: format,
    });
    await importInto(connect(source.address.port), fileOf(log));
    const path = join(temporaryFolder(), "all.snapshot");
    await runSnapshot("export", path, "--node", `${HOST}:${source.address.port}`, ...PLAIN);
    return path;
  }

  async function startTarget(members: number, options: StrictOptions) {
    const nodes = await startNodes(members, { ...options, ...CHANNEL });
    onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
    await Promise.all(nodes.map((node) => node.ready()));
    const to = `${HOST}:${nodes[0]!.entropyAddress!.port}`;
    const take = (path: string) => runSnapshot("import", path, "--to", to, ...PLAIN);
    return { client: connect(nodes[0]!.address.port).client, take };
  }

  it.each(["records", ...breadth([], ["commands", "aof"])])(
    "%s are checked first",
    async (format) => {
      const path = await fileAs(format);
      const ring = await startTarget(2, UNSWITCHED);
      await expect(ring.take(path)).rejects.toThrow(/DOES_NOT_FIT.*database 5 .* "last"/);
      expect(await ring.client.dbsize()).toBe("0");

      for (const options of breadth(
        [{}],
        [{}, { strict: "all" }, { maxMemoryPolicy: "allkeys-lru" }],
      )) {
        const { client, take } = await startTarget(1, { ...options, maxMemoryBytes: 300_000 });
        await expect(take(path)).rejects.toThrow(/DOES_NOT_FIT.*--maxmemory/);
        expect(await client.dbsize()).toBe("0");
        await client.config("SET", "maxmemory", 800_000);
        for (let round = 0; round < 2; round++) await take(path);
        expect(await client.dbsize()).toBe("4020");
      }
    },
  );
});
