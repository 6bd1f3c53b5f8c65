/** The cluster of a run with an operator, and the means to observe it. */
import type { ClusterHealth } from "../../../src/health/status.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import type { SimCluster, SimNode } from "../../../src/sim/cluster.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { World } from "../../../src/sim/world.ts";
import { sleep } from "../offline/scene.ts";
import type { Ledger } from "./ledger.ts";

export interface Scene {
  readonly world: World;
  readonly cluster: SimCluster;
  readonly random: Random;
  readonly ledger: Ledger;
  readonly isStrict: boolean;
  /** The nodes that have started from copies of the members' disks. */
  readonly copies: SimNode[];
  /** Returns what `ringlet status` shows at a member, or undefined if the member is down. */
  statusAt(node: SimNode): ClusterHealth | undefined;
  /** Records a step of the operator for the report, and counts it as a situation. */
  note(situation: string, nodes?: readonly SimNode[]): void;
}

/** Ends a run at a violation, after which further steps would prove nothing. */
export class Violation extends Error {
  readonly problem: Problem;

  constructor(checker: string, text: string) {
    super(text);
    this.problem = { checker, text, operations: [] };
  }
}

/** The polling interval, and the time that a cluster has to recover, in ms. */
export const LOOK_MS = 250;
export const RECOVERY_MS = 15_000;

/** Waits until `whyNot` returns undefined. Throws its last result as a Violation after `ms`. */
export async function demand(
  { world }: Scene,
  checker: string,
  whyNot: () => string | undefined | Promise<string | undefined>,
  ms = RECOVERY_MS,
): Promise<void> {
  const endMs = world.nowMs + ms;
  for (let reason = await whyNot(); reason !== undefined; reason = await whyNot()) {
    if (world.nowMs >= endMs) throw new Violation(checker, `after ${ms} ms, ${reason}`);
    await sleep(world, LOOK_MS);
  }
}

/** Waits until every member reports a healthy cluster, and has answered a read of every value. */
export async function demandRecovery(scene: Scene): Promise<void> {
  const { nodes } = scene.cluster;
  await demand(scene, "liveness", async () => {
    const down = nodes.find((node) => node.served === undefined);
    if (down !== undefined) return `${down.host} is down: ${down.refusal?.message ?? "starting"}`;
    for (const node of nodes) {
      const { status, summary } = scene.statusAt(node)!;
      if (status !== "healthy") return `${node.host} reports "${summary}"`;
    }
    const failures = await Promise.all(nodes.map((node) => scene.ledger.readAll(node)));
    return failures.find((failure) => failure !== undefined);
  });
}

export const hostsOf = (nodes: readonly SimNode[]): string[] => nodes.map(({ host }) => host);
