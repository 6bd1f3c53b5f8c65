/**
 * Runs every command of a standalone node on strict databases. The replies must match the
 * standalone node's, and all members must reach the same state. The commands come from the
 * differential tests, so new families are covered automatically.
 */

import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Reply } from "../../../src/client/plain-reply.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { RandomSource } from "../../unit/store/random-source.ts";
import { type CommandSource, KEYS } from "../differential/command-source.ts";
import { saysTheSame } from "../differential/equivalence.ts";
import { RawClient } from "../differential/raw-client.ts";
import { WATCH_CHANGES } from "../differential/watch-changes.ts";
import { until } from "../helpers/until.ts";
import { type StrictTarget, startTarget } from "./targets.ts";

const FOLDER = new URL("../differential/", import.meta.url);
const ROUNDS = Number(process.env.RINGLET_ROUNDS ?? breadth(2, 4));
const COMMANDS_PER_ROUND = 150;

const sources: [string, CommandSource][] = [];
for (const file of readdirSync(FOLDER).filter((name) => name.endsWith("-commands.ts"))) {
  const exports = (await import(new URL(file, FOLDER).href)) as Record<string, CommandSource>;
  sources.push(...Object.entries(exports).filter(([name]) => name.endsWith("Command")));
}

let alone: StrictTarget;
let strict: readonly StrictTarget[];
beforeAll(async () => {
  alone = await startTarget("a node alone", 1);
  strict = await Promise.all([
    startTarget("a strict cluster of one", 1, "all"),
    startTarget("a strict cluster of three", 3, "all"),
  ]);
});
afterAll(async () => {
  await Promise.all([alone, ...strict].map((one) => one.close()));
});

it.each(sources)("%s", async (name, source) => {
  const family = sources.findIndex(([other]) => other === name);
  for (let round = SEED; round < SEED + ROUNDS; round++) {
    const random = new RandomSource(round);
    const now = Date.now();
    const commands = Array.from({ length: COMMANDS_PER_ROUND }, () => source(random, now));
    for (const key of KEYS) {
      commands.push(["TYPE", key], ["GET", key], ["LRANGE", key, 0, -1], ["SMEMBERS", key]);
      commands.push(["HGETALL", key], ["ZRANGE", key, 0, -1, "WITHSCORES"]);
    }
    const protocol = round % 2 === 0 ? 2 : 3;
    await alone.target.reset(protocol);
    const expected = await alone.target.send(commands);
    // Both clusters run the same state machine, so they take turns with the rounds of a family.
    for (const { target, nodes } of breadth([strict[(family + round) % 2]!], strict)) {
      await target.reset(protocol);
      const replies = await target.send(commands);
      for (const [at, command] of commands.entries()) {
        if (saysTheSame(command, expected[at]!, replies[at]!)) continue;
        expect(replies[at], `RINGLET_SEED=${round}, ${target.name}: ${command.join(" ")}`).toBe(
          expected[at],
        );
      }
      await areEqual(nodes);
    }
  }
});

/** Waits until all members hold the same: keys, values, expiries and stamps. */
async function areEqual(nodes: StrictTarget["nodes"]): Promise<void> {
  let digests: string[] = [];
  await until(
    async () => {
      digests = await Promise.all(nodes.map(digestOf));
      return digests.every((digest) => digest === digests[0]);
    },
    () => `the members differ: ${digests.join(" ")}`,
  );
}

async function digestOf(node: StrictTarget["nodes"][number]): Promise<string> {
  const digests = (await node.execute(["RINGLET", "DIGEST"])) as ReadonlyMap<Reply, Reply>;
  return [...digests].map((pair) => pair.map(String).join(":")).join();
}

const SCRIPTS = [
  "multi → set a x → incr a → get a → exec → get a",
  "multi → get → exec → get a",
  "multi → discard → exec",
  "multi → select 3 → set a three → ping → select 0 → get a → exec → select 3 → get a",
  "watch a → set a 5 → multi → get a → exec → multi → get a → exec",
  "watch a → unwatch → set a 7 → multi → exec",
  "set a 1 px 1 → ping → multi → set b 1 nx → get b → exec",
  "mset a 1 b 2 → copy a b db 1 replace → select 1 → get b → flushall → select 0 → dbsize",
  "foo → get → get a b → incrby a x → hset a → type a → object encoding a",
  "hello 3 → hset h f v → hgetall h → hget h x → exists h x → hello 2 → hgetall h",
];

describe("the session", () => {
  it.each(SCRIPTS)("%s", async (script) => {
    const commands = script.split(" → ").map((command) => command.split(" "));
    const answers = await Promise.all([alone, ...strict].map((one) => run(one, commands)));
    expect(answers[1]).toEqual(answers[0]);
    expect(answers[2]).toEqual(answers[0]);
  });

  async function run({ nodes }: StrictTarget, commands: string[][]): Promise<string[]> {
    const client = await RawClient.connect({ ...nodes.at(-1)!.address, noDelay: true });
    await client.send([["FLUSHALL"]]);
    const replies: string[] = [];
    for (const command of commands) replies.push(...(await client.send([command])));
    client.close();
    // HELLO tells the number of the connection.
    return replies.map((reply) => reply.replace(/id\r\n:\d+/, "id"));
  }
});

it("blocking commands receive each element once, at any member", async () => {
  for (const { nodes } of strict) {
    await nodes[0]!.execute(["FLUSHALL"]);
    const jobs = Array.from({ length: 30 }, (_, job) => String(job));
    const taken = jobs.map((_, at) => nodes[at % nodes.length]!.execute(["BLPOP", "jobs", 0]));
    await until(async () => {
      const [info] = await Promise.all(nodes.map((node) => node.execute(["INFO", "clients"])));
      return /blocked_clients:[1-9]/.test(String(info));
    });
    await Promise.all(
      jobs.map((job, at) => nodes[at % nodes.length]!.execute(["RPUSH", "jobs", job])),
    );
    const found = (await Promise.all(taken)).map((reply) =>
      new TextDecoder().decode((reply as readonly Uint8Array[])[1]),
    );
    expect(found.sort()).toEqual(jobs.sort());
    expect(await nodes[0]!.execute(["BLPOP", "jobs", "0.05"])).toBeNull();
  }
});

describe("EXEC after WATCH of a missing key and an existing key", () => {
  it.each(WATCH_CHANGES)("%s", async (change) => {
    const answers = await Promise.all([alone, ...strict].map((one) => execAfter(one, change)));
    expect(answers[1]).toBe(answers[0]);
    expect(answers[2]).toBe(answers[0]);
  });

  async function execAfter({ nodes }: StrictTarget, change: string): Promise<string> {
    const connect = (at: number) => RawClient.connect({ ...nodes.at(at)!.address, noDelay: true });
    const [watcher, other] = [await connect(0), await connect(-1)];
    await other.send([["FLUSHALL"], ["SET", "there", 1]]);
    await watcher.send([["WATCH", "k", "there"]]);
    for (const command of change.split(" ; ")) {
      if (command !== "GONE") {
        await other.send([command.split(" ").map((word) => (word === "''" ? "" : word))]);
        continue;
      }
      while ((await other.send([["EXISTS", "k"]]))[0] !== ":0\r\n");
    }
    const replies = await watcher.send([["MULTI"], ["PING"], ["EXEC"]]);
    watcher.close();
    other.close();
    return replies[2]!;
  }
});
