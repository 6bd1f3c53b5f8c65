// Tests that the supervisor replaces a hung member. Runs alone, because it suspends processes.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { clientOf, membersOf, metricOf, readinessOf, startMachine, untilReady } from "./machine.ts";

it("restarts a suspended member, but not a member that runs a long script", async () => {
  const limits = ["--busy-reply-threshold", "600000", "--request-timeout-ms", "600000"];
  const busy = await startMachine(["--members", "1", ...limits]);
  onTestFinished(async () => void (await busy.stop("SIGKILL")));
  const hung = await startMachine(["--members", "1"]);
  const before = membersOf(busy);
  clientOf(busy)
    .eval("while true do end", 0)
    .catch(() => {});
  await expect.poll(() => metricOf(busy, "ringlet_local_member_up")).toEqual([0]);
  // The busy member must have been silent for longer than the suspended member.
  await sleep(5000);
  process.kill(membersOf(hung)[0]!, "SIGSTOP");
  await expect.poll(() => readinessOf(hung)).toContain("member 0 does not respond");
  await expect.poll(() => hung.stderr, { timeout: 120_000 }).toContain("has not responded for");
  await untilReady(hung);
  expect(await metricOf(hung, "ringlet_local_member_restarts_total")).toEqual([1]);
  expect(membersOf(busy)).toEqual(before);
}, 180_000);
