// Measures the pages that a node holds for ever larger hashes, of which one in ten survives.

import { type Goal, goalAtMost } from "./section.ts";
import { load } from "./unexported.ts";

const LIMIT_BYTES = 64 * 2 ** 20;
const MAX_RATIO = 1.5;

export async function driftGoal(): Promise<Goal> {
  const { createNode } =
    await load<typeof import("../dist/runtime/node/exports.js")>("lib/node.js");
  const node = await createNode({ listen: false, maxMemoryBytes: LIMIT_BYTES });
  const info = async (name: string) =>
    Number(
      String(await node.execute(["INFO", "memory"], { as: "text" })).match(`${name}:(\\d+)`)![1],
    );
  let highest = 0;
  for (const bytes of [1000, 2000, 3000, 5000, 10_000]) {
    let count = 0;
    while (count % 100 !== 0 || (await info("used_memory")) < 0.95 * LIMIT_BYTES) {
      await node.execute(["HSET", `${bytes}:${count++}`, "data", "v".repeat(bytes)]);
    }
    highest = Math.max(highest, await info("allocator_active"));
    for (let n = 0; n < count; n++) if (n % 10 !== 0) await node.del(`${bytes}:${n}`);
  }
  await node.close();
  const what = "pages held over --maxmemory, with drifting sizes of hashes";
  return goalAtMost(what, highest / LIMIT_BYTES, MAX_RATIO, "", 2);
}
