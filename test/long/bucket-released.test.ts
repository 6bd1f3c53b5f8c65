// Buckets that earlier releases have written, and a rollback of buckets to the previous release.
import { existsSync, readdirSync } from "node:fs";
import { expect, it, type TestContext } from "vitest";
import { FREE, healthOf, KEY, SECRET, Site, TEXT } from "../system/bucket/nodes.ts";
import { runRinglet } from "../system/helpers/harness.ts";
import { runInProcess } from "../system/helpers/run-in-process.ts";
import { until } from "../system/helpers/until.ts";
import { hasFilters, PREVIOUS, RELEASES, releasedMain } from "./package/released.ts";
import { RECORDED_AT, recordingFlag, storeAs } from "./package/stored-fixtures.ts";

const HOUR_MS = 3_600_000;
const ROLES = ["home", "backup"] as const;
const LIBRARY = "#!lua name=library\nredis.register_function('answer', function() return 42 end)";
/** Each row has a write, a read, and the read's reply. */
const CONTENTS = [
  [["SET", "string", "a", "EXAT", "4000000000"], ["EXPIRETIME", "string"], 4_000_000_000],
  [["HSET", "hash", "field", "b"], ["HGET", "hash", "field"], "b"],
  [["SADD", "set", "c"], ["SMEMBERS", "set"], ["c"]],
  [
    ["ZADD", "sorted", "2", "d", "1", "e"],
    ["ZRANGE", "sorted", "0", "-1"],
    ["e", "d"],
  ],
  [["XADD", "stream", "1-1", "f", "g"], ["XRANGE", "stream", "-", "+"], [["1-1", ["f", "g"]]]],
  [["JSON.SET", "json", "$", '{"h":1}'], ["JSON.GET", "json"], '{"h":1}'],
  [["FUNCTION", "LOAD", LIBRARY], ["FCALL", "answer", "0"], 42],
  [
    ["ACL", "SETUSER", "reader", "on", ">password"],
    ["ACL", "USERS"],
    ["default", "reader"],
  ],
] as const;

/**
 * A Node.js flag that causes a snapshot after each write. No setting reaches `BucketParts.sizes` in
 * a built package, so the options inherit the property.
 */
const FREQUENT_SNAPSHOTS = `--import=data:text/javascript,${encodeURIComponent(`
  const value = { snapshotLogBytes: 1.5e6, minRecordBytes: 1e6 };
  Object.defineProperty(Object.prototype, "sizes", { value, writable: true });
`)}`;

async function expectContents(call: (command: string[]) => Promise<unknown>, pushes: number) {
  for (const [, read, reply] of CONTENTS) expect(await call([...read])).toEqual(reply);
  const list = Array.from({ length: pushes }, (_, at) => String(at));
  expect(await call(["LRANGE", "list", "0", "-1"])).toEqual(list);
}

/** Returns the operations on an encrypted home, or on the backup of a standalone node. */
function bucketOf(context: TestContext, role: (typeof ROLES)[number]) {
  const site = new Site(context);
  const data = role === "backup" ? site.path("data") : undefined;
  const bucketKey = role === "home" ? KEY : undefined;
  const key = bucketKey === undefined ? {} : { bucketKey };
  const env = bucketKey === undefined ? {} : { RINGLET_BUCKET_KEY: bucketKey };
  const folder = site.path("my bucket/manifests");
  const manifests = () =>
    (existsSync(folder) ? readdirSync(folder) : []).filter((name) => /^\d+$/.test(name)).sort();
  /** The times at which the list had 1, 2, … items. */
  const times: number[] = [];
  /** Without `main`, this function and its callers run the current build. */
  const run = (args: string[], main?: string) =>
    main === undefined ? runInProcess(args, { env }) : runRinglet(args, { main, env });

  async function serve(main?: string, { behindMs = 0, takesSnapshots = true } = {}) {
    const flags = data === undefined ? ["--bucket-sync", "always"] : ["--data", data];
    const nodeFlags = [recordingFlag(behindMs), ...(takesSnapshots ? [FREQUENT_SNAPSHOTS] : [])];
    const node = site.serve(flags, { main, env, nodeFlags });
    const client = await node.client();
    const call = ([name, ...args]: readonly string[]) => client.call(name, ...args);
    if (data !== undefined) await node.find(/The backup is up to date/);
    const push = async () => {
      const newest = manifests().at(-1);
      await client.rpush("list", times.length);
      await until(async () => /bucket_pending_bytes:0\r/.test(await client.info("persistence")));
      await until(async () => {
        await client.incr("filler");
        return !takesSnapshots || manifests().at(-1) !== newest;
      });
      times.push(Date.now() - behindMs);
      await until(() => Date.now() - behindMs > times.at(-1)!);
    };
    const stop = async () => {
      await client.shutdown().catch(() => {});
      expect((await node.ended).code, node.stderr).toBe(0);
    };
    return { call, push, stop };
  }

  /** Writes CONTENTS and three items. The snapshots must lie in one interval of the thinning. */
  async function create(main: string, behindMs: number) {
    const first = await serve(main, { behindMs });
    for (const [write] of CONTENTS) await first.call(write);
    for (let count = 0; count < 3; count++) await first.push();
    await first.stop();
  }

  /** Restores the state in which the list had `pushes` items, and returns a node that serves it. */
  async function expectRestored(pushes: number, main?: string) {
    const bucket = site.urlOf(`restored-${pushes}`);
    const at = pushes < times.length ? ["--at", new Date(times[pushes - 1]).toISOString()] : [];
    const { code, stderr } = await run(
      ["bucket", "restore", site.url, "--to", bucket, ...at],
      main,
    );
    expect(code, stderr).toBe(0);
    const node = await site.node({ bucket, ...key });
    await expectContents((command) => node.execute(command, TEXT), pushes);
    return node;
  }

  /** Opens the bucket in this process, and appends an item. */
  async function expectOpens() {
    const node = await site.node({ data, ...key });
    await expectContents((command) => node.execute(command, TEXT), times.length);
    await until(async () => /^Healthy/.test(await healthOf(node)));
    await node.execute(["RPUSH", "list", times.length]);
    await node.close();
    times.push(Date.now());
  }

  async function expectVerified(main?: string) {
    const { stdout, stderr } = await run(["bucket", "status", site.url, "--verify"], main);
    expect(stdout, stderr).toMatch(/^Verified/);
  }
  return { site, times, manifests, serve, create, expectRestored, expectOpens, expectVerified };
}

/** Release 0.5.0 is the first with buckets. */
const STORED = RELEASES.slice(RELEASES.indexOf("fb668d00")).flatMap((release) =>
  ROLES.map((role) => ({ release, role })),
);

it.for(STORED)(
  "a stored $role of $release can be restored to a time, opens whole, and accepts writes",
  async ({ release, role }, context) => {
    const bucket = bucketOf(context, role);
    const times = await storeAs(release, `bucket-${role}`, bucket.site.folder, async () => {
      const main = releasedMain(context, release);
      const behindMs = Date.now() - RECORDED_AT;
      await bucket.create(main, behindMs);
      // These writes are only in the log.
      const second = await bucket.serve(main, { behindMs, takesSnapshots: false });
      if (hasFilters(release)) await second.call(["BF.ADD", "filter", "a"]);
      await second.push();
      await second.stop();
      return bucket.times.splice(0);
    });
    bucket.times.push(...times);

    await bucket.expectRestored(2);
    await bucket.expectRestored(4);
    await bucket.expectOpens();
    const latest = await bucket.expectRestored(5);
    expect(await latest.execute(["BF.CARD", "filter"])).toBe(hasFilters(release) ? 1 : 0);
    await bucket.expectVerified();
  },
);

it.concurrent.for(ROLES)(
  "a %s of the previous release opens whole, and can be rolled back",
  async (role, context) => {
    const released = releasedMain(context, PREVIOUS.release);
    const bucket = bucketOf(context, role);
    await bucket.create(released, 3 * HOUR_MS + (Date.now() % HOUR_MS));
    const redundant = bucket.manifests().slice(1, -1);
    expect(redundant).not.toEqual([]);

    const upgraded = await bucket.serve();
    await expectContents(upgraded.call, 3);
    await upgraded.push();
    await until(() => !bucket.manifests().some((name) => redundant.includes(name)));
    await upgraded.stop();
    await bucket.expectRestored(role === "backup" ? 4 : 2, released);

    const rolledBack = await bucket.serve(released);
    await expectContents(rolledBack.call, 4);
    await rolledBack.push();
    await rolledBack.stop();

    await bucket.expectOpens();
    await bucket.expectVerified(released);
  },
);

it("an owner of the previous release uploads before its replies once a standby has the default", async (context) => {
  const site = new Site(context);
  const run = {
    main: releasedMain(context, PREVIOUS.release),
    env: { RINGLET_CLUSTER_SECRET: SECRET },
  };
  const owner = site.serve(["--dyn-listen", FREE, "--bucket-sync", "everysec"], run);
  const client = await owner.client();
  const standby = await site.instance();
  await standby.ready();
  for (let count = 1; count <= 5; count++) {
    expect(await client.incr("count")).toBe(count);
    expect(await client.info("persistence")).toMatch(
      /bucket_sync:always\r.*bucket_pending_bytes:0\r/s,
    );
  }
  owner.process.kill("SIGTERM");
  await owner.ended;
  expect(await standby.get("count", TEXT)).toBe("5");
});
