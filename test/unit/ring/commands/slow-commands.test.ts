// Tests that the slow log of a ring member includes the time that a command waits for other members.

import { expect, it } from "vitest";
import { startRing } from "./simulated-ring.ts";

it("logs commands that wait for a quorum or for the executor", async () => {
  const { ask, replicasOf } = await startRing({ latencyMs: () => 8 });
  const member = replicasOf("k")[1]!;
  const commands = [
    ["SET", "k", "1"],
    ["INCR", "k"],
    ["OBJECT", "ENCODING", "k"],
  ];
  for (const command of [["PING"], ...commands]) await ask(member, command);
  const [entries] = (await ask(member, ["SLOWLOG", "GET"])) as unknown as [unknown[][]];
  expect(entries.map((entry) => entry[3]).reverse()).toEqual(commands);
  for (const entry of entries) expect(entry[2]).toBeGreaterThanOrEqual(16_000);
});

it("logs the keys of a script with a long source", async () => {
  const { ask, replicasOf } = await startRing({ latencyMs: () => 8 });
  const member = replicasOf("k")[1]!;
  await ask(member, ["EVAL", "return 1".padEnd(40_000), "1", "k", "argument"]);
  const [entries] = (await ask(member, ["SLOWLOG", "GET"])) as unknown as [string[][][]];
  expect(entries.map((entry) => entry[3]!.slice(2))).toEqual([["1", "k", "argument"]]);
});

it("logs the arguments of a large command at any position of a pipeline", async () => {
  const { ask, replicasOf } = await startRing({ latencyMs: () => 8 });
  const member = replicasOf("k")[1]!;
  const long = (bytes: number) => "return 1".padEnd(bytes);
  const shown = (bytes: number) => `${long(128)}... (${bytes - 128} more bytes)`;
  const [get, set] = [
    ["GET", "k"],
    ["SET", "k", long(17_000)],
  ];
  await ask(member, get, get, ["EVAL", long(20_000), "1", "k", "argument"]);
  await ask(member, set, set, ["EVAL", long(20_000), "1", "k", long(2000), "last"]);
  await ask(member, ["SET", "k", long(100_000), "EX", "100"]);
  const [entries] = (await ask(member, ["SLOWLOG", "GET"])) as unknown as [unknown[][]];
  expect(entries.map((entry) => entry[3]).reverse()).toEqual([
    ["EVAL", shown(20_000), "1", "k", "argument", "... (pipeline of 1 eval, 2 get)"],
    ["EVAL", shown(20_000), "1", "k", shown(2000), "last", "... (pipeline of 1 eval, 2 set)"],
    ["SET", "k", shown(100_000), "EX", "100"],
  ]);
});

it("logs a transaction as EXEC, whether it arrives whole or in pieces", async () => {
  const { ask, connect, finish, replicasOf } = await startRing({ latencyMs: () => 8 });
  const member = replicasOf("k")[1]!;
  const transaction = (value: string) => [["MULTI"], ["SET", "k", value], ["GET", "k"], ["EXEC"]];
  const send = await connect(member);
  for (const command of transaction("v")) await finish(send(command));
  await ask(member, ...transaction("v"));
  await ask(member, ...transaction("v".repeat(20_000)));
  await ask(member, ...transaction("v"), ["GET", "k"]);
  const [entries] = (await ask(member, ["SLOWLOG", "GET"])) as unknown as [unknown[][]];
  expect(entries.map((entry) => entry[3]).reverse()).toEqual([
    ["EXEC"],
    ["EXEC"],
    ["EXEC"],
    ["SET", "k", "v", "... (pipeline of 1 set, 2 get)"],
  ]);
});
