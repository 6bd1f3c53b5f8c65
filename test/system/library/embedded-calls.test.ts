// Tests the calls of an embedded node of the built package.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import fc from "fast-check";
import { Redis } from "ioredis";
import { ioredisOptions } from "ringlet/adapters";
import { describe, expect, it, type TestContext } from "vitest";
import { WebSocket } from "ws";
import type { CommandMethods } from "../../../src/client/command-client.ts";
import { breadth } from "../../breadth.ts";
import { describeFormats, FORMATS } from "../../smoke/reply-formats.mjs";
import { FREE, PACKAGE, Site, TEXT } from "../bucket/nodes.ts";
import { until } from "../helpers/until.ts";
import { opened } from "../local/opened.ts";

const { createClient, createNode: createEdgeNode } = await import(new URL("web.js", PACKAGE).href);

const RING = { rack: "a", tokens: "0", listen: { host: "127.0.0.1", port: 0 }, seeds: [] };

const MODES = {
  "in memory": (site: Site) => site.node({ bucket: "" }),
  "with a data directory": (site: Site) => site.node({ bucket: "", data: site.path("data") }),
  "in a ring": (site: Site) => site.node({ bucket: "", cluster: RING }),
  "in a strict cluster": (site: Site) => site.node({ bucket: "", cluster: RING, strict: true }),
  "in a home": (site: Site) => site.node(),
  "with a backup": (site: Site) => site.node({ data: site.path("data") }),
  "of an instance": (site: Site) => site.instance(),
  "of a standby": async (site: Site) => {
    await (await site.instance()).ready();
    return site.instance();
  },
};
type Mode = keyof typeof MODES;

async function start(mode: Mode, context: TestContext) {
  const node = await MODES[mode](new Site(context));
  await node.ready();
  return node;
}

/** Starts a node, and returns a client that reaches it through a socket. */
async function overSocket(context: TestContext) {
  const { webAddress } = await new Site(context).node({ bucket: "", webListen: FREE });
  const client = createClient({ url: `ws://127.0.0.1:${webAddress!.port}`, WebSocket });
  context.onTestFinished(() => client.close());
  return client;
}

const key = fc.constantFrom("a", "b", "ключ", 7, new Uint8Array([0, 255]));
const value = fc.oneof(
  fc.constantFrom("", "null", '{"a":1}', "\ufeff[]", "\ud83d", true, 5n, undefined as never),
  fc.integer(),
  fc.string({ unit: "binary", maxLength: 70, size: "max" }),
  fc.uint8Array({ maxLength: 100, size: "max" }),
  fc.constantFrom(20_000, 70_000).map((length) => "v".repeat(length)),
);
const format = fc.constantFrom(
  undefined,
  { as: "bytes" },
  { as: "text" },
  { as: "json" },
  { as: "plain" },
);
const command = fc.oneof(
  fc.tuple(fc.constantFrom("GET", "incr", "TYPE", "STRLEN", "LPOP", "PERSIST", "NOSUCH"), key),
  fc.tuple(fc.constantFrom("APPEND", "DECRBY", "GETSET", "RPUSH", "MGET"), key, value),
  fc.tuple(fc.constant("HSET"), fc.constant("hash"), fc.constant("field"), value),
  fc.tuple(fc.constant("ZINCRBY"), fc.constant("scores"), fc.integer(), key),
  fc.constantFrom(["HGETALL", "hash"], ["ZRANGE", "scores", 0, -1, "WITHSCORES"]),
  fc.constantFrom(["LRANGE", "a", 0, -1], ["SELECT", 1]),
);
const setOptions = fc.constantFrom(
  ...[undefined, { nx: true }, { xx: true }, { expiresInMs: 3_600_000 }, { timeoutMs: 60_000 }],
  ...[{ get: true }, { get: true, as: "json" }, { other: 1 }],
);
const call = fc.oneof(
  fc.tuple(fc.constant("get"), key, format),
  fc.tuple(fc.constant("set"), key, value, setOptions),
  fc.tuple(fc.constant("del"), fc.oneof(key, fc.array(key, { maxLength: 2 }))),
  fc.tuple(fc.constant("execute"), command, format),
  fc.tuple(fc.constant("transaction"), fc.array(command, { maxLength: 3 }), format),
);

/** Replaces bytes and errors by text, which is faster to compare and shows an error's code. */
function shown(reply: unknown): unknown {
  if (reply instanceof Uint8Array) return { bytes: Buffer.from(reply).toString("latin1") };
  if (reply instanceof Error) return { code: Reflect.get(reply, "code"), text: reply.message };
  if (reply instanceof Map) return { map: shown([...reply]) };
  return Array.isArray(reply) ? reply.map(shown) : reply;
}

/** Makes the calls of each batch concurrently, and returns all results. */
async function run(client: CommandMethods, batches: readonly (readonly unknown[])[][]) {
  const results: unknown[] = [];
  for (const batch of batches) {
    const calls = batch.map(([method, ...args]) =>
      Reflect.apply(Reflect.get(client, method as string), client, args),
    );
    results.push(...(await Promise.all(calls.map((made) => made.catch((e: Error) => [e])))));
  }
  return results.map(shown);
}

const batchesOf = (seed: number) =>
  fc.sample(fc.array(call, { minLength: 1, maxLength: 6 }), { seed, numRuns: breadth(80, 1000) });

describe("random calls return the same as through a socket", () => {
  const modes: Mode[] = ["in memory", "with a data directory", "in a strict cluster"];
  it.for<Mode>([...modes, "of an instance", "of a standby"])("%s", async (mode, context) => {
    const batches = batchesOf(mode.length);
    const expected = await run(await overSocket(context), batches);
    expect(await run(await start(mode, context), batches)).toEqual(expected);
  });
});

describe("the default for as, plain replies and the errors of transactions", () => {
  const OPENERS = {
    "a standalone node": (site: Site, as: object) => site.node({ bucket: "", ...as }),
    "a member of a strict cluster": (site: Site, as: object) =>
      site.node({ bucket: "", cluster: RING, strict: true, ...as }),
    "a node with a home": (site: Site, as: object) => site.node(as),
    "an instance": (site: Site, as: object) => site.instance(as),
  };

  it.for(Object.entries(OPENERS))("on %s", async ([, start], context) => {
    const open = async (as: string) => {
      const node = await start(new Site(context), { as });
      await node.ready();
      return node;
    };
    expect(await describeFormats(open, "")).toEqual(FORMATS);
  });

  it.for(["a remote client", "an edge node"])("on %s", async (kind, context) => {
    const { webAddress } = await new Site(context).node({ bucket: "", webListen: FREE });
    const url = `ws://127.0.0.1:${webAddress!.port}`;
    const open = async (as: string) => {
      const client = await (kind === "an edge node"
        ? createEdgeNode({ role: "edge", connect: url, WebSocket, as })
        : createClient({ url, WebSocket, as }));
      context.onTestFinished(() => client.close());
      return client;
    };
    expect(await describeFormats(open, "")).toEqual(FORMATS);
    if (kind !== "an edge node") return;
    const followed = (await open("json")).follow({ prefix: "{f}k" });
    await until(() => followed.get("{f}k") !== undefined);
    expect(followed.get("{f}k")).toEqual(new TextEncoder().encode("[1]"));
  });

  it("on a local database", async () => {
    const open = async (as: string) => (await opened({ as } as object)).db;
    expect(await describeFormats(open, "")).toEqual(FORMATS);
  });

  it("do not affect the adapters", async (context) => {
    const node = await new Site(context).node({ bucket: "", ...({ as: "json" } as object) });
    const redis = new Redis(ioredisOptions(node));
    context.onTestFinished(() => redis.disconnect());
    await redis.set("key", "[1]");
    expect([await redis.get("key"), await node.get("key")]).toEqual(["[1]", [1]]);
  });
});

it("calls cause the same notifications and slow log entries as through a socket", async (context) => {
  const batches = batchesOf(1)
    .flat()
    .slice(0, 100)
    .map((one) => [one]);
  const seen = [];
  for (const client of [await start("in memory", context), await overSocket(context)]) {
    const events: string[] = [];
    const subscription = client.subscribe({ patterns: ["__keyevent@0__:*"] });
    subscription.onMessage(({ channel, message }: { channel: string; message: Uint8Array }) => {
      events.push(`${channel} ${Buffer.from(message)}`);
    });
    await subscription.ready;
    await client.execute(["CONFIG", "SET", "notify-keyspace-events", "EA"]);
    await client.execute(["CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 500]);
    await run(client, batches);
    await client.set("last", "");
    await until(() => events.at(-1)?.endsWith(" last") === true);
    const entries: unknown[][] = await client.execute(["SLOWLOG", "GET", 50], TEXT);
    expect(entries).toHaveLength(50);
    seen.push({ events, logged: entries.map((entry) => entry[3]) });
  }
  expect(seen[0]).toEqual(seen[1]);
});

it.for<Mode>(["in memory", "of a standby"])(
  "a node shares no buffer with its caller, %s",
  async (mode, context) => {
    const node = await start(mode, context);
    for (const length of [3, 100, 100_000]) {
      const given = Buffer.alloc(length, 1);
      const stored = node.set("key", given);
      given.fill(2);
      await stored;
      const [first, second] = await Promise.all([node.get("key"), node.get("key")]);
      first!.fill(3);
      await node.set("key", given);
      expect(await node.get("key", TEXT)).toBe("\x02".repeat(length));
      expect(Buffer.from(second!.buffer).equals(Buffer.alloc(length, 1))).toBe(true);
    }
  },
);

describe("a loop of awaited calls lets timers run", () => {
  const modes: Mode[] = ["in a ring", "in a strict cluster", "in a home", "with a backup"];
  it.for<Mode>([...modes, "of an instance"])("%s", async (mode, context) => {
    const node = await start(mode, context);
    const calls = [
      () => node.get("key", { consistency: "DC_ONE" }),
      () => node.transaction([["PING"]]),
      () => node.execute(["SELECT", 1]).catch(() => {}),
    ];
    for (const makeCall of calls) {
      await makeCall();
      let ticks = 0;
      const timer = setInterval(() => ticks++, 1);
      for (let i = 0; i < 200_000 && ticks < 3; i++) await makeCall();
      clearInterval(timer);
      expect(ticks).toBeGreaterThanOrEqual(3);
    }
  });
});

it("no call waits for timers that were faked before the import", async (context) => {
  const site = new Site(context);
  const options = [{ data: site.path("data") }, { bucket: site.url }, { cluster: RING }];
  const program = `
    import { mock } from "node:test";
    mock.timers.enable({ apis: ["setImmediate"] });
    const { createNode } = await import(${JSON.stringify(PACKAGE)});
    for (const options of ${JSON.stringify(options)}) {
      mock.timers.reset();
      const node = await createNode({ listen: false, data: false, ...options });
      await node.ready();
      mock.timers.enable({ apis: ["setImmediate", "setTimeout", "setInterval"] });
      let count = 0;
      for (const end = performance.now() + 30; performance.now() < end || count < 100; ) {
        count = await node.execute(["INCR", "n"]);
      }
      await node.execute(["MSET", ...Array.from({ length: 100_000 }, (_, i) => "key" + i)]);
      console.log(String(await node.execute(["KEYS", "key0"], { as: "text" })));
    }
    process.exit();`;
  const args = ["--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal: context.signal });
  expect(stdout).toBe("key0\n".repeat(3));
});
