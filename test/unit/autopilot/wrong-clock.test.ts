// An instance whose clock is so wrong that the owners would refuse it as a member.
import { expect, it, onTestFinished } from "vitest";
import { untilExited } from "../../sim/autopilot/episodes.ts";
import { TestDeployment } from "./deployment.ts";

const HOUR_MS = 3_600_000;

it("is not ready, and does not block a handover, until its clock is corrected", async () => {
  const deployment = new TestDeployment("wrong clock");
  onTestFinished(() => deployment.end());
  const { world } = deployment;
  const until = async (condition: () => boolean) =>
    expect(await deployment.until(condition, 10_000)).toBe(true);
  deployment.template = { replicas: 1 };
  const owner = deployment.start();
  await until(() => deployment.isSettled);
  await deployment.ask(owner, 1, [["SET", "lock", "held", "EX", "600"]]);
  const right = deployment.start();
  await until(() => deployment.isSettled);
  // A handover prefers the youngest instance.
  const { process, pilot } = deployment.start();
  process.clock.jump(world.nowMs, HOUR_MS);
  await world.advance(1000);
  owner.stop(5000);
  await untilExited(deployment, [owner]);
  expect(await deployment.ask(right, 1, [["GET", "lock"]])).toEqual(["held"]);
  expect(pilot.state).toMatchObject({ isReady: false, code: "CLOCK_DIFFERS" });
  expect(pilot.state.reason).toContain("10000 ms ahead of");

  process.clock.jump(world.nowMs, -HOUR_MS);
  await until(() => pilot.state.isReady);
  process.clock.jump(world.nowMs, HOUR_MS);
  await world.advance(1500);
  expect(pilot.state.isReady).toBe(true);
});

it("names the clock, and advises no recovery, if it is an owner that has restarted", async () => {
  const deployment = new TestDeployment("owner with a wrong clock");
  onTestFinished(() => deployment.end());
  deployment.hasVolumes = true;
  const [owner] = deployment.startMany(3);
  expect(await deployment.until(() => deployment.isSettled, 10_000)).toBe(true);
  owner!.crash("process");
  const { process, pilot } = deployment.start({ host: owner!.host, volume: owner!.options.volume });
  process.clock.jump(deployment.world.nowMs, HOUR_MS);
  await deployment.until(() => pilot.state.code === "NO_MAJORITY", 40_000);
  expect(pilot.state.reason).toMatch(/this node is 3600 s ahead. Synchronize the clocks$/);
});
