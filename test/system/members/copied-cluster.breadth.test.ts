// Follows docs/operations/resizing.md on machines with `--members`, strict shards and a ring database.
import { cpSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type RunningNode, runRinglet } from "../helpers/harness.ts";
import { clientOf, expectKeys, untilReady, writeKeys } from "./machine.ts";
import { network, racksOf } from "./network.ts";
import { databasesOf, untilRedundant } from "./runbook.ts";

const PAGE = readFileSync(new URL("../../../docs/operations/resizing.md", import.meta.url), "utf8");
const STRICT = ["--strict", "0"];
const MEMBERS = 2;

async function whole(starts: readonly (() => Promise<RunningNode>)[]): Promise<RunningNode[]> {
  const machines = [];
  for (const start of starts) machines.push(await start());
  for (const machine of machines) await untilReady(machine);
  for (const machine of machines) await untilRedundant(machine);
  return machines;
}

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "copies of three machines form a separate cluster, and a single copy is refused",
  async () => {
    const { hostOf, folderOf, flagsOf, peers, start } = await network();
    const startOriginals = () =>
      whole([1, 2, 3].map((machine) => () => start(machine, MEMBERS, [...peers(3), ...STRICT])));
    const first = await startOriginals();
    for (const client of await databasesOf(first[0]!)) await writeKeys(client);
    await Promise.all(first.map((machine) => machine.stop()));
    for (const n of [1, 2, 3]) cpSync(folderOf(n), folderOf(7 - n), { recursive: true });
    const [original] = await startOriginals();

    const fourth = await runRinglet(["serve", ...flagsOf(4, MEMBERS), ...peers(4), ...STRICT]);
    expect(fourth.code).not.toBe(0);
    expect(fourth.stderr).toMatch(
      new RegExp(`at ${hostOf(4)}:\\d+ is a copy of the member that runs at ${hostOf(3)}:`),
    );

    const [copy] = await whole(
      PAGE.match(/(?<=^ringlet serve ).*(?= --bind)/gm)!.map((line, i) => {
        const flags = line.replace(/10\.0\.0\.(\d)/g, (_, n) => hostOf(Number(n))).split(" ");
        return () => start(4 + i, MEMBERS, [...flags, ...STRICT]);
      }),
    );
    const hosts = new Set([4, 5, 6].map(hostOf));
    await expect.poll(async () => new Set((await racksOf(copy!, 6)).flat())).toEqual(hosts);
    const slots = async () => String(await clientOf(copy!).call("CLUSTER", "SLOTS"));
    await expect.poll(async () => new Set((await slots()).match(/127\.[\d.]+/g))).toEqual(hosts);
    for (const client of await databasesOf(copy!)) {
      await expectKeys(client);
      await client.flushdb();
    }
    for (const client of await databasesOf(original!)) await expectKeys(client);
  },
  300_000,
);
