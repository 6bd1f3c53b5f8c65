/**
 * One history of instances that compete to create a cluster, under crashes, pauses and partitions.
 * No node runs, so these histories cost a fraction of those in autopilot-run.ts.
 */

import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import { World } from "../../../src/sim/world.ts";
import { checkOneCluster } from "../checkers/deployment.ts";
import type { AutopilotRunOptions, AutopilotRunReport } from "./autopilot-run.ts";
import { Deployment } from "./deployment.ts";
import type { SimInstance } from "./instance.ts";

const ROUNDS = 8;

export async function runBootstrap(
  options: Omit<AutopilotRunOptions, "episodes">,
): Promise<AutopilotRunReport> {
  const world = new World({ ...options, seed: `bootstrap/${options.seed}` });
  const { random, sometimes, failures } = world;
  const deployment = new Deployment(world, options.platform, random.pick([1, 20]));
  const { origins, log, claim } = deployment;
  const expect = random.pick([2, 2, 3]);
  const bootstrap = random.chance(0.2) ? { claim } : { expect };
  deployment.template = { bootstrap, stableMs: 100, runsNodes: false, ...options.override };
  deployment.omitChance = random.pick([0, 0.3, 0.6]);
  deployment.reuseChance = 0.5;
  deployment.startMany(expect);
  // This is the largest number of processes for which `expect` is safe.
  let unstarted = expect - 1;
  const founder = () => deployment.instances.find(({ pilot }) => pilot.state.origin !== undefined);
  for (let round = 0; round < ROUNDS && deployment.instances.length > 0; round++) {
    const known = origins.size;
    await world.until(() => origins.size > known, random.below(1200));
    // A founder that vanishes before its report arrives leaves the others in doubt.
    const isNew = origins.size > known;
    if (isNew) sometimes.hit("a fault hits the founder as it creates the cluster");
    if (random.chance(0.5) && unstarted-- > 0) deployment.start();
    if (isNew) injectFault(deployment, founder()!);
    else if (random.chance(0.3)) injectFault(deployment, random.pick(deployment.instances));
    else if (random.chance(0.4)) deployment.heal();
  }
  deployment.end();
  const errors = checkErrors([], { failures, log, lossExpected: false, clocksAreOff: false });
  return { problems: [...checkOneCluster(origins), ...errors], writes: [], sometimes, log };
}

function injectFault(deployment: Deployment, victim: SimInstance): void {
  const { world, instances } = deployment;
  const { random } = world;
  if (random.chance(0.25)) victim.crash(random.pick(["process", "power"] as const));
  else if (random.chance(0.7))
    deployment.cut([victim, ...instances.filter(() => random.chance(0.2))]);
  else {
    victim.process.pause();
    world.schedule(random.below(2000), "resume", () => victim.process.resume());
  }
}
