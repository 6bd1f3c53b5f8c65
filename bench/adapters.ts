// Compares the processor time of a GET through ioredis in memory and over TCP, on the same node.

import { Redis } from "ioredis";
import type { BenchOptions } from "./options.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { load } from "./unexported.ts";

const GOAL = 0.5;
const COMMANDS_PER_TURN = 10_000;
/** Uncounted turns, which warm up the JIT compiler. */
const WARM_UP_TURNS = 2;

export async function adaptersBench(options: BenchOptions): Promise<BenchSection> {
  const { createNode } =
    await load<typeof import("../dist/runtime/node/exports.js")>("lib/node.js");
  const { ioredisOptions } =
    await load<typeof import("../dist/adapters/adapters.js")>("lib/adapters.js");
  const node = await createNode({ listen: "127.0.0.1:0" });
  const inMemory = { client: new Redis(ioredisOptions(node)), samples: [] as number[] };
  const overTcp = { client: new Redis(node.url), samples: [] as number[] };
  try {
    await node.set("key", "xyz");
    for (let turn = -WARM_UP_TURNS; turn < options.repetitions; turn++) {
      for (const { client, samples } of [inMemory, overTcp]) {
        const microseconds = await timeOfGet(client);
        if (turn >= 0) samples.push(microseconds);
      }
    }
  } finally {
    for (const { client } of [inMemory, overTcp]) client.disconnect();
    await node.close();
  }
  const [memory, tcp] = [median(inMemory.samples), median(overTcp.samples)];
  const goal: Goal = {
    what: "processor time of a GET through ioredis in memory, over that of TCP",
    value: (memory / tcp).toFixed(2),
    limit: `≤ ${GOAL}`,
    met: memory / tcp <= GOAL,
  };
  return {
    tables: [
      {
        title: "A GET through ioredis",
        columns: ["in memory µs", "TCP µs", "ratio", "goal"],
        rows: [[memory.toFixed(1), tcp.toFixed(1), goal.value, goalCell(goal)]],
      },
    ],
    goals: [goal],
    notes: [
      "User and system time of the process that holds both the client and the node. Each GET waits for the previous reply. Values of 3 B.",
    ],
  };
}

/** Returns the processor time of one GET, in microseconds. */
async function timeOfGet(client: Redis): Promise<number> {
  const before = process.cpuUsage();
  for (let i = 0; i < COMMANDS_PER_TURN; i++) {
    if ((await client.get("key")) !== "xyz") throw new Error("GET returned a wrong value");
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / COMMANDS_PER_TURN;
}
