// Gives correct and incorrect histories to the checkers of runs with a degraded cluster.
import { describe, expect, it } from "vitest";
import { checkProgress } from "../../../../src/sim/checkers/progress.ts";
import { checkTraffic } from "../../../../src/sim/checkers/traffic.ts";
import { checkLinearizable } from "../../../../src/sim/degraded-run.ts";
import { HistoryBuilder } from "./history-builder.ts";

const TIMEOUT = { error: "ERR timed out; the outcome is unknown" };

describe("the progress checker", () => {
  const healthy = () =>
    new HistoryBuilder().add("SET r a", [0, 10], "OK").add("GET r", [20, 21], "a");
  const written = () => healthy().add("SET r b", [7000, 7020], "OK");
  const problemsOf = ({ operations }: HistoryBuilder) =>
    checkProgress(operations, [{ fromMs: 1000, toMs: 9000, healthy: ["n1"] }]);

  it("allows failures while the cluster adapts, and on the degraded member", () => {
    const history = written()
      .add("SET r c", [5900, 6900], TIMEOUT)
      .add("SET r d", [7000, 8000], TIMEOUT, { node: "n2" });
    expect(problemsOf(history)).toEqual([]);
  });

  it.each([
    ["1 of 2 requests failed", written().add("SET r c", [8000, 8001], TIMEOUT)],
    ["n1 acknowledged no write", healthy().add("SET r b", [5000, 9500], "OK")],
    ["the median write took 30.0 ms", healthy().add("SET r b", [7000, 7030], "OK")],
    ["the median read took 10.0 ms", written().add("GET r", [8000, 8010], "b")],
  ])("reports that %s", (text, history) => {
    expect(problemsOf(history)).toMatchObject([{ text: expect.stringContaining(text) }]);
  });
});

describe("the traffic checker", () => {
  it.each([
    ["once to each datacenter", 0, 220_000],
    ["twice to a datacenter that missed it", 6000, 310_000],
  ])("lets a write travel %s", (_, atMs, limit) => {
    const set = `SET r ${"x".repeat(100_000)}`;
    const { operations } = new HistoryBuilder().add(set, [atMs, atMs + 1], "OK");
    const outages = [{ fromMs: 5000, toMs: 7000, datacenters: ["dc2"] }];
    const facts = { members: ["dc1", "dc2", "dc2", "dc3"], outages, durationMs: 0 };
    expect(checkTraffic(operations, { ...facts, bytes: limit })).toEqual([]);
    expect(checkTraffic(operations, { ...facts, bytes: limit + 2000 })).toHaveLength(1);
  });

  it.each([
    { datacenters: ["dc1", "dc2"], limit: 18 * 1200 },
    { datacenters: ["dc1", "dc2", "dc3"], limit: 54 * 1800 },
  ])("allows $limit bytes in an idle second of $datacenters", ({ datacenters, limit }) => {
    const members = datacenters.flatMap((name) => [name, name, name]);
    const facts = { members, outages: [], durationMs: 1000 };
    expect(checkTraffic([], { ...facts, bytes: limit })).toEqual([]);
    expect(checkTraffic([], { ...facts, bytes: limit + 1 })).toHaveLength(1);
  });
});

it("the checker of strict databases reports a read that returns to an older value", () => {
  const history = new HistoryBuilder().add("SET r a", [0, 1], TIMEOUT).add("GET r", [2, 3], "a");
  expect(checkLinearizable(history.operations)).toEqual([]);
  expect(checkLinearizable(history.add("GET r", [4, 5], null).operations)).toHaveLength(1);
});
