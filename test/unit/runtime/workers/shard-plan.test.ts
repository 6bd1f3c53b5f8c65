// The shards that run each command without keys.
import { describe, expect, it } from "vitest";
import { Planner } from "../../../../src/runtime/workers/shards/plan.ts";
import { multiKeyDifferences } from "../../../reference/multi-key-commands.ts";

const planner = new Planner(4, undefined);
const shardsOf = (line: string) => planner.plan(line.split(" ")).parts.map(({ shard }) => shard);

describe("a command without keys", () => {
  it.each([
    ...["ACL SETUSER a on", "ACL DELUSER a", "ACL LOAD", "ACL LOG RESET", "CONFIG SET a b"],
    ...["CONFIG RESETSTAT", "FT.CONFIG SET a b", "CLIENT KILL USER id", "CLIENT PAUSE 1"],
    ...["CLIENT UNPAUSE", "SLOWLOG RESET", "COMMANDLOG RESET slow", "LATENCY RESET", "SAVE"],
    ...["MEMORY PURGE", "FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "SCRIPT FLUSH", "SCRIPT LOAD a"],
    ...["FUNCTION LOAD a", "FUNCTION DELETE a", "FUNCTION FLUSH", "FUNCTION RESTORE a"],
    ...["DEBUG SET-ACTIVE-EXPIRE 0", "AUTH a", "HELLO", "RESET"],
  ])("runs on all shards and is refused in a transaction: %s", (line) => {
    expect(shardsOf(line)).toEqual([0, 1, 2, 3]);
    expect(() => planner.shardOfTransaction([line.split(" ")])).toThrow(/runs on all shards/);
  });

  it.each([
    ...["PING", "INFO", "PUBLISH a b", "CONFIG GET a", "ACL LOG", "ACL GENPASS", "CLIENT LIST"],
    ...["CLIENT KILL ID 5", "CLIENT UNBLOCK 5", "SLOWLOG GET", "EVAL a 0", "FUNCTION LIST"],
  ])("runs on the first shard: %s", (line) => {
    expect(shardsOf(line)).toEqual([0]);
    expect(planner.shardOfTransaction([line.split(" ")])).toBe(0);
  });

  it.each(["DEBUG POPULATE 10", "RINGLET ONCE 1 ACL DELUSER a"])("is refused: %s", (line) => {
    expect(() => shardsOf(line)).toThrow(/could write keys to the wrong shard/);
    expect(() => planner.shardOfTransaction([line.split(" ")])).toThrow(/wrong shard/);
  });
});

it("commands on keys in different partitions follow the table of all routers", async () => {
  const errorOf = (words: string[]) => {
    try {
      planner.plan(words);
      return undefined;
    } catch (error) {
      return String(error);
    }
  };
  const keys = { A: "a", B: "b" };
  expect(await multiKeyDifferences("objectShards", keys, errorOf)).toEqual([]);
  expect(await multiKeyDifferences("strictShards", keys, errorOf)).toEqual(["MSET A 1 B 2: runs"]);
});
