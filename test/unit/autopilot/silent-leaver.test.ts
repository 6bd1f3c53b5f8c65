// An owner that dies during its handover, before it has reported its writes as delivered.
import { expect, it, onTestFinished, vi } from "vitest";
import { World } from "../../../src/sim/world.ts";
import { Deployment } from "../../sim/autopilot/deployment.ts";
import { GRACE_MS } from "../../sim/autopilot/episodes.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const platform = platformUnderTest();

it("is removed without an operator", async () => {
  const deployment = new Deployment(new World({ seed: "silent leaver", settle }), platform);
  onTestFinished(() => deployment.end());
  const until = async (condition: () => boolean) =>
    expect(await deployment.until(condition, 60_000)).toBe(true);
  deployment.startMany(4);
  await until(() => deployment.isSettled);
  const [staying, leaving] = deployment.owners;
  await deployment.ask(staying!, 0, [["SET", "key", "value"]]);
  const { keeper } = staying!.ring!;
  vi.spyOn(leaving!.ring!.keeper.lastWrites, "wait", "get").mockReturnValue({});
  leaving!.stop(GRACE_MS);
  await until(() => keeper.document.change?.step === "writing");
  expect(keeper.document.change!.awaited).toHaveLength(1);
  leaving!.crash("process");
  await until(() => keeper.document.change === undefined && deployment.isSettled);
  expect(await deployment.ask(staying!, 0, [["GET", "key"]])).toEqual(["value"]);
  expect(deployment.world.failures).toEqual([]);
});
