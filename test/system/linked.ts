/** Waits for the links of a cluster whose members run in this process. */
import type { Node } from "../../src/runtime/node/create-node.ts";
import { until } from "./until.ts";

/**
 * Waits until every node sees all members as up. Node.ready() needs only a quorum, so a write or a
 * message that is sent right after it can miss a member.
 */
export function linked(nodes: readonly Pick<Node, "members">[]): Promise<void> {
  const states = () => nodes.map((node) => node.members().map(({ state }) => state));
  return until(
    () => states().every((seen) => seen.every((state) => state === "up")),
    () => `not all members are linked: ${JSON.stringify(states())}`,
  );
}
