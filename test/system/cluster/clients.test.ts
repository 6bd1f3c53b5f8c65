// Tests three racks at DC_QUORUM with third-party clients. Every node serves all keys, replies stay
// in order, and the replicas end up equal.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { createClient } from "redis";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { connectRedis } from "./history.ts";
import { startInProcess } from "./in-process.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

let cluster: Cluster;
let one: ClusterMember;
let two: ClusterMember;
let three: ClusterMember;
beforeAll(async () => {
  cluster = await startInProcess({
    places: places(3),
    // Nothing here is about time: a busy machine may take long to answer.
    flags: [...QUORUM, "--hash-tag", "{}", "--request-timeout-ms", "30000"],
    keep: true,
  });
  [one, two, three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.ready();
});
afterAll(() => cluster?.stop());
afterEach(() => cluster.equal());

const run = promisify(execFile);

/** Sends commands to one member as a pipeline and returns the replies. */
const ask = (member: ClusterMember, ...lines: string[]) =>
  member.send(...lines.map((line) => line.split(" ")));
/** Reads a member's local data. After a quorum write, call cluster.equal() first. */
const askAlone = (member: ClusterMember, ...lines: string[]) =>
  member.sendAtOne(...lines.map((line) => line.split(" ")));

const bulk = (value: string | number) => `$${String(value).length}\r\n${value}\r\n`;

describe("redis-cli", () => {
  it("reads at every node what it has written at another node", async (context) => {
    const cli = requireProgram(context, "redis-cli");
    const said = async (member: ClusterMember, ...args: string[]) =>
      (await run(cli, ["-p", String(member.port), ...args])).stdout.trim();
    for (const [i, writer] of cluster.members.entries()) {
      expect(await said(writer, "set", `key${i}`, `value${i}`)).toBe("OK");
      for (const reader of cluster.members) {
        expect(await said(reader, "get", `key${i}`)).toBe(`value${i}`);
      }
    }
    expect(await said(two, "del", "key0", "key1", "key2", "key3")).toBe("3");
    expect(await said(three, "exists", "key0", "key1", "key2")).toBe("0");
  });

  it("loads many commands with --pipe", async (context) => {
    const cli = requireProgram(context, "redis-cli");
    const count = breadth(250, 1000);
    // The input must exceed the 64 KiB that a connection buffers while a command waits.
    const value = (i: number) => String(i).padStart(breadth(80, 0), "0");
    const lines = Array.from({ length: count }, (_, i) =>
      [0, 1, 2, 3]
        .map((n) => `SET pipe:${n}:${i} ${value(i)}\r\n`)
        .join("")
        .concat("INCR pipe:n\r\n"),
    );
    const child = execFile(cli, ["-p", String(two.port), "--pipe"]);
    let output = "";
    child.stdout!.on("data", (text) => {
      output += text;
    });
    child.stdin!.end(lines.join(""));
    await new Promise((resolve) => child.on("close", resolve));
    expect(output).toContain(`errors: 0, replies: ${5 * count}`);
    expect(await ask(three, `GET pipe:3:${count - 1}`, "GET pipe:n")).toEqual([
      bulk(value(count - 1)),
      bulk(count),
    ]);
  });
});

describe("redis-benchmark", () => {
  const flags = () => ["-p", String(one.port), "-q", "-r", "1000", "-P", "16"];

  it("runs its built-in tests of the commands that a ring supports", async (context) => {
    const program = requireProgram(context, "redis-benchmark");
    const tests = "ping_inline,ping_mbulk,set,get,incr,hset,mset";
    const { stdout } = await run(program, [...flags(), "-t", tests, "-n", "2000"]);
    expect(stdout.match(/requests per second/g)).toHaveLength(7);
  });

  it("is served by the kernel for SET, GET and MSET: under 1 % reach the host", async (context) => {
    const program = requireProgram(context, "redis-benchmark");
    const before = await commandsOf(one);
    await run(program, [...flags(), "-t", "set,get,mset", "-n", "20000"]);
    const after = await commandsOf(one);
    const host = after.host - before.host;
    expect(host / (after.kernel - before.kernel + host)).toBeLessThan(0.01);
  });
});

describe("ioredis", () => {
  it("receives the replies of a long pipeline in order, whichever member runs the commands", async () => {
    for (const [n, member] of cluster.members.entries()) {
      const client = await connectRedis(member);
      const pipeline = client.pipeline();
      const expected: unknown[] = [];
      for (let i = 0; i < breadth(60, 300); i++) {
        pipeline.set(`p${n}:k${i}`, i);
        pipeline.get(`p${n}:k${i}`);
        pipeline.hset(`p${n}:h${i % 7}`, `f${i}`, `v${i}`);
        pipeline.incr(`p${n}:n`);
        pipeline.ping();
        pipeline.hget(`p${n}:h${i % 7}`, `f${i}`);
        pipeline.mget(`p${n}:k${i}`, "nothing");
        pipeline.append(`p${n}:a`, "x");
        pipeline.call("NONSENSE");
        expected.push("OK", String(i), 1, i + 1, "PONG", `v${i}`, [String(i), null], i + 1, null);
      }
      const replies = (await pipeline.exec())!;
      const bad = replies.filter(([error]) => error !== null).map(([error]) => error!.message);
      expect(new Set(bad.map((text) => text.slice(0, 19)))).toEqual(
        new Set(["ERR unknown command"]),
      );
      expect(replies.map(([error, reply]) => (error ? null : reply))).toEqual(expected);
    }
  });

  it("counts exactly with INCR from three nodes at once", async () => {
    const clients = await Promise.all(cluster.members.map((member) => connectRedis(member)));
    const each = breadth(100, 300);
    const replies = await Promise.all(
      clients.flatMap((client) => Array.from({ length: each }, () => client.incr("counter"))),
    );
    expect(replies.sort((a, b) => a - b)).toEqual(
      Array.from({ length: 3 * each }, (_, i) => i + 1),
    );
    await cluster.equal();
    for (const member of cluster.members) {
      expect(await askAlone(member, "GET counter")).toEqual([bulk(3 * each)]);
    }
  });

  it("merges the fields of a hash that three nodes write at once", async () => {
    const clients = await Promise.all(cluster.members.map((member) => connectRedis(member)));
    await Promise.all(
      clients.flatMap((client, n) =>
        Array.from({ length: 100 }, async (_, i) => {
          await client.hset("hash", `f${n}:${i}`, `v${i}`);
          await client.hincrby("hash", "sum", 1);
          if (i % 2 === 0) await client.hdel("hash", `f${n}:${i}`);
        }),
      ),
    );
    await cluster.equal();
    for (const member of cluster.members) {
      expect(await askAlone(member, "HLEN hash", "HGET hash sum", "HGET hash f2:99")).toEqual([
        ":151\r\n",
        "$3\r\n300\r\n",
        "$3\r\nv99\r\n",
      ]);
    }
  });

  it("runs transactions that are atomic on every replica", async () => {
    const writer = await connectRedis(one);
    const torn: unknown[] = [];
    let writing = true;
    const readers = cluster.members.map(async (member) => {
      const reader = await connectRedis(member);
      await reader.call("RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE");
      while (writing) {
        const [a, b] = await reader.mget("{t}a", "{t}b");
        if (a !== b) torn.push([a, b]);
      }
    });
    for (let i = 0; i < breadth(50, 200); i++) {
      const replies = await writer.multi().set("{t}a", i).set("{t}b", i).incr("{t}n").exec();
      expect(replies).toEqual([
        [null, "OK"],
        [null, "OK"],
        [null, i + 1],
      ]);
    }
    writing = false;
    await Promise.all(readers);
    expect(torn).toEqual([]);
  });

  it("does not run a transaction after another node has changed a watched key", async () => {
    const [client, other] = await Promise.all([connectRedis(one), connectRedis(two)]);
    await client.set("{w}a", "old");
    await client.watch("{w}a");
    await other.set("{w}a", "new");
    expect(await client.multi().set("{w}b", "mine").exec()).toBe(null);
    expect(await client.mget("{w}a", "{w}b")).toEqual(["new", null]);
    await client.watch("{w}a");
    expect(await client.multi().set("{w}b", "mine").exec()).toEqual([[null, "OK"]]);
    for (let i = 0; i < 10; i++) {
      await client.watch(`{w}missing${i}`);
      await other.set(`{w}missing${i}`, "here");
      await other.del(`{w}missing${i}`);
      expect(await client.multi().set("{w}c", "mine").exec()).toBe(null);
      await client.watch(`{w}missing${i}`);
      expect(await client.multi().get(`{w}missing${i}`).exec()).toEqual([[null, null]]);
    }
  });
});

describe("node-redis", () => {
  it("writes at one node and reads at the next, in every database", async () => {
    const clients = await Promise.all(
      cluster.members.map(async ({ port }) => {
        const client = createClient({ socket: { host: "127.0.0.1", port }, database: 3 });
        client.on("error", () => {});
        onTestFinished(() => client.destroy());
        return await client.connect();
      }),
    );
    const values = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`n${i}`, `v${i}`]));
    expect(await clients[0]!.mSet(values)).toBe("OK");
    expect(await clients[1]!.mGet(Object.keys(values))).toEqual(Object.values(values));
    // SCAN and DBSIZE read one replica, which need not have been in the quorum.
    await cluster.equal();
    const seen: string[] = [];
    for await (const keys of clients[2]!.scanIterator({ MATCH: "n*" })) seen.push(...keys);
    expect(new Set(seen)).toEqual(new Set(Object.keys(values)));
    expect(await clients[2]!.dbSize()).toBe(100);
    expect(await clients[0]!.exists("n0")).toBe(1);
    await clients[0]!.select(0);
    expect(await clients[0]!.exists("n0")).toBe(0);
  });
});

describe("a key that expires", () => {
  it("has the same expiry time on all replicas, and expires on each", async () => {
    await ask(one, "SET short x PX 400000", "SET long x EX 1000", "HSET hash:short f v");
    await ask(two, "PEXPIRE hash:short 400000");
    await cluster.equal();
    const times = await Promise.all(
      cluster.members.map((member) =>
        askAlone(member, "PEXPIRETIME short", "PEXPIRETIME long", "PEXPIRETIME hash:short"),
      ),
    );
    expect(times[0]![0]).toMatch(/^:\d{13}\r\n$/);
    expect(times[1]).toEqual(times[0]);
    expect(times[2]).toEqual(times[0]);
    await ask(one, "SET short x PX 400");
    await ask(two, "PEXPIRE hash:short 400");
    for (const member of cluster.members) {
      await until(
        async () => (await askAlone(member, "EXISTS short hash:short"))[0] === ":0\r\n",
        () => "a replica has kept a key that has expired",
      );
    }
    expect(await ask(three, "PERSIST long")).toEqual([":1\r\n"]);
    await cluster.equal();
    for (const member of cluster.members) {
      expect(await askAlone(member, "TTL long")).toEqual([":-1\r\n"]);
    }
  });
});

describe("consistency levels", () => {
  it("are set per connection with RINGLET CONSISTENCY or DYNO_CONFIG:CONN_CONSISTENCY", async () => {
    expect(
      await ask(
        two,
        "RINGLET CONSISTENCY",
        "DYNO_CONFIG:CONN_CONSISTENCY DC_SAFE_QUORUM",
        "RINGLET CONSISTENCY",
        "SET level safe",
        "GET level",
        "RINGLET CONSISTENCY dc_one dc_quorum",
        "RINGLET CONSISTENCY",
        "RINGLET CONSISTENCY most",
      ),
    ).toEqual([
      levels("DC_QUORUM", "DC_QUORUM"),
      "+OK\r\n",
      levels("DC_SAFE_QUORUM", "DC_SAFE_QUORUM"),
      "+OK\r\n",
      "$4\r\nsafe\r\n",
      "+OK\r\n",
      levels("DC_ONE", "DC_QUORUM"),
      expect.stringMatching(/^-ERR /),
    ]);
  });
});

describe("FLUSHALL", () => {
  it("empties all replicas and databases, and keeps later writes", async () => {
    await ask(one, "SET a 1", "HSET h f v", "SELECT 5", "SET b 2");
    expect(await ask(two, "FLUSHALL", "SET after 1")).toEqual(["+OK\r\n", "+OK\r\n"]);
    await cluster.equal();
    for (const member of cluster.members) {
      expect(await askAlone(member, "KEYS *", "DBSIZE", "SELECT 5", "DBSIZE")).toEqual([
        "*1\r\n$5\r\nafter\r\n",
        ":1\r\n",
        "+OK\r\n",
        ":0\r\n",
      ]);
    }
  });
});

function levels(read: string, write: string): string {
  const words = ["read", read, "write", write].map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*4\r\n${words.join("")}`;
}

async function commandsOf(member: ClusterMember): Promise<{ kernel: number; host: number }> {
  const metrics = await member.page("/metrics");
  const count = (by: string) =>
    Number(new RegExp(`^ringlet_commands_total\\{by="${by}"\\} (\\d+)`, "m").exec(metrics)?.[1]);
  return { kernel: count("kernel"), host: count("host") };
}
