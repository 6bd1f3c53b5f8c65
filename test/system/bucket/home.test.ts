// A standalone node whose home is a directory. Nothing here waits for a lease to expire.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { readObjectOptions } from "../../../src/runtime/workers/object-options.ts";
import { runRinglet } from "../helpers/harness.ts";
import { built, FREE, healthOf, KEY, Site, TEXT } from "./nodes.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

it("continues with all data after close(), and never reveals its key", async (context) => {
  const site = new Site(context);
  const lines: string[] = [];
  const first = await site.node({ bucketKey: KEY, bucketSync: "everysec" }, lines);
  expect(lines).toEqual([
    expect.stringContaining(`${site.url} is the home of the data`),
    expect.stringContaining("default of 7 days"),
    expect.stringContaining("Created a new home"),
  ]);
  await first.set("greeting", "plain text");
  await first.execute(["FUNCTION", "LOAD", LIBRARY]);
  await first.execute(["ACL", "SETUSER", "ada", "on"]);
  await first.execute(["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
  await first.execute(["FT.CREATE", "names", "SCHEMA", "name", "TAG"]);
  await expect(first.execute(["CONFIG", "SET", "bucket", "s3://other"])).rejects.toThrow(
    "when the node starts",
  );
  expect(await first.execute(["WAITAOF", 1, 0, 0])).toEqual([1, 0]);
  const info = await first.execute(["INFO", "everything"], TEXT);
  expect(info).toMatch(/bucket_role:home\r.*bucket_state:current\r.*bucket_pending_bytes:0\r/s);
  const config = [...(await first.execute<Map<string, string>>(["CONFIG", "GET", "*"], TEXT))];
  expect(config).toContainEqual(["bucket", site.url]);
  expect(JSON.stringify([info, config, lines])).not.toContain(KEY);
  expect(await healthOf(first)).toMatch(/^Healthy/);
  expect(() => first.group).toThrow(expect.objectContaining({ code: "BUCKET_NO_GROUPS" }));
  await first.set("last", "write");
  await first.close();
  await expect(first.get("last")).rejects.toMatchObject({ code: "CLOSED" });

  await expect(site.node()).rejects.toMatchObject({ code: "BUCKET_KEY" });
  const second = await site.node({ bucketKey: KEY });
  expect(await second.execute(["MGET", "greeting", "last"], TEXT)).toEqual(["plain text", "write"]);
  expect(await second.execute(["FCALL", "one", 0])).toBe(1);
  expect(await second.execute(["ACL", "USERS"], TEXT)).toEqual(["ada", "default"]);
  expect(await second.execute(["FT._LIST"], TEXT)).toEqual(["names"]);
  expect(await second.execute(["INFO", "memory"], TEXT)).toContain("policy:allkeys-lru");
});

it.for<[string, object, string]>([
  ["a home", {}, "always"],
  ["a strict home", { strict: "all" }, "always"],
  ["a backup", { data: "data" }, "everysec"],
])("reports the default mode of %s, and follows it", async ([, options, mode], context) => {
  const site = new Site(context);
  const node = await site.node({
    ...options,
    ...("data" in options && { data: site.path("data") }),
  });
  await expect.poll(() => healthOf(node)).toMatch(/^Healthy/);
  const config = await node.execute<Map<string, string>>(["CONFIG", "GET", "bucket-sync"], TEXT);
  expect(config.get("bucket-sync")).toBe(mode);
  expect(await node.execute(["INFO", "persistence"], TEXT)).toContain(`bucket_sync:${mode}\r`);
  const reconnect = site.cutOff();
  const written = node.set("key", "value");
  if (mode === "everysec") await written;
  else expect(await Promise.race([written, sleep(100, "held")])).toBe("held");
  reconnect();
  await written;
});

it("waits for a live writer, names it, and can be cancelled", async (context) => {
  const site = new Site(context);
  const production = await site.node();
  const [lines, cancel] = [[] as string[], new AbortController()];
  const laptop = site.node({ signal: cancel.signal }, lines);
  await expect.poll(() => lines.join()).toMatch(`(pid ${process.pid}). This node waits`);
  cancel.abort(new Error("cancelled"));
  await expect(laptop).rejects.toThrow("cancelled");
  await production.set("key", "value");

  const successor = site.node();
  await production.close();
  expect(await (await successor).get("key", TEXT)).toBe("value");
});

it("is stopped by SHUTDOWN without losing a write", async (context) => {
  const site = new Site(context);
  const server = site.serve(["--bucket-sync", "everysec"]);
  const client = await server.client();
  await client.set("key", "value");
  await client.shutdown("SAVE").catch(() => {});
  expect((await server.ended).code).toBe(0);
  expect(await (await site.node()).get("key", TEXT)).toBe("value");
});

it("reports its role without a logger", async (context) => {
  const printed = vi.spyOn(console, "error").mockImplementation(() => {});
  await new Site(context).node({ log: undefined });
  expect(printed.mock.calls).toEqual([
    [expect.stringMatching(/^Ringlet: .* is the home/)],
    [expect.stringMatching(/^Ringlet: .* default of 7 days/)],
    [expect.stringMatching(/^Ringlet: Created a new home/)],
  ]);
});

it("releases the bucket if the start fails, and leaves foreign files alone", async (context) => {
  const site = new Site(context);
  const { address } = await site.node({ bucket: "", listen: FREE });
  await expect(site.node({ listen: address })).rejects.toMatchObject({ code: "LISTEN_IN_USE" });
  const lines: string[] = [];
  await site.node({}, lines);
  expect(lines.join()).not.toContain("has not released");

  mkdirSync(site.path("photos"));
  writeFileSync(site.path("photos/cat.jpg"), "cat");
  const bucket = site.urlOf("photos");
  await expect(site.node({ bucket })).rejects.toMatchObject({ code: "BUCKET_FOREIGN" });
  expect(readFileSync(site.path("photos/cat.jpg"), "utf8")).toBe("cat");
});

it.for<[object, string | RegExp]>([
  [{ bucket: undefined, bucketSync: "always" }, "bucketSync: no bucket is set"],
  [{ bucket: undefined, bucketKey: KEY }, "bucketKey: no bucket is set"],
  [{ bucketKey: "short" }, "is too short"],
  [{ bucket: "gs://name/prefix" }, "Google Cloud Storage"],
  [{ bucket: "s3://id:hidden@name/prefix" }, /^(?!.*hidden).*must not contain credentials/],
  [{ data: "data", bucketSync: "always" }, /^bucketSync: .* only its backup/],
  [{ dir: ".", bucketTakeover: true }, /^bucketTakeover: .* only its backup/],
  [{ strict: "all", bucketSync: "everysec" }, /^strict: .*bucketSync/],
  [{ strict: "1", data: "data" }, /^bucket: a node with some strict databases/],
  [{ tokens: "0" }, /^bucket: .*a ring cannot/],
  [{ tokens: "0", strict: "all", strictShards: true }, /^bucket: with strict shards/],
  [{ backend: { kind: "redis", address: "127.0.0.1:1" } }, /^bucket: in proxy mode/],
  [{ aclfile: "missing.acl" }, "missing.acl cannot be read"],
])("refuses %j before it touches the bucket", async ([options, message], context) => {
  const site = new Site(context);
  await expect(site.node(options)).rejects.toThrow(message);
  expect(readdirSync(site.folder)).toEqual([]);
});

it.for<[object, RegExp]>([
  [{ secret: undefined }, /^secret: instances that share a bucket need a secret/],
  [{ bootstrap: false }, /^bootstrap: .* exactly one owner/],
  [{ replicas: 1 }, /^replicas: .* exactly one owner/],
  [{ strict: "all", bucketSync: "everysec" }, /^strict: .*bucketSync/],
  [{ data: "data" }, /^data: .* only in the bucket/],
  [{ dir: "." }, /^dir: .* only in the bucket/],
  [{ bucket: undefined, bucketSync: "always" }, /^bucket: another bucket option is set/],
  [{ aclfile: "missing.acl" }, /missing.acl cannot be read/],
])("refuses %j in an instance before it touches the bucket", async ([options, text], context) => {
  const site = new Site(context);
  await expect(site.instance(options)).rejects.toThrow(text);
  expect(readdirSync(site.folder)).toEqual([]);
});

it("fails the start of an instance that has the wrong key", async (context) => {
  const site = new Site(context);
  await site.node({ bucketKey: KEY });
  await expect(site.instance()).rejects.toMatchObject({ code: "BUCKET_KEY" });
});

it("is refused by name in the other modes", async () => {
  const bucket = "s3://name/prefix";
  const edge = { role: "edge", connect: "ws://127.0.0.1:1", bucket } as const;
  await expect(built.createNode(edge)).rejects.toThrow('does not support "bucket"');
  expect(() => readObjectOptions({ bucket })).toThrow(/^bucket: a Durable Object cannot/);
  const { stderr } = await runRinglet(["serve", "--bucket-key", KEY]);
  expect(stderr).toMatch(/no flag --bucket-key, .* set RINGLET_BUCKET_KEY/);
});

it("is left alone by a build of Next.js, and opened once by its server", async (context) => {
  const site = new Site(context);
  context.onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("NEXT_PHASE", "phase-production-build");
  await (await site.node({ bucketTakeover: true })).set("key", "value");
  await (await site.instance()).set("key", "value");
  expect(readdirSync(site.folder)).toEqual([]);
  vi.unstubAllEnvs();
  vi.stubEnv("NEXT_RUNTIME", "nodejs");
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  expect(await site.node()).toBe(await site.node());
  expect(warn.mock.calls).toMatchObject([[expect.any(String), { code: "RINGLET_NEXT_SIGNALS" }]]);
  vi.stubEnv("NODE_ENV", "development");
  const bucket = site.urlOf("shared");
  expect(await site.instance({ bucket })).toBe(await site.instance({ bucket }));
});
