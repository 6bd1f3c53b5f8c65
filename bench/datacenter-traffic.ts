// Measures the traffic between two datacenters of three members: after a cut, after a member has
// lost its data, while a new datacenter is filled, and for changes of expiry.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type LinkedCluster, withLinkedCluster } from "./linked-cluster.ts";
import type { Processes } from "./processes.ts";
import { type Goal, goalAtMost } from "./section.ts";
import { ask, type Server } from "./servers.ts";

/** The delay between the datacenters, each way. */
export const DELAY_MS = 60;
export const VALUE_BYTES = 10_000;
const MB = 1_000_000;
const TWO_DATACENTERS = { members: 6, between: "datacenter", delayMs: DELAY_MS } as const;
/** The time from a cut to the first write, in which the members declare each other down. */
const CUT_MS = 12_000;
/** Repair is over when the link carries little more than heartbeats for this long. */
const QUIET = { ms: 10_000, bytes: 300_000 };
const GIVE_UP_MS = 300_000;

export function measureCut(processes: Processes, megabytes: number): Promise<Goal> {
  return withLinkedCluster(processes, TWO_DATACENTERS, async (cluster) => {
    const live = await bytesDuring(cluster, async () => {
      await fill(cluster, "live", megabytes);
      await untilEqual(cluster.members);
    });
    await untilQuiet(cluster);
    cluster.link.cut("dc2");
    await sleep(CUT_MS);
    await fill(cluster, "missed", megabytes);
    const repair = await bytesDuring(cluster, async () => {
      cluster.link.heal();
      await untilQuiet(cluster);
    });
    return {
      what: `traffic after a cut with ${megabytes} MB of writes`,
      value: `${(repair / MB).toFixed(1)} MB; live replication sent ${(live / MB).toFixed(1)} MB`,
      limit: "≤ 2 × live",
      met: repair <= 2 * live,
    };
  });
}

export function measureWipe(processes: Processes, megabytes: number): Promise<Goal> {
  return withLinkedCluster(processes, TWO_DATACENTERS, async (cluster) => {
    await fill(cluster, "key", megabytes);
    await untilQuiet(cluster);
    const bytes = await bytesDuring(cluster, async () => {
      await cluster.wipe(4);
      await untilQuiet(cluster);
    });
    const share = bytes / (megabytes * MB);
    return {
      what: `a wiped member recovers ${megabytes} MB`,
      value: `${(bytes / MB).toFixed(2)} MB (${(share * 100).toFixed(1)}%) between the datacenters`,
      limit: "< 10%",
      met: share < 0.1,
    };
  });
}

export function measureExpire(processes: Processes): Promise<Goal> {
  return withLinkedCluster(processes, TWO_DATACENTERS, async (cluster) => {
    const client = cluster.connect(cluster.members[0]!);
    const keys = Array.from({ length: 500 }, (_, i) => `session:${i}`);
    await Promise.all(keys.map((key) => client.set(key, randomBytes(4000), "EX", 600)));
    await untilEqual(cluster.members);
    const bytes = await bytesDuring(cluster, async () => {
      for (const key of keys) await client.expire(key, 1200);
      await untilEqual(cluster.members);
    });
    return goalAtMost("traffic for EXPIRE of a 4 kB string", bytes / keys.length, 500, " bytes", 0);
  });
}

export async function measureFill(processes: Processes, megabytes: number): Promise<Goal> {
  const near = await fillDatacenter(processes, megabytes, 0);
  const far = await fillDatacenter(processes, megabytes, DELAY_MS);
  return {
    what: `filling a new datacenter with ${megabytes} MB`,
    value: `${far.rate.toFixed(1)} MB/s, without delay ${near.rate.toFixed(1)} MB/s; all joined in ${far.seconds.toFixed(1)} s, without delay ${near.seconds.toFixed(1)} s; ${(far.bytes / MB).toFixed(1)} MB between the datacenters`,
    limit: "≥ 70% of the rate without delay",
    met: far.rate >= 0.7 * near.rate,
  };
}

/**
 * Adds the three members of a second datacenter. Returns the time and traffic for all of them, and
 * the rate of the link in MB/s while it carried from 10% to 90% of the size of the data.
 */
function fillDatacenter(processes: Processes, megabytes: number, delayMs: number) {
  const shape = { ...TWO_DATACENTERS, members: 3, delayMs } as const;
  return withLinkedCluster(processes, shape, async (cluster) => {
    await fill(cluster, "key", megabytes);
    await untilEqual(cluster.members);
    const timeOf = async (share: number) => {
      await until("the copy", 1, () => cluster.link.bytes >= share * megabytes * MB);
      return performance.now();
    };
    const join = async () => {
      while (cluster.members.length < 6) await cluster.join();
    };
    const [began, ended] = await Promise.all([timeOf(0.1), timeOf(0.9), join()]);
    const seconds = (performance.now() - began) / 1000;
    await untilQuiet(cluster);
    return { rate: (0.8 * megabytes * 1000) / (ended - began), seconds, bytes: cluster.link.bytes };
  });
}

/** Writes new keys in the first datacenter, at no more than 10 MB/s. */
async function fill(cluster: LinkedCluster, prefix: string, megabytes: number): Promise<void> {
  const client = cluster.connect(cluster.members[0]!);
  for (let batch = 0; batch < megabytes; batch++) {
    const writes = Array.from({ length: MB / VALUE_BYTES }, (_, i) =>
      client.set(`${prefix}:${batch}:${i}`, randomBytes(VALUE_BYTES)),
    );
    await Promise.all([...writes, sleep(100)]);
  }
}

async function bytesDuring(cluster: LinkedCluster, work: () => Promise<unknown>): Promise<number> {
  const before = cluster.link.bytes;
  await work();
  return cluster.link.bytes - before;
}

function untilEqual(members: readonly Server[]): Promise<void> {
  return until("equal replicas", 500, async () => {
    const digests = await Promise.all(members.map(({ port }) => ask(port, "RINGLET DIGEST")));
    return new Set(digests).size === 1 && !digests[0]!.startsWith("-");
  });
}

/** Waits for equal replicas, and then for the end of any copies that are still under way. */
async function untilQuiet(cluster: LinkedCluster): Promise<void> {
  await untilEqual(cluster.members);
  const isQuiet = async () => (await bytesDuring(cluster, () => sleep(QUIET.ms))) < QUIET.bytes;
  await until("a quiet link", 0, isQuiet);
}

async function until(what: string, everyMs: number, isMet: () => boolean | Promise<boolean>) {
  const deadline = performance.now() + GIVE_UP_MS;
  while (!(await isMet())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(everyMs);
  }
}
