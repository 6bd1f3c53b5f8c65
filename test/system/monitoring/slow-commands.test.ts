// Tests the command logs and the latency statistics through sockets in every mode, and the
// monitoring files in deploy/ against the metrics of real nodes.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { mergeMetrics } from "../../../src/cli/members/merge-metrics.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { Authority } from "../helpers/certificates.ts";
import { requireProgram } from "../helpers/programs.ts";
import { startNodes } from "../strict/targets.ts";

type Entry = [id: number, time: number, value: number, words: string[], from: string, name: string];

const statsListen = { host: "127.0.0.1", port: 0 };
const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;

const metricsOf = async ({ statsAddress }: Pick<Node, "statsAddress">) =>
  (await fetch(`http://127.0.0.1:${statsAddress!.port}/metrics`)).text();

describe.each([
  ["a standalone node", 1, {}],
  ["a follower of a strict cluster", 3, { strict: "all" }],
  ["a ring member", 3, QUORUM],
] as const)("%s", (_, members, options) => {
  let nodes: Node[];
  let node: Node;
  let redis: Redis;
  const entries = async (type: string) =>
    ((await redis.call("COMMANDLOG", "GET", -1, type)) as Entry[]).reverse();
  const logged = async (type: string) => (await entries(type)).map((entry) => entry[3].join(" "));

  beforeAll(async () => {
    nodes = await startNodes(members, { ...options, statsListen });
    const texts = await Promise.all(nodes.map(metricsOf));
    node = nodes[texts.findIndex((text) => !text.includes("ringlet_strict_leads 1"))]!;
    redis = new Redis({ ...node.address, connectionName: "shop" });
  });
  beforeEach(async () => {
    await redis.config("SET", "slowlog-log-slower-than", 10_000);
    await redis.config("RESETSTAT");
    for (const type of ["slow", "large-request", "large-reply"]) {
      await redis.call("COMMANDLOG", "RESET", type);
    }
  });
  afterAll(async () => {
    redis.disconnect();
    await Promise.all(nodes.map((each) => each.close()));
  });

  it("times the commands of the fast paths", async () => {
    for (let i = 0; i < 5; i++) await redis.set("a", i).then(() => redis.incr("a"));
    await redis.get("a");
    const info = await redis.info("commandstats", "latencystats");
    for (const name of ["set", "incr", "get"]) {
      expect(info).toMatch(new RegExp(`cmdstat_${name}:calls=[15],usec=[1-9]`));
      expect(info).toMatch(new RegExp(`latency_percentiles_usec_${name}:p50=.*,p99=.*,p99.9=`));
    }
    expect(await redis.call("LATENCY", "HISTOGRAM", "SET")).toEqual([
      "set",
      ["calls", 5, "histogram_usec", expect.arrayContaining([5])],
    ]);
    const metrics = await metricsOf(node);
    expect(metrics).toMatch(/^ringlet_command_duration_seconds_count [1-9]\d/m);
    expect(metrics).toMatch(/^ringlet_command_time_seconds_total\{command="incr"\} (?!0$)/m);
  });

  it("logs a slow script with its client", async () => {
    await redis.config("SET", "slowlog-log-slower-than", 100);
    const script = "for i = 1, 300000 do end return redis.call('incr', KEYS[1])";
    await redis.eval(script, 1, "n");
    expect(await redis.slowlog("GET", -1)).toContainEqual([
      expect.any(Number),
      expect.any(Number),
      expect.any(Number),
      ["eval", script, "1", "n"],
      `127.0.0.1:${redis.stream.localPort}`,
      "shop",
    ]);
    expect(await metricsOf(node)).toMatch(
      /^ringlet_commandlog_entries_total\{type="slow"\} [1-9]/m,
    );
  });

  it("logs large requests and replies with the default settings", async () => {
    await redis.set("big", "x".repeat(1_100_000));
    await redis.get("big");
    await redis.strlen("big");
    expect(await logged("large-request")).toEqual([
      `set big ${"x".repeat(128)}... (1099872 more bytes)`,
    ]);
    expect((await entries("large-reply")).map((entry) => entry.slice(2, 4))).toEqual([
      [1_100_012, ["get", "big"]],
    ]);
  });

  it("logs every command with the threshold 0", async () => {
    await redis.config("SET", "slowlog-log-slower-than", 0);
    await redis.pipeline().set("p", 1).incr("p").get("p").exec();
    expect((await logged("slow")).slice(-3)).toEqual(["set p 1", "incr p", "get p"]);
  });

  it("does not count the time that a client is blocked", async () => {
    // The threshold is the timeout, so the command is logged if its wait is counted.
    await redis.config("SET", "slowlog-log-slower-than", 300_000);
    await redis.blpop("empty", 0.3);
    await redis.call("DEBUG", "SLEEP", 0.31);
    const slow = await logged("slow");
    expect(slow).toContain("DEBUG SLEEP 0.31");
    expect(slow).not.toContain("blpop empty 0.3");
  });
});

it("exports every metric that the dashboard and the alert rules use", async (context) => {
  requireProgram(context, "openssl");
  const data = mkdtempSync(join(tmpdir(), "ringlet-monitoring-"));
  const bucket = pathToFileURL(join(data, "bucket")).href;
  const { cert, key } = new Authority(data, "ca").issue("node");
  const tls = { tlsCertFile: cert, tlsKeyFile: key, tlsAuthClients: "no" } as const;
  const nodes = [
    ...(await startNodes(3, { strict: "1", statsListen })),
    await joinCluster({ data: join(data, "instance"), statsListen, ...tls }),
    await createNode({ listen: false, bucket, logLevel: "warn", statsListen }),
  ];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(data, { recursive: true });
  });
  const ofSupervisor = mergeMetrics([{ index: 0, text: undefined, restarts: 0 }]);
  const metrics = [ofSupervisor, ...(await Promise.all(nodes.map(metricsOf)))].join("");
  const endings = { counter: "_total", gauge: "", info: "_info", histogram: "_bucket" };
  const exported = [...metrics.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(
    ([, name, type]) => name + endings[type as keyof typeof endings],
  );
  for (const [file, read] of [
    ["grafana-dashboard.json", JSON.parse],
    ["prometheus-alerts.yaml", parse],
  ] as const) {
    const content = read(readFileSync(new URL(`../../../deploy/${file}`, import.meta.url), "utf8"));
    const used = JSON.stringify(content).match(/\bringlet_\w+/g)!;
    expect(used).toContain("ringlet_command_duration_seconds_bucket");
    expect(used).toContain("ringlet_cluster_failure_tolerance");
    expect(used).toContain("ringlet_ring_datacenter_lag_seconds");
    expect(used.filter((name) => !exported.includes(name))).toEqual([]);
  }
});
