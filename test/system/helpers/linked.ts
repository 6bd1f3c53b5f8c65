/** Waits for the links of a cluster whose members run in this process. */
import { LATEST_RING_FORMAT } from "../../../src/base/ring-format.ts";
import { describeRing } from "../../../src/cluster/report/view.ts";
import { RingReport } from "../../../src/ring/report/report.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { unsettled } from "./settled.ts";
import { until } from "./until.ts";

/**
 * Waits until every node sees all members as up, has switched to the ring format that they allow,
 * and reports the best verdict that the layout allows. Node.ready() needs only a quorum, so a write or
 * a message that is sent right after it can miss a member.
 */
export async function linked(nodes: readonly Pick<Node, "members" | "served">[]): Promise<void> {
  const states = () => nodes.map((node) => node.members().map(({ state }) => state));
  await until(
    () => states().every((seen) => seen.every((state) => state === "up")),
    () => `not all members are linked: ${JSON.stringify(states())}`,
  );
  const formats = () => nodes.map(({ served }) => served.node.ring?.format);
  await until(() =>
    formats().every(
      (format) => !format || format.current === LATEST_RING_FORMAT || format.blockers.length > 0,
    ),
  );
  for (const { served } of nodes) {
    const { ring, store } = served.node;
    const reason = () => ring && unsettled(describeRing(new RingReport(ring, store)), nodes.length);
    await until(
      () => reason() === undefined,
      () => `a member still reports ${reason()}`,
    );
  }
}
