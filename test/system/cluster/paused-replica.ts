// Pauses a replica (SIGSTOP) while the others receive writes. Used by the system tests and, with a
// longer pause, by the soak tests.
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";

const run = promisify(execFile);

/**
 * The allowed memory growth of the other members: a link's queue (max-link-queue, 64 MiB) plus the
 * commands that wait for the replica (max-link-pending-requests, 1 M of about 48 B), doubled to
 * allow for uncollected garbage.
 */
const MOST_GROWTH_BYTES = 2 * (64 + 48) * 1024 * 1024;
const KEYS = 20_000;
/** The SETs, and the GETs, of one run of redis-benchmark. Runs repeat until the pause ends. */
const REQUESTS = breadth(40_000, 200_000);
/** The time between two runs, in ms. */
const REST_MS = breadth(1000, 0);

/**
 * Pauses one of three replicas for `milliseconds` while redis-benchmark loads another at DC_QUORUM.
 * No command may fail or time out, memory must stay bounded, and the replica must catch up after it
 * resumes. `flags` apply to all members, and the loaded member must log `says` during the pause.
 */
export async function pauseReplica(
  context: TestContext,
  milliseconds: number,
  { flags = [], says = "" }: { readonly flags?: readonly string[]; readonly says?: string } = {},
): Promise<void> {
  const cluster = await startCluster({
    places: places(3),
    flags: ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum", ...flags],
  });
  await cluster.ready();
  const [one, two, three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await benchmark(context, one);
  const before = await Promise.all([one, two].map(residentBytes));

  three.pause();
  const end = Date.now() + milliseconds;
  const grown: number[] = [];
  while (Date.now() < end) {
    await benchmark(context, one);
    const now = await Promise.all([one, two].map(residentBytes));
    grown.push(...now.map((bytes, i) => bytes - before[i]!));
    await sleep(REST_MS);
  }
  expect(Math.max(...grown)).toBeLessThan(MOST_GROWTH_BYTES);
  expect(await two.send(["SET", "while", "paused"])).toEqual(["+OK\r\n"]);

  if (says !== "") await one.logs(says);

  three.goOn();
  await cluster.ready();
  await cluster.equal();
  expect(await three.sendAtOne(["GET", "while"])).toEqual(["$6\r\npaused\r\n"]);
}

/** Sets and reads keys of 16 B through a member. Fails on the first error reply. */
async function benchmark(context: TestContext, { port }: ClusterMember): Promise<void> {
  const program = requireProgram(context, "redis-benchmark");
  const flags = ["-p", String(port), "-q", "-t", "set,get", "-P", "16", "-d", "100"];
  const { stdout } = await run(program, [...flags, "-r", String(KEYS), "-n", String(REQUESTS)]);
  expect(stdout.match(/requests per second/g)).toHaveLength(2);
}

async function residentBytes({ pid }: ClusterMember): Promise<number> {
  const { stdout } = await run("ps", ["-o", "rss=", "-p", String(pid)]);
  return Number(stdout) * 1024;
}
