/**
 * Tests that RDB files from redis-server import into every kind of node, and that redis-server
 * loads a node's export.
 */
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Invocation, readInvocation } from "../../../src/cli/arguments/options.ts";
import { snapshot } from "../../../src/cli/snapshot/snapshot.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RedisServer, redisServerPath } from "../differential/redis-server.ts";
import { runRinglet } from "../helpers/harness.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { plain } from "../native-snapshot/channel-nodes.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";
import { startNodes } from "../strict/targets.ts";

const HOST = "127.0.0.1";
const LIBRARY =
  "#!lua name=lib\nredis.register_function('twice', function(keys, args) return args[1] * 2 end)";

/** The command in this process: a new one takes long to begin. */
async function run(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const { command, options } = readInvocation(args, env) as Extract<
    Invocation,
    { readonly command: "snapshot" }
  >;
  expect(command).toBe("snapshot");
  return snapshot(options).then(
    (line) => ({ code: 0, stdout: `${line}\n`, stderr: "" }),
    ({ message }: Error) => ({ code: 1, stdout: "", stderr: `ringlet: ${message}\n` }),
  );
}

const importInto = ({ address }: Pick<Node, "address">, file: string) =>
  run(["snapshot", "import", file, "--node", `${HOST}:${address.port}`]);

/** Read commands whose replies are compared between a node and a server. */
const QUESTIONS = [
  ["GET", "string"],
  ["LRANGE", "list", 0, -1],
  ["LLEN", "long list"],
  ["LINDEX", "long list", 4321],
  ["ZRANGE", "sorted set", 0, -1],
  ["ZRANGEBYSCORE", "sorted set", "1.5", "(1.6"],
  ["SCARD", "numbers"],
  ["HGET", "hash", "field"],
  ["HGET", "hash", "f77"],
  ["XRANGE", "stream", "-", "+"],
  ["XPENDING", "stream", "group"],
  ["FCALL", "twice", 0, 21],
] as const;

const folder = mkdtempSync(join(tmpdir(), "ringlet-rdb-"));
/** An RDB file with every type, and one with strings and hashes. */
const [all, common] = [join(folder, "all.rdb"), join(folder, "common.rdb")];

/** Runs commands on a redis-server and saves its data to `path`. */
async function save(path: string, commands: readonly (readonly Argument[])[]): Promise<void> {
  const server = await RedisServer.start();
  try {
    const replies = await server.client.send([...commands, ["SAVE"]]);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
    copyFileSync(join(dirname(server.path), "dump.rdb"), path);
  } finally {
    await server.stop();
  }
}

const FEW = [
  ["SET", "string", "a value"],
  ["SET", "brief", "x", "PX", 1_000_000],
  [
    "HSET",
    "hash",
    "field",
    1,
    ...Array.from({ length: 2000 }, (_, i) => [`f${i}`, `value ${i}`]).flat(),
  ],
];
const MORE = [
  ["RPUSH", "list", "a", "1", "b".repeat(300)],
  ["RPUSH", "long list", ...Array.from({ length: 9000 }, (_, i) => `element ${i}`)],
  ["SADD", "numbers", 1, 2, 3],
  ["ZADD", "sorted set", 1.5, "one", "-inf", "least", 1e300, "far"],
  ["XADD", "stream", "5-1", "f", "1"],
  ["XADD", "stream", "5-2", "g", "2", "h", "3"],
  ["XGROUP", "CREATE", "stream", "group", "0"],
  ["XREADGROUP", "GROUP", "group", "me", "COUNT", 1, "STREAMS", "stream", ">"],
  ["FUNCTION", "LOAD", LIBRARY],
  ["SELECT", 5],
  ["SET", "elsewhere", "1"],
];

const answers = async (node: Pick<Node, "execute">): Promise<unknown[]> => {
  const replies: unknown[] = [];
  for (const question of QUESTIONS) replies.push(plain(await node.execute(question)));
  return replies;
};

describe.skipIf(redisServerPath === undefined)("ringlet snapshot import dump.rdb", () => {
  beforeAll(async () => {
    await save(common, FEW);
    await save(all, [...FEW, ...MORE]);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  it("imports all data that a Redis server has saved, and exports it back", async (context) => {
    const node = await createNode({ listen: `${HOST}:0` });
    try {
      const into = await importInto(node, all);
      expect(into).toMatchObject({ code: 0, stderr: "" });
      expect(into.stdout).toMatch(/^imported 9 keys and 1 function library from .*all\.rdb into /);
      const expected = await answers(node);
      expect(expected.slice(0, 3)).toEqual(["a value", ["a", "1", "b".repeat(300)], 9000]);
      expect(expected.slice(-2)).toEqual([[1, "5-1", "5-1", [["me", "1"]]], 42]);
      expect(await node.execute(["PTTL", "brief"])).toBeGreaterThan(900_000);
      // Once more, it changes nothing.
      expect(await importInto(node, all)).toMatchObject({ code: 0 });
      expect(await answers(node)).toEqual(expected);

      const dir = temporaryFolder();
      const args = [
        "snapshot",
        "export",
        join(dir, "dump.rdb"),
        "--node",
        `${HOST}:${node.address.port}`,
      ];
      const out = await runRinglet(args);
      expect(out).toMatchObject({ code: 0, stderr: "" });
      expect(out.stdout).toMatch(/^exported 9 keys /);
      const server = await RestartableServer.redis(context, undefined, "--dir", dir);
      const client = clientOf(server);
      const replies = await Promise.all(
        QUESTIONS.map(([name, ...words]) => client.callBuffer(name, ...words.map(String))),
      );
      expect(plain(replies)).toEqual(expected);
      expect(await client.pttl("brief")).toBeGreaterThan(900_000);
    } finally {
      await node.close();
    }
  });

  it("imports nothing from a file with new types before a ring has switched, and imports other files", async () => {
    const nodes = await startNodes(3, { formatUpgrade: "postpone" });
    try {
      await Promise.all(nodes.map((node) => node.ready()));
      const refused = await importInto(nodes[0]!, all);
      expect(refused).toMatchObject({ code: 1, stdout: "" });
      expect(refused.stderr).toMatch(
        /^ringlet: RDB_DOES_NOT_FIT: .*all\.rdb was not imported: .*a ring has no/,
      );
      expect(await nodes[0]!.execute(["DBSIZE"])).toBe(0);
      expect(await importInto(nodes[0]!, common)).toMatchObject({ code: 0, stderr: "" });
      // One replica has answered each write; the others follow.
      for (const node of nodes) {
        await until(
          async () => plain(await node.execute(["HGET", "hash", "f1999"])) === "value 1999",
        );
        await until(async () => plain(await node.execute(["GET", "string"])) === "a value");
      }
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  });

  it("imports into strict databases", async () => {
    const nodes = await startNodes(3, { strict: "all" });
    try {
      await Promise.all(nodes.map((node) => node.ready()));
      expect(await importInto(nodes[1]!, all)).toMatchObject({ code: 0, stderr: "" });
      for (const node of nodes) {
        expect(plain(await node.execute(["LINDEX", "long list", 4321]))).toBe("element 4321");
        expect(plain(await node.execute(["XPENDING", "stream", "group"]))).toEqual([
          1,
          "5-1",
          "5-1",
          [["me", "1"]],
        ]);
      }
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  });

  it("reads gzipped and renamed RDB files, and explains why other files are refused", async () => {
    const node = await createNode({ listen: `${HOST}:0`, maxMemoryBytes: 150_000 });
    const file = (name: string, bytes: Uint8Array | string) => {
      writeFileSync(join(folder, name), bytes);
      return join(folder, name);
    };
    const whole = readFileSync(common);
    const changed = Buffer.from(whole);
    changed[whole.length >> 1]! ^= 1;
    try {
      for (const path of [
        file("packed dump.rdb.gz", gzipSync(whole)),
        file("My Dump (1).RDB", whole),
        file("backup", whole),
      ]) {
        await node.execute(["FLUSHALL"]);
        expect(await importInto(node, path)).toMatchObject({ code: 0, stderr: "" });
        expect(plain(await node.execute(["GET", "string"]))).toBe("a value");
      }
      await node.execute(["FLUSHALL"]);
      for (const [path, said] of [
        [file("short.rdb", whole.subarray(0, whole.length - 20)), "cut off"],
        [file("shorter.rdb", whole.subarray(0, 12)), "cut off"],
        [file("short.gz", gzipSync(whole).subarray(0, 900)), "copy it again"],
        [file("changed.rdb", changed), "RDB_BROKEN"],
        [file("as text.rdb", whole.toString("latin1")), "as a binary file"],
        [file("empty.rdb", ""), "is empty"],
        [file("manifest.rdb", "file appendonly.aof.1.base.rdb seq 1 type b\n"), "is missing"],
        [file("dump.json", '{"greeting":"hello"}\n'), "is not an RDB file"],
        [file("dump.zst", Buffer.from("\x28\xb5\x2f\xfdand so on", "latin1")), "zstd -d"],
        [file("newer.rdb", "REDIS0099\x50\x01a\x01b"), "a newer release"],
        [all, "needs at least"],
        [folder, "EISDIR"],
      ] as const) {
        const { code, stdout, stderr } = await importInto(node, path);
        expect([code !== 0, stdout, stderr], path).toEqual([
          true,
          "",
          expect.stringContaining(said),
        ]);
        expect(stderr).toMatch(/^ringlet: [^\n]+\n$/);
      }
      expect(await node.execute(["DBSIZE"])).toBe(0);
      const locked = await createNode({ listen: `${HOST}:0`, password: "sesame" });
      expect((await importInto(locked, common)).stderr).toContain("RINGLET_PASSWORD");
      const args = [
        "snapshot",
        "export",
        join(folder, "none.rdb"),
        "--node",
        `${HOST}:${locked.address.port}`,
      ];
      expect(await run(args)).toMatchObject({ code: 1 });
      expect(existsSync(join(folder, "none.rdb"))).toBe(false);
      expect(await run(args, { RINGLET_PASSWORD: "sesame" })).toMatchObject({
        code: 0,
      });
      await locked.close();
    } finally {
      await node.close();
    }
  });
});
