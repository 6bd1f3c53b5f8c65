/** Every kind of work that a script can do is counted, without a clock. */
import { readFileSync } from "node:fs";
import fc from "fast-check";
import { expect, it } from "vitest";
import type { ScriptsParts } from "../../../src/scripts/scripts.ts";
import { breadth } from "../../breadth.ts";
import { MAX_BYTES, modules, ScriptHarness } from "./harness.ts";

const CHECKS = 10;
const ABORTED = "-ERR aborted\r\n";

/** A store whose scripts are aborted after CHECKS ms of counted work. */
function supervised(parts: Partial<ScriptsParts> = {}) {
  let left = Number.POSITIVE_INFINITY;
  const check = () => (left-- > 0 ? "goOn" : { end: "ERR aborted" });
  const db = new ScriptHarness({ ofLog: { instructions: undefined, check }, ...parts });
  db.evaluate(`
    for i = 1, 20000 do redis.call('RPUSH', 'list', i) redis.call('SET', 'key' .. i, i) end
    redis.call('SETRANGE', 'long', 1e6, 'x')`);
  const run = (code: string): string => {
    left = CHECKS;
    return db.evaluate(code);
  };
  return { db, run };
}

const LIST = "local t = {} for i = 1, 2e4 do t[i] = i end";
const TEXT = "local s = ('1'):rep(1000):rep(200)";
/** So few instructions never reach a check. */
const often = (work: string) => `for i = 1, 3000 do ${work} end`;

const INSIDE_LUA = {
  "a pattern that backtracks": "string.find(('a'):rep(24), ('a*'):rep(7) .. 'b')",
  "optional characters": "string.match(('a'):rep(23), ('a?'):rep(23) .. ('a'):rep(23) .. 'b')",
  "a balanced match": "string.gsub(('('):rep(1e4), '%b()', '')",
  "a plain search": `${TEXT} s:find(s:sub(1e5) .. 'b', 1, true)`,
  "string.rep": "string.rep('', 1e8)",
  "string.upper": `${TEXT} ${often("s:upper()")}`,
  concatenation: `${TEXT} ${often("local joined = s .. i")}`,
  "a comparison of strings": `${TEXT} local longer = s .. 'x' ${often("local less = s < longer")}`,
  "a conversion to a number": `${TEXT} ${often("local n = s + 0")}`,
  "table.insert": "table.insert({}, -1e7, 1)",
  "table.remove": `${LIST} ${often("table.remove(t, 1)")}`,
  "table.sort": `${LIST} ${often("table.sort(t)")}`,
  "table.concat": `${LIST} ${often("table.concat(t)")}`,
  unpack: `${LIST} ${often("unpack(t, 1, 7000)")}`,
  loadstring: "loadstring('return ' .. ('a or '):rep(2e4) .. 'a')",
  "garbage collection": `${LIST} ${often("collectgarbage()")}`,
};

const WORK = {
  ...INSIDE_LUA,
  "a long reply": often("redis.call('LRANGE', 'list', 0, -1)"),
  "a command that searches": often("redis.call('LPOS', 'list', 'missing')"),
  "a command on a long string": often("redis.call('BITCOUNT', 'long')"),
  "a command on all keys": often("redis.call('KEYS', '*z')"),
  "long arguments": `${TEXT} ${often("redis.call('EXISTS', s)")}`,
  "cjson.encode": "local t = {} for i = 1, 21 do t = { t, t } end cjson.encode(t)",
  "cjson.decode": `local s = (' '):rep(2e5) .. '1' ${often("cjson.decode(s)")}`,
  "cmsgpack.pack": "local t = {} for i = 1, 14 do t = { t, t, t } end cmsgpack.pack(t)",
  "cmsgpack.unpack": `local s = ('1'):rep(5000) ${often("cmsgpack.unpack(s)")}`,
  struct: `local s = (' '):rep(2e5) ${often("struct.size(s)")}`,
  "string.format": `${TEXT} ${often("s:format()")}`,
  "tonumber with a base": `${TEXT} ${often("tonumber(s, 2)")}`,
  "redis.sha1hex": `${TEXT} ${often("redis.sha1hex(s)")}`,
};

const { db, run } = supervised();

it.each(Object.entries(WORK))("the instruction limit counts %s", (_, code) => {
  expect(run(code)).toBe(ABORTED);
  expect(run("return 1")).toBe(":1\r\n");
});

it("the instruction limit counts the layers of a Bloom filter, but not its size", () => {
  const items = Array.from({ length: 300 }, (_, i) => i);
  const insert = (words: string) => db.raw("BF.INSERT", ...words.split(" "), "ITEMS", ...items);
  const repeat = (call: string) => run(`for i = 1, 500 do redis.call(${call}, i) end return 1`);
  insert("large CAPACITY 1000000");
  expect(repeat("'BF.ADD', 'large'")).toBe(":1\r\n");
  insert("layered CAPACITY 1 EXPANSION 1");
  expect(repeat("'BF.EXISTS', 'layered'")).toBe(ABORTED);
});

it("the instruction limit counts the conversion of the reply", () => {
  expect(run("local t = {} for i = 1, 21 do t = { t, t } end return t")).toBe(ABORTED);
});

it("negative control: unpatched Lua does the same work without reaching the instruction limit", () => {
  const original = new URL(
    "../../../node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm",
    import.meta.url,
  );
  const lua = new WebAssembly.Module(readFileSync(original));
  const unpatched = supervised({ modules: () => ({ ...modules, lua }) });
  for (const name of ["a pattern that backtracks", "table.insert", "loadstring"] as const) {
    expect(unpatched.run(INSIDE_LUA[name])).toBe("$-1\r\n");
  }
});

it("nested calls cannot catch an abort, and the next script runs normally", () => {
  const wrappers = [
    (code: string) => `while true do pcall(function() ${code} end) end`,
    (code: string) => `xpcall(function() ${code} end, function() while true do end end)`,
    (code: string) => `coroutine.resume(coroutine.create(function() ${code} end))`,
    (code: string) => `pcall(table.sort, { 1, 2 }, function() ${code} end)`,
    (code: string) => `pcall(string.gsub, 'a', '.', function() ${code} end)`,
    (code: string) => `local x = setmetatable({}, { __index = function() ${code} end }).x`,
  ];
  const nesting = fc.array(fc.constantFrom(...wrappers), { maxLength: 4 });
  const property = fc.property(fc.constantFrom(...Object.values(WORK)), nesting, (work, around) => {
    expect(run(around.reduce((code, wrap) => wrap(code), work))).toBe(ABORTED);
    expect(run("return redis.call('LLEN', 'list')")).toBe(":20000\r\n");
    expect(db.scripts.counters.usedBytes).toBeLessThan(MAX_BYTES);
  });
  const works = Object.values(WORK);
  const examples = wrappers.map((wrap, i): [string, (typeof wrap)[]] => [works[5 * i]!, [wrap]]);
  fc.assert(property, { numRuns: examples.length + breadth(6, 40), examples });
});

it("a standalone node reports BUSY for a runaway script even if its clock is frozen", () => {
  const standalone = new ScriptHarness({ busyAfterMs: () => 5 });
  standalone.evaluate("for i = 1, 1000 do redis.call('RPUSH', 'list', i) end");
  const script = standalone.begin("EVAL", "while true do redis.call('SORT_RO', 'list') end", 0);
  expect(standalone.scripts.busyText).toMatch(/^BUSY /);
  standalone.scripts.kill(false);
  expect(() => {
    while (!script.step());
  }).toThrow("Script killed by user");
  expect(standalone.scripts.busyText).toBeUndefined();
});

it("memory that a script has released is freed while it runs", () => {
  const small = new ScriptHarness();
  const rounds = (count: number) => `
    local members = {}
    for i = 1, 2000 do members[i] = ('x'):rep(100) .. i end
    for i = 1, ${count} do redis.call('SADD', 'set', unpack(members)) redis.call('UNLINK', 'set') end`;
  const before = small.store.memory.bytes.length;
  expect(small.evaluate(rounds(300))).toBe("$-1\r\n");
  expect(small.store.memory.bytes.length - before).toBeLessThan(16 * 1024 * 1024);
});

it("a script cannot exceed maxmemory by more than script-memory", () => {
  const limited = new ScriptHarness();
  limited.store.setMaxMemory(1024 * 1024, "noeviction");
  const fill = "local s = ('x'):rep(1e4) for i = 1, 1e4 do redis.call('SET', i, s) end";
  expect(limited.evaluate(fill)).toMatch(/^-OOM /);
  const used = limited.store.counter("usedBytes");
  expect(used).toBeGreaterThan(MAX_BYTES);
  expect(used).toBeLessThan(MAX_BYTES + 2 * 1024 * 1024);
});

it("a library that never finishes loading is refused, and other libraries keep working", () => {
  const { libraries } = db.scripts;
  const library = (name: string, code: string) =>
    new TextEncoder().encode(
      `#!lua name=${name}\n${code} redis.register_function('${name}', function() return '${name}' end)`,
    );
  libraries.load(library("before", ""), false);
  const endless = "string.find(('a'):rep(60), ('a*'):rep(30) .. 'b')";
  expect(() => libraries.load(library("endless", endless), false)).toThrow("FUNCTION LOAD timeout");
  libraries.load(library("after", ""), false);
  expect([db.run("FCALL", "before", 0), db.run("FCALL", "after", 0)]).toEqual(["before", "after"]);
});
