// Measures how long an embedded node blocks its application while it opens a data directory.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate, setTimeout } from "node:timers/promises";
import { type Goal, goalAtMost } from "./section.ts";
import { load } from "./unexported.ts";

const KEYS = 2_000_000;
const BATCH_KEYS = 2000;
const VALUE = "v".repeat(100);
const LIMIT_MS = 100;

export async function openPauseGoal(): Promise<Goal> {
  const { createNode } =
    await load<typeof import("../dist/runtime/node/exports.js")>("lib/node.js");
  const data = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  try {
    const node = await createNode({ listen: false, data });
    for (let first = 0; first < KEYS; first += BATCH_KEYS) {
      const pairs = Array.from({ length: BATCH_KEYS }, (_, i) => [`key:${first + i}`, VALUE]);
      await node.execute(["MSET", ...pairs.flat()]);
      await setImmediate();
    }
    await node.close();
    const ms = await longestStepMs(async () => (await createNode({ listen: false, data })).close());
    return goalAtMost(
      `longest step while an embedded node opens ${KEYS} keys`,
      ms,
      LIMIT_MS,
      " ms",
    );
  } finally {
    rmSync(data, { recursive: true, force: true });
  }
}

/** Returns the most processor time that this thread uses between two timers during `work`. */
async function longestStepMs(work: () => Promise<void>): Promise<number> {
  const threadMs = () =>
    Number.parseInt(readFileSync("/proc/thread-self/schedstat", "utf8"), 10) / 1e6;
  let last = threadMs();
  let longest = 0;
  const timer = setInterval(() => {
    const now = threadMs();
    longest = Math.max(longest, now - last);
    last = now;
  }, 1).unref();
  await work();
  await setTimeout(5);
  clearInterval(timer);
  return longest;
}
