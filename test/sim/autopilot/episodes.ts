/**
 * What happens to a deployment in a history. Each episode begins with a settled cluster, and keeps a
 * majority of the owners, or their disks, through every change.
 */
import { STEPS } from "../../../src/cluster/membership/document.ts";
import type { Deployment } from "./deployment.ts";
import type { SimInstance } from "./instance.ts";

/** A grace period that covers every handover, in ms. */
export const GRACE_MS = 60_000;

/** How long after it is ready a bad release crashes, in ms. Deployment.minReadyMs is longer. */
const CRASH_MS = { least: 4000, most: 7000 };

export const EPISODES = {
  "a new instance starts before an owner stops": async (deployment) => {
    const added = deployment.start();
    await deployment.until(() => added.pilot.state.isReady, deployment.world.random.below(3000));
    await handOver(deployment, [anyOwner(deployment)]);
  },

  "an owner stops before a new instance starts": async (deployment) => {
    await handOver(deployment, [anyOwner(deployment)]);
    deployment.start();
    await disturbChange(deployment);
  },

  "all owners stop together": async (deployment) => {
    const { owners, world } = deployment;
    const [spare, ...added] = deployment.startMany(owners.length + 1);
    await deployment.until(() => added.every(({ pilot }) => pilot.state.isReady), GRACE_MS);
    spare!.process.after(world.random.below(600), () => spare!.stop(GRACE_MS));
    await handOver(deployment, owners);
  },

  "all owners are asked to stop several times": async (deployment) => {
    const { owners, world } = deployment;
    const added = deployment.startMany(owners.length);
    await deployment.until(() => added.every(({ pilot }) => pilot.state.isReady), GRACE_MS);
    for (const owner of owners) {
      // A process manager forwards a signal at once, and an operator repeats it later.
      for (const delayMs of [world.random.below(50), world.random.below(2000)]) {
        owner.process.after(delayMs, () => owner.stop(GRACE_MS));
      }
    }
    await handOver(deployment, owners);
  },

  "a bad release is rolled back": async (deployment) => {
    const { owners, world, minReadyMs } = deployment;
    const crashMs = world.random.between(CRASH_MS.least, CRASH_MS.most);
    const bad: SimInstance[] = [];
    await rollOut(deployment, owners, { graceMs: GRACE_MS, minReadyMs }, (ready) => {
      ready.process.after(crashMs, () => crash(deployment, ready));
      // The release can become an owner in spite of the pacing, if an owner leaves meanwhile.
      if (bad.push(ready) > 1 || world.random.chance(0.3)) return;
      if (world.random.chance(0.5)) crash(deployment, owners[0]!);
      else owners[0]!.stop(GRACE_MS);
    });
    await untilExited(deployment, bad);
    deployment.start();
  },

  "an owner is killed in a rollout with a short grace period": async (deployment) => {
    const [killed, ...others] = deployment.world.random.shuffled(deployment.owners);
    const graceMs = deployment.world.random.below(2000);
    crash(deployment, killed!);
    await rollOut(deployment, others.slice(0, 2), { graceMs, minReadyMs: 0 });
    await untilExited(deployment, others.slice(0, 2));
  },

  "the deployment shrinks to one instance": async (deployment) => {
    const going = deployment.world.random.shuffled(deployment.instances).slice(1);
    for (const instance of going) instance.stop(GRACE_MS);
    await untilExited(deployment, going);
  },

  "an owner is killed": async (deployment) => {
    crash(deployment, anyOwner(deployment));
    deployment.start();
    await disturbChange(deployment);
  },

  "an owner is cut off": async (deployment) => {
    const owner = anyOwner(deployment);
    deployment.start();
    await partition(deployment, [owner], 6000);
  },

  "an owner is frozen": async (deployment) => {
    const { process } = anyOwner(deployment);
    deployment.start();
    process.pause();
    await deployment.world.advance(deployment.world.random.below(6000));
    process.resume();
  },

  "the grace period is too short": async (deployment) => {
    const owner = anyOwner(deployment);
    deployment.start();
    owner.stop(deployment.world.random.below(1200));
    await untilExited(deployment, [owner]);
  },

  "new instances start behind a partition": async (deployment) => {
    deployment.cut(deployment.startMany(3));
    await deployment.world.advance(3000);
    deployment.heal();
  },

  "an owner returns with its disk": async (deployment) => {
    const owner = anyOwner(deployment);
    crash(deployment, owner);
    deployment.start();
    await deployment.world.advance(deployment.world.random.below(5000));
    deployment.start({ volume: owner.options.volume });
  },

  "all instances restart with their disks": async (deployment) => {
    const { instances, world } = deployment;
    for (const instance of instances) crash(deployment, instance);
    for (const { options } of world.random.shuffled(instances)) {
      await world.advance(world.random.below(500));
      deployment.start({ volume: options.volume });
    }
  },
} satisfies Record<string, (deployment: Deployment) => Promise<void>>;

export type Episode = keyof typeof EPISODES;

export const NEED_VOLUMES: readonly Episode[] = [
  "an owner returns with its disk",
  "all instances restart with their disks",
];

const anyOwner = ({ world, owners }: Deployment): SimInstance => world.random.pick(owners);

function crash({ world }: Deployment, instance: SimInstance): void {
  instance.crash(world.random.pick(["process", "power"] as const));
}

export const untilExited = (deployment: Deployment, instances: readonly SimInstance[]) =>
  deployment.until(() => instances.every(({ process }) => !process.isAlive), 2 * GRACE_MS);

async function handOver(deployment: Deployment, owners: readonly SimInstance[]): Promise<void> {
  for (const owner of owners) owner.stop(GRACE_MS);
  await disturbChange(deployment);
  await untilExited(deployment, owners);
}

/**
 * Replaces instances as Kubernetes does with maxSurge 1 and maxUnavailable 0. The rollout ends early
 * if a new instance exits or does not become ready. `onReady` is called with each new instance.
 */
export async function rollOut(
  deployment: Deployment,
  old: readonly SimInstance[],
  { graceMs, minReadyMs }: { readonly graceMs: number; readonly minReadyMs: number },
  onReady?: (instance: SimInstance) => void,
): Promise<void> {
  const added: SimInstance[] = [];
  const hasFailed = () => added.some(({ process }) => !process.isAlive);
  for (const going of old) {
    const next = deployment.start();
    added.push(next);
    if (!(await deployment.until(() => next.pilot.state.isReady, GRACE_MS))) return;
    onReady?.(next);
    if (await deployment.until(hasFailed, minReadyMs)) return;
    going.stop(graceMs);
  }
}

/** Separates a group from all other instances or from some of them, for at most `mostMs`. */
export async function partition(
  deployment: Deployment,
  group: readonly SimInstance[],
  mostMs: number,
): Promise<void> {
  const { world, instances } = deployment;
  const isPartial = world.random.chance(0.3);
  deployment.cut(group, isPartial ? instances.filter(() => world.random.chance(0.5)) : instances);
  await world.advance(world.random.below(mostMs));
  deployment.heal();
}

/** Waits for a random step of the next change, and then injects a crash or a partition. */
async function disturbChange(deployment: Deployment): Promise<void> {
  const { world } = deployment;
  const { random, sometimes } = world;
  const steps: unknown[] = STEPS.slice(random.below(STEPS.length));
  if (!(await deployment.until(() => steps.includes(deployment.document?.change?.step), 4000))) {
    return;
  }
  const { step } = deployment.document!.change!;
  const victims = deployment.instances.filter((instance) => mayCrash(deployment, instance));
  if (victims.length > 0 && random.chance(0.6)) {
    sometimes.hit(`a member crashes in the step ${step}`);
    const victim = random.pick(victims);
    crash(deployment, victim);
    if (random.chance(0.5)) deployment.start({ volume: victim.options.volume });
    return;
  }
  sometimes.hit(`a partition begins in the step ${step}`);
  const group = random.shuffled(deployment.instances).slice(0, 1 + random.below(2));
  await partition(deployment, group, 3000);
}

/** Returns true if the owners before and after the change both keep a majority without a member. */
function mayCrash({ document, instances }: Deployment, victim: SimInstance): boolean {
  if (victim.ring === undefined) return false;
  const { members, change } = document!;
  const survivors = instances.map((one) => one !== victim && one.ring?.topology.self.id);
  return [change!.comes, change!.goes].every((excluded) => {
    const owners = members.filter(({ index }) => !excluded.includes(index));
    return 2 * owners.filter(({ id }) => survivors.includes(id)).length > owners.length;
  });
}
