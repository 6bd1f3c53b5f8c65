/** Tests the information that a strict database collects about the scripts that it supervises. */
import { describe, expect, it } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { ScriptHarness } from "./harness.ts";

describe("streamed writes", () => {
  const WRITE = "for i = 1, 5000 do redis.call('RPUSH', 'list', ('x'):rep(100)) end";

  it.each([
    ["returns", "return 1", /^:1/],
    ["fails", "error('failed')", /failed/],
    ["is aborted", "string.find(('a'):rep(60), ('a*'):rep(30) .. 'b')", /^-ERR aborted/],
    ["runs out of memory", "return ('x'):rep(1000):rep(1e6)", /script-memory|aborted/],
    ["overflows the stack", "string.find(('a'):rep(3e5), ('a?'):rep(3e5))", /stack overflow/],
  ])("are complete when the script %s", (_, ending, reply) => {
    const pieces: string[] = [];
    let checks = 0;
    const db = new ScriptHarness({
      ofLog: {
        instructions: undefined,
        check: () => (++checks < 200 ? "goOn" : { end: "ERR aborted" }),
        wrote: (commands) => pieces.push(latin1(commands)),
      },
    });
    db.scripts.lua.streamsWrites = true;
    const long = "redis.call('SET', 'long', ('y'):rep(1e6))";
    expect(db.evaluate(`${WRITE} ${long} ${WRITE} ${ending}`)).toMatch(reply);
    db.scripts.lua.flushWrites();
    const pushes = `*3\r\n$5\r\nRPUSH\r\n$4\r\nlist\r\n$100\r\n${"x".repeat(100)}\r\n`.repeat(5000);
    const set = `*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$1000000\r\n${"y".repeat(1e6)}\r\n`;
    expect(pieces.join("") === pushes + set + pushes).toBe(true);
    expect(pieces.length).toBeGreaterThan(3);
  });
});

describe("unrepeatable()", () => {
  const isReported = (code: string): boolean => {
    let wasCalled = false;
    const unrepeatable = () => {
      wasCalled = true;
    };
    new ScriptHarness({ ofLog: { instructions: undefined, unrepeatable } }).evaluate(code);
    return wasCalled;
  };

  it.each([
    "tostring({})",
    "tostring(type)",
    "collectgarbage('count')",
    "gcinfo()",
    "os.clock()",
    "setmetatable({}, { __mode = 'v' })",
    "local t = { [{}] = 1 }",
    "rawset({}, type, 1)",
    "pcall(string.rep, ('x'):rep(1000), 1e6)",
  ])("is called for %s", (code) => expect(isReported(code)).toBe(true));

  it("is not called for an ordinary script", () => {
    const code = `
      local job = cjson.decode('{"id":1,"tags":["a"],"none":null}')
      for name in pairs(job) do redis.call('HSET', 'job', name, tostring(1.5)) end
      return { pcall(function() return cmsgpack.pack(job) end), math.random(10) }`;
    expect(isReported(code)).toBe(false);
  });

  it("need not be called for removed fields, whose order does not depend on the collector", () => {
    const orderAt = (logVersion: number, collect: string) => {
      const db = new ScriptHarness();
      db.store.logVersion = logVersion;
      return db.evaluate(`
        local t, names = {}, {}
        for i = 1, 50 do t['k' .. i] = i end
        for i = 1, 50, 2 do t['k' .. i] = nil end
        ${collect}
        for i = 49, 1, -2 do t['k' .. i] = i end
        for name in pairs(t) do names[#names + 1] = name end
        return names`);
    };
    const { initial, deterministicScripts } = LOG_VERSION;
    expect(orderAt(deterministicScripts, "collectgarbage()")).toBe(
      orderAt(deterministicScripts, ""),
    );
    // The negative control.
    expect(orderAt(initial, "collectgarbage()")).not.toBe(orderAt(initial, ""));
  });
});
