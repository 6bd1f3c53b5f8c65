/** Tests the JSON encoding of the state that nodes report about themselves. */
import { expect, test } from "vitest";
import {
  type NodeState,
  stateFromJson,
  stateToJson,
} from "../../../../src/ring/peers/node-state.ts";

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
  comparesEntries: true,
  holdsRemovals: true,
  bindsDatabases: true,
};

const asSent = (state: Record<string, unknown>): unknown => JSON.parse(JSON.stringify(state));

test("a node's state round-trips through JSON", () => {
  expect(stateFromJson(asSent(stateToJson(STATE)))).toEqual(STATE);
});

test("a fenced node that gives no reason is assumed to have lost its data", () => {
  for (const fenced of [true, false]) {
    const { forgetful: _, ...rest } = stateToJson({ ...STATE, fenced });
    expect(stateFromJson(asSent(rest))).toMatchObject({ fenced, forgetful: fenced });
  }
});

test("a release without ring formats uses the initial format", () => {
  const { format: _, postponesFormat: __, ...rest } = stateToJson(STATE);
  expect(stateFromJson(asSent(rest))).toMatchObject({ format: 1, postponesFormat: false });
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
