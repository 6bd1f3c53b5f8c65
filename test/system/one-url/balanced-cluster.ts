// Starts three strict members with disks and a password behind HAProxy, and checks what stock
// clients see of a fault.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, type TestContext } from "vitest";
import type { Library } from "../../../bench/client-failover/one-url/connections.ts";
import { PeerRelays } from "../../../bench/client-failover/one-url/peer-relays.ts";
import {
  type Fault,
  type Member,
  runTrial,
  type Setup,
} from "../../../bench/client-failover/one-url/trial.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { requireFound } from "../helpers/programs.ts";
import { ROOT, startHaproxy } from "./haproxy.ts";

const PASSWORD = "secret";

export interface Load extends Pick<Setup, "pauseMs"> {
  readonly libraries: readonly Library[];
  /** The number of users for each library and workload that connect through HAProxy. */
  readonly users: number;
}

/** Each library connects both through HAProxy and through Sentinel. */
export async function startBalancedCluster(
  context: TestContext,
  { libraries, users, pauseMs }: Load,
): Promise<Setup> {
  const hasRedisPy = spawnSync("/usr/bin/python3", ["-c", "import redis"]).status === 0;
  requireFound(context, hasRedisPy || undefined, "redis-py is missing: apt install python3-redis");
  const folder = mkdtempSync(join(tmpdir(), "ringlet-one-url-"));
  const relays = new PeerRelays();
  onTestFinished(() => {
    relays.close();
    rmSync(folder, { recursive: true });
  });
  const cluster = await startCluster({
    places: places(3),
    // The Sentinel client of redis-py sends SENTINEL MASTERS, which a plain port refuses.
    flags: ["--strict", "all", "--requirepass", PASSWORD, "--answer-as", "any"],
    flagsOf: (i) => ["--data", join(folder, `${i}`)],
    // A random stall would be a fault that the checker does not know of.
    runOf: () => ({ withoutStalls: true }),
    proxyOf: (i, port) => relays.listen(i, port),
  });
  await cluster.ready();
  const members = cluster.members.map(({ port, statsUrl }) => ({
    port,
    statsPort: Number(new URL(statsUrl).port),
  }));
  const url = `redis://:${PASSWORD}@127.0.0.1:${await startHaproxy(context, { members })}`;
  const sentinels = members.map(({ port }) => ({ host: "127.0.0.1", port }));
  const sentinel = { name: "mymaster", sentinels, password: PASSWORD };
  const clients = [
    ...libraries.map((library) => ({ library, route: { url }, users })),
    ...libraries.map((library) => ({ library, route: sentinel, users: 1 })),
  ];
  return { root: ROOT, members: cluster.members.map(operate), relays, url, clients, pauseMs };
}

/** Causes a fault, and returns a line for each rule that a client saw broken. */
async function problemsOf(setup: Setup, fault: Fault): Promise<string[]> {
  const results = await runTrial(setup, fault);
  return results.flatMap(({ client: { library, route }, hasRecovered, failures, violations }) => {
    const problems = violations.map(({ kind, text }) => `${kind}: ${text}`);
    if (!hasRecovered) problems.push(`no recovery: ${failures.at(-1)?.error ?? "no reply"}`);
    // node-redis does not resend a command that was in flight when the connection closed.
    if (fault.kind === "restart" && "url" in route && library !== "node-redis") {
      problems.push(...failures.map(({ error }) => `failed call: ${error}`));
    }
    const client = `${library} through ${"url" in route ? "HAProxy" : "Sentinel"}`;
    return problems.map((problem) => `${fault.kind} of the ${fault.of}, ${client}: ${problem}`);
  });
}

export async function expectNoProblems(setup: Setup, faults: readonly Fault[]): Promise<void> {
  const problems: string[] = [];
  for (const fault of faults) problems.push(...(await problemsOf(setup, fault)));
  expect(problems, problems.join("\n")).toEqual([]);
}

function operate(member: ClusterMember): Member {
  let exited: Promise<unknown> | undefined;
  return {
    signal(name) {
      if (name === "SIGSTOP") member.pause();
      else if (name === "SIGCONT") member.goOn();
      else exited = name === "SIGTERM" ? member.stop() : member.kill();
    },
    async startAgain() {
      await exited;
      await member.start();
    },
    ready: () => member.ready(),
  };
}
