/**
 * Ends a history of strict databases with restarts while no client sends requests. One member starts
 * with a wrong clock, takes the leadership if it can, and is corrected later.
 */
import { RingletError } from "../../../src/base/errors.ts";
import type { GroupNode } from "../../../src/sim/group/group-world.ts";
import { START_MS } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { World } from "../../../src/sim/world.ts";
import type { StrictMember } from "../../../src/strict/member.ts";
import { QUIET_MS, type TrueTime, WRONG_MS } from "./true-time.ts";

export interface Host {
  /** The member of the running process, once that has started. */
  member(): Pick<StrictMember, "isReady" | "manage"> | undefined;
  /** The member's name in its Raft group. */
  readonly name: string;
  stop(): void;
  start(): void;
  /** Sets the clock of the running process to the true time plus `offMs`. */
  setClock(offMs: number): void;
}

export interface QuietRestarts {
  readonly time: TrueTime;
  readonly random: Random;
  readonly hosts: readonly Host[];
  readonly hasDisks: boolean;
  /** False if a group can have a single member, which trusts its own clock. */
  readonly isReplicated: boolean;
  /** True for whole nodes, which refuse links with a member until its clock is corrected. */
  readonly refusesWrongClock?: boolean;
}

const LOOK_MS = 20;

/** Adds its findings to `time.problems`. Never resolves if a member does not become ready again. */
export async function restartQuietly(parts: QuietRestarts): Promise<void> {
  const { time, random, hosts, hasDisks, isReplicated } = parts;
  const wrong = random.pick(hosts);
  const start = async (stopped: readonly Host[]) => {
    for (const host of random.shuffled(stopped)) {
      host.start();
      if (host === wrong && isReplicated) host.setClock(random.pick([-1, 1, 1]) * WRONG_MS);
      await time.pause(random.pick([0, 0, 700]));
    }
    if (parts.refusesWrongClock) {
      await time.pause(random.between(100, 1000));
      wrong.setClock(0);
    }
    while (!hosts.every((host) => host.member()?.isReady)) await time.pause(LOOK_MS);
    await wrong.member()!.manage("lead", wrong.name).catch(ignoreRefusal);
  };
  for (const host of hosts) host.setClock(0);
  // The member misses the writes of this check, and later copies them as old entries.
  if (isReplicated) wrong.stop();
  await time.check("before a quiet period");
  if (!isReplicated) wrong.stop();
  await time.pause(QUIET_MS);
  await start([wrong]);
  await time.check("after a quiet period");

  await time.writeKeys();
  const stopped = hasDisks ? hosts : [wrong];
  for (const host of stopped) host.stop();
  if (hasDisks) await time.pause(QUIET_MS);
  await start(stopped);
  await time.check("after a start with a wrong clock");
  wrong.setClock(0);
  await time.pause(random.below(1200));
  await time.check("after a clock was corrected");
}

/** Returns the Host of a node in a GroupWorld. */
export const hostOf = (world: World, node: GroupNode, member: Host["member"]): Host => ({
  member,
  name: node.name,
  stop: () => node.crash(),
  start: () => node.start(),
  setClock: (offMs) => node.process!.clock.correct(world.nowMs, START_MS + world.nowMs + offMs),
});

export function ignoreRefusal(error: unknown): void {
  if (!(error instanceof RingletError)) throw error;
}
