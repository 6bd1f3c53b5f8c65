// Tests which keys each command has, and whether it writes, in a ring with Redis backends.
import { describe, expect, it } from "vitest";
import { ServerCommands } from "../../../src/ring/backends/redis/server-commands.ts";
import { keyIndexes } from "../../../src/store/key-indexes.ts";

const TEXT = new TextEncoder();
const commands = new ServerCommands();

function read(line: string) {
  const words = line.split(" ");
  const args = words.map((word) => TEXT.encode(word));
  const found = commands.find(args)!;
  return { ...found, keys: keyIndexes(found.command, args).map((index) => words[index]) };
}

describe("parsing a command for a backend", () => {
  it.each([
    ["EVAL script 2 a b c", ["a", "b"], true],
    ["EVALSHA hash 1 a", ["a"], true],
    ["EVAL_RO script 1 a b", ["a"], false],
    ["ZUNIONSTORE to 2 a b WEIGHTS 1 2", ["to", "a", "b"], true],
    ["ZINTER 2 a b", ["a", "b"], false],
    ["LMPOP 1 a LEFT", ["a"], true],
    ["SORT a", ["a"], false],
    ["SORT a BY store GET store LIMIT 0 1", ["a"], false],
    ["SORT a STORE b", ["a", "b"], true],
    ["SORT a STORE b store c", ["a", "c"], true],
    ["GEORADIUS a 1 2 3 km", ["a"], false],
    ["GEORADIUS a 1 2 3 km ASC STOREDIST b", ["a", "b"], true],
    ["GEORADIUSBYMEMBER a m 3 km STORE b", ["a", "b"], true],
    ["XREAD COUNT 1 STREAMS a b 0 0", ["a", "b"], false],
    ["XREADGROUP GROUP g c STREAMS a >", ["a"], true],
    ["XGROUP CREATE a g 0", ["a"], true],
    ["OBJECT ENCODING a", ["a"], false],
    ["KEYS *", [], false],
    ["FCALL name 1 a b", ["a"], true],
    ["FCALL_RO name 1 a", ["a"], false],
    ["MEMORY USAGE a SAMPLES 0", ["a"], false],
    ["MEMORY DOCTOR", [], false],
    ["PUBLISH channel message", [], false],
    ["FLUSHALL", [], true],
  ] as const)("finds the keys of %s and whether it writes", (line, keys, writes) => {
    expect(read(line)).toMatchObject({ keys, writes, reads: !writes });
  });

  it.each([
    "EVAL script 0",
    "EVAL script x a",
    "EVAL script 3 a b",
    "EVAL script -1 a",
    "XREAD a b c",
  ])("finds no key in %s", (line) => {
    expect(read(line).keys).toEqual([]);
  });
});
