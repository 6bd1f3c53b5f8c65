// Tests commands that span all owners. One replica answers for each range, and a partial result is
// never returned as complete.
import { describe, expect, it } from "vitest";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { isShort, SCAN_START, ScanCursors } from "../../../../src/ring/all-keys/scan-cursor.ts";
import { failed } from "../../server/node-under-test.ts";
import { FakeCluster, type FakeNode, SIX_MEMBERS } from "../fake-cluster.ts";

const TWO_DATACENTERS = ["dc1", "dc2"].flatMap((dc) => [`r:${dc}:0`, `r:${dc}:2147483648`]);
const KEYS = Array.from({ length: 40 }, (_, i) => `key:${i}`);

async function filled(): Promise<FakeCluster> {
  const cluster = new FakeCluster({ members: SIX_MEMBERS });
  for (const key of KEYS) await cluster.node(0).run("DC_QUORUM", "set", key, "v");
  return cluster;
}

/** Most steps that a walk through the few keys of a test may take. */
const MOST_STEPS = 1000;

/** Every key that a whole walk tells, as often as it tells it; `nodeOf`: who is asked in a step. */
async function walkAll(
  nodeOf: (step: number) => FakeNode,
  ...options: string[]
): Promise<string[]> {
  const keys: string[] = [];
  let cursor = SCAN_START;
  for (let step = 0; step < MOST_STEPS; step++) {
    const reply = await nodeOf(step).run("DC_ONE", "scan", String(cursor), ...options);
    const [next, found] = reply as [string, string[]];
    keys.push(...found);
    // As clients do that keep numbers.
    cursor = BigInt(Number(next));
    expect(String(cursor)).toBe(next);
    if (cursor === 0n) return keys.sort();
  }
  throw new Error("the walk does not end");
}

const scanAll = (node: FakeNode, ...options: string[]) => walkAll(() => node, ...options);

const sorted = (keys: readonly string[]) => [...keys].sort();

describe("SCAN", () => {
  it("returns every key of all owners once, through any member", async () => {
    const cluster = await filled();
    for (const node of cluster.nodes) {
      expect(await scanAll(node, "COUNT", "3")).toEqual(sorted(KEYS));
    }
  });

  it("returns every key once even if no rack is complete", async () => {
    const cluster = await filled();
    for (const index of [0, 3]) cluster.stop(index);
    cluster.node(4).isFenced = true;
    expect(await scanAll(cluster.node(5), "COUNT", "3")).toEqual(sorted(KEYS));
  });

  it("supports MATCH and TYPE, and refuses invalid arguments", async () => {
    const cluster = await filled();
    await cluster.node(0).run("DC_ONE", "hset", "hash", "f", "v");
    const node = cluster.node(1);
    expect(await scanAll(node, "MATCH", "key:1?")).toEqual(
      sorted(KEYS.filter((key) => /^key:1.$/.test(key))),
    );
    expect(await scanAll(node, "TYPE", "hash")).toEqual(["hash"]);
    expect(await node.run("DC_ONE", "scan", "0", "count", "0")).toEqual(failed("ERR syntax error"));
    expect(await node.run("DC_ONE", "scan", "x")).toEqual(failed("ERR invalid cursor"));
  });

  it("misses no key if the serving replicas change during the scan", async () => {
    const cluster = await filled();
    const node = cluster.node(1);
    for (const index of [0, 3]) cluster.stop(index);
    cluster.node(4).isFenced = true;
    let steps = 0;
    const keys = await walkAll(
      (step) => {
        // In the middle of the keys of the first member, others tell these, in another order.
        if (step === 2) cluster.heal(0, 1);
        steps = step;
        return node;
      },
      "COUNT",
      "3",
    );
    expect(steps).toBeGreaterThan(4);
    expect([...new Set(keys)]).toEqual(sorted(KEYS));
  });

  it("can continue a cursor on any member", async () => {
    const cluster = await filled();
    expect(await walkAll((step) => cluster.node(step % 6), "COUNT", "3")).toEqual(sorted(KEYS));
    const twice = new FakeCluster({ members: TWO_DATACENTERS });
    for (const key of KEYS) await twice.node(0).run("DC_ONE", "set", key, "v");
    expect(await walkAll((step) => twice.node(step % 4), "COUNT", "3")).toEqual(sorted(KEYS));
  });

  it("repeats only the keys of a member that restarts during the scan", async () => {
    const cluster = await filled();
    const node = cluster.node(0);
    const keys = await walkAll(
      (step) => {
        if (step === 3) node.runId = "another run";
        return node;
      },
      "COUNT",
      "3",
    );
    expect([...new Set(keys)]).toEqual(sorted(KEYS));
    const again = keys.filter((key, i) => key === keys[i - 1]);
    expect(again.length).toBeGreaterThan(0);
    for (const key of again) expect(node.held(key)).not.toBe(null);
  });

  it("uses cursors below 2^53 for rings of up to 1,023 members", () => {
    for (const size of [2, 3, 6, 1023]) {
      const seeds = Array.from({ length: size }, (_, i) => `127.0.0.1:${9000 + i}:rack:dc:${i}`);
      const listen = { host: "127.0.0.1", port: 9000 };
      const cursors = new ScanCursors(
        buildTopology({ listen, seeds, rack: "rack", datacenter: "dc", tokens: "0" }),
      );
      expect(cursors.marks).toBeGreaterThan(2000);
      const last = { member: size - 1, mark: cursors.marks - 1, local: 0xffffff00 };
      for (const place of [last, { member: 0, mark: 0, local: 0 }, { ...last, local: 0xffffff }]) {
        expect(isShort(place.local)).toBe(true);
        const cursor = cursors.encode(place);
        expect(cursor).toBeGreaterThan(0n);
        expect(cursor).toBeLessThanOrEqual(BigInt(Number.MAX_SAFE_INTEGER));
        expect(cursors.decode(cursor)).toEqual(place);
      }
    }
    expect(isShort(0x01000001)).toBe(false);
  });

  it("continues with the wide cursors of older members, and starts with narrow ones", () => {
    const seeds = [0, 1, 2].map((i) => `127.0.0.1:${9000 + i}:rack:dc:${i}`);
    const listen = { host: "127.0.0.1", port: 9000 };
    const topology = buildTopology({ listen, seeds, rack: "rack", datacenter: "dc", tokens: "0" });
    const wide = new ScanCursors(topology, 2n ** 52n);
    expect(wide.marks).toBe(Math.floor(2 ** 28 / 101 / 3));
    const narrow = new ScanCursors(topology);
    const place = { member: 2, mark: narrow.marks - 1, local: 0xffffff00 };
    for (const cursors of [wide, narrow]) {
      const cursor = cursors.encode(place);
      expect(new ScanCursors(topology, cursor).decode(cursor)).toEqual(place);
    }
    expect(narrow.encode(place)).toBeLessThan(10n ** 14n);
    expect(wide.decode(narrow.encode(place))).toBeUndefined();
  });

  it("accepts a cursor that no member issued", async () => {
    const cluster = await filled();
    const reply = await cluster.node(0).run("DC_ONE", "scan", "18446744073709551615");
    expect(reply).toHaveLength(2);
  });
});

describe("KEYS, DBSIZE and RANDOMKEY", () => {
  it("cover the keys of all owners", async () => {
    const cluster = await filled();
    for (const node of cluster.nodes) {
      expect(await node.run("DC_ONE", "dbsize")).toBe(KEYS.length);
      expect(sorted((await node.run("DC_ONE", "keys", "*")) as string[])).toEqual(sorted(KEYS));
      expect(KEYS).toContain(await node.run("DC_ONE", "randomkey"));
    }
  });

  it("count each key once if no rack is complete", async () => {
    const cluster = await filled();
    for (const index of [0, 3]) cluster.stop(index);
    cluster.node(4).isFenced = true;
    const node = cluster.node(5);
    expect(await node.run("DC_ONE", "dbsize")).toBe(KEYS.length);
    for (let i = 0; i < 10; i++) expect(KEYS).toContain(await node.run("DC_ONE", "randomkey"));
  });

  it("ask members that appear fenced if no other replica is available", async () => {
    const cluster = await filled();
    for (const { index } of cluster.node(0).topology.members) {
      if (index !== 0) cluster.node(index).seemsFenced = true;
    }
    expect(await cluster.node(0).run("DC_ONE", "dbsize")).toBe(KEYS.length);
    for (let index = 1; index < cluster.nodes.length; index++) cluster.node(index).isFenced = true;
    expect(await cluster.node(0).run("DC_ONE", "dbsize")).toEqual(
      failed(expect.stringMatching(/^ERR Dynomite: .* has not answered \(NOT_HERE\)/)),
    );
  });

  it("RANDOMKEY picks keys from all owners", async () => {
    const cluster = await filled();
    const drawn = new Set<unknown>();
    for (let i = 0; i < 400; i++) drawn.add(await cluster.node(0).run("DC_ONE", "randomkey"));
    expect(drawn.size).toBeGreaterThan(KEYS.length / 2);
  });

  it("return null or an empty list for an empty keyspace", async () => {
    const cluster = new FakeCluster();
    expect(await cluster.node(0).run("DC_ONE", "randomkey")).toBe(null);
    expect(await cluster.node(0).run("DC_ONE", "keys", "*")).toEqual([]);
    expect(await cluster.node(0).run("DC_ONE", "scan", "0")).toEqual(["0", []]);
  });

  it("have one deadline for all steps of a command", async () => {
    const cluster = await filled();
    const node = cluster.node(0);
    for (const other of cluster.nodes) other.requestMs = 400;
    node.timeouts.length = 0;
    // Each member is asked how many it holds; then one of them for a key.
    const drawn = async () => {
      const before = node.timeouts.length;
      const reply = await node.run("DC_ONE", "randomkey");
      expect(KEYS).toContain(reply);
      return node.timeouts.slice(before);
    };
    let timeouts: number[] = [];
    while (timeouts.length < 2) timeouts = await drawn();
    expect(timeouts).toEqual([1000, 600]);
    for (const other of cluster.nodes) other.requestMs = 600;
    const late = failed(expect.stringMatching(/has not answered \(DEADLINE\)/));
    const replies: unknown[] = [];
    for (let i = 0; i < 40; i++) replies.push(await node.run("DC_ONE", "randomkey"));
    expect(replies).toContainEqual(late);
    expect(Math.max(...node.timeouts)).toBe(1000);
  });

  it("respect the deadline if a member's keys need several pages", async () => {
    const cluster = new FakeCluster({ members: SIX_MEMBERS });
    const node = cluster.node(0);
    const other = cluster.nodes.find(
      ({ self }) => self.index !== node.self.index && self.rack === node.self.rack,
    )!;
    for (let i = 0; i < 30_000; i++) other.writeAlone(`key:${i}`, "v");
    node.requestMs = 600;
    const { error } = (await node.run("DC_ONE", "keys", "*")) as { error: string };
    expect(error).toMatch(/has not answered \(DEADLINE\), so the reply would be incomplete/);
    node.requestMs = 10;
    const keys = (await node.run("DC_ONE", "keys", "*")) as string[];
    expect(keys.length).toBeGreaterThan(10_000);
  });

  it("fail without a partial result and name the missing members if a range is unreachable", async () => {
    const cluster = await filled();
    const node = cluster.node(0);
    const gone = node.sets.find((set) => !set.local.includes(node.self))!.local;
    for (const { index } of gone) cluster.stop(index);
    for (const words of [["dbsize"], ["keys", "*"], ["randomkey"], ["scan", "0"]]) {
      const reply = (await node.run("DC_ONE", ...words)) as { error: string };
      expect(reply.error).toMatch(/^ERR Dynomite: a part of the keys cannot be reached/);
      for (const { address } of gone) expect(reply.error).toContain(`:${address.port} `);
    }
  });
});

describe("FLUSHALL", () => {
  it("empties every member", async () => {
    const cluster = await filled();
    expect(await cluster.node(2).run("DC_QUORUM", "flushall")).toBe("OK");
    for (const node of cluster.nodes) expect(node.store.databases[0]!.size).toBe(0);
  });

  it("removes acknowledged writes whose stamps the flushing node had not seen", async () => {
    const cluster = await filled();
    const [replica, other] = cluster.node(0).sets[0]!.local;
    const writer = cluster.node(replica!.index);
    const flusher = cluster.nodes.find(({ self }) => {
      const { local } = cluster.node(0).sets[0]!;
      return !local.some(({ index }) => index === self.index);
    })!;
    const ahead = writer.store.newestStamp + (5000n << 16n);
    writer.store.kernel.hostObserve(ahead);
    const key = cluster.keyOf(replica!.index);
    expect(await writer.run("DC_QUORUM", "set", key, "v")).toBe("OK");
    expect(cluster.node(other!.index).store.newestStamp).toBeGreaterThan(ahead);
    expect(flusher.store.newestStamp).toBeLessThan(ahead);
    expect(await flusher.run("DC_QUORUM", "flushall")).toBe("OK");
    for (const node of cluster.nodes) expect(node.store.databases[0]!.size).toBe(0);
  });

  it("is not undone by a replica that missed the flush", async () => {
    const cluster = new FakeCluster();
    await cluster.node(0).run("DC_QUORUM", "set", "k", "before");
    cluster.stop(2);
    await cluster.runtime.advance(10);
    expect(await cluster.node(0).run("DC_QUORUM", "flushdb")).toBe("OK");
    cluster.heal(2, 0);
    cluster.heal(2, 1);
    expect(cluster.held("k")).toEqual([null, null, "before"]);
    expect(await cluster.node(0).run("DC_QUORUM", "get", "k")).toBe(null);
  });

  it("fails without effect if any range cannot meet the consistency level", async () => {
    const cluster = await filled();
    const gone = cluster.node(0).sets[0]!.local.slice(1);
    for (const { index } of gone) cluster.stop(index);
    const asked = cluster.nodes.find(
      ({ self }) => !gone.includes(self) && !gone.some((m) => m.index === self.index),
    )!;
    const { error } = (await asked.run("DC_QUORUM", "flushall")) as { error: string };
    expect(error).toMatch(
      /^ERR Dynomite: Failed to achieve Quorum \(2 of 3 needed, [01] answered\)$/,
    );
    expect(asked.store.databases[0]!.size).toBeGreaterThan(0);
  });

  it("refuses unknown options and changes nothing", async () => {
    const cluster = await filled();
    const node = cluster.node(0);
    expect(await node.run("DC_ONE", "flushall", "now")).toEqual(failed("ERR syntax error"));
    expect(await node.run("DC_ONE", "dbsize")).toBe(KEYS.length);
  });
});
