// Measures how many frequently read keys a ring cache keeps while short-lived data comes and goes.

import { Redis } from "ioredis";
import type { Processes } from "./processes.ts";
import { evenRacks, untilLatestFormat, withRing } from "./ring-servers.ts";
import type { BenchSection, Goal } from "./section.ts";

const FLAGS = ["--cache", "yes", "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"];
const HOT = Array.from({ length: 1000 }, (_, i) => `hot:${i}`);
const ROUNDS = 100;
const NAMES_PER_ROUND = 500;
const CHURN: Record<string, (name: string) => string[]> = {
  "expired keys": (name) => [`set ${name} 1 PX 50`],
  "deleted keys": (name) => [`set ${name} 1`, `del ${name}`],
  "removed elements": (name) => [`sadd set kept ${name}`, `srem set ${name}`],
};

export async function cacheBench(processes: Processes): Promise<BenchSection> {
  const goals: Goal[] = [];
  const shape = { racks: evenRacks(3), level: "dc_quorum", flags: FLAGS };
  await withRing(processes, shape, async (nodes) => {
    await untilLatestFormat(nodes);
    const client = new Redis(nodes[0]!.port, "127.0.0.1");
    try {
      for (const [kind, churn] of Object.entries(CHURN)) {
        const kept = await keptPercent(client, churn);
        const what = `Hot keys that a ring cache keeps beside ${kind}`;
        goals.push({ what, value: `${kept.toFixed(1)}%`, limit: "≥ 99%", met: kept >= 99 });
      }
    } finally {
      client.disconnect();
    }
  });
  const notes = [
    "The hot keys take a quarter of the limit, and the dead data three times the limit.",
  ];
  return { tables: [], notes, goals };
}

async function keptPercent(client: Redis, churn: (name: string) => string[]): Promise<number> {
  const send = async (lines: string[]) => {
    const replies = await client.pipeline(lines.map((line) => line.split(" "))).exec();
    for (const [error] of replies!) if (error) throw error;
  };
  await client.flushall();
  await send(HOT.map((key) => `set ${key} ${"v".repeat(1000)}`));
  for (let round = 0; round < ROUNDS; round++) {
    const prefix = `${"k".repeat(200)}:${round}`;
    await send(Array.from({ length: NAMES_PER_ROUND }, (_, i) => churn(`${prefix}:${i}`)).flat());
    await send(HOT.map((key) => `get ${key}`));
  }
  return (100 * (await client.exists(HOT))) / HOT.length;
}
