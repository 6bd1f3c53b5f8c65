// Tests that consecutive scripts, which share some of their words, keep their own.

import { expect, it } from "vitest";
import { evalCommand } from "../../../../src/commands/scripting/eval.ts";
import { keysOfScript } from "../../../../src/ring/commands/script-words.ts";
import { keyIndexes } from "../../../../src/store/key-indexes.ts";
import { startRing } from "./simulated-ring.ts";

it.each(["0", "1", "2", "3", "-1", "1.5", "x", "", "02", "1e0"])(
  "finds the keys that keyIndexes() finds if numkeys is '%s'",
  (count) => {
    const words = ["EVAL", "script", count, "a", "b"].map((word) => Buffer.from(word));
    expect(keysOfScript(words)).toEqual(keyIndexes(evalCommand, words).map((i) => words[i]));
  },
);

it.each([0, 1])("runs and logs each script of a pipeline on replica %i", async (replica) => {
  const { ask, replicasOf } = await startRing();
  const member = replicasOf("k")[replica]!;
  const scriptOf = (name: string) => `return '${name}' .. ARGV[1] -- ${"padding ".repeat(8)}`;
  const [a, b] = [scriptOf("a"), scriptOf("b")];
  const digests = await ask(member, ["SCRIPT", "LOAD", a], ["SCRIPT", "LOAD", b]);
  const [ofA, ofB] = digests as [string, string];
  const calls = [
    ["EVAL", a],
    ["EVAL", a],
    ["EVAL_RO", b],
    ["EVALSHA", ofA],
    ["EVALSHA", ofB.toUpperCase()],
    ["EVALSHA_RO", ofB],
  ].map((words, i) => [...words, "1", "k", `${i}`]);
  await ask(member, ["CONFIG", "SET", "slowlog-log-slower-than", "0"]);
  expect(await ask(member, ...calls)).toEqual(["a0", "a1", "b2", "a3", "b4", "b5"]);
  const [log] = (await ask(member, ["SLOWLOG", "GET", "6"])) as [unknown[][]];
  expect(log.map((entry) => entry[3]).reverse()).toEqual(calls);
  expect(await ask(member, ["SCRIPT", "FLUSH"], calls.at(-1)!)).toEqual([
    "OK",
    { error: expect.stringMatching(/^NOSCRIPT/) },
  ]);
});
