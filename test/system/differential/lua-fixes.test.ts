// The changes that Redis has made to Lua 5.1 and its libraries, compared with Redis 8.8.
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { requireServer } from "../helpers/programs.ts";
import { RawClient } from "./raw-client.ts";
import { RedisServer } from "./redis-server.ts";

const LARGE = [
  ...["2^31 - 1", "2^31", "2^32", "2^32 + 2", "2^53 - 1", "-2^31", "-2^31 - 1", "-2^32 - 2"],
  // Beyond 64 bits the result depends on the processor, and Ringlet follows x86-64.
  ...(process.arch === "x64" ? ["2^63", "math.huge", "-math.huge", "0/0"] : []),
];

const withLarge = (...templates: string[]) =>
  templates.flatMap((template) => LARGE.map((number) => template.replace("N", number)));

const orderOfKeys = (length: number) => `
  local t, order = {}, {}
  for i = 1, 60 do t[('k'):rep(${length}) .. i .. 'x'] = i end
  for _, i in pairs(t) do order[#order + 1] = i end
  return order`;

const names = (from: string) =>
  `local all = {} for name in next, ${from} do all[#all + 1] = name end table.sort(all) return all`;

const FIXES: Readonly<Record<string, readonly string[]>> = {
  "64-bit string positions": withLarge(
    "return string.sub('abc', 2, N)",
    "return string.sub('abc', N)",
    "return { string.byte('abc', 1, N) }",
    "return { string.byte('abc', N) }",
    "return { string.find('abc', 'a', N) }",
    "return { string.find('abc', '', N, true) }",
    "return { string.match('abc', '.', N) }",
    "return { string.gsub('abc', '.', 'x', N) }",
  ),
  "other large integer arguments": [
    "return string.rep('a', 2^32 + 2)",
    "return string.char(2^32 + 65)",
    "return { select(2^32 + 2, 1, 2, 3) }",
    "return { unpack({ 1, 2, 3 }, 2^32 + 2, 2^32 + 3) }",
    "return table.concat({ 1, 2, 3 }, ',', 2^32 + 2)",
    "return table.remove({ 1, 2, 3 }, 2^32 + 2)",
    "return math.ldexp(1, 2^32 + 2)",
  ],
  "a hash of the whole string": [10, 40, 100, 250].map(orderOfKeys),
  "read-only tables (CVE-2022-24735, CVE-2022-24736)": [
    ...["cjson", "cmsgpack", "struct", "bit", "math", "table", "coroutine", "os"].map(names),
    ...["_G", "redis", "cjson", "string", "getmetatable(_G)"].flatMap((table) => [
      `${table}.x = 1`,
      `rawset(${table}, 'x', 1)`,
      `table.insert(${table}, 1)`,
      `setmetatable(${table}, {})`,
      `return #${table}`,
    ]),
    "redis = nil",
    "redis.call = nil",
    "return rawget(_G, 'nothing')",
    "return getmetatable(redis)",
  ],
  "no shared metatables or environments (CVE-2025-46818)": [
    "getmetatable('').__index = {}",
    "getmetatable('').__index.len = nil",
    "return getmetatable('').__index == string",
    ...["getfenv", "setfenv", "newproxy", "dofile", "loadfile", "print", "debug", "package"].map(
      (name) => `return ${name}`,
    ),
  ],
  "the range of unpack() (CVE-2025-46817)": [
    ...["0, 2147483647", "-2, 2147483647", "-2147483648, 2147483647", "1, 2147483647"],
    ...["2147483646, 2147483647", "-2147483648, -1", "1, 8001", "0, -1"],
  ].map((range) => `return select('#', unpack({ 1 }, ${range}))`),
  "stack space for the parameters of vararg functions (CVE-2014-5461)": [
    `local names = {} for i = 1, 190 do names[i] = 'p' .. i end
     local f = loadstring('return function(' .. table.concat(names, ',') .. ', ...) return p1, p190 end')()
     local sum = 0
     local function deeper(n) if n == 0 then return (f(1)) end return (deeper(n - 1)) end
     for n = 0, 200 do sum = sum + coroutine.wrap(deeper)(n) end
     collectgarbage()
     return sum`,
  ],
  "the name of a chunk survives garbage collection (CVE-2025-49844)": [
    `local parts, at = { 'local a = 1', ' error("x")' }, 0
     local f = load(function() collectgarbage() at = at + 1 return parts[at] end, '=' .. ('n'):rep(20))
     collectgarbage()
     return { pcall(f) }`,
    "for i = 1, 2000 do assert(loadstring('return ' .. i, 'name' .. i)) collectgarbage('step') end",
  ],
  "long string delimiters (CVE-2025-46819)": [
    "local level = ('='):rep(1e6) return loadstring('return [' .. level .. '[a]' .. level .. ']')()",
    "return (loadstring('return [' .. ('='):rep(1e6)))",
  ],
  "no bytecode (CVE-2015-4335)": ["return (loadstring(string.dump(function() end)))"],
  "bit.tohex (CVE-2024-31449)": ["-2147483648", "2147483647", "-9", "0"].map(
    (digits) => `return bit.tohex(65535, ${digits})`,
  ),
  "sizes and offsets in struct (CVE-2015-8080, CVE-2018-11219, CVE-2020-14147)": [
    "return struct.pack('>I2147483648', '10')",
    "return struct.pack('I33', 1)",
    "return struct.size('c99999999999')",
    "return { struct.unpack('b', 'abc', 0) }",
    "return { struct.unpack('b', 'abc', 5) }",
    "return { struct.unpack('bc0', '\\255abc') }",
    "return { struct.unpack('c2147483647', 'abc') }",
    "return { struct.unpack('s', 'abc') }",
  ],
  "stack checks and lengths in cmsgpack (CVE-2018-11218, CVE-2022-24834)": [
    "local t = {} for i = 1, 3000 do t[i] = i end return #cmsgpack.pack(unpack(t))",
    "return select('#', cmsgpack.unpack(('\\1'):rep(3000)))",
    "return (pcall(cmsgpack.unpack, ('\\1'):rep(10000)))",
    "return cmsgpack.unpack('\\219\\255\\255\\255\\255')",
    "return cmsgpack.unpack('\\221\\255\\255\\255\\255')",
    "return cmsgpack.unpack('\\223\\128\\0\\0\\0')",
    "return { cmsgpack.unpack_one('\\1', 2147483647) }",
    "return cmsgpack.pack(('a'):rep(200), 2^40, -2^40, { [2] = 1 })",
  ],
  "large strings and indexes in cjson (CVE-2022-24834)": [
    "return #cjson.encode(('\\1'):rep(1e6))",
    "return cjson.encode({ [2^31 - 1] = 1 })",
    "return cjson.decode(('['):rep(1001))",
  ],
  "arrays in cjson keep their type": [
    "return cjson.encode(cjson.decode('[[],{}]'))",
    "cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('[[],{}]'))",
    "cjson.decode_array_with_array_mt(true) getmetatable(cjson.decode('[]')).x = 1",
    "return cjson.decode_array_with_array_mt(false)",
    "return cjson.encode(setmetatable({ 1, a = 2 }, { __is_cjson_array = true }))",
  ],
  "deep replies (CVE-2021-32626)": ["local t = {} for i = 1, 500 do t = { t } end return t"],
  "os.clock": ["return type(os.clock())"],
};

async function connect(): Promise<RawClient> {
  const node = await createNode({ listen: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  const client = await RawClient.connect({ host: "127.0.0.1", port: node.address.port });
  onTestFinished(() => client.close());
  return client;
}

it("scripts answer as in Redis", async (context) => {
  const server = await RedisServer.startProgram(requireServer(context, "redis-8.8"), []);
  onTestFinished(() => server.stop());
  const client = await connect();
  const differing = [];
  for (const [fix, scripts] of Object.entries(FIXES)) {
    const commands = scripts.map((script) => ["EVAL", script, "0"]);
    const [expected, answers] = [await server.client.send(commands), await client.send(commands)];
    for (const [at, script] of scripts.entries()) {
      const [is, redis] = [answers[at], expected[at]];
      if (is !== redis) differing.push({ fix, script, is, redis });
    }
  }
  expect(differing).toEqual([]);
});

it.each([
  "string.find(('a'):rep(3e5), ('a?'):rep(3e5))",
  "cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)",
])("a stack overflow only fails and undoes its script: %s", async (code) => {
  const client = await connect();
  const library = "#!lua name=lib\nredis.register_function('f', function() return 7 end)";
  const [, , failed, ...later] = await client.send([
    ["FUNCTION", "LOAD", library],
    ["SET", "k", "v"],
    ["EVAL", `redis.call('SET', 'k', 'other') ${code}`, "0"],
    ["EVAL", "return redis.call('GET', 'k')", "0"],
    ["FCALL", "f", "0"],
  ]);
  expect(failed).toMatch(/^-ERR .*(stack overflow|excessive nesting)/);
  expect(later).toEqual(["$1\r\nv\r\n", ":7\r\n"]);
});
