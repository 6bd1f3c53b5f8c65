// Tests the repair of shards whose definitions conflict, and changes in a cluster of two releases.
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { encodeRequest } from "../../../../src/engine/kernel-driver.ts";
import { commandCall } from "../../../../src/server/shards/all-shards.ts";
import { NOBODY } from "../../../../src/server/shards/calls.ts";
import { writeInOrder } from "../../../../src/server/shards/definition-coordinator.ts";
import { INDEXES, repairsOf, unionOf } from "../../../../src/server/shards/definitions.ts";
import type { Router } from "../../../../src/server/shards/router.ts";

const wordsOf = (line: string) => line.split(" ").map((word) => fromLatin1(word));
const indexes = (...lines: string[]) =>
  INDEXES.parse(
    concat([
      fromLatin1(`*${lines.length}\r\n`),
      ...lines.map((line) => encodeRequest(wordsOf(line))),
    ]),
  );

it("the first shard wins a conflict, and an index that only a later shard has is copied", () => {
  const altered = "FT.CREATE a SCHEMA t TEXT n NUMERIC";
  const [same, extra] = ["FT.CREATE b SCHEMA t TAG", "FT.CREATE c SCHEMA t TAG"];
  const alias = "FT.ALIASUPDATE alias a";
  const shards = [
    indexes(altered, same, alias),
    indexes("FT.CREATE a SCHEMA t TEXT", same, extra, alias),
  ];
  const wanted = unionOf(shards);
  expect(shards.map((shard) => repairsOf(shard, wanted).map((words) => words.join(" ")))).toEqual([
    [extra],
    ["FT.DROPINDEX a", altered, alias],
  ]);
  expect(repairsOf(wanted, wanted)).toEqual([]);
});

it("a change is sent only to the coordinator in shard 0", async () => {
  const called: number[] = [];
  const callWhole = async (shard: number) => {
    called.push(shard);
    return [{ shard, bytes: fromLatin1("\0+OK\r\n") }];
  };
  const router = { map: { all: [0, 1, 2] }, callWhole } as unknown as Router;
  const call = commandCall(NOBODY, wordsOf("FUNCTION FLUSH"), true);
  expect(latin1(await writeInOrder(router, call))).toBe("+OK\r\n");
  expect(called).toEqual([0]);
});
