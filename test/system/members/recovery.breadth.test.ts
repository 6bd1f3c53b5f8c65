// Follows the runbook up to a cluster that tolerates a failure again. Runs alone, because it kills
// processes.
import { describe, expect, it } from "vitest";
import { runRinglet } from "../helpers/harness.ts";
import { clientOf, expectKeys, startMachine, untilReady } from "./machine.ts";
import { network, racksOf } from "./network.ts";
import { databasesOf, runbook, untilRedundant } from "./runbook.ts";

// Only Linux routes all of 127.0.0.0/8 without configuration.
describe.runIf(process.platform === "linux")("ringlet recover", { timeout: 200_000 }, () => {
  it("replaces all members of a lost machine", async () => {
    const { machines, plan, confirm, join } = await runbook("A machine is lost", 2);
    await machines[2].stop("SIGKILL");
    expect(await plan()).toContain("Every majority survives");
    const command = confirm();
    await expect.poll(() => command.stdout + command.stderr).toContain("--join");
    const replacement = await join(0);
    expect(await command.ended).toMatchObject({ code: 0, stderr: "" });
    await untilRedundant(replacement);
    for (const client of await databasesOf(replacement)) await expectKeys(client);
  });

  it("resumes after a crash, refuses a removed machine, and makes replacements voters", async () => {
    const steps = await runbook("The majority is lost", 2);
    const [first, ...lost] = steps.machines;
    for (const machine of lost) await machine.stop("SIGKILL");
    await steps.plan();
    const interrupted = steps.confirm();
    interrupted.process.stdout!.once("data", () => interrupted.process.kill());
    await interrupted.ended;
    await first.stop("SIGKILL");
    const survivor = await steps.restart(1);
    expect(await steps.confirm().ended).toMatchObject({ code: 0, stderr: "" });
    await untilReady(survivor);
    expect((await steps.comeBack(2)).stderr).toContain("has left the cluster");

    const second = await steps.join(0);
    await racksOf(survivor, 4);
    const replacements = [second, await steps.join(1)] as const;
    expect(await racksOf(survivor, 6)).toEqual(
      [survivor, ...replacements].map(({ host }) => [host, host]),
    );
    await untilRedundant(survivor);
    await survivor.stop("SIGKILL");
    await untilReady(replacements[0]);
    for (const client of await databasesOf(replacements[0])) await expectKeys(client);
  });

  it("keeps a removed node from starting, even while no survivor is running", async () => {
    const { hostOf, flagsOf, peers } = await network();
    const flags = (machine: number) => {
      const all = [...flagsOf(machine, 1), ...peers(3), "--strict", "all"];
      return all.toSpliced(all.indexOf("--members"), 2);
    };
    const nodes = await Promise.all([1, 2, 3].map((machine) => startMachine(flags(machine))));
    for (const node of nodes) await untilReady(node);
    const survivor = nodes[0]!;
    await clientOf(survivor).set("key", "value");
    for (const node of nodes.slice(1)) await node.stop("SIGKILL");
    const command = ["recover", "--lost", `${hostOf(2)}, ${hostOf(3)}`, "--node", hostOf(1)];
    const [, id] = /--confirm (\w+)/.exec((await runRinglet(command)).stdout)!;
    const confirmed = await runRinglet([...command, "--confirm", id!, "--accept-data-loss"]);
    expect(confirmed).toMatchObject({ code: 0, stderr: "" });
    await untilReady(survivor);
    expect(await clientOf(survivor).get("key")).toBe("value");

    expect((await runRinglet(["serve", ...flags(2)])).stderr).toContain("has left the cluster");
    await survivor.stop();
    expect(await runRinglet(["serve", ...flags(2)])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("ringlet recover has removed this node"),
    });
  });
});
