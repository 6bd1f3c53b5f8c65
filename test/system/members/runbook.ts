// Runs the commands of docs/operations/recovery.md against three machines with `--members`.
import { readFileSync } from "node:fs";
import { expect, onTestFinished } from "vitest";
import { type RunningNode, runRinglet, startRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { clientOf, KEYS, memberPortsOf, untilReady, writeKeys } from "./machine.ts";
import { network } from "./network.ts";

const PAGE = readFileSync(new URL("../../../docs/operations/recovery.md", import.meta.url), "utf8");
const STRICT = ["--strict", "0"];

/** Returns clients of the strict database and of a ring database. */
export async function databasesOf(machine: RunningNode) {
  const ring = clientOf(machine);
  await ring.select(1);
  return [clientOf(machine), ring] as const;
}

/** Waits until each member of a machine knows three voters, and has heard from all other members. */
export async function untilRedundant(machine: RunningNode): Promise<void> {
  for (const port of memberPortsOf(machine)) {
    const client = clientOf({ host: machine.host, port });
    const status = async () => String(await client.call("RINGLET", "GROUP", "STATUS", "strict"));
    await expect.poll(async () => (await status()).match(/: votes/g)?.length).toBe(3);
    await expect
      .poll(() => client.call("RINGLET", "MEMBER", "STATUS"))
      .toBe("no change is under way");
  }
}

/** Writes the keys, and waits until a machine stores them. The other two machines are a quorum. */
async function storeKeysOn(machine: RunningNode): Promise<void> {
  const [strict, ring] = await databasesOf(machine);
  for (const client of [strict, ring]) await writeKeys(client);
  expect(await strict.wait(2, 30_000)).toBe(2);
  await expect.poll(() => ring.info("keyspace")).toContain(`db1:keys=${KEYS.length},`);
}

/** Starts the cluster with data, and returns the steps of the section with the given heading. */
export async function runbook(heading: string, members: number) {
  const { hostOf, flagsOf, peers, start } = await network();
  const section = PAGE.split(/^## /m).find((text) => text.startsWith(heading))!;
  const [plan, confirm, ...joins] = section
    .match(/(?<=^ringlet ).*/gm)!
    .map((line) =>
      line.replace(/10\.0\.0\.(\d)/g, (_, machine) => hostOf(Number(machine))).split(" "),
    );
  const founder = [...peers(3), ...STRICT];
  const machines = await Promise.all([1, 2, 3].map((machine) => start(machine, members, founder)));
  for (const machine of machines) await untilReady(machine);
  for (const machine of machines) await untilRedundant(machine);
  await storeKeysOn(machines[0]!);
  let id = "";
  return {
    machines: machines as [RunningNode, RunningNode, RunningNode],
    /** Returns the plan, once the survivors have noticed the loss. */
    async plan(): Promise<string> {
      let text = "";
      const attempt = async () => {
        const { stdout, stderr } = await runInProcess(plan!);
        text = stdout;
        return stderr;
      };
      await expect.poll(attempt).toBe("");
      id = /--confirm (\w+)/.exec(text)![1]!;
      return text.replace(/\s+/g, " ");
    },
    confirm() {
      const command = startRinglet(confirm!.map((word) => (word === "PLAN" ? id : word)));
      onTestFinished(() => void command.process.kill());
      return command;
    },
    /** Starts a replacement. The test chooses its address and data directory. */
    join(at: number): Promise<RunningNode> {
      const words = joins[at]!;
      const flags = words.slice(words.indexOf("--join"), words.indexOf("--data"));
      return start(4 + at, members, [...flags, ...STRICT]);
    },
    restart: (machine: number) => start(machine, members, founder),
    /** Starts a machine with its old data, and waits until it exits. */
    comeBack: (machine: number) => runRinglet(["serve", ...flagsOf(machine, members), ...founder]),
  };
}
