// Changes the members of a simulated ring, as an operator or an orchestrator would.
import type { WantedChange } from "../../../../src/cluster/membership/messages.ts";
import { placeName } from "../../../../src/cluster/placement/member.ts";
import { PEER_PORT, type SimNode } from "../../../../src/sim/cluster.ts";
import type { SimulatedRing } from "../../ring/simulated-ring.ts";

export const ringOf = (node: SimNode) => node.served!.node.ring!;
export const placeOf = (node: SimNode) => placeName(ringOf(node).topology.self);

/** Advances the virtual time until a promise has settled. */
export async function outcomeOf<T>(ring: SimulatedRing, work: Promise<T>): Promise<T> {
  let hasSettled = false;
  void Promise.allSettled([work]).then(() => {
    hasSettled = true;
  });
  await ring.until(() => hasSettled);
  return work;
}

/** Starts a change, as soon as the members have cleaned up after the previous one. */
export async function begin(ring: SimulatedRing, change: WantedChange): Promise<void> {
  const asked = ring.nodes.find(({ isRunning }) => isRunning)!;
  await outcomeOf(ring, ringOf(asked).keeper.memberRequests.change(change));
}

/** Stops a leaving member when it has handed over its data, and waits for the end of the change. */
export async function dismiss(ring: SimulatedRing, node: SimNode): Promise<void> {
  if (node.isRunning) {
    const { keeper } = ringOf(node);
    await outcomeOf(ring, new Promise<void>((resolve) => keeper.onLeave(resolve)));
    await outcomeOf(ring, keeper.letGo());
  }
  ring.cluster.letGo(node);
  await ring.until(() => ring.cluster.isWhole);
}

/** Replaces a member with a new node at `host`. With `isKilled`, the member dies first. */
export async function replace(
  ring: SimulatedRing,
  node: SimNode,
  host: string,
  isKilled = false,
): Promise<SimNode> {
  const adds = [{ address: { host, port: PEER_PORT }, instead: placeOf(node) }];
  if (isKilled) {
    node.crash("process");
    await ring.settle();
  }
  await begin(ring, { adds, removes: [] });
  await ring.settle();
  const heir = ring.cluster.join({ ...node.place, host });
  await dismiss(ring, node);
  return heir;
}
