// The library and the command explain what went wrong, and print no secrets or control characters.
import { inspect } from "node:util";
import { describe, it, type TestContext } from "vitest";
import { WebSocket } from "ws";
import { shownKey } from "../../../src/base/shown-key.ts";
import { built, FREE, PACKAGE, Site } from "../bucket/nodes.ts";
import { loggerInto } from "../helpers/in-process.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const { createClient } = await import(new URL("web.js", PACKAGE).href);
const { storeClient } = await import(new URL("workers-client.js", PACKAGE).href);

async function webUrlOf(context: TestContext): Promise<string> {
  const { webAddress } = await new Site(context).node({ bucket: "", webListen: FREE });
  return `127.0.0.1:${webAddress!.port}`;
}

const CLIENTS = {
  "a standalone node": (context: TestContext) => new Site(context).node({ bucket: "", as: "json" }),
  "a home": (context: TestContext) => new Site(context).node({ as: "json" }),
  "a WebSocket client": async (context: TestContext) => {
    const client = createClient({ url: `ws://${await webUrlOf(context)}`, WebSocket, as: "json" });
    context.onTestFinished(() => client.close());
    return client;
  },
  "an HTTP client": async (context: TestContext) =>
    storeClient(`http://${await webUrlOf(context)}`, { as: "json" }),
};

describe.concurrent.for(Object.entries(CLIENTS))("%s", ([, open]) => {
  it("names the command and its caller in an error, but no argument", async (context) => {
    const client = await open(context);
    await client.set("secret-key", "secret-value");
    const failing = ["hset", "secret-key", "secret-field", "secret-value"];
    const calls = [
      ["HSET", "WRONGTYPE", () => client.execute(failing)],
      ["GET", "BAD_JSON", () => client.get("secret-key")],
      ["SET", "BAD_ARGUMENT", () => client.set("secret-key", Symbol())],
      ["BLPOP", "TIMEOUT", () => client.execute(["BLPOP", "secret-list", 1], { timeoutMs: 1 })],
      ["HSET", "WRONGTYPE", () => client.transaction([["PING"], failing], { errors: "throw" })],
      ["GET", "ERR", () => client.transaction([["PING"], ["GET"]])],
    ] as const;
    for (const [command, code, call] of calls) {
      async function loadProfile() {
        await call();
      }
      const error = await loadProfile().catch((error) => error);
      context.expect(error).toBeInstanceOf(Error);
      context.expect(error).toMatchObject({ name: "RingletError", command, code });
      context.expect(error.stack, command).toMatch(/loadProfile .*library-help\.test\.ts/);
      if (code !== "BAD_JSON") context.expect(inspect(error)).not.toContain("secret");
    }
  });

  it("iterates over the matching keys", async (context) => {
    const client = await open(context);
    const names = Array.from({ length: 2500 }, (_, at) => `a*[${at}]`);
    const binary = Uint8Array.of(0xff, 0);
    await client.execute(["MSET", ...[...names, "ab", "42", binary].flatMap((key) => [key, 1])]);
    await client.execute(["HSET", "hash", "field", 1]);
    const keysOf = async (options?: unknown) => {
      const keys = new Set();
      for await (const key of built.scanKeys(client, options as string)) keys.add(key);
      return keys;
    };
    context.expect(await keysOf({ prefix: "a*[" })).toEqual(new Set(names));
    context.expect(await keysOf("??")).toEqual(new Set(["ab", "42", "\ufffd\0"]));
    context.expect(await keysOf({ match: "??", as: "bytes" })).toContainEqual(binary);
    context.expect(await keysOf({ type: "hash" })).toEqual(new Set(["hash"]));
    context.expect((await keysOf()).size).toBe(names.length + 4);
    for (const wrong of [
      { match: "a", prefix: "a" },
      { prefx: "a" },
      { prefix: undefined },
      { match: /a/ },
      /a/,
    ]) {
      await context.expect(keysOf(wrong)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
    }
  });

  it('with the default "json" stores objects, and returns the ID of XADD', async (context) => {
    const client = await open(context);
    await client.set("user", { name: "Ada", tags: [1] });
    context.expect(await client.get("user")).toEqual({ name: "Ada", tags: [1] });
    for (const lossy of [new Map([[1, 2]]), { big: 1n }]) {
      await context
        .expect(client.set("user", lossy))
        .rejects.toMatchObject({ code: "BAD_ARGUMENT" });
    }
    context.expect(await client.execute(["XADD", "log", "1-1", "a", "b"])).toBe("1-1");
  });

  it('with the default "json" parses values, but no names', async (context) => {
    const client = await open(context);
    const id = "12345678901234567890";
    await client.transaction([
      ["HSET", "1e3", id, "[1]"],
      ["XADD", "42", "1-1", "true", "true"],
      ["RPUSH", "null", "1", "2"],
    ]);
    const entries = [["1-1", ["true", true]]];
    const cases: [string, unknown][] = [
      ["KEYS 1e*", ["1e3"]],
      ["SCAN 0 MATCH 1e* COUNT 1000", [0, ["1e3"]]],
      ["hkeys 1e3", [id]],
      ["HVALS 1e3", [[1]]],
      ["HSCAN 1e3 0", [0, [id, [1]]]],
      ["HSCAN 1e3 0 NOVALUES", [0, [id]]],
      ["HRANDFIELD 1e3", id],
      ["HRANDFIELD 1e3 1 WITHVALUES", [[id, [1]]]],
      ["XRANGE 42 - +", entries],
      ["XREAD STREAMS 42 0", new Map([["42", entries]])],
    ];
    const commands = cases.map(([line]) => line.split(" "));
    const expected = cases.map(([, reply]) => reply);
    context.expect(await Promise.all(commands.map((one) => client.execute(one)))).toEqual(expected);
    context.expect(await client.transaction(commands)).toEqual(expected);
    context.expect(await client.execute(["BLPOP", "null", 1])).toEqual(["null", 1]);
    context.expect(await client.execute(["LMPOP", 1, "null", "LEFT"])).toEqual(["null", [2]]);
  });
});

it("gives each call its own error when their connection closes", async (context) => {
  const client = await CLIENTS["a WebSocket client"](context);
  const calls = [client.get("a"), client.del("b")].map((call) => call.catch((error) => error));
  await client.close();
  context.expect(await Promise.all(calls)).toMatchObject([{ command: "GET" }, { command: "DEL" }]);
});

it("refuses more databases than a node can have", async (context) => {
  await (await built.createNode({ databases: 256 })).close();
  await context.expect(built.createNode({ databases: 1000 })).rejects.toThrow(/1000.*256/);
});

describe.concurrent("an empty data directory setting", () => {
  it("causes no warning if a bucket stores the data", async (context) => {
    const lines: string[] = [];
    const options = { listen: false, data: "", bucket: new Site(context).url } as const;
    await (await built.createNode({ ...options, log: loggerInto(lines) })).close();
    context.expect(lines.join()).not.toContain("only in memory");
  });

  it("stops a server, whose ready line otherwise names the places of its data", async (context) => {
    const site = new Site(context);
    const run = { env: { RINGLET_DATA: "" }, hasDefaultStorage: true };
    const { stderr } = await runInProcess(["serve", "--listen", FREE], run);
    context.expect(stderr).toContain("RINGLET_DATA) is empty");
    const stored = site.serve(["--data", site.path("data")]);
    const [, places] = await stored.find(/embedded store, (.*)\. Try/);
    context
      .expect(places)
      .toBe(`data in ${site.path("data")}, backup in ${site.url}, 0 keys loaded`);
  });
});

it.for([
  "127.0.0.1:6380,password=SECRET,ssl=True",
  "localhost,Password=a/SECRET",
  "password=SECRET,127.0.0.1:6380",
  "127.0.0.1:6380,password=a@SECRET",
  "redis://127.0.0.1:6380,password=SECRET",
])("prints no password of the connection string %s", async (text, { expect }) => {
  for (const args of [
    ["compare", text, text],
    ["status", "--node", text],
    ["migrate", "--from", text],
    ["serve", "--listen", text],
    ["serve", `--conf-file=${text}`],
    ["member", "status", text],
    ["status", `--${text}`],
    [text],
  ]) {
    const { code, stdout, stderr } = await runInProcess(args);
    expect([code, stdout + stderr], args[0]).toEqual([2, expect.not.stringContaining("SECRET")]);
  }
});

it("escapes the characters of a key that control a terminal", ({ expect }) => {
  const key = new TextEncoder().encode("é\x1b\x7f\u009b\u202e\u2028\u{e0041}");
  expect(shownKey(key)).toBe('"é\\u001b\\u007f\\u009b\\u202e\\u2028\\udb40\\udc41"');
});
