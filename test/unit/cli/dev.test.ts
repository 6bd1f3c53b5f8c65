// Tests the side-effect-free parts of `ringlet dev`: its plan, its interactive commands, and log
// line formatting.
import { createServer } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { readableLog } from "../../../src/cli/dev/log-line.ts";
import { parseDevCommand } from "../../../src/cli/dev/orders.ts";
import { planNodes, wantedPorts } from "../../../src/cli/dev/plan.ts";
import { findFreePorts } from "../../../src/cli/dev/ports.ts";
import { buildTopology } from "../../../src/cluster/placement/topology.ts";

describe("the ringlet dev plan", () => {
  it.each([1, 2, 3, 28])("for %i nodes is one cluster with one rack per node", (count) => {
    const plans = planNodes(wantedPorts(count, 8102, 22_222), "warn");
    const topologies = plans.map(({ args }) => {
      const invocation = readInvocation(args, {});
      if (invocation.command !== "serve") throw new Error("no node");
      return buildTopology(invocation.options.cluster!.options);
    });
    expect(new Set(topologies.map(({ digest }) => digest)).size).toBe(1);
    expect(topologies[0]!.datacenters[0]!.racks.length).toBe(count);
    expect(new Set(topologies.map(({ self }) => self.index)).size).toBe(count);
  });

  it("for three nodes uses the documented ports, and quorum reads and writes", () => {
    const plans = planNodes(wantedPorts(3, 8102, 22_222), "warn");
    expect(plans.map(({ ports }) => ports)).toEqual([
      { clients: 8102, peers: 8112, stats: 22_222 },
      { clients: 8103, peers: 8113, stats: 22_223 },
      { clients: 8104, peers: 8114, stats: 22_224 },
    ]);
    for (const { args } of plans) {
      const invocation = readInvocation(args, {});
      expect(invocation).toMatchObject({
        options: { settings: { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } },
      });
    }
  });

  it("enables strict databases with --strict, which cannot be combined with --demo", () => {
    expect(readInvocation(["dev", "--strict"], {})).toMatchObject({ options: { isStrict: true } });
    expect(() => readInvocation(["dev", "--strict", "--demo", "repair"], {})).toThrow("--strict");
    for (const { args } of planNodes(wantedPorts(3, 8102, 22_222), "warn", { isStrict: true })) {
      const settings = { strictDatabases: "all" };
      expect(readInvocation(args, {})).toMatchObject({ options: { settings } });
    }
  });

  it("assigns distinct ports to the maximum of 28 nodes", () => {
    const ports = wantedPorts(28, 8102, 22_222).flatMap(({ clients, peers, stats }) => [
      clients,
      peers,
      stats,
    ]);
    expect(new Set(ports).size).toBe(3 * 28);
  });
});

describe("ports", () => {
  it("that are in use are replaced by free ports, with a message", async () => {
    const holder = createServer();
    onTestFinished(() => void holder.close());
    const port = await new Promise<number>((resolve) => {
      holder.listen(0, "127.0.0.1", () => {
        const address = holder.address();
        resolve(typeof address === "object" && address !== null ? address.port : 0);
      });
    });
    const { ports, messages } = await findFreePorts([
      { clients: port, peers: port, stats: 65_536 },
    ]);
    const [{ clients, peers, stats }] = ports as [(typeof ports)[number]];
    expect(new Set([clients, peers, stats, port]).size).toBe(4);
    expect(messages).toEqual([
      `port ${port} is in use; clients of node 1 connect to ${clients} instead`,
      `port ${port} is in use; peers of node 1 connect to ${peers} instead`,
      `port 65536 is in use; node 1 serves HTTP on ${stats} instead`,
    ]);
  });
});

describe("a command at the ringlet dev prompt", () => {
  it.each([
    ["start 2", { kind: "start", node: 2 }],
    ["  KILL   1 ", { kind: "kill", node: 1 }],
    ["status", { kind: "status" }],
    ["ring", { kind: "ring" }],
    ["quit", { kind: "quit" }],
    ["exit", { kind: "quit" }],
    ["", { kind: "nothing" }],
    ["   ", { kind: "nothing" }],
  ])("is parsed: %j", (line, order) => {
    expect(parseDevCommand(line, 3)).toEqual(order);
  });

  it.each([
    ["kill", "Which node? Type kill and a number from 1 to 3."],
    ["kill 4", "Which node? Type kill and a number from 1 to 3."],
    ["start 0", "Which node? Type start and a number from 1 to 3."],
    ["start 1.5", "Which node? Type start and a number from 1 to 3."],
    ["start 1 2", "Unknown command. Type status, ring, kill <node>, start <node> or quit."],
    ["quit now", "Unknown command."],
    ["stop", "Unknown command."],
  ])("is rejected with a hint if it is invalid: %j", (line, message) => {
    const order = parseDevCommand(line, 3);
    expect(order.kind === "wrong" ? order.message : order.kind).toContain(message);
  });
});

describe("a log line is formatted for reading:", () => {
  it.each([
    [
      '{"level":"warn","time":"2026-01-01T00:00:00.000Z","node":"a","left":2,"msg":"It is so."}',
      "warn: It is so. (node a, left 2)",
    ],
    ['{"level":"info","time":"t","msg":"Stopped."}', "info: Stopped."],
    ["ringlet: no", "ringlet: no"],
    ['{"a":1}', '{"a":1}'],
    ["null", "null"],
    ["{", "{"],
  ])("%j", (line, text) => {
    expect(readableLog(line)).toBe(text);
  });
});

describe("commands for the link between datacenters", () => {
  it.each([
    ["delay 60", { kind: "delay", ms: 60 }],
    [" DELAY 60 ms\r", { kind: "delay", ms: 60 }],
    ["delay 0.5s", { kind: "delay", ms: 500 }],
    ["cut", { kind: "cut", datacenter: "dc3" }],
    ["cut dc1", { kind: "cut", datacenter: "dc1" }],
    ["heal", { kind: "heal" }],
  ])("accept %j", (line, order) => {
    expect(parseDevCommand(line, 9, 3)).toEqual(order);
    expect(JSON.stringify(parseDevCommand(line, 3))).toContain("--datacenters 2");
  });

  it.each(["delay", "delay -1", "delay 3s", "cut dc4", "heal dc1"])("refuse %j", (line) => {
    expect(parseDevCommand(line, 9, 3).kind).toBe("wrong");
  });
});
