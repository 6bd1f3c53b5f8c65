// Tests the samples behind the console's charts.
import { expect, it } from "vitest";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { History } from "../../../../src/doors/admin-http/console/history.ts";

function sampled() {
  const node = { now: 0, commands: 1000, cells: [500, 0, 0] };
  const metrics = new MetricRegistry();
  metrics.add({ name: "ringlet_commands", type: "counter", help: "", read: () => node.commands });
  metrics.add({
    name: "ringlet_command_duration_seconds",
    type: "histogram",
    unit: "seconds",
    help: "",
    read: () => [{ counts: { cells: node.cells, sumSeconds: 0 } }],
  });
  const history = new History(metrics, { now: () => node.now, monotonic: () => node.now });
  const pass = (ms: number) => {
    node.now += ms;
    history.tick();
  };
  return { node, history, pass };
}

it("has the rate and the percentiles of each interval", () => {
  const { node, history, pass } = sampled();
  node.commands += 100;
  node.cells = [500, 80, 20];
  pass(1000);
  pass(3000);
  pass(2000);
  expect(history.samples).toMatchObject([
    {
      at: 4000,
      commandsPerSecond: 25,
      commandLatency: [104e-6, 249.6e-6],
      replicaLatency: undefined,
    },
    { at: 6000, commandsPerSecond: 0, commandLatency: null },
  ]);
});

it("has no negative rate after the statistics are reset", () => {
  const { node, history, pass } = sampled();
  Object.assign(node, { commands: 0, cells: [0, 0, 0] });
  pass(2000);
  expect(history.samples).toMatchObject([{ commandsPerSecond: 0, commandLatency: null }]);
});

it("holds 15 minutes", () => {
  const { history, pass } = sampled();
  for (let second = 0; second < 3600; second++) pass(1000);
  expect([history.samples[0]!.at, history.samples.at(-1)!.at]).toEqual([2_702_000, 3_600_000]);
});
