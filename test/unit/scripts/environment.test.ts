/** No script can change what later scripts see. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { ScriptHarness } from "./harness.ts";

/** Calls visit(path, table) for every table that a script can reach, other than its arguments. */
const WALK = `
  local function walk(visit)
    local seen = {}
    local function go(path, value)
      if type(value) ~= 'table' or seen[value] or path == '_G.KEYS' or path == '_G.ARGV' then return end
      seen[value] = true
      for key, inner in pairs(value) do go(path .. '.' .. tostring(key), inner) end
      go(path .. '.(metatable)', getmetatable(value))
      visit(path, value)
    end
    go('_G', _G)
    go('(metatable of strings)', getmetatable(''))
  end`;

const DESCRIBE = `${WALK}
  local lines = { cjson.encode({ 1 / 3, {} }), cjson.encode(cjson.decode('[]')) }
  walk(function(path, found)
    lines[#lines + 1] = path .. ' ' .. #found .. ' ' .. type(getmetatable(found))
    for key, value in pairs(found) do lines[#lines + 1] = path .. '.' .. key .. ' ' .. type(value) end
  end)
  table.sort(lines)
  return lines`;

const CHANGES = [
  "found.added = 1",
  "found[next(found) or 1] = 1",
  "rawset(found, 'added', 1)",
  "table.insert(found, 1)",
  "table.insert(found, 1, 1)",
  "setmetatable(found, {})",
  "setmetatable(found, nil)",
  "setmetatable({}, { __newindex = found }).added = 1",
  "cjson.encode_number_precision(3)",
  "cjson.decode_array_with_array_mt(true)",
];

const attempt = (change: string) =>
  `${WALK} walk(function(_, found) pcall(function() ${change} end) end)`;

it.each(CHANGES)("%s has no effect on later scripts", (change) => {
  const db = new ScriptHarness();
  const before = db.run("EVAL", DESCRIBE, 0);
  expect(before).toContain("_G.cjson.encode function");
  expect(db.evaluate(attempt(change))).toBe("$-1\r\n");
  expect(db.run("EVAL", DESCRIBE, 0)).toEqual(before);
});

it.each(CHANGES)("%s has no effect on later functions", (change) => {
  const db = new ScriptHarness();
  const library = `#!lua name=lib
    redis.register_function('describe', function() ${DESCRIBE} end)
    redis.register_function('change', function() ${attempt(change)} end)`;
  db.scripts.libraries.load(new TextEncoder().encode(library), false);
  const before = db.run("FCALL", "describe", 0);
  expect(before).toContain("_G.cjson.encode function");
  expect(db.raw("FCALL", "change", 0)).toBe("$-1\r\n");
  expect(db.run("FCALL", "describe", 0)).toEqual(before);
});

it("code that a function loads does not see the arguments of the last script", () => {
  const db = new ScriptHarness();
  const library = `#!lua name=lib
    redis.register_function('peek', function() return loadstring('return ARGV')() end)`;
  db.scripts.libraries.load(new TextEncoder().encode(library), false);
  db.run("EVAL", "return 1", 0, "secret");
  expect(db.raw("FCALL", "peek", 0)).toContain("nonexistent global variable 'ARGV'");
});

it("negative control: in log version 1, table.insert() changes the environment", () => {
  const db = new ScriptHarness();
  db.store.logVersion = LOG_VERSION.initial;
  const before = db.run("EVAL", DESCRIBE, 0);
  db.evaluate(attempt("table.insert(found, 1)"));
  expect(db.run("EVAL", DESCRIBE, 0)).not.toEqual(before);
});
