// Slow, late and partial answers of discovery, on the simulated network.
import { afterEach, beforeEach, expect, it } from "vitest";
import { Discovery, PartialDiscoveryError } from "../../../src/autopilot/discovery.ts";
import type { HostPort } from "../../../src/base/host-port.ts";
import type { Runtime } from "../../../src/base/runtime.ts";
import { World } from "../../../src/sim/world.ts";
import { Deployment } from "../../sim/autopilot/deployment.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const platform = platformUnderTest();
const FIRST_DEPLOYMENT = { bootstrap: { expect: 1 }, stableMs: 5000 };
let deployment: Deployment;
let calls: ((addresses: readonly HostPort[]) => void)[];
const discover = () => new Promise<readonly HostPort[]>((resolve) => calls.push(resolve));

beforeEach(() => {
  deployment = new Deployment(new World({ seed: "slow discovery", settle }), platform);
  calls = [];
});

afterEach(() => {
  deployment.end();
  expect(deployment.world.failures).toEqual([]);
});

async function answerAfter(ms: number, addresses: readonly HostPort[]): Promise<void> {
  await deployment.world.advance(ms);
  for (const answer of calls.splice(0)) answer(addresses);
}

async function until(condition: () => boolean): Promise<void> {
  expect(await deployment.until(condition, 20_000)).toBe(true);
}

async function runningCluster() {
  const { pilot } = deployment.start();
  await until(() => pilot.state.isReady);
  return pilot;
}

it("creates no second cluster from an old answer while the next call is running", async () => {
  const owner = await runningCluster();
  const { pilot } = deployment.start({ ...FIRST_DEPLOYMENT, discover });
  // The instance is cut off, so that the owner cannot introduce itself.
  deployment.cut([deployment.instances[1]!]);
  await answerAfter(1000, []);
  await answerAfter(9000, [owner.address]);
  expect(pilot.state.origin).toBeUndefined();
  deployment.heal();
  await until(() => pilot.state.origin === owner.state.origin);
});

it.each([5000, 20_000])("creates a cluster if every answer takes %i ms", async (ms) => {
  const { pilot } = deployment.start({ ...FIRST_DEPLOYMENT, discover });
  for (let answers = 0; answers < 3; answers++) await answerAfter(ms, []);
  await until(() => pilot.state.isReady);
});

it("joins a cluster through a partial answer, but creates none", async () => {
  let found: HostPort[] = [];
  const { pilot } = deployment.start({
    bootstrap: { expect: 1 },
    discover: () => Promise.reject(new PartialDiscoveryError("app2 timed out", found)),
  });
  await deployment.world.advance(3000);
  expect(pilot.state).toMatchObject({
    code: "DISCOVERY_FAILED",
    reason: expect.stringMatching(/app2 timed out/),
  });
  const owner = deployment.start({ discover: async () => [] }).pilot;
  await until(() => owner.state.isReady);
  found = [owner.address];
  await until(() => pilot.state.origin === owner.state.origin);
});

it("ignores the answer of a call that a later call has overtaken", async () => {
  let now = 0;
  const discovery = new Discovery({ runtime: { monotonic: () => now } as Runtime, discover });
  discovery.tick(true);
  now = 10_000;
  discovery.tick(true);
  expect(discovery.failure?.reason).toMatch(/timed out/);
  const current = [{ host: "10.0.0.1", port: 8101 }];
  calls[1]!(current);
  await settle();
  calls[0]!([]);
  await settle();
  // The second call may have shared the lookup of the first.
  expect(discovery).toMatchObject({ addresses: current, askedAt: 0, failure: undefined });
});
