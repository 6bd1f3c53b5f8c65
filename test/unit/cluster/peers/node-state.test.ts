/** Tests the JSON encoding of the state that nodes report about themselves. */
import { expect, test } from "vitest";
import {
  type NodeState,
  stateFromJson,
  stateToJson,
} from "../../../../src/cluster/peers/node-state.ts";

const STATE: NodeState = {
  epoch: "e",
  runId: "r",
  fenced: true,
  forgetful: false,
  coordinating: true,
  stamp: 7n,
  startedWith: ["e"],
  known: { 1: "f" },
  dropped: [2],
  missed: 3n,
  brought: undefined,
  kept: { epoch: "f", stamp: 1n << 62n },
  floors: [{ database: 1, stamp: 1n << 63n, node: 2 }],
  graves: { 4711: "99" },
  repairSettleMs: 60_000,
  format: 2,
  postponesFormat: true,
  lacksLua: true,
  bindsDatabases: true,
};

const asSent = (state: Record<string, unknown>): unknown => JSON.parse(JSON.stringify(state));

test("a node's state round-trips through JSON", () => {
  expect(stateFromJson(asSent(stateToJson(STATE)))).toEqual(STATE);
});

test.each([
  ["forgetful", "yes"],
  ["fenced", 1],
  ["format", "2"],
  ["stamp", -1],
  ["known", { 1: 2 }],
  ["floors", [[16, "1", 0]]],
  ["floors", [[0, 1, 0]]],
  ["floors", { 0: "1" }],
])("a node's state is rejected if %s is %s", (field, value) => {
  expect(stateFromJson({ ...stateToJson(STATE), [field]: value })).toBeUndefined();
});
