/** The faults of a run of replicas. Each one resolves when it has been undone. */
import type { SimNode } from "../../../src/sim/cluster.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { ReplicaChecker } from "../checkers/replica.ts";
import type { ReplicaScene } from "./scene.ts";
import type { User } from "./user.ts";

export interface FaultTarget {
  readonly scene: ReplicaScene;
  readonly checker: ReplicaChecker;
  readonly random: Random;
  readonly user: User;
  readonly users: readonly User[];
  readonly node: SimNode;
  /** Waits for the duration of the fault. */
  readonly lasts: () => Promise<void>;
}

type Fault = (target: FaultTarget) => Promise<void>;

/** Three values of this size exceed one push. */
const LARGE_BYTES = 140_000;
/** A ticket is renewed within this many ms, and its predecessor has expired. */
const REVOKED_MS = 6000;

export const FAULTS = {
  async "no network"({ scene, user, lasts }) {
    scene.setCutOff(user.app.host, true);
    await lasts();
    scene.setCutOff(user.app.host, false);
  },
  async "cut connection"({ scene, user, random }) {
    const { network, nodes } = scene.cluster;
    const kind = random.pick(["reset", "fin", "half-open", "silent"] as const);
    for (const { host } of nodes) {
      for (const connection of network.between(user.app.host, host)) connection.cut(kind);
    }
  },
  /** The application reads before its timers and sockets have noticed anything. */
  async sleep({ user, lasts }) {
    const wake = user.app.suspend();
    await lasts();
    wake();
    user.look();
  },
  async "clock drift"({ user, node, random }) {
    user.app.drift(random.pick([0.9, 1.1]));
    node.driftClock(random.pick([0.99, 1.01]));
  },
  async "clock jump"({ scene, user, random, lasts }) {
    const byMs = random.pick([-1, 1]) * random.pick([300, 7_200_000]);
    user.app.process.clock.jump(scene.world.nowMs, byMs);
    await lasts();
    user.app.process.clock.jump(scene.world.nowMs, -byMs);
  },
  async "large transaction"({ user, random }) {
    user.write(user, String(random.u32()).padEnd(LARGE_BYTES, "."));
  },
  async "revoked rights"({ scene, user }) {
    user.isRevoked = true;
    await scene.sleep(REVOKED_MS);
    user.isRevoked = false;
  },
  /** The clients still reach the member. */
  async partition({ scene, node, lasts }) {
    scene.setCutOff(node.host, true);
    await lasts();
    scene.setCutOff(node.host, false);
  },
  async pause({ node, lasts }) {
    node.pause();
    await lasts();
    node.resume();
  },
  async crash({ node, random, lasts }) {
    node.crash(random.pick(["process", "power"] as const));
    await lasts();
    node.start();
  },
  /** All disks go back to an earlier moment, or are replaced by empty disks. */
  async restore({ scene, checker, users, random }) {
    const { nodes } = scene.cluster;
    const images = await Promise.all(nodes.map((node) => node.copyDisk()));
    const copied = Math.max(...users.map(({ name }) => checker.highest(name)));
    await scene.sleep(1000);
    // A replica that is fresh has a position, and these have seen writes that the images lack.
    const ahead = users.filter(
      ({ app, name }) => app.db.replica.state === "fresh" && checker.highest(name) > copied + 3,
    );
    for (const user of ahead) user.dueResets = user.resets + 1;
    const isReplaced = random.chance(0.3);
    for (const node of nodes) node.crash("power");
    checker.restored();
    for (const [at, node] of nodes.entries()) {
      if (isReplaced) node.empty();
      else await node.restoreDisk(images[at]!);
    }
    for (const node of nodes) node.start();
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
