// Gives the ledger checker correct and incorrect reads.
import { expect, it } from "vitest";
import { checkLedger } from "../../../sim/checkers/ledger.ts";

const SET = { value: "1", acknowledgedMs: 10 };
const DELETED = { value: null, acknowledgedMs: 20 };

it.each([
  ["accepts the acknowledged value", [SET], 30, "1", 0],
  ["accepts the old value during a write", [SET, DELETED], 15, "1", 0],
  ["accepts the value of a failed write", [SET, { value: "2" }], 30, "2", 0],
  ["accepts that a failed write has no effect", [{ value: "1" }], 30, null, 0],
  ["detects a lost write", [SET, { value: "2" }], 30, null, 1],
  ["detects a deleted value that has returned", [SET, DELETED], 30, "1", 1],
  ["detects a value that nobody wrote", [SET], 30, "7", 1],
])("%s", (_, writes, beginMs, reply, problems) => {
  expect(checkLedger([{ text: "GET key", beginMs, reply, writes }])).toHaveLength(problems);
});
