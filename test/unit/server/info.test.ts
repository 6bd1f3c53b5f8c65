// Tests the sections of INFO and the accuracy of its values.
import { describe, expect, it } from "vitest";
import { TestNode } from "./node-under-test.ts";

/** The fields of all sections in a reply of INFO. */
function fields(text: unknown): Record<string, string> {
  const lines = String(text).split("\r\n");
  return Object.fromEntries(
    lines
      .filter((line) => line !== "" && !line.startsWith("#"))
      .map((line) => {
        const colon = line.indexOf(":");
        return [line.slice(0, colon), line.slice(colon + 1)];
      }),
  );
}

describe("INFO", () => {
  it("uses Redis's format, and returns the requested sections", () => {
    const client = new TestNode().connect();
    const titles = (...words: string[]) =>
      [...String(client.run("INFO", ...words)).matchAll(/^# (.*)\r$/gm)].map(([, title]) => title);
    expect(titles()).toEqual([
      "Server",
      "Clients",
      "Memory",
      "Persistence",
      "Stats",
      "Replication",
      "CPU",
      "Modules",
      "Errorstats",
      "Cluster",
      "Keyspace",
      "Ring",
      "Backend",
      "Ringlet",
    ]);
    expect(titles("everything")).toContain("Commandstats");
    expect(titles("all")).toContain("Commandstats");
    expect(titles("KEYSPACE", "server", "server")).toEqual(["Server", "Keyspace"]);
    expect(titles("default", "commandstats")).toHaveLength(15);
    expect(client.run("INFO", "nothing")).toBe("");
    client.run("SET", "a", 1);
    expect(client.run("INFO", "keyspace")).toBe(
      "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=0\r\n",
    );
    expect(client.run("INFO", "cluster", "keyspace")).toBe(
      "# Cluster\r\ncluster_enabled:0\r\n\r\n# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=0\r\n",
    );
    client.raw("HELLO", 3);
    expect(client.raw("INFO", "cluster")).toBe("=34\r\ntxt:# Cluster\r\ncluster_enabled:0\r\n\r\n");
  });

  it("reports the version, mode, uptime, role and CPU time", async () => {
    const node = new TestNode();
    const client = node.connect();
    await node.runtime.standStill(90_061_000);
    expect(fields(client.run("INFO", "server", "replication", "cpu", "persistence"))).toMatchObject(
      {
        redis_version: "7.4.0",
        ringlet_version: "0.0.0-test",
        redis_mode: "standalone",
        process_id: "1",
        run_id: "07".repeat(20),
        tcp_port: "8102",
        uptime_in_seconds: "90061",
        uptime_in_days: "1",
        role: "master",
        connected_slaves: "0",
        used_cpu_user: "1.500000",
        used_cpu_sys: "0.250000",
        loading: "0",
        aof_enabled: "0",
      },
    );
  });

  it("counts connections, commands, hits, misses and errors", () => {
    const node = new TestNode();
    const client = node.connect();
    client.run("SET", "a", "value");
    client.run("GET", "a");
    client.run("GET", "missing");
    client.run("HGET", "missing", "f");
    client.run("foo");
    client.run("SET", "b", 1, "PX", 1);
    const stats = fields(client.run("INFO", "stats", "ringlet", "clients", "keyspace"));
    expect(stats).toMatchObject({
      connected_clients: "1",
      maxclients: "10000",
      total_connections_received: "1",
      // Five that ran and INFO itself; "foo" did not.
      total_commands_processed: "6",
      keyspace_hits: "1",
      keyspace_misses: "2",
      total_error_replies: "1",
      kernel_commands: "5",
      host_commands: "1",
      host_commands_percent: "16.67",
      db0: "keys=2,expires=1,avg_ttl=0,keys_with_volatile_items=0",
    });
    expect(Number(stats.total_net_input_bytes)).toBeGreaterThan(100);
    expect(Number(stats.total_net_output_bytes)).toBeGreaterThan(50);
  });

  it("reports the average TTL of keys with an expiry", async () => {
    const node = new TestNode();
    const client = node.connect();
    client.run("SET", "a", 1, "PX", 100_000);
    client.run("SET", "b", 1, "PX", 300_000);
    client.run("SET", "c", 1);
    await node.runtime.advance(1000);
    expect(client.run("INFO", "keyspace")).toContain(
      "db0:keys=3,expires=2,avg_ttl=199000,keys_with_volatile_items=0\r\n",
    );
    client.run("DEL", "b");
    await node.runtime.advance(1000);
    expect(client.run("INFO", "keyspace")).toContain(
      "db0:keys=2,expires=1,avg_ttl=98000,keys_with_volatile_items=0\r\n",
    );
    client.run("PERSIST", "a");
    expect(client.run("INFO", "keyspace")).toContain(
      "db0:keys=2,expires=0,avg_ttl=0,keys_with_volatile_items=0\r\n",
    );
  });

  it("reports the average TTL of a key that expires in the far future", async () => {
    const node = new TestNode();
    const client = node.connect();
    client.run("SET", "lock", 1, "PX", Number.MAX_SAFE_INTEGER);
    await node.runtime.advance(1000);
    const [, average] = /avg_ttl=(\d+),/.exec(String(client.run("INFO", "keyspace")))!;
    expect(Number(average)).toBeCloseTo(Number.MAX_SAFE_INTEGER - 1000, -3);
  });

  it("splits used memory into dataset and overhead", () => {
    const node = new TestNode();
    const client = node.connect();
    const memory = () => {
      const found = fields(client.run("INFO", "memory"));
      const [all, data, around] = ["", "_dataset", "_overhead"].map((name) =>
        Number(found[`used_memory${name}`]),
      );
      expect(all).toBe(data! + around!);
      return { data: data!, around: around! };
    };
    expect(memory()).toEqual({ data: 0, around: 0 });
    client.run("SET", "a", "x".repeat(1000));
    client.run("HSET", "b", "f", "v");
    const { data, around } = memory();
    expect(data).toBeGreaterThan(1000);
    expect(around).toBeGreaterThan(0);
  });

  it("counts keys that expired, and commands per second", async () => {
    const node = new TestNode();
    const client = node.connect();
    client.run("SET", "a", 1, "PX", 1);
    for (let i = 0; i < 100; i++) {
      for (let j = 0; j < 10; j++) client.run("PING");
      await node.runtime.advance(100);
    }
    const stats = fields(client.run("INFO", "stats"));
    expect(stats.expired_keys).toBe("1");
    expect(stats.instantaneous_ops_per_sec).toBe("100");
    expect(stats.instantaneous_input_kbps).toBe("1.37");
  });

  it("shows the memory that the data takes, also of host objects, and its peak", () => {
    const node = new TestNode({ maxMemoryBytes: 1_000_000_000 });
    const client = node.connect();
    const memory = () => fields(client.run("INFO", "memory"));
    const before = memory();
    expect(before).toMatchObject({
      maxmemory: "1000000000",
      maxmemory_human: "953.67M",
      maxmemory_policy: "noeviction",
      used_memory_rss: "50000000",
      used_memory_rss_human: "47.68M",
    });
    client.run("SET", "a", "x".repeat(1_000_000));
    client.run("HSET", "h", "f", "y".repeat(1_000_000));
    const during = memory();
    const grown = Number(during.used_memory) - Number(before.used_memory);
    expect(grown).toBeGreaterThanOrEqual(2_000_000);
    expect(grown).toBeLessThan(2_200_000);
    client.run("FLUSHALL");
    const after = memory();
    expect(Number(after.used_memory)).toBeLessThan(Number(before.used_memory) + 1000);
    expect(after.used_memory_peak).toBe(during.used_memory);
  });
});
