// The backup of strict clusters, with real processes and a directory as the bucket. Runs alone.
import { readdirSync, rmSync } from "node:fs";
import type { Redis } from "ioredis";
import { describe, it } from "vitest";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { readHead } from "../../../src/bucket/head.ts";
import { openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { nodeRuntime as runtime } from "../../../src/runtime/node/node-runtime.ts";
import { markerCode } from "../../../src/strict/machine/import-marker.ts";
import { breadth } from "../../breadth.ts";
import { Fleet } from "../autopilot/fleet.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { built, healthOf, Site, statsOf, TEXT } from "./nodes.ts";

const ACCOUNTS = Array.from({ length: 10 }, (_, i) => `account:${i}`);
const TOTAL = 100 * ACCOUNTS.length;
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
/** Matches the printed command. The URLs are quoted, because they contain a space. */
const RESTORE = /`ringlet bucket restore '(.*?)' --to '(.*?)'`/;

const sum = (balances: unknown) =>
  (balances as string[]).reduce((all, one) => all + Number(one), 0);
const fieldOf = async (redis: Redis, name: string) =>
  new RegExp(`^bucket_${name}:(.*)\r$`, "m").exec(await redis.info("persistence"))?.[1];

async function restore(from: string, to: string, ...flags: string[]): Promise<string> {
  const { code, stderr } = await runRinglet(["bucket", "restore", from, "--to", to, ...flags]);
  if (code !== 0) throw new Error(stderr);
  return to;
}

describe.concurrent("a strict cluster", () => {
  it("is backed up through a crash, and is restored after losing all disks", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const startAll = (bucket: string, count = peers.length) =>
      peers
        .slice(0, count)
        .map((peer, i, all) =>
          site.serve([
            ...["--strict", "all", "--peers", all.join(), "--dyn-listen", peer],
            ...["--data", site.path(`data/${i}`), "--bucket", bucket],
          ]),
        );
    const killAll = (members: ReturnType<typeof startAll>) =>
      Promise.all(members.map(({ process, ended }) => process.kill("SIGKILL") && ended));
    const untilHealthy = (redis: Redis) =>
      until(
        async () => (await fieldOf(redis, "health")) === "Healthy",
        () => `the backup is not healthy:\n${members.map(({ stderr }) => stderr).join("\n")}`,
      );

    const members = startAll(site.url);
    const clients = await Promise.all(members.map((member) => member.client()));
    await untilHealthy(clients[0]!);
    const writer = peers.indexOf((await fieldOf(clients[0]!, "member"))!);
    const other = (writer + 1) % 3;
    const redis = clients[other]!;
    await redis.mset(ACCOUNTS.flatMap((account) => [account, 100]));
    await redis.set("session", "value", "EX", 3600);
    await redis.call("FUNCTION", "LOAD", LIBRARY);
    await redis.call("FT.CREATE", "names", "SCHEMA", "name", "TAG");
    await redis.hset("user", "name", "Ada");
    await redis.call("BF.ADD", "seen", "before");
    await redis.call("ACL", "SETUSER", "ada", "on");
    await redis.config("SET", "set-max-intset-entries", 7);
    let transfers = 0;
    const transfer = () =>
      redis
        .multi()
        .decrby(ACCOUNTS[transfers % 10]!, 7)
        .incrby(ACCOUNTS[(transfers++ * 3 + 1) % 10]!, 7)
        .exec()
        .catch(() => {});
    const timer = setInterval(transfer, breadth(200, 50));
    context.onTestFinished(() => clearInterval(timer));
    const records = () => readdirSync(site.path("my bucket/log"));
    const atFirst = records().length;
    await until(() => records().length > atFirst + 1);

    await killAll([members[writer]!]);
    await until(async () => (await fieldOf(redis, "state")) === "waiting");
    const node = `127.0.0.1:${await members[other]!.port()}`;
    // A stall of either survivor causes an election, during which the verdict is "Unavailable".
    await expect
      .poll(async () =>
        (await runInProcess(["status", "--node", node])).stdout.replace(/\s+/g, " "),
      )
      .toMatch(/^Degraded: .*is waiting for .*State waiting on \S+, lag [\d.]+ s/);
    if (breadth(false, true)) {
      const { stdout } = await runRinglet(["bucket", "status", site.url]);
      const at = stdout.match(/(?<=^Restorable +\S+ to )\S+/gm)!.at(-1)!;
      const bucket = await restore(site.url, site.urlOf("in gap"), "--at", at);
      const inGap = await site.node({ bucket });
      expect(sum(await inGap.execute(["MGET", ...ACCOUNTS], TEXT))).toBe(TOTAL);
    }
    await untilHealthy(redis);
    clearInterval(timer);
    await redis.call("BF.ADD", "seen", "after");
    await redis.incr("last");
    const balances = await redis.mget(ACCOUNTS);
    for (const { process } of members) process.kill("SIGTERM");
    await Promise.all(members.map(({ ended }) => ended));

    rmSync(site.path("data"), { recursive: true });
    const before = records();
    // test/unit/bucket/cluster.test.ts takes the following steps with three members.
    const count = breadth(1, 3);
    const empty = startAll(site.url, count);
    const [, from, to] = await empty[0]!.find(RESTORE);
    const refused = await runRinglet(["cli", "-p", `${await empty[0]!.port()}`, "set", "key", "1"]);
    expect(refused.stdout + refused.stderr).toMatch(/LOADING the cluster serves no clients/);
    await killAll(empty);
    expect(records()).toEqual(before);

    const restored = await startAll(await restore(from!, to!), count)
      .at(-1)!
      .client();
    expect(await restored.mget(ACCOUNTS)).toEqual(balances);
    expect([sum(balances), await restored.get("last")]).toEqual([TOTAL, "1"]);
    expect(await restored.ttl("session")).toBeGreaterThan(3000);
    expect(await restored.call("BF.MEXISTS", "seen", "before", "after", "never")).toEqual([
      1, 1, 0,
    ]);
    expect(await restored.call("FUNCTION", "LIST")).toHaveLength(1);
    expect(await restored.call("FCALL", "one", 0)).toBe(1);
    const found = await restored.call("FT.SEARCH", "names", "@name:{Ada}", "NOCONTENT");
    expect(JSON.stringify(found)).toContain('"user"');
    expect(await restored.call("ACL", "USERS")).toContain("ada");
    expect(await restored.config("GET", "set-max-intset-entries")).toContain("7");
    await untilHealthy(restored);
  });

  it("under discover gets its backup in a deployment, and never starts empty", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const [peerPort, port] = await freePorts(2);
    const replicas = breadth(1, 3);
    const fleet = new Fleet(peerPort, { strict: "all", replicas });
    fleet.pauseMs = breadth(200, fleet.pauseMs);
    context.onTestFinished(() => fleet.close());
    await fleet.scaleTo(replicas);
    await fleet.fill(1000);
    const old = [...fleet.running];
    const bucket = site.url;
    const standby = await fleet.start({ bucket, statsListen: `127.0.0.1:${port}` });
    const health = async () => (await fleet.statusOf(fleet.running.at(-1)!)).health;
    expect((await health()).summary).toMatch(/^Degraded: .*is not being backed up/);
    expect(await statsOf({ port }, "/metrics")).toMatch(/^ringlet_bucket_healthy 0$/m);
    await Promise.all(old.map(() => fleet.start({ bucket })));
    await Promise.all(old.map((writer) => fleet.stop(writer)));
    await until(async () => (await health()).backup?.verdict === "Healthy");
    await until(async () =>
      /^ringlet_bucket_healthy 1$/m.test(await statsOf({ port }, "/metrics")),
    );

    const { member } = (await health()).backup!;
    const writer = fleet.running.find(({ host }) => member!.startsWith(`${host}:`))!;
    await fleet.stop(writer);
    await until(async () => {
      const { backup } = await health();
      return backup?.member !== member && backup?.verdict === "Healthy";
    });
    // A successor that had to wait for a crashed writer would have said so.
    expect([standby, ...fleet.running].map(({ log }) => log).join()).not.toContain("backup waits");
    expect(fleet.errors).toEqual([]);

    await Promise.all(fleet.running.map((one) => fleet.stop(one, "SIGKILL")));
    fleet.start({ bucket, bootstrap: true }).catch(() => {});
    const [lost] = fleet.running;
    await until(() => RESTORE.test(lost!.log));
    expect(await fleet.statusOf(lost!)).toMatchObject({ role: "waiting", isReady: false });
    const [, from, to] = RESTORE.exec(lost!.log)!;
    await fleet.start({ bucket: await restore(from!, to!), bootstrap: true });
    expect(await fleet.run("EXISTS", "key:0", "key:999", "total")).toBe(3);
    await until(async () => (await health()).backup?.verdict === "Healthy");
  });

  it("of one node is backed up and restored too", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const options = { strict: "all", data: site.path("data") };
    const first = await site.node(options);
    await first.set("key", "value");
    await first.close();
    rmSync(options.data, { recursive: true });
    const empty = await site.node(options);
    await expect(empty.ready()).rejects.toMatchObject({ code: "BUCKET_DATASET" });
    await empty.close();
    const node = await site.node({
      ...options,
      bucket: await restore(site.url, site.urlOf("new")),
    });
    await node.ready();
    expect(await node.get("key", TEXT)).toBe("value");
    await until(async () => /^Healthy/.test(await healthOf(node)));
  });

  it("imports a long stream in pieces, with its groups and counters", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const first = await site.node({});
    const fill = "for i = 1, 2500 do redis.call('XADD', KEYS[1], i .. '-1', 'f' .. i % 3, i) end";
    await first.execute(["EVAL", fill, 1, "s"]);
    for (const command of [
      "XGROUP CREATE s g 0",
      "XREADGROUP GROUP g c COUNT 300 STREAMS s >",
      "XACK s g 2-1 250-1",
      "XDEL s 1-1 200-1 2500-1",
      "EXPIRE s 3600",
    ])
      await first.execute(command.split(" "));
    const stateOf = (node) =>
      Promise.all(["DUMP", "PEXPIRETIME"].map((name) => node.execute([name, "s"])));
    const before = await stateOf(first);
    await first.close();
    const bucket = await restore(site.url, site.urlOf("new"));
    const node = await site.node({ strict: "all", data: site.path("data"), bucket });
    await node.ready();
    expect(await stateOf(node)).toEqual(before);
    expect(await node.execute(["INFO", "commandstats"], TEXT)).toContain("cmdstat_xadd");
    const read = "XREADGROUP GROUP g c COUNT 1 STREAMS s >".split(" ");
    await node.execute(read);
    expect(await node.execute(["XPENDING", "s", "g"], TEXT)).toContain("301-1");
  });

  it("without the bucket option refuses clients beside an unfinished import", async (context) => {
    const { expect } = context;
    const site = new Site(context);
    const options = { strict: "all", data: site.path("data") };
    const first = await site.node(options);
    await first.set("key", "value");
    await until(async () => /^Healthy/.test(await healthOf(first)));
    const opened = await openBucket({ url: site.url, environment: {} });
    const { dataset } = (await readHead(new Bucket({ ...opened, runtime })))!;
    const marker = markerCode(dataset, { source: "a restore", isComplete: false });
    await first.execute(["FUNCTION", "LOAD", marker]);
    await first.close();
    const plain = await site.node({ ...options, bucket: undefined });
    await until(async () => /^Unavailable/.test(await healthOf(plain)));
    await expect(plain.get("key")).rejects.toThrow(/LOADING .*has not finished importing/);
  });

  it("needs all databases strict, also under discover", async (context) => {
    const { url: bucket } = new Site(context);
    const secret = "a secret of the test cluster";
    const dynListen = "127.0.0.1:0";
    const options = {
      discover: "127.0.0.1:1",
      bootstrap: false,
      secret,
      dynListen,
      bucket,
    } as const;
    await context
      .expect(built.joinCluster({ ...options, strict: "1" }))
      .rejects.toThrow(/^bucket: a ring cannot/);
    await context
      .expect(built.joinCluster({ ...options, strict: "all", bucketSync: "always" }))
      .rejects.toThrow(/^bucketSync: .*backup of a cluster/);
  });
});
