// The metrics of groups and of the collections in them.
import { expect, it } from "vitest";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { collectionMachines } from "../../../../src/collections/machines.ts";
import { defineMap } from "../../../../src/collections/map.ts";
import { openMetrics } from "../../../../src/doors/admin-http/open-metrics.ts";
import { addGroupMetrics } from "../../../../src/doors/metrics/group-metrics.ts";
import { type GroupNode, GroupWorld } from "../../../../src/sim/group/group-world.ts";
import { parseOpenMetrics } from "../../../reference/open-metrics.ts";
import { done, machinesOf } from "../../group/counting-group.ts";

function scrape({ group }: GroupNode): Record<string, number> {
  const metrics = new MetricRegistry();
  addGroupMetrics(metrics, { all: new Map([["default", group!]]) });
  const samples = [...parseOpenMetrics(openMetrics(metrics)).values()].flatMap(
    (family) => family.samples,
  );
  return Object.fromEntries(
    samples.map(({ name, labels, value }) => [[name, ...Object.values(labels)].join(" "), value]),
  );
}

it("group metrics report each collection's size and the commands applied on this node", async () => {
  const group = new GroupWorld({ seed: "metrics", nodes: 3, kinds: collectionMachines() });
  await group.start();
  const prices = defineMap<string, number>({ name: "prices", type: "number@1" });
  const map = await done(group, prices.writer({ group: machinesOf(group.node(0)) }));
  await done(group, Promise.all([map.set("a", 1), map.set("b", 2), map.delete("c")]));
  const { version } = await done(group, map.compareAndSet("a", 7, 8));
  await group.world.advance(1000);
  for (const node of group.nodes) {
    const metrics = scrape(node);
    expect(metrics).toMatchObject({
      "ringlet_group_online default": 1,
      "ringlet_group_applied_index default": version,
      "ringlet_group_lag_entries default": 0,
      "ringlet_group_snapshot_bytes_total default sent": 0,
      "ringlet_group_snapshot_offers_total default": 0,
      "ringlet_collection_size default prices map": 2,
      "ringlet_collection_commands_total default prices map replace changed": 2,
      "ringlet_collection_commands_total default prices map delete unchanged": 1,
      "ringlet_collection_commands_total default prices map swap changed": 0,
      "ringlet_collection_commands_total default prices map swap unchanged": 1,
    });
    expect(metrics["ringlet_collection_changed_index default prices map"]).toBeLessThan(version);
  }
});
