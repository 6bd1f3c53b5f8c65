// Measures one awaited call at each kind of instance of joinCluster({ strict: "all" }).

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Calls, CallsResult } from "./calling-instance.ts";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { type BenchSection, goalAtMost } from "./section.ts";
import { freePort } from "./servers.ts";

const INSTANCE = fileURLToPath(new URL("calling-instance.js", import.meta.url));
const GOAL = 1.2;
/** Uncounted turns, which warm up the JIT compiler. */
const WARM_UP_TURNS = 2;
/** Longer than a standby waits before it follows the leader, in ms. */
const SETTLE_MS = 2500;
const OWNERS = 3;

const CALLS: Readonly<Record<string, Omit<Calls, "count">>> = {
  GET: { command: ["GET", "key"] },
  "GET, DC_ONE": { command: ["GET", "key"], consistency: "DC_ONE" },
  SET: { command: ["SET", "key", "x".repeat(100)] },
};

const STATUS: Calls = { command: ["RINGLET", "GROUP", "STATUS", "strict"], count: 1 };

interface Cost {
  readonly cpuUs: number;
  readonly writes: number;
}

export async function instanceCallsBench(
  processes: Processes,
  options: BenchOptions,
): Promise<BenchSection> {
  const addresses: string[] = [];
  for (let i = 0; i <= OWNERS; i++) addresses.push(`127.0.0.1:${await freePort()}`);
  const instances = addresses.map((own) => processes.fork(INSTANCE, [own, ...addresses]));
  try {
    await Promise.all(instances.map(nextMessage));
    // The standby must follow an election, or it could be at the first leader by chance.
    await changeLeader((await callersAmong(instances))[0]!.instance);
    const callers = await callersAmong(instances);
    const rows = callers.map(({ name }) => [name]);
    let ratio = Number.NaN;
    for (const [title, call] of Object.entries(CALLS)) {
      const calls = { ...call, count: options.quick ? 500 : 5000 };
      const samples = callers.map((): Cost[] => []);
      for (let turn = -WARM_UP_TURNS; turn < options.repetitions; turn++) {
        for (const [at, { instance }] of callers.entries()) {
          const cost = await measure(instances, instance, calls);
          if (turn >= 0) samples[at]!.push(cost);
        }
      }
      const cpuUs = samples.map((costs) => median(costs.map((cost) => cost.cpuUs)));
      for (const [at, costs] of samples.entries()) {
        const writes = median(costs.map((cost) => cost.writes));
        rows[at]!.push(`${cpuUs[at]!.toFixed(0)} (${writes.toFixed(1)})`);
      }
      if (title === "GET") ratio = cpuUs[3]! / ((cpuUs[1]! + cpuUs[2]!) / 2);
    }
    const title = "One call in a strict cluster of instances, in µs (system calls that write)";
    return {
      tables: [{ title, columns: ["caller", ...Object.keys(CALLS)], rows }],
      goals: [goalAtMost("GET at a standby, over GET at a following owner", ratio, GOAL, "", 2)],
      notes: [
        "Processor time of three owners and a standby together, without disks. Each call waits for the previous reply. Values of 100 B.",
      ],
    };
  } finally {
    // An owner that gets SIGTERM warns that it has not handed over.
    for (const instance of instances) instance.kill("SIGKILL");
    await Promise.all(instances.map((instance) => processes.end(instance)));
  }
}

/** Returns the leader, the two other owners and the standby, once the cluster has all of them. */
async function callersAmong(instances: readonly ChildProcess[]) {
  const order = ["leader", "following owner", "following owner", "standby"];
  for (;;) {
    await sleep(SETTLE_MS);
    const callers = await Promise.all(
      instances.map(async (instance) => {
        const { role, reply } = await ask(instance, STATUS);
        // Only the leader knows the lag of the members.
        const owner = String(reply).includes(", lag") ? "leader" : "following owner";
        return { name: role === "owner" ? owner : role, instance };
      }),
    );
    callers.sort((one, other) => order.indexOf(one.name) - order.indexOf(other.name));
    if (callers.every(({ name }, at) => name === order[at])) return callers;
  }
}

async function changeLeader(leader: ChildProcess): Promise<void> {
  const lines = (await ask(leader, STATUS)).reply as string[];
  const voters = lines.flatMap((line) => /^(.*): votes/.exec(line)?.[1] ?? []);
  const next = voters.find((name) => lines[0] !== `leader: ${name}`)!;
  await ask(leader, { command: ["RINGLET", "GROUP", "LEAD", next, "strict"], count: 1 });
}

async function measure(
  instances: readonly ChildProcess[],
  caller: ChildProcess,
  calls: Calls,
): Promise<Cost> {
  const total = (read: (pid: number) => number) =>
    instances.reduce((sum, { pid }) => sum + read(pid!), 0);
  const [cpuUs, writes] = [total(threadsCpuMicroseconds), total(writeCalls)];
  await ask(caller, calls);
  return {
    cpuUs: (total(threadsCpuMicroseconds) - cpuUs) / calls.count,
    writes: (total(writeCalls) - writes) / calls.count,
  };
}

async function ask(instance: ChildProcess, calls: Calls): Promise<CallsResult> {
  instance.send(calls);
  return (await nextMessage(instance)) as CallsResult;
}

/** Rejects if the instance exits first. */
async function nextMessage(instance: ChildProcess): Promise<unknown> {
  const exit = new AbortController();
  const abort = () => exit.abort(new Error("an instance has exited"));
  instance.once("exit", abort);
  const [message] = await once(instance, "message", { signal: exit.signal });
  instance.off("exit", abort);
  return message;
}

/** Returns the number of system calls with which a process has written, or NaN without /proc. */
function writeCalls(pid: number): number {
  const path = `/proc/${pid}/io`;
  return Number(existsSync(path) ? /^syscw: (\d+)/m.exec(readFileSync(path, "latin1"))?.[1] : NaN);
}
