// Measures a cluster of three while its executor or leader is slow, and while all members are.

import { setTimeout as sleep } from "node:timers/promises";
import type { Redis } from "ioredis";
import { type LinkedCluster, withLinkedCluster } from "./linked-cluster.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import type { Goal } from "./section.ts";
import { ask, type Server } from "./servers.ts";
import { leaderFirst } from "./strict-members.ts";

type Mode = "ring" | "strict";
/** A delay of the member's links each way, or the share of the time in which the member runs. */
export type Slowness = { readonly delayMs: number } | { readonly share: number };

const RING = { members: 3, between: "rack" } as const;
const SHAPES = { ring: RING, strict: { ...RING, flags: ["--strict", "all"] } };
const ADAPT_MS = 5000;
const WARM_UP_MS = 2000;
const THINK_MS = 5;
const THROTTLE_PERIOD_MS = 200;
/** An overloaded member runs for this share of the time, with this many unanswered writes. */
export const OVERLOAD = { share: 0.2, writes: 500 };

export function measureSlowMember(
  processes: Processes,
  mode: Mode,
  slowness: Slowness,
  runMs: number,
): Promise<Goal> {
  return withLinkedCluster(processes, SHAPES[mode], async (cluster) => {
    // The member of the first rack is the executor of a ring with one replica set.
    const [slow, ...others] =
      mode === "ring" ? cluster.members : await leaderFirst(cluster.members);
    const clients = others.map((member) => cluster.connect(member));
    await write(clients, WARM_UP_MS);
    const healthy = await write(clients, runMs);
    const before = await handovers(cluster, mode);
    const undo =
      "share" in slowness
        ? throttle(slow!, slowness.share)
        : cluster.delayMember(slow!, slowness.delayMs);
    const { medianMs, errors, count } = await write(clients, runMs, ADAPT_MS).finally(undo);
    const moved = (await handovers(cluster, mode)) - before;
    const how =
      "share" in slowness
        ? `runs ${slowness.share * 100}% of the time`
        : `is delayed by ${slowness.delayMs} ms`;
    return {
      what: `${mode}: one of three members ${how}`,
      value: `${errors} of ${count} SETs failed; median ${medianMs.toFixed(2)} ms, healthy ${healthy.medianMs.toFixed(2)} ms; handovers: ${moved}`,
      limit: "no errors, ≤ 2 × healthy",
      met: errors === 0 && medianMs <= 2 * healthy.medianMs,
    };
  });
}

export function measureOverload(processes: Processes, mode: Mode, seconds: number): Promise<Goal> {
  return withLinkedCluster(processes, SHAPES[mode], async (cluster) => {
    const clients = cluster.members.map((member) => cluster.connect(member));
    await write(clients, WARM_UP_MS);
    const before = await handovers(cluster, mode);
    const undos = cluster.members.map((member) => throttle(member, OVERLOAD.share));
    const writers = clients.flatMap((client) => Array<Redis>(OVERLOAD.writes).fill(client));
    const { medianMs, errors, count } = await write(writers, seconds * 1000);
    for (const undo of undos) undo();
    const moved = (await handovers(cluster, mode)) - before;
    return {
      what: `${mode}: all members are overloaded for ${seconds} s`,
      value: `handovers: ${moved}; ${errors} of ${count} SETs failed; median ${medianMs.toFixed(0)} ms`,
      limit: "≤ 2 handovers",
      met: moved <= 2,
    };
  });
}

/** Sends one SET at a time per writer, and measures those sent in the `runMs` after `skipMs`. */
async function write(writers: readonly Redis[], runMs: number, skipMs = 0) {
  const from = performance.now() + skipMs;
  const latencies: number[] = [];
  let errors = 0;
  const loops = writers.map(async (client, index) => {
    while (performance.now() < from + runMs) {
      const sent = performance.now();
      const reply = await client.set(`key:${index}`, sent).catch(() => undefined);
      if (sent >= from) {
        latencies.push(performance.now() - sent);
        if (reply !== "OK") errors++;
      }
      await sleep(THINK_MS);
    }
  });
  await Promise.all(loops);
  return { medianMs: median(latencies), errors, count: latencies.length };
}

/** Lets a member run for only `share` of the time. Returns a function that lifts the limit. */
function throttle({ pid }: Server, share: number): () => void {
  let timer: NodeJS.Timeout;
  const stop = () => {
    process.kill(pid, "SIGSTOP");
    // The pauses vary, so that several members do not run in step.
    timer = setTimeout(run, THROTTLE_PERIOD_MS * (1 - share) * (0.5 + Math.random()));
  };
  const run = () => {
    process.kill(pid, "SIGCONT");
    timer = setTimeout(stop, THROTTLE_PERIOD_MS * share);
  };
  stop();
  return () => {
    clearTimeout(timer);
    process.kill(pid, "SIGCONT");
  };
}

/** Returns a number that grows with each handover. For Raft, that is the term. */
async function handovers({ members }: LinkedCluster, mode: Mode): Promise<number> {
  const counts = members.map(async ({ port, statsPort }) => {
    if (mode === "strict")
      return /term: (\d+)/.exec(await ask(port, "RINGLET GROUP STATUS strict"));
    const page = await (await fetch(`http://127.0.0.1:${statsPort}/metrics`)).text();
    return /^ringlet_ring_executor_handovers_total (\d+)$/m.exec(page);
  });
  return Math.max(...(await Promise.all(counts)).map((found) => Number(found?.[1])));
}
