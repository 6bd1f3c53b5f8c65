// Tests that strict databases stay linearizable while members are killed and paused under load. As
// a negative control, the same clients must find violations in a ring.
import { expect, it, onTestFinished } from "vitest";
import { type Cluster, places, startCluster } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { History, pause } from "./history.ts";

const CLIENTS = 6;

/** Runs clients while `faults` happen; which keys have no order, and what shows that. */
async function findWrong(
  cluster: Cluster,
  faults: (history: History) => Promise<void>,
): Promise<string[]> {
  const history = new History(cluster.members.map(({ port }) => port));
  const clients = history.run(CLIENTS);
  await faults(history);
  history.end();
  await clients;
  return history.violations(cluster.members.map(({ log }) => log));
}

/** Waits until clients are answered again. */
async function goOn(history: History): Promise<void> {
  const before = history.answered;
  await until(() => history.answered > before + 50);
}

async function start(flags: readonly string[]): Promise<Cluster> {
  const cluster = await startCluster({ places: places(3), flags });
  onTestFinished(() => cluster.stop());
  await cluster.ready();
  return cluster;
}

it("strict databases are linearizable while members are killed and paused", async () => {
  const cluster = await start(["--strict", "all"]);
  const wrong = await findWrong(cluster, async (history) => {
    for (const member of cluster.members) {
      await goOn(history);
      await member.kill();
      await goOn(history);
      await member.start();
      await member.ready();
      await goOn(history);
      member.pause();
      // Longer than any lease.
      await pause(700);
      member.goOn();
      await goOn(history);
    }
  });
  expect(wrong).toEqual([]);
});

it("negative control: the same clients find violations of linearizability in a ring", async () => {
  const cluster = await start([]);
  const wrong = await findWrong(cluster, async (history) => {
    // It takes clients that meet at a key, which a few hundred answers need not show.
    await until(() => history.answered > 5000);
  });
  expect(wrong).not.toEqual([]);
});
