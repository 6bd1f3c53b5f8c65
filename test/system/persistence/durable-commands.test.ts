// Tests that writes by scripts and stream consumer groups survive a crash either completely or not
// at all.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { startNode } from "../helpers/harness.ts";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { until } from "../helpers/until.ts";

const connect = ({ port }: ServedNode) =>
  RawClient.connect({ host: "127.0.0.1", port, noDelay: true });

async function dataFlags(): Promise<string[]> {
  const folder = await mkdtemp(join(tmpdir(), "ringlet-data-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  return ["--data", join(folder, "data"), "--rewrite-min", "100kb"];
}

const KEYS = Array.from({ length: 60 }, (_, i) => `key:${i}`);
/** Gives all keys the same value, and puts it into a list, too. */
const SCRIPT = `
  for _, key in ipairs(KEYS) do redis.call("SET", key, ARGV[1]) end
  redis.call("RPUSH", "rounds", ARGV[1])
  return ARGV[1]`;

it("a script's writes are atomic after kill -9 under load", async () => {
  const flags = await dataFlags();
  let answered = 0;
  const kills = breadth(2, 3);
  for (let life = 0; life <= kills; life++) {
    const node = await startNode({ flags });
    const client = await connect(node);
    const [values, rounds] = (
      await client.send([
        ["MGET", ...KEYS],
        ["LRANGE", "rounds", 0, -1],
      ])
    ).map((reply) => decodeReply(reply)) as [(string | null)[], string[]];
    expect(new Set(values).size).toBe(1);
    const last = Number(values[0] ?? 0);
    expect(last).toBeGreaterThanOrEqual(answered);
    expect(rounds.map(Number)).toEqual(Array.from({ length: last }, (_, i) => i + 1));
    if (life === kills) break;
    answered = last;
    const writing = (async () => {
      for (; ; answered++) {
        await client.send([["EVAL", SCRIPT, KEYS.length, ...KEYS, answered + 1]]);
      }
    })().catch(() => {});
    await until(() => answered > last);
    // The kill should hit a node that has written for a while.
    await new Promise((done) => setTimeout(done, 500));
    await node.stop("SIGKILL");
    await writing;
    expect(answered).toBeGreaterThan(last);
  }
});

it("consumer groups and their pending entries survive kill -9", async () => {
  const flags = await dataFlags();
  const node = await startNode({ flags });
  const client = await connect(node);
  await client.send([
    ["XGROUP", "CREATE", "jobs", "workers", "0", "MKSTREAM"],
    ["XADD", "jobs", "1-1", "task", "a"],
    ["XADD", "jobs", "2-1", "task", "b"],
    ["XADD", "jobs", "3-1", "task", "c"],
    ["XREADGROUP", "GROUP", "workers", "one", "COUNT", 2, "STREAMS", "jobs", ">"],
    ["XACK", "jobs", "workers", "1-1"],
    ["XDEL", "jobs", "3-1"],
  ]);
  const questions = [
    ["XPENDING", "jobs", "workers"],
    ["XREADGROUP", "GROUP", "workers", "one", "STREAMS", "jobs", "0"],
    ["XLEN", "jobs"],
    ["XINFO", "GROUPS", "jobs"],
  ];
  const before = (await client.send(questions)).map((reply) => decodeReply(reply));
  expect(before[0]).toEqual([1, "2-1", "2-1", [["one", "1"]]]);
  await node.stop("SIGKILL");
  const again = await connect(await serveInProcess({ flags }));
  expect((await again.send(questions)).map((reply) => decodeReply(reply))).toEqual(before);
  const [added] = await again.send([["XADD", "jobs", "3-1", "task", "d"]]);
  expect(decodeReply(added!)).toMatchObject({ error: expect.stringContaining("equal or smaller") });
});
