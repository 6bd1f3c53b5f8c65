// Checks the last command and the traffic counters of CLIENT LIST, for the tests of each mode.
import { expect, onTestFinished } from "vitest";
import { encodeRequest } from "../../../src/engine/kernel-driver.ts";
import { RawClient } from "../differential/raw-client.ts";

/** Each step is one pipeline, with the command that CLIENT LIST must show afterwards. */
const STEPS: readonly (readonly [pipeline: string, shown: string])[] = [
  ["INCR a, INCR b, INCR c, GET a", "get"],
  ["GET a, ECHO x", "echo"],
  ["ECHO x, SET a 1, HSET h f v", "hset"],
  [`SET large ${"x".repeat(300_000)}`, "set"],
  ["GET large", "get"],
  ["SADD s a, SORT s ALPHA", "sort"],
  ["MULTI, INCR a, ECHO x, EXEC", "exec"],
  ["GET a, MULTI, INCR a, INCR a, EXEC", "exec"],
  ["WATCH a, MULTI, INCR a, EXEC", "exec"],
  ["EVAL return(1) 1 a, EVAL return(1) 1 b", "eval"],
  ["RPUSH l x, BLPOP l 1, BLPOP l 0.01", "blpop"],
  ["INCR a, PUBLISH news x, INCR b, PUBLISH news y, DECR b", "decr"],
];

export async function expectTrafficCounters(address: { host: string; port: number }) {
  const { host, port } = address;
  const [client, watcher] = [
    await RawClient.connect({ host, port }),
    await RawClient.connect({ host, port }),
  ];
  onTestFinished(() => [client, watcher].forEach((one) => void one.close()));
  const expected = { "tot-net-in": 0, "tot-net-out": 0, "tot-cmds": 0 };
  for (const [pipeline, shown] of [["CLIENT SETNAME counted", "client|setname"], ...STEPS]) {
    const commands = pipeline.split(", ").map((command) => command.split(" "));
    const replies = await client.send(commands);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
    expected["tot-cmds"] += commands.length;
    expected["tot-net-out"] += replies.join("").length;
    for (const words of commands) {
      expected["tot-net-in"] += encodeRequest(words.map((word) => Buffer.from(word))).length;
    }
    const [line] = await watcher.send([["CLIENT", "LIST", "NAME", "counted"]]);
    const counters = Object.entries(expected).map((pair) => ` ${pair.join("=")}`);
    expect(line!.match(/ (cmd|tot-net-\w+|tot-cmds)=\S+/g), pipeline.slice(0, 60)).toEqual([
      ` cmd=${shown}`,
      ...counters,
    ]);
  }
}
