// One round: starts the clients, causes the faults of a plan, and waits for the recovery.
import { setTimeout as sleep } from "node:timers/promises";
import { checkRecovery, RECOVERY_MS } from "./checker/progress.ts";
import { HEALTHY_AGAIN_MS } from "./checker/truth.ts";
import { Connections } from "./clients/connections.ts";
import { startDownloads, startUploads } from "./clients/large-values.ts";
import { startMessages } from "./clients/messages.ts";
import { watchMember } from "./clients/operator.ts";
import { SlowCommand } from "./clients/slow-command.ts";
import { startUsers } from "./clients/users.ts";
import { startWorkers } from "./clients/workers.ts";
import type { Cluster } from "./cluster.ts";
import { causeFault } from "./faults.ts";
import type { History } from "./history.ts";
import { watchMachine } from "./machine-watch.ts";
import { CLIENT_PORT } from "./member.ts";
import type { Plan } from "./plan.ts";

/** HAProxy needs this long to use a member that has become ready. */
const BALANCER_DELAY_MS = 700;
const WARM_UP_MS = 1500;
/** A command that TCP has delivered late takes effect within this time, and a user then reads it. */
const AFTERMATH_MS = 1500;

let rounds = 0;

/** Fills the history. Rejects if the round could not begin. */
export async function runRound(cluster: Cluster, plan: Plan, history: History): Promise<void> {
  const connections = new Connections(history);
  const prefix = `round${++rounds}`;
  try {
    await cluster.untilHealthy();
    await sleep(BALANCER_DELAY_MS);
    const isSlow = plan.faults.some(({ kind }) => kind === "slow-command");
    const slowCommand = isSlow ? await SlowCommand.prepare(connections, prefix) : undefined;
    await startDownloads(connections, plan.seed);
    await startUploads(connections, prefix);
    await startMessages(connections, prefix);
    const users = await startUsers(connections, cluster.root, prefix);
    const readers = [...users.all, await startWorkers(connections, prefix)];
    for (const member of cluster.members) watchMember(connections, member);
    watchExits(cluster, plan, history);
    await sleep(WARM_UP_MS);
    const byRole = await cluster.untilHealthy();
    watchMachine(connections, cluster.members);

    const stage = { plan, cluster, history, byRole, users, slowCommand };
    await Promise.all(plan.faults.map((fault) => causeFault(stage, fault)));
    for (const member of cluster.members) member.start();
    const repairedAt = performance.now();
    if (!(await until(() => checkRecovery(history).length === 0, RECOVERY_MS))) return;
    await until(() => !cluster.network.hasUndeliveredCloses(CLIENT_PORT), RECOVERY_MS);
    await sleep(AFTERMATH_MS);
    const untilHealthy = () =>
      until(() => isHealthy(history), repairedAt + HEALTHY_AGAIN_MS - performance.now());
    await untilHealthy();

    for (const reader of readers) reader.finish();
    history.isReadBack = await until(() => readers.every(({ isDone }) => isDone), RECOVERY_MS);
    await slowCommand?.countRuns();
    await untilHealthy();
  } finally {
    connections.close();
  }
}

const isHealthy = ({ members }: History): boolean =>
  members.every(({ verdicts }) => verdicts.at(-1)?.text === "healthy");

/** Resolves to false if the condition is still false after the timeout. */
async function until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!condition()) {
    if (performance.now() > deadline) return false;
    await sleep(100);
  }
  return true;
}

function watchExits({ members }: Cluster, { faults }: Plan, history: History): void {
  // A member may refuse to start on a full disk. It is started again after the faults.
  const has = (...kinds: string[]) => faults.some(({ kind }) => kinds.includes(kind));
  const mayRefuseToStart = has("full-disk") && has("kill", "restart");
  for (const member of members) {
    member.onCrash = (reason) => {
      const areFaultsOver = history.faults.length === faults.length;
      if (mayRefuseToStart && !areFaultsOver) return;
      const text = `exited by itself (${reason})`;
      history.members[member.index]!.incidents.push({ at: performance.now(), text });
    };
  }
}
