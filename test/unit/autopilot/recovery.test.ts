// `ringlet recover` among instances on the simulated network.
import { expect, it, onTestFinished } from "vitest";
import { World } from "../../../src/sim/world.ts";
import { Deployment } from "../../sim/autopilot/deployment.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const platform = platformUnderTest();

it("replaces a lost owner with the member that --by names", async () => {
  const deployment = new Deployment(new World({ seed: "by", settle }), platform);
  onTestFinished(() => deployment.end());
  deployment.startMany(3);
  expect(await deployment.until(() => deployment.isSettled, 60_000)).toBe(true);
  const [survivor, , lost] = deployment.owners;
  lost!.crash("process");
  await deployment.world.advance(1500);
  async function recover(confirm?: string): Promise<string> {
    const request = { lost: [lost!.host], by: ["10.9.9.9"], confirm, acceptsLoss: false };
    const result = survivor!.ring!.keeper.recovery.run(request).then(({ text }) => text, String);
    await deployment.world.advance(2000);
    return result;
  }
  const plan = await recover();
  expect(plan).toContain(`10.9.9.9:8101 replaces ${lost!.host}:8101`);
  expect(plan).toContain("After you confirm, start each replacement");
  expect(await recover(/--confirm (\w+)/.exec(plan)![1])).toMatch(/waits for .*10\.9\.9\.9/);
});
