// Tests clusters of machines with `--members`. A loopback address stands for each machine.
// Runs alone, because it kills processes.
import { Cluster } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { type RunningNode, runRinglet } from "../helpers/harness.ts";
import { clientOf, expectKeys, KEYS, metricOf, untilReady, writeKeys } from "./machine.ts";
import { network, racksOf } from "./network.ts";

const RING = ["--strict", "no"];

const keysOn = async (machine: RunningNode) =>
  (await metricOf(machine, "ringlet_keys")).reduce((sum, keys) => sum + keys, 0);

// Only Linux routes all of 127.0.0.0/8 without configuration.
describe.runIf(process.platform === "linux")("a cluster of machines with --members", () => {
  it("has one replica on each machine, and grows machine by machine", async () => {
    const { hostOf, peers, start, flagsOf } = await network();
    const machines = await Promise.all(
      [1, 2, 3].map((machine) => start(machine, 1, [...peers(3), ...RING])),
    );
    for (const machine of machines) await untilReady(machine);
    await writeKeys(clientOf(machines[0]!));

    for (const i of [0, 1]) {
      expect((await machines[i]!.stop()).code).toBe(0);
      machines[i] = await start(i + 1, 2, peers(3));
      await untilReady(machines[i]!);
      await racksOf(machines[i]!, 4 + i);
    }
    const [a, b, c] = [1, 2, 3].map(hostOf);
    expect(await racksOf(machines[0]!, 5)).toEqual([[a, a], [b, b], [c]]);
    for (const machine of machines) await expect.poll(() => keysOn(machine)).toBe(KEYS.length);

    await machines[0]!.stop("SIGKILL");
    await expectKeys(clientOf(machines[1]!));
    const { stderr } = await runRinglet(["serve", ...flagsOf(1, 2)]);
    expect(stderr).toContain("Start it with its --peers or --join");
  });

  it("keeps the members of a joining machine in one rack", async () => {
    const { hostOf, peers, start } = await network();
    const two = ["--replicas", "2", ...RING];
    const [first] = await Promise.all([1, 2].map((i) => start(i, 1, [...peers(2), ...two])));
    await untilReady(first!);
    await writeKeys(clientOf(first!));
    await untilReady(await start(3, 2, [...peers(3), ...two]));
    await racksOf(first!, 4);
    const last = await start(4, 2, ["--join", hostOf(1)]);
    await untilReady(last);
    const [a, b, c, d] = [1, 2, 3, 4].map(hostOf);
    expect(await racksOf(first!, 6)).toEqual([
      [a, c, c],
      [b, d, d],
    ]);
    await expectKeys(clientOf(last));
  });

  it("commits a plan and repairs all members through the shared port", async () => {
    const { hostOf, peers, start } = await network();
    const [first] = await Promise.all(
      [1, 2].map((machine) => start(machine, 2, [...peers(2), ...RING])),
    );
    await untilReady(first!);
    await writeKeys(clientOf(first!));
    // Consecutive connections go to different members.
    const run = (...words: string[]) => runRinglet([...words, "--node", hostOf(1)]);
    const { stdout } = await run("repair");
    expect(stdout.match(/:\d+/g)!.sort()).toEqual([":8101", ":8302"]);
    const adds = [8101, 8302].flatMap((port) => ["--add", `${hostOf(3)}:${port}:rack3`]);
    await run("ring", "plan", ...adds);
    expect(await run("ring", "commit")).toMatchObject({ code: 0, stderr: "" });

    const third = await start(3, 2, ["--join", hostOf(1)]);
    await untilReady(third);
    const [a, b, c] = [1, 2, 3].map(hostOf);
    expect(await racksOf(third, 6)).toEqual([
      [a, a],
      [b, b],
      [c, c],
    ]);
    expect(await keysOn(third)).toBe(KEYS.length);
  });

  it("forms strict shards with --strict, and survives the loss of a machine", async () => {
    const { peers, start } = await network();
    const flags = [...peers(3), "--strict", "all"];
    const machines = await Promise.all([1, 2, 3].map((machine) => start(machine, 2, flags)));
    for (const machine of machines) await untilReady(machine);
    const cluster = new Cluster(machines.map(({ host, port }) => ({ host, port })));
    cluster.on("error", () => {});
    onTestFinished(() => cluster.disconnect());
    await writeKeys(cluster);
    const slots = await cluster.cluster("SLOTS");
    expect(slots.map(([from, to, ...members]) => [from, to, members.length])).toEqual([
      [0, 8191, 3],
      [8192, 16_383, 3],
    ]);
    // A member's own port counts its shard, and the shared port counts all of them.
    const sizes = await Promise.all(cluster.nodes("master").map((master) => master.dbsize()));
    expect(sizes.reduce((sum, size) => sum + size)).toBe(KEYS.length);
    expect(await clientOf(machines[1]!).dbsize()).toBe(KEYS.length);
    await machines[0]!.stop("SIGKILL");
    await expectKeys(clientOf(machines[1]!));
    await expectKeys(cluster);
  });

  it("names --members if it differs between the founders", async () => {
    const { peers, start, flagsOf } = await network();
    const flags = [...peers(2), ...RING];
    await start(1, 1, flags);
    const { code, stderr } = await runRinglet(["serve", ...flagsOf(2, 2), ...flags]);
    expect(stderr).toContain("--members differs between the members: this node has 2");
    expect(code).toBe(2);
    // The directory has stored no number yet.
    await untilReady(await start(2, 1, flags));
  });
});
