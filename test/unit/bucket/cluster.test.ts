// The backup of a strict cluster, and the import of a restored prefix, in a simulated network.
import { describe, expect, it } from "vitest";
import { inspectBucket } from "../../../src/bucket/inspect.ts";
import { verifyBucket } from "../../../src/bucket/verify.ts";
import { beginningOf } from "../../../src/strict/machine/import-marker.ts";
import { groupOf } from "../cluster/membership/strict-ring.ts";
import { textOf } from "../store/harness.ts";
import { BackedUpCluster } from "./backed-up-cluster.ts";
import { contents, differences, loaderOf } from "./table/archived-node.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const lead = (cluster: BackedUpCluster, node) =>
  cluster.finish(groupOf(node).manage("lead", node.served.node.agreeing.links.self));
const othersOf = (cluster: BackedUpCluster, node) => cluster.nodes.filter((one) => one !== node);

/** Writes a key, and checks that the bucket gets it. */
async function expectBackedUp(cluster: BackedUpCluster, value: string, prefix = "a", at?) {
  await cluster.client(at).run("SET", "key", value);
  await cluster.ring.settle(1500);
  expect(await (await cluster.dataOf(prefix)).run("GET", "key")).toBe(value);
}

describe("the backup of a strict cluster", () => {
  it("continues through an election, a planned stop and a crash", async () => {
    const cluster = await BackedUpCluster.start();
    const { world } = cluster.ring;
    const first = await cluster.writer();
    await lead(cluster, othersOf(cluster, first)[0]);
    await expectBackedUp(cluster, "after the election");
    expect(await cluster.head()).toMatchObject({ term: 1 });
    const uploads = cluster.objects("a").size;
    await cluster.ring.settle(5000);
    expect(cluster.objects("a").size).toBe(uploads);

    await cluster.run("SET", "key", "before the stop");
    const stoppedAt = world.nowMs;
    await cluster.stop(first);
    const verdicts = new Set<string>();
    await cluster.until(() => {
      const { verdict, member } = cluster.backupOf(cluster.leader)!;
      verdicts.add(verdict);
      return verdict === "Healthy" && !member!.includes(first.host);
    });
    expect(verdicts).not.toContain("Degraded");
    expect(verdicts).toContain("Catching up");
    expect(world.nowMs - stoppedAt).toBeLessThan(3000);
    const { periods } = await cluster.finish(inspectBucket(cluster.bucket("a")));
    expect(await (await cluster.dataOf("a", periods[0]!.to)).run("GET", "key")).toBe(
      "before the stop",
    );

    await cluster.restart(first);
    await cluster.untilSummary(/^Healthy/);
    const second = await cluster.writer();
    second.crash("power");
    await cluster.untilSummary(/^Degraded: .*is waiting for/);
    for (const node of cluster.running) expect(cluster.backupOf(node)!.lagMs).toBeGreaterThan(2000);
    await cluster.untilHealthy();
    await expectBackedUp(cluster, "after the crash");
    expect(await cluster.run("INFO", "persistence")).toMatch(/bucket_gaps:[23]\r/);
  });

  it("resumes after a crash although the other members stall and hold elections", async () => {
    const cluster = await BackedUpCluster.start();
    const writer = await cluster.writer();
    const survivors = othersOf(cluster, writer);
    writer.crash("power");
    for (let round = 0; round < 5; round++) {
      const { process } = survivors[round % 2]!;
      await cluster.ring.settle(2800);
      process!.pause();
      await cluster.ring.settle(1200);
      process!.resume();
    }
    expect((await cluster.writer()).host).not.toBe(writer.host);
  });

  it("is not taken over by a member that has lost its quorum while it waited", async () => {
    const cluster = await BackedUpCluster.start();
    const writer = await cluster.writer();
    writer.crash("power");
    await cluster.untilSummary(/^Degraded: .*is waiting for/);
    cluster.ring.partition("block", cluster.leader);
    await cluster.ring.settle(13_000);
    expect((await cluster.writer()).host).toBe(writer.host);
  });

  it("moves away from a member without a leader, or without the bucket", async () => {
    const cluster = await BackedUpCluster.start();
    const first = await cluster.writer();
    cluster.ring.partition("block", first);
    await cluster.ring.settle(8000);
    expect(await cluster.writer()).toBe(first);
    await cluster.untilHealthy(othersOf(cluster, first));
    expect(cluster.backupOf(first)!.verdict).not.toBe("Healthy");
    cluster.ring.partition("unblock", first);
    await cluster.untilSummary(/^Healthy/);
    await expectBackedUp(cluster, "after the partition");

    const second = await cluster.writer();
    cluster.cutOff.add(second.host);
    expect(await cluster.run("SET", "key", "pending")).toBe("OK");
    await cluster.untilSummary(/^Degraded: .*has not uploaded the writes/);
    await cluster.untilSummary(/^Healthy/);
    expect(await cluster.writer()).not.toBe(second);
    cluster.cutOff.clear();
    await expectBackedUp(cluster, "after the outage");
  });

  it("runs while a member without the option leads, which reports it", async () => {
    const cluster = await BackedUpCluster.start(["", "", "a"]);
    const [plain, , archiving] = cluster.nodes;
    await lead(cluster, plain);
    await cluster.stop(archiving!);
    await cluster.restart(archiving!);
    await cluster.untilHealthy();
    await expectBackedUp(cluster, "value");
    expect(cluster.leader).toBe(plain);
    cluster.cutOff.add(archiving!.host);
    await cluster.untilSummary(/^Degraded: .*cannot reach its bucket/);
  });

  it("logs on every member how to undo a flush", async () => {
    const cluster = await BackedUpCluster.start();
    const client = cluster.client();
    await client.run("SET", "key", "just before");
    await client.all([["MULTI"], ["SET", "half", 1], ["FLUSHALL"], ["EXEC"]]);
    const lines = () => cluster.logged.filter((line) => line.includes("A flush has deleted"));
    await cluster.until(() => lines().length === 3);
    const before = await cluster.dataOf("a", Date.parse(/--at (\S+)/.exec(lines()[0]!)![1]!));
    expect(await before.run("MGET", "key", "half")).toEqual(["just before", null]);

    // The cluster is empty now, but not new. The replay of its log must not repeat the message.
    for (const { host } of cluster.nodes) cluster.cutOff.add(host);
    await cluster.restart(...cluster.nodes);
    await cluster.untilSummary(/^Degraded: .*cannot reach its bucket/);
    expect(await cluster.run("DBSIZE")).toBe(0);
    expect(lines()).toHaveLength(3);
  });

  it("continues after a recovery has lost entries, and says how to get them", async () => {
    const cluster = await BackedUpCluster.start();
    const writer = await cluster.writer();
    const { dataset } = (await cluster.head())!;
    const survivor = othersOf(cluster, writer)[0]!;
    await lead(cluster, writer);
    cluster.ring.partition("block", survivor);
    for (let i = 0; i < 20; i++) await cluster.client(writer).run("INCR", "lost");
    await cluster.ring.settle(3000);
    for (const node of othersOf(cluster, survivor)) node.die();
    const { slot } = (await cluster.head())!;
    groupOf(survivor).recover();
    await cluster.ring.settle(20_000);
    expect(await cluster.head()).toMatchObject({ slot });
    await cluster.untilHealthy();
    await expectBackedUp(cluster, "recovered");
    const { index } = survivor.served!.dispatcher.strict!.machine;
    expect(await cluster.head()).toMatchObject({ dataset, raftIndex: index });
    const [, at] = /--at (\S+) --to lost\.rdb/.exec(cluster.logged.join())!;
    expect(await (await cluster.dataOf("a", Date.parse(at!))).run("GET", "lost")).toBe("20");
  });
});

describe("a cluster that has lost its disks", () => {
  /**
   * Returns a cluster whose data is also in the restored prefix "b". With 15 keys, the import needs
   * a second batch (WINDOW_BYTES in pipeline.ts is 1 MiB).
   */
  async function filled(keys: number) {
    const cluster = await BackedUpCluster.start();
    await cluster
      .client()
      .all([
        ["FUNCTION", "LOAD", LIBRARY],
        ["FT.CREATE", "names", "SCHEMA", "name", "TAG"],
        ["ACL", "SETUSER", "ada", "on", ">secret", "+get", "~*"],
        ["CONFIG", "SET", "set-max-intset-entries", 7],
        ["HSET", "user", "name", "Ada"],
        ["XADD", "stream", "1-1", "a", "b"],
        ["XGROUP", "CREATE", "stream", "g", 0],
        ...Array.from({ length: keys }, (_, i) => ["SET", `key:${i}`, "".padEnd(90_000, `${i}`)]),
        ["SELECT", 2],
        ["RPUSH", "list", "a", "b"],
      ]);
    const data = await contents(cluster.client());
    await cluster.ring.settle(1500);
    await cluster.restore("a", "b");
    return { cluster, data };
  }

  const isOpen = (node) => node.served.dispatcher.state.loading === undefined;
  const keysAt = (node) => node.served?.dispatcher.strict.store?.databases[0].size ?? 0;

  it("waits beside its backup, and imports a restored prefix", async () => {
    const { cluster, data } = await filled(2);
    const one = othersOf(cluster, await cluster.writer())[0]!;
    one.empty();
    cluster.cutOff.add(one.host);
    await cluster.restart(one);
    await cluster.until(() => isOpen(one));
    expect(await cluster.client(one).run("HGET", "user", "name")).toBe("Ada");

    // toEqual() compares byte arrays slowly.
    const backup = () => [...cluster.objects("a")].map(([name, bytes]) => [name, textOf(bytes)]);
    const before = backup();
    for (const { host } of cluster.nodes) cluster.cutOff.add(host);
    await cluster.startEmpty("a", "a", "a");
    await cluster.untilSummary(/^Unavailable: .*does not start empty while it cannot reach/);
    cluster.cutOff.clear();
    await cluster.untilSummary(/^Unavailable: .*`ringlet bucket restore s3:\/\/bucket\/a --to /);
    for (const words of [["SET", "key", 1], ["DBSIZE"], ["FUNCTION", "LOAD", LIBRARY]]) {
      expect(await cluster.run(...words)).toMatchObject({
        error: expect.stringMatching(/^LOADING /),
      });
    }
    expect(await cluster.run("INFO", "persistence")).toContain("loading:1");
    expect(backup()).toEqual(before);

    // One member with the restored prefix is enough, even if another one leads.
    const last = othersOf(cluster, cluster.leader)[0]!;
    cluster.prefixes[cluster.nodes.indexOf(last)] = "b";
    await cluster.restart(last);
    await cluster.until(() => cluster.nodes.every(isOpen));
    expect(differences(await contents(cluster.client()), data)).toEqual([]);
    await cluster.untilHealthy([last]);
    await expectBackedUp(cluster, "continued", "b");
    expect(backup()).toEqual(before);
    const bucket = cluster.bucket("b");
    const report = await cluster.finish(inspectBucket(bucket));
    expect(report).toMatchObject({ isCurrent: true, damagedObjects: [] });
    expect(await cluster.finish(verifyBucket(bucket, report, loaderOf(bucket.runtime)))).toEqual(
      [],
    );

    await cluster.startEmpty("b", "b", "b");
    await cluster.untilSummary(/^Unavailable: .*`ringlet bucket restore s3:\/\/bucket\/b --to /);
  });

  it("also waits beside its backup if the members lose their disks in turn", async () => {
    const cluster = await BackedUpCluster.start();
    await expectBackedUp(cluster, "old");
    const [last, ...first] = cluster.nodes;
    for (const nodes of [first, [last!]]) {
      for (const node of nodes) node.empty();
      // A leader that has not stepped down yet would pass its log on.
      await cluster.ring.settle(1000);
      await cluster.restart(...nodes);
      await cluster.ring.settle(1500);
    }
    await cluster.untilSummary(/^Unavailable: .*`ringlet bucket restore s3:\/\/bucket\/a --to /);
    for (const node of cluster.nodes) {
      expect(await cluster.client(node).run("GET", "key")).toMatchObject({
        error: expect.stringMatching(/^LOADING /),
      });
    }
    expect(await (await cluster.dataOf("a")).run("GET", "key")).toBe("old");
  });

  it("admits no client until an import has survived crashes of all members", async () => {
    const { cluster, data } = await filled(15);
    await cluster.startEmpty("b", "b", "b");
    await cluster.until(() => cluster.nodes.every((node) => keysAt(node) > 0));
    expect(keysAt(cluster.leader)).toBeLessThan(15);
    expect(cluster.nodes.some(isOpen)).toBe(false);
    cluster.prefixes = ["empty", "empty", "empty"];
    await cluster.restart(...cluster.nodes);
    await cluster.untilSummary(/^Unavailable: .*is another prefix/);

    // The next crash follows the adoption of the prefix, while the marker is still there.
    cluster.prefixes = ["b", "b", "b"];
    const records = cluster.objects("b").size;
    await cluster.restart(...cluster.nodes);
    await cluster.until(() => cluster.objects("b").size > records);
    await cluster.restart(...cluster.nodes);
    await cluster.untilSummary(/^Healthy/);
    expect(cluster.logged.filter((line) => line.includes("import is complete"))).toHaveLength(1);
    expect(differences(await contents(cluster.client()), data)).toEqual([]);
    expect(differences(await contents(await cluster.dataOf("b")), data)).toEqual([]);
  });

  it("shows no part of an import at a member without a bucket", async () => {
    const { cluster, data } = await filled(15);
    await cluster.startEmpty("b", "b", "");
    const plain = cluster.nodes[2]!;
    const [blocked, early] = [cluster.client(plain), cluster.client(plain)];
    blocked.stream.send(["SELECT", "2"], ["BLPOP", "list", "0"]);
    await cluster.until(() => keysAt(plain) > 0);
    expect(await early.run("DBSIZE")).toEqual({ error: expect.stringMatching(/^LOADING /) });
    expect(blocked.stream.take()).toMatch(/^\+OK\r\n-/);

    // This read is admitted before the member has replayed the marker.
    cluster.prefixes = ["", "", ""];
    await cluster.restart(...cluster.nodes);
    expect(await cluster.client(plain).run("DBSIZE")).toHaveProperty("error");
    await cluster.untilSummary(/^Unavailable: .*has not finished importing/);

    cluster.prefixes = ["b", "b", ""];
    await cluster.restart(...cluster.nodes);
    await cluster.untilSummary(/^Healthy/);
    expect(differences(await contents(cluster.client(plain)), data)).toEqual([]);
  });

  it("does not let a member without a bucket start it empty", async () => {
    const { cluster, data } = await filled(2);
    const plain = cluster.nodes[2]!;
    const write = () => cluster.client(plain).run("SET", "early", 1);
    const refusal = (text: RegExp) => ({ error: expect.stringMatching(text) });

    // This write is admitted before the member has met any other.
    await cluster.startEmpty("a", "a", "");
    expect(await write()).toHaveProperty("error");
    await cluster.untilSummary(/^Unavailable: .*`ringlet bucket restore /);
    expect(await write()).toEqual(refusal(/^LOADING .*`ringlet bucket restore /));

    // This one is admitted while the others already have a leader.
    await cluster.restart(plain);
    expect(await write()).toHaveProperty("error");

    const others = othersOf(cluster, plain);
    for (const node of others) await cluster.stop(node);
    await cluster.ring.settle(5000);
    expect(await write()).toEqual(refusal(/^LOADING .*no member with a bucket is reachable/));

    cluster.prefixes = ["b", "b", ""];
    for (const { host } of others) cluster.cutOff.add(host);
    await cluster.restart(...others);
    await cluster.untilSummary(/^Unavailable: .*cannot reach its bucket/);
    expect(await write()).toEqual(refusal(/^LOADING /));
    cluster.cutOff.clear();
    await cluster.untilSummary(/^Healthy/);
    expect(differences(await contents(cluster.client(plain)), data)).toEqual([]);

    await cluster.startEmpty("empty", "empty", "");
    await cluster.untilSummary(/^Healthy/);
    expect(await write()).toBe("OK");
  });

  it("reports a refused import without quoting the data", async () => {
    const cluster = await BackedUpCluster.start();
    await cluster.run("SET", "session:private", "private".repeat(160_000));
    await cluster.ring.settle(1500);
    await cluster.restore("a", "b");
    await cluster.startEmpty("b", "b", "b");
    for (const { served } of cluster.nodes) served!.node.settings.set("maxBulkBytes", 2 ** 20);
    await cluster.untilSummary(/^Unavailable: .*1120000 bytes.*higher --proto-max-bulk-len/);
    expect(cluster.logged.join()).toContain("could not be imported");
    expect(cluster.logged.join() + cluster.health(cluster.leader).summary).not.toContain("private");
  });

  it("ignores an importer that wakes after its successor has admitted clients", async () => {
    const { cluster } = await filled(15);
    await cluster.startEmpty("b", "b", "b");
    await cluster.until(() => cluster.nodes.some((node) => keysAt(node) > 0));
    const frozen = cluster.leader;
    frozen.pause();
    await cluster.until(() => cluster.running.every(isOpen));
    expect(await cluster.run("DBSIZE")).toBe(17);
    await cluster.run("FLUSHDB");
    frozen.resume();
    await cluster.untilSummary(/^Healthy/);
    await cluster.ring.settle(2000);
    expect(await cluster.client(frozen).run("DBSIZE")).toBe(0);
    const { dataset } = (await cluster.head("b"))!;
    expect(beginningOf(frozen.served!.dispatcher.strict!.store!, dataset)).toBe("used");
  });
});
