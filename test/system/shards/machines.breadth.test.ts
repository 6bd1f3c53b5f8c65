// Three machines with `--members` grow and split a shard, while members and whole machines are killed
// and paused. The history of plain and Cluster clients must be linearizable. Runs alone, because it
// kills processes.
import { expect, it, onTestFinished } from "vitest";
import type { DescribedShards } from "../../../src/group/status/described-shards.ts";
import type { RunningNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import {
  clientOf,
  expectKeys,
  memberPortsOf,
  membersOf,
  untilReady,
  writeKeys,
} from "../members/machine.ts";
import { network, racksOf } from "../members/network.ts";
import { History } from "../strict/history.ts";

const shardsAt = async ({ statsUrl }: RunningNode): Promise<DescribedShards> =>
  ((await (await fetch(`${statsUrl}/ring`)).json()) as { shards: DescribedShards }).shards;

/** Pauses processes until `meanwhile` has finished. */
async function paused(pids: readonly number[], meanwhile: () => Promise<unknown>): Promise<void> {
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  try {
    await meanwhile();
  } finally {
    for (const pid of pids) process.kill(pid, "SIGCONT");
  }
}

/** Waits until each member of a machine can write to every shard. */
async function untilWritable(machine: RunningNode): Promise<void> {
  const clients = memberPortsOf(machine).map((port) => clientOf({ host: machine.host, port }));
  await Promise.all(clients.map((one) => until(() => writeKeys(one).then(Boolean, () => false))));
}

const untilDown = ({ statsUrl }: RunningNode) =>
  until(async () => /"state": ?"down"/.test(await (await fetch(`${statsUrl}/ring`)).text()));

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "pipelines stay linearizable while a shard is split and machines are killed and paused",
  async () => {
    const { peers, start } = await network();
    const flags = [...peers(3), "--strict", "all"];
    const machines = await Promise.all([1, 2, 3].map((machine) => start(machine, 2, flags)));
    for (const machine of machines) await untilReady(machine);
    const history = new History(machines);
    onTestFinished(() => history.end());
    const clients = Promise.all([
      history.run(5, { isWide: true }),
      history.run(2, { isWide: true, followsMoved: true }),
    ]);
    const goOn = () => {
      const before = history.answered;
      return until(() => history.answered > before + 200);
    };
    const restart = async (at: number) => {
      await machines[at]!.stop("SIGKILL");
      await untilWritable(machines[(at + 1) % 3]!);
      machines[at] = await start(at + 1, 3, flags);
      await untilReady(machines[at]!);
    };
    await goOn();

    // Member n of machine n leads shard n. It stays paused until its links have timed out.
    await paused([membersOf(machines[1]!)[1]!], () =>
      Promise.all([untilWritable(machines[0]!), untilDown(machines[0]!)]),
    );
    await goOn();
    for (const at of [0, 1, 2]) {
      await restart(at);
      await racksOf(machines[at]!, 7 + at);
    }

    expect(await clientOf(machines[2]!).call("RINGLET", "SHARD", "SPLIT", "0")).toBe("OK");
    process.kill(membersOf(machines[0]!)[0]!, "SIGKILL");
    await until(async () => (await shardsAt(machines[1]!)).all.length === 3);
    await paused(membersOf(machines[2]!), () => untilWritable(machines[1]!));
    await goOn();
    await restart(1);
    await goOn();
    history.end();
    await clients;

    expect(history.reordered).toEqual([]);
    expect(history.violations()).toEqual([]);
    await expectKeys(clientOf(machines[0]!));
  },
  300_000,
);
