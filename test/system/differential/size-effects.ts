/** Compares the notifications, WATCH aborts and invalidations of writes with those of Redis. */
import type { NetConnectOpts } from "node:net";
import { expect, onTestFinished, type TestContext } from "vitest";
import { commands } from "../../../src/commands/commands.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { requireServer } from "../helpers/programs.ts";
import { startNodes } from "../strict/targets.ts";
import { RawClient } from "./raw-client.ts";
import { RedisServer } from "./redis-server.ts";
import { callsOf, VALUES, wordsOf } from "./sized-writes.ts";

/** Redis has these only as modules, or not at all. Scripts are one of the WAYS. */
const OMITTED = /^(bf\.|json\.|ft\.|delifeq|pfdebug|eval|fcall)/;

/** The calls of all commands in the command table that write to keys. */
export const WRITES = commands
  .flatMap(
    (row) => row.subcommands?.map((sub) => ({ ...sub, name: `${row.name}|${sub.name}` })) ?? row,
  )
  .filter(({ name, flags }) => flags.includes("write") && !OMITTED.test(name))
  .filter(({ keys, findKeys }) => keys.first > 0 || findKeys !== undefined)
  .flatMap(({ name }) => callsOf(name));

const MODES = {
  standalone: () => startNodes(1, {}),
  strict: () => startNodes(3, { strict: "all" }),
  ring: () => startNodes(3, { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" }),
};
type Mode = keyof typeof MODES;

const WAYS = {
  plain: (words: Argument[]) => [words],
  transaction: (words: Argument[]) => [["MULTI"], words, ["EXEC"]],
  script: (words: Argument[], keys: string[]) => [
    ["EVAL", "return redis.call(unpack(ARGV))", keys.length, ...keys, ...words],
  ],
};

interface Round {
  readonly size: number;
  readonly calls: readonly string[];
  readonly way?: keyof typeof WAYS;
  /** Without notifications, the kernel runs more commands by itself. */
  readonly isSilent?: boolean;
}

interface Effects {
  events: string[];
  aborted: string[];
  invalidated: string[];
}

const isKey = (word: Argument) => word === "none" || word in VALUES;
const lastWord = (reply: string) => reply.split("\r\n").at(-2)!;
const bulkOf = (reply: string) => reply.slice(reply.indexOf("\n") + 1, -2);

/** Returns the pushes before the one that has `mark`, and that push. */
async function pushesUntil(client: RawClient, mark: string): Promise<string[]> {
  const pushes: string[] = [];
  while (!pushes.at(-1)?.includes(mark)) pushes.push(...(await client.receive(1)));
  return pushes;
}

async function effectsOn(server: NetConnectOpts, round: Round): Promise<Record<string, Effects>> {
  const { size, calls, way = "plain", isSilent } = round;
  const connect = () => RawClient.connect(server);
  const [writer, listener, cache] = [await connect(), await connect(), await connect()];
  const watchers = [await connect(), await connect(), await connect()];
  const write = async (requests: Argument[][]) => {
    const replies = await writer.send(requests);
    expect(replies.filter((reply) => /^(\*1\r\n)?-/.test(reply))).toEqual([]);
    return replies;
  };
  await write([["FLUSHALL"], ["CONFIG", "SET", "notify-keyspace-events", ""]]);
  for (const key of new Set(["set", ...calls.join(" ").split(" ")])) {
    if (key in VALUES) await write(VALUES[key]!(size));
  }
  const dumped = bulkOf((await write([["DUMP", "set"]]))[0]!);
  if (!isSilent) await write([["CONFIG", "SET", "notify-keyspace-events", "KAn"]]);
  await listener.send([["PSUBSCRIBE", "*"]]);
  await cache.send([
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
  ]);

  /** Returns the events and the invalidated keys since the last call. */
  const collect = async (mark: string) => {
    cache.begin([["GET", mark], ["PING"]]);
    const pushes = await pushesUntil(cache, "+PONG");
    await write([
      ["INCR", mark],
      ["PUBLISH", "end", `end ${mark}`],
    ]);
    pushes.push(...(await pushesUntil(cache, mark)));
    const events = (await pushesUntil(listener, `end ${mark}`))
      .filter((push) => !push.includes(mark))
      .map((push) => `${push.split("\r\n").at(-4)} ${lastWord(push)}`);
    return { events, invalidated: pushes.join("").split("\r\n") };
  };

  const effects: Record<string, Effects> = {};
  for (const [at, call] of calls.entries()) {
    const own = (name: Argument) => `${name}:${at}`;
    const names = [...new Set(call.split(" ").filter(isKey))];
    const keys = names.map(own);
    await write(names.map((name) => ["COPY", name, own(name)]));
    await collect(own("before"));
    await Promise.all(keys.map((key, i) => watchers[i]!.send([["WATCH", key]])));
    cache.begin([["EXISTS", ...keys], ["PING"]]);
    await pushesUntil(cache, "+PONG");
    for (const part of call.split(" ; ")) {
      const words = wordsOf(part, size, dumped).map((word) => (isKey(word) ? own(word) : word));
      await write(WAYS[way](words, keys));
    }
    const { events, invalidated } = await collect(own("after"));
    const execs = await Promise.all(keys.map((_, i) => watchers[i]!.send([["MULTI"], ["EXEC"]])));
    effects[call] = {
      events,
      aborted: names.filter((_, i) => execs[i]![1] === "*-1\r\n"),
      invalidated: names.filter((name) => invalidated.includes(own(name))),
    };
    await write([["DEL", ...keys]]);
  }
  for (const client of [writer, listener, cache, ...watchers]) client.close();
  return effects;
}

export async function compareEffects(
  context: TestContext,
  mode: Mode,
  rounds: readonly Round[],
): Promise<void> {
  const redis = await RedisServer.startProgram(requireServer(context, "redis-8.8"), []);
  onTestFinished(() => redis.stop());
  const nodes = await MODES[mode]();
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const round of rounds) {
    const [theirs, ours] = await Promise.all([
      effectsOn({ path: redis.path }, round),
      effectsOn({ ...nodes.at(-1)!.address!, noDelay: true }, round),
    ]);
    for (const call of round.calls) {
      const title = `${call}, size ${round.size}, ${round.way ?? "plain"}`;
      expect.soft(ours[call], title).toEqual(withKnownDifferences(call, theirs[call]!));
    }
  }
}

/** Applies the differences that docs/reference/commands.md lists to the effects in Redis. */
function withKnownDifferences(call: string, effects: Effects): Effects {
  if (call === "LTRIM list 0 -1") return { events: [], aborted: [], invalidated: [] };
  if (/^(XACK|XNACK|XAUTOCLAIM|XCLAIM|XGROUP|XREADGROUP|XSETID) .*stream/.test(call)) {
    return { ...effects, invalidated: ["stream"] };
  }
  if (!call.startsWith("MSETEX")) return effects;
  const swap = (event: string) =>
    event.replace(/set$|expire$/, (name) => (name === "set" ? "expire" : "set"));
  return { ...effects, events: effects.events.map(swap) };
}
