// Buckets that earlier releases have written, through an upgrade, a rollback and another upgrade.
import { existsSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { healthOf, KEY, Site, TEXT } from "../system/bucket/nodes.ts";
import { runRinglet } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { PREVIOUS, type Release, releasedMain } from "./package/released.ts";

const HOUR_MS = 3_600_000;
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
 * Returns a Node.js flag that sets the clock back, and causes a snapshot after each write. No
 * setting reaches `BucketParts.sizes` in a built package, so the options inherit the property.
 */
const preload = (behindMs: number) =>
  `--import=data:text/javascript,${encodeURIComponent(`
    const { now } = Date;
    Date.now = () => now() - ${behindMs};
    const value = { snapshotLogBytes: 1.5e6, minRecordBytes: 1e6 };
    Object.defineProperty(Object.prototype, "sizes", { value, writable: true });
  `)}`;

async function expectContents(call: (command: string[]) => Promise<unknown>, pushes: number) {
  for (const [, read, reply] of CONTENTS) expect(await call([...read])).toEqual(reply);
  const list = Array.from({ length: pushes }, (_, at) => String(at));
  expect(await call(["LRANGE", "list", "0", "-1"])).toEqual(list);
}

const CASES = breadth<Release[]>(
  [PREVIOUS.release],
  [PREVIOUS.release, "31ed7bd0", "9d506c69", "fb668d00"],
).flatMap((release) => ["home", "backup"].map((role) => ({ release, role })));

it.concurrent.for(CASES)(
  "a $role of $release opens whole, and can be rolled back",
  async ({ release, role }, context) => {
    const released = releasedMain(context, release);
    const site = new Site(context);
    const data = role === "backup" ? site.path("data") : undefined;
    const bucketKey = role === "home" ? KEY : undefined;
    const env = bucketKey === undefined ? {} : { RINGLET_BUCKET_KEY: bucketKey };
    const folder = site.path("my bucket/manifests");
    const manifests = () =>
      (existsSync(folder) ? readdirSync(folder) : []).filter((name) => /^\d+$/.test(name)).sort();
    /** The times at which the list had 1, 2, … items. */
    const times: number[] = [];

    /** Without `main`, these functions run the current build. */
    async function serve(main?: string, behindMs = 0) {
      const flags = data === undefined ? ["--bucket-sync", "always"] : ["--data", data];
      const node = site.serve(flags, { main, env, nodeFlags: [preload(behindMs)] });
      const client = await node.client();
      const call = ([name, ...args]: readonly string[]) => client.call(name, ...args);
      if (data !== undefined) await node.find(/The backup is up to date/);
      const push = async () => {
        const newest = manifests().at(-1);
        await client.rpush("list", times.length);
        await until(async () => /bucket_pending_bytes:0\r/.test(await client.info("persistence")));
        await until(async () => {
          await client.incr("filler");
          return manifests().at(-1) !== newest;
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
    async function expectRestored(pushes: number, main?: string) {
      const bucket = site.urlOf(`restored-${pushes}`);
      const at = pushes < times.length ? ["--at", new Date(times[pushes - 1]).toISOString()] : [];
      const args = ["bucket", "restore", site.url, "--to", bucket, ...at];
      const { code, stderr } = await runRinglet(args, { main, env });
      expect(code, stderr).toBe(0);
      const node = await site.node({ bucket, bucketKey });
      await expectContents((command) => node.execute(command, TEXT), pushes);
    }

    // The first snapshots are hours old, and lie in one interval of the thinning.
    const first = await serve(released, 3 * HOUR_MS + (Date.now() % HOUR_MS));
    for (const [write] of CONTENTS) await first.call(write);
    for (let count = 0; count < 3; count++) await first.push();
    await first.stop();
    // A node with a backup loads its directory, so only a restore reads the bucket.
    if (role === "backup") await expectRestored(3);
    const redundant = manifests().slice(1, -1);
    expect(redundant).not.toEqual([]);

    const upgraded = await serve();
    await expectContents(upgraded.call, 3);
    await upgraded.push();
    await until(() => !manifests().some((name) => redundant.includes(name)));
    await upgraded.stop();
    await expectRestored(role === "backup" ? 4 : 2, released);

    const rolledBack = await serve(released);
    await expectContents(rolledBack.call, 4);
    await rolledBack.push();
    await rolledBack.stop();

    const again = await site.node({ data, bucketKey });
    await expectContents((command) => again.execute(command, TEXT), 5);
    await until(async () => /^Healthy/.test(await healthOf(again)));
    await again.close();
    const verify = ["bucket", "status", site.url, "--verify"];
    expect((await runRinglet(verify, { main: released, env })).stdout).toMatch(/^Verified/);
  },
);
