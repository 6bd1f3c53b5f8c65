// The tests that every implementation of ObjectStore must pass.
import { randomBytes } from "node:crypto";
import { expect, it, type TestContext } from "vitest";
import { probeStore } from "../../../src/bucket/probe.ts";
import { type BucketOptions, openBucket } from "../../../src/runtime/node/bucket/open-bucket.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Opens a bucket until the test finishes. */
export async function openStore(context: TestContext, options: BucketOptions) {
  const bucket = await openBucket(options);
  context.onTestFinished(bucket.close);
  return bucket.store;
}

/** `fresh` returns the options for an empty bucket whose URL ends with `prefix`. */
export function testStoreContract(
  fresh: (context: TestContext, prefix: string) => Promise<BucketOptions>,
): void {
  const open = async (context: TestContext, prefix = "ringlet") =>
    openStore(context, await fresh(context, prefix));

  it("creates an object once, and replaces and deletes it", async (context) => {
    const store = await open(context);
    expect(await store.list("")).toEqual([]);
    expect(await store.get("log/1")).toBeUndefined();
    expect(await store.create("log/1", bytes("first"))).toBe(true);
    expect(await store.create("log/1", bytes("second"))).toBe(false);
    expect(await store.get("log/1")).toStrictEqual(bytes("first"));
    await store.put("log/1", bytes(""));
    expect(await store.get("log/1")).toStrictEqual(bytes(""));
    await store.delete("log/1");
    await store.delete("log/1");
    await store.delete("never/made/this");
    expect(await store.get("log/1")).toBeUndefined();
    expect(await store.create("log/1", bytes("third"))).toBe(true);
  });

  it("lets exactly one of many clients create an object", async (context) => {
    const options = await fresh(context, "ringlet");
    const stores = await Promise.all([0, 1, 2, 3, 4, 5].map(() => openStore(context, options)));
    for (const name of ["log/1", "snapshots/1/0", "ask"]) {
      // SeaweedFS can make a loser wait for longer than the timeout.
      const created = stores.map((store, at) => store.create(name, bytes(`${at}`)));
      const won = await Promise.all(
        created.map((each) =>
          each.catch(({ message }) => void expect(message).toContain("ETIMEDOUT")),
        ),
      );
      expect(won.filter(Boolean)).toHaveLength(1);
      expect(await stores[0].get(name)).toEqual(bytes(`${won.indexOf(true)}`));
    }
  });

  it("stores a large object, and refuses to create it again", async (context) => {
    const store = await open(context);
    const large = randomBytes(6 * 1024 * 1024 + 7).subarray(3);
    expect(await store.create("log/1", large)).toBe(true);
    expect(await store.create("log/1", large.subarray(1))).toBe(false);
    expect(large.equals((await store.get("log/1"))!)).toBe(true);
  });

  it("lists names in order with their sizes, after a name and up to a limit", async (context) => {
    const store = await open(context);
    const all = ["ask", "log/01", "log/02", "log/10", "snapshots/01/0", "snapshots/02/0"];
    for (const name of all.toReversed()) await store.put(name, bytes(name));
    expect(await store.list("")).toEqual(all.map((name) => ({ name, bytes: name.length })));
    const names = async (prefix: string, options = {}) =>
      (await store.list(prefix, options)).map(({ name }) => name);
    expect(await names("log/")).toEqual(["log/01", "log/02", "log/10"]);
    expect(await names("log/0")).toEqual(["log/01", "log/02"]);
    expect(await names("log/", { after: "log/01" })).toEqual(["log/02", "log/10"]);
    expect(await names("log/", { after: "log/03" })).toEqual(["log/10"]);
    expect(await names("log/", { after: "log/01", limit: 1 })).toEqual(["log/02"]);
    expect(await names("log/", { after: "log/10" })).toEqual([]);
    expect(await names("snapshots/", { after: "snapshots/01/0" })).toEqual(["snapshots/02/0"]);
    expect(await names("manifests/")).toEqual([]);
    await store.delete("snapshots/01/0");
    expect(await names("snapshots/", { limit: 1 })).toEqual(["snapshots/02/0"]);
  });

  it("accepts a prefix with spaces, signs and non-ASCII letters", async (context) => {
    const store = await open(context, "my app+100% ü&'(日本)%2541");
    await store.create("log/1", bytes("a"));
    await store.create("log/2", bytes("b"));
    expect(await store.list("log/", { after: "log/1" })).toEqual([{ name: "log/2", bytes: 1 }]);
    expect(await store.get("log/1")).toEqual(bytes("a"));
  });

  it("does not see a prefix that starts with its own", async (context) => {
    const options = await fresh(context, "shop");
    const other = await openStore(context, {
      ...options,
      url: options.url.replace("/shop", "$&2"),
    });
    await other.put("ask", bytes("a"));
    expect(await (await openStore(context, options)).list("")).toEqual([]);
  });

  it("refuses a name outside the prefix, and an aborted request", async (context) => {
    const store = await open(context);
    await expect(store.delete("log/../../x")).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
    const aborted = store.put("ask", bytes("a"), { signal: AbortSignal.abort() });
    await expect(aborted).rejects.toMatchObject({ code: "BUCKET_UNAVAILABLE" });
  });

  it("passes the probe", async (context) => {
    const store = await open(context);
    await probeStore(store, nodeRuntime);
    // A racer that the probe has abandoned may create its object again.
    expect((await store.list("")).filter(({ name }) => !name.startsWith("probe/"))).toEqual([]);
  });
}
