// Generates the traffic of a web application that keeps all its data in Redis. The shape is that of
// a recording of the forum NodeBB: about 14 commands in a batch, a third of the batches with a single
// command, and mostly lookups in sets and sorted sets.

import type { Random } from "../dist/sim/random.js";
import { load } from "./unexported.ts";

type Command = readonly string[];

/** The commands that a client sends together. It waits for all replies before the next batch. */
export interface Batch {
  readonly commands: readonly Command[];
  readonly writes: boolean;
}

export const COMMANDS_IN_PASS = 47_000;

/** A kind of operation, with its percentage of all operations. Words in <> are drawn at random. */
type Operation = readonly [percent: number, ...commands: string[]];

const READS: readonly Operation[] = [
  [29, "ZSCORE group:<key>:members <id>"],
  [23, "SISMEMBER topic:<key>:followers <id>"],
  [9, "ZRANGE group:<key>:members 0 19"],
  [5, "HGETALL user:<key>"],
  [3, "ZCARD group:<key>:members"],
  [2, "SMEMBERS topic:<key>:followers"],
  [2, "EXISTS user:<key>"],
  [2, "ZREVRANGEBYSCORE group:<key>:members +inf 0 WITHSCORES LIMIT 0 10"],
  [2, "GET session:<key>"],
];

const WRITES: readonly Operation[] = [
  [10, "ZADD group:<key>:members <time> <id>"],
  [6, "SADD topic:<key>:followers <id>"],
  [2, "HSET user:<key> name user<id> online <time> status away signature <text>"],
  [1, "HINCRBY user:<key> posts 1"],
  [1, "ZREM group:<key>:members <id>"],
  [1, "SET session:<key> <text> EX 86400"],
  [0.5, "DEL topic:<key>:followers"],
  [0.5, "PUBLISH cache:invalidate user:<key>"],
  [
    0.2,
    "MULTI",
    "ZINTERSTORE found 2 group:<key>:members group:<key>:members",
    "ZRANGE found 0 19",
    "DEL found",
    "EXEC",
  ],
];

const OPERATIONS = [...READS, ...WRITES].flatMap((operation) =>
  Array.from({ length: operation[0] * 10 }, () => operation),
);

/** Returns the batches of one pass. The same seed gives the same batches. */
export async function applicationTraffic(seed: number): Promise<Batch[]> {
  const module = await load<typeof import("../dist/sim/random.js")>("sim/random.js");
  const random = new module.Random(String(seed));
  const batches: Batch[] = [];
  for (let count = 0; count < COMMANDS_IN_PASS; count += batches.at(-1)!.commands.length) {
    batches.push(nextBatch(random));
  }
  return batches;
}

/** A batch has up to three steps, and each step applies one operation to a list of keys. */
function nextBatch(random: Random): Batch {
  const isSingle = random.below(3) === 0;
  const commands: Command[] = [];
  let writes = false;
  for (let steps = isSingle ? 1 : 1 + random.below(3); steps > 0; steps--) {
    const operation = OPERATIONS[random.below(OPERATIONS.length)]!;
    const [, ...templates] = operation;
    writes ||= WRITES.includes(operation);
    // Most lists are short, and a few are long.
    const keys = isSingle ? 1 : 2 + random.below(random.below(6) === 0 ? 70 : 8);
    for (let i = 0; i < keys; i++) {
      commands.push(...templates.map((template) => commandOf(template, random)));
    }
  }
  return { commands, writes };
}

function commandOf(template: string, random: Random): Command {
  return template
    .replaceAll("<key>", () => String(random.below(1000)))
    .replaceAll("<id>", () => String(random.below(24)))
    .replaceAll("<time>", () => String(1_700_000_000_000 + random.below(1_000_000_000)))
    .replaceAll("<text>", () => "x".repeat(20 + random.below(200)))
    .split(" ");
}
