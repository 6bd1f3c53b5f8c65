/** Tests scripts on nodes that share an isolate, as Durable Objects do. The clock stands still. */
import { createHash } from "node:crypto";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { SharedMemory } from "../../../src/base/shared-memory.ts";
import { loadLua } from "../../../src/runtime/node/wasm/lua.ts";
import { persistFunctions } from "../../../src/scripts/persisted-functions.ts";
import { persistScripts } from "../../../src/scripts/persisted-scripts.ts";
import { allCommands } from "../../../src/server/all-commands.ts";
import { isolateScripts } from "../../../src/server/isolate-scripts.ts";
import { TrapGuard } from "../../../src/store/kernel/trap-guard.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { settle, TestNode } from "../server/node-under-test.ts";

const MIB = 1024 ** 2;
const modules = loadLua();
const digestOf = (code: string) => createHash("sha1").update(code).digest("hex");
const LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)";

/** Returns a function that starts a node in a new isolate with `limitBytes` of memory. */
function isolate(limitBytes = 96 * MIB, memory = new SharedMemory()) {
  return (settings: Partial<SettingValues> = {}) => {
    const share = memory.join(limitBytes, () => 0);
    const scripts = isolateScripts(share, new TrapGuard(SILENT), () => modules);
    const all = { scriptMemoryBytes: 16 * MIB, ...settings };
    const node = new TestNode(all, undefined, share, { ...allCommands, scripts });
    const client = node.connect();
    const engine = node.served.dispatcher.scripts!;
    return {
      client,
      engine,
      evaluate: (code: string) => client.raw("EVAL", code, "0"),
      linearBytes: () => node.served.node.store.memory.bytes.length + engine.lua.linearBytes,
    };
  };
}

describe("a runaway script", () => {
  const { client, evaluate } = isolate()({ busyReplyMs: 20 });
  for (let i = 0; i < 2000; i++) client.raw("ZADD", "sorted", String(i), `member:${i}`);

  it.each([
    "while true do end",
    "while true do pcall(function() while true do end end) end",
    "while true do pcall(error) end",
    "coroutine.wrap(function() while true do end end)()",
    "return ('a'):rep(5000):find('.-.-.-.-b')",
    "while true do local s = ('x'):rep(1e6) end",
    "while true do redis.call('GET', 'key') end",
    "while true do redis.pcall('NO-SUCH-COMMAND') end",
  ])("is aborted, and its earlier writes are undone: %s", (code) => {
    client.raw("DEL", "before");
    const reply = evaluate(`redis.call('INCR', 'before') ${code}`);
    expect(reply).toMatch(/^-ERR the script ran for too long .* the script was undone/);
    expect(evaluate("return redis.call('GET', 'before')")).toBe("$-1\r\n");
  });

  it("is aborted in a transaction, in a function, and while its library loads", () => {
    client.send(["MULTI"], ["EVAL", "while true do end", "0"], ["PING"], ["EXEC"]);
    expect(client.take()).toMatch(/\*2\r\n-ERR the script ran for too long.*\r\n\+PONG\r\n$/);
    const spin = "#!lua name=spin\nredis.register_function('spin', function() while 1 do end end)";
    client.raw("FUNCTION", "LOAD", spin);
    expect(client.raw("FCALL", "spin", "0")).toContain("ran for too long");
    const endless = "#!lua name=endless\nwhile true do end";
    expect(client.raw("FUNCTION", "LOAD", endless)).toContain("FUNCTION LOAD timeout");
  });

  const roundsOf = (command: string) => {
    const calls = () =>
      Number(/cmdstat_incr:calls=(\d+)/.exec(client.raw("INFO", "commandstats"))?.[1] ?? 0);
    const before = calls();
    evaluate(`while true do redis.call(${command}) redis.call('INCR', 'rounds') end`);
    expect(calls()).toBeGreaterThan(before);
    return calls() - before;
  };

  it.each([
    "'SORT_RO', 'sorted', 'ALPHA', 'LIMIT', 0, 1",
    "'ZUNIONSTORE', 'union', 1, 'sorted'",
    "'ZSCAN', 'sorted', 0, 'MATCH', 'none', 'COUNT', 5000",
  ])("is charged for every element that a command visits: %s", (command) => {
    expect(roundsOf(command)).toBeLessThan(30);
  });

  it.each(["'ZRANGE', 'sorted', 0, 0", "'ZSCAN', 'sorted', 0, 'MATCH', 'none'"])(
    "is not charged for the elements that a command skips: %s",
    (command) => expect(roundsOf(command)).toBeGreaterThan(1000),
  );
});

describe("the memory of scripts", () => {
  const take = (mebibytes: number) =>
    `local t = {} for i = 1, ${mebibytes} * 16 do t[i] = ('x'):rep(65000) .. i end return #t`;

  it("is limited by script-memory, and is released afterwards", () => {
    const { client, evaluate, engine } = isolate()();
    client.raw("FUNCTION", "LOAD", LIBRARY);
    expect(evaluate(take(20))).toContain("(script-memory)");
    expect(engine.lua.linearBytes).toBe(0);
    expect(client.raw("FCALL", "seven", "0")).toBe(":7\r\n");
  });

  it("is limited by what the isolate has left, and a full isolate still runs small scripts", () => {
    const { client, evaluate, linearBytes } = isolate(24 * MIB)();
    expect(evaluate(take(6))).toBe(":96\r\n");
    let keys = 0;
    while (client.raw("SET", `key:${keys}`, "x".repeat(100_000)) === "+OK\r\n") keys++;
    expect(evaluate(take(6))).toContain("(isolateMemoryBytes)");
    expect(evaluate("return redis.call('DEL', 'key:0')")).toBe(":1\r\n");
    // The interpreter may always take 2 MiB.
    expect(linearBytes()).toBeLessThanOrEqual(26 * MIB);
  });

  it("reduces the memory available for data while a script runs", () => {
    const fill = `local n, s = 0, ('y'):rep(1e5)
      while not redis.pcall('SET', n, s).err do n = n + 1 end return n`;
    const written = (first: string) =>
      Number(isolate(24 * MIB)().client.run("EVAL", `${first} ${fill}`, "0"));
    expect(written(take(6).replace("return #t", ""))).toBeLessThan(written("") - 50);
  });

  it("lets 38 nodes share 96 MiB, by releasing idle interpreters", () => {
    const start = isolate();
    const nodes = Array.from({ length: 38 }, () => {
      const node = start();
      node.client.raw("FUNCTION", "LOAD", LIBRARY);
      return node;
    });
    for (const count of [1, 2]) {
      for (const { client, evaluate } of nodes) {
        expect(evaluate("return redis.call('INCR', 'count')")).toBe(`:${count}\r\n`);
        expect(client.raw("FCALL", "seven", "0")).toBe(":7\r\n");
        const total = nodes.reduce((sum, node) => sum + node.linearBytes(), 0);
        expect(total).toBeLessThanOrEqual(96 * MIB);
      }
    }
  });

  it("has a stack that holds the deepest nesting that Lua allows", () => {
    const { evaluate } = isolate()();
    const spy = vi.spyOn(WebAssembly.Memory.prototype, "grow");
    onTestFinished(() => spy.mockRestore());
    evaluate("return 1");
    const memory = spy.mock.contexts[0] as WebAssembly.Memory;
    for (const call of [
      "('a'):gsub('.', f)",
      "table.sort({ 1, 2 }, f)",
      "pcall(string.gsub, 'a', '.', f)",
      "coroutine.wrap(function() ('a'):gsub('.', f) end)()",
      "xpcall(function() ('a'):gsub('.', f) end, f)",
      "loadstring(('return function() '):rep(250))",
      "loadstring(('local function f() '):rep(250))",
      "loadstring('return ' .. ('{ a = '):rep(250))",
    ]) {
      evaluate(`local n = 0 local function f() n = n + 1 if n < 400 then ${call} end end f()`);
    }
    // The stack grows downwards from 640 KiB, towards the constants of scripts.wasm.
    const isUsed = (from: number, to: number) =>
      new Uint8Array(memory.buffer, from * 1024, (to - from) * 1024).some(Boolean);
    expect([isUsed(96, 192), isUsed(384, 448)]).toEqual([false, true]);
  });
});

describe("the stored scripts", () => {
  async function startOn(persistence: MemoryPersistence, start = isolate()) {
    const node = start();
    await persistScripts(node.engine, persistence, SILENT);
    await persistFunctions(node.engine, persistence);
    const has = (code: string) => node.client.run("SCRIPT", "EXISTS", digestOf(code));
    return { ...node, has };
  }

  it("are written once, and restored without a write or an interpreter", async () => {
    const persistence = new MemoryPersistence();
    const write = vi.spyOn(persistence, "write");
    const use = ({ client, evaluate }: Awaited<ReturnType<typeof startOn>>) => {
      evaluate("return 1");
      client.raw("SCRIPT", "LOAD", "return 2");
      evaluate("return 2");
    };
    const first = await startOn(persistence);
    use(first);
    use(first);
    const second = await startOn(persistence);
    expect(second.engine.lua.linearBytes).toBe(0);
    expect(second.client.raw("EVALSHA", digestOf("return 1"), "0")).toBe(":1\r\n");
    expect(second.client.raw("EVALSHA", digestOf("return 2"), "0")).toBe(":2\r\n");
    use(second);
    expect(write).toHaveBeenCalledTimes(2);

    second.client.raw("SCRIPT", "FLUSH");
    expect((await startOn(persistence)).engine.counters.count).toBe(0);
  });

  it("are evicted oldest first across restarts, unless they came from SCRIPT LOAD", async () => {
    const persistence = new MemoryPersistence();
    const first = await startOn(persistence);
    first.evaluate("return 'loaded'");
    first.client.raw("SCRIPT", "LOAD", "return 'loaded'");
    for (let i = 0; i < 500; i++) first.evaluate(`return ${i}`);
    (await startOn(persistence)).evaluate("return 500");
    const { has } = await startOn(persistence);
    const codes = ["return 'loaded'", "return 0", "return 1", "return 500"];
    expect(codes.flatMap(has)).toEqual([1, 0, 1, 1]);
    expect(await persistence.scan(Uint8Array.of(0), Uint8Array.of(255))).toHaveLength(501);
  });

  it("are limited in number and in size", () => {
    const { client } = isolate()();
    const long = `--${"x".repeat(4 * MIB)}`;
    expect(client.raw("SCRIPT", "LOAD", long)).toContain("scripts of 4194304 bytes at most");
    expect(client.raw("FUNCTION", "LOAD", LIBRARY + long)).toContain("4194304 bytes at most");
    for (let i = 0; i < 2000; i++) client.raw("SCRIPT", "LOAD", `return ${i}`);
    expect(client.raw("SCRIPT", "LOAD", "return -1")).toContain("2000 scripts at most");
  });

  it("include a library that cannot be loaded until the isolate has free memory", async () => {
    const persistence = new MemoryPersistence();
    const large = LIBRARY.replace(
      "\n",
      "\nlocal text = 'x' for i = 1, 22 do text = text .. text end\n",
    );
    (await startOn(persistence)).client.raw("FUNCTION", "LOAD", large);
    await settle();
    const memory = new SharedMemory();
    const neighbour = memory.join(96 * MIB, () => 0);
    const { client } = await startOn(persistence, isolate(96 * MIB, memory));
    neighbour.begin(() => 93 * MIB);
    expect(client.raw("FCALL", "seven", "0")).toContain("not enough memory");
    expect(client.raw("INFO", "memory")).toContain("number_of_libraries:1");
    neighbour.leave();
    expect(client.raw("FCALL", "seven", "0")).toBe(":7\r\n");
  });
});
