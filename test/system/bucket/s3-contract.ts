// The tests that each S3 server must pass.
import { inspect } from "node:util";
import { expect, it, vi } from "vitest";
import { probeStore } from "../../../src/bucket/probe.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { breadth } from "../../breadth.ts";
import { FaultyProxy } from "./faulty-proxy.ts";
import { ENVIRONMENT as environment, type sharedS3Server } from "./s3-servers.ts";
import { bytes, openStore, testStoreContract } from "./store-contract.ts";

export function testS3Contract(serverOf: ReturnType<typeof sharedS3Server>): void {
  testStoreContract(async (context, prefix) => {
    const server = await serverOf(context);
    return { url: await server.freshBucket(server.endpoint, prefix), environment };
  });

  it("reports a missing bucket, and does not create it", async (context) => {
    const server = await serverOf(context);
    const url = `s3://no-such-bucket/a?endpoint=${server.endpoint}`;
    const store = await openStore(context, { url, environment });
    const missing = { code: "BUCKET_MISSING" };
    await expect(probeStore(store, nodeRuntime)).rejects.toMatchObject(missing);
    await expect(store.get("ask")).rejects.toMatchObject(missing);
    await expect(store.list("log/")).rejects.toMatchObject(missing);
  });

  it.for(Object.keys(environment))(
    "reports a wrong %s without showing it",
    async (name, context) => {
      const url = await (await serverOf(context)).freshBucket();
      const wrong = { ...environment, [name]: "WRONGVALUE" };
      const store = await openStore(context, { url, environment: wrong });
      const error = await store.get("ask").catch((error) => error);
      expect(error.code).toBe("BUCKET_CREDENTIALS");
      const shown = inspect([error, store], { depth: null, showHidden: true });
      for (const value of Object.values(wrong)) expect(shown).not.toContain(value);
    },
  );

  it("signs requests with the real time while the timers are fake", async (context) => {
    const url = await (await serverOf(context)).freshBucket();
    const store = await openStore(context, { url, environment });
    vi.useFakeTimers({ now: 0 });
    context.onTestFinished(() => void vi.useRealTimers());
    expect(await store.list("")).toEqual([]);
  });

  it("refuses the store behind a proxy that strips conditions", async (context) => {
    const server = await serverOf(context);
    const proxy = await FaultyProxy.start(context, server);
    const url = await server.freshBucket(proxy.endpoint);
    const store = await openStore(context, { url, environment });
    await probeStore(store, nodeRuntime);
    expect(proxy.counts).toEqual({ LIST: 1, PUT: 8, GET: 1, DELETE: 1 });
    proxy.stripsConditions = true;
    await expect(probeStore(store, nodeRuntime)).rejects.toThrow("ignores conditional writes");
    expect(proxy.counts.DELETE).toBe(2);
  });

  it("reports each fault of the proxy as temporary, after one request", async (context) => {
    const server = await serverOf(context);
    const proxy = await FaultyProxy.start(context, server);
    const url = await server.freshBucket(proxy.endpoint);
    const store = await openStore(context, { url, environment });
    const faults = ["dropReply", "dropRequest", "fail", "failAfter", "blackhole"];
    for (const fault of faults) {
      proxy.faults = { [fault]: 1 };
      const created = store.create(fault, bytes("a"));
      await expect(created).rejects.toMatchObject({ code: "BUCKET_UNAVAILABLE" });
    }
    expect(proxy.counts.PUT).toBe(faults.length);
    proxy.faults = { delay: 1 };
    expect((await store.list("")).map(({ name }) => name)).toEqual(["dropReply", "failAfter"]);
  });

  // The unit tests cover pages with a scripted server.
  if (breadth(false, true)) {
    it("lists more objects than fit into a page", async (context) => {
      const url = await (await serverOf(context)).freshBucket(undefined, "a b+ü");
      const store = await openStore(context, { url, environment });
      const names = Array.from({ length: 1008 }, (_, at) => `log/${1000 + at}`);
      for (let at = 0; at < names.length; at += 8) {
        await Promise.all(names.slice(at, at + 8).map((name) => store.put(name, bytes("a"))));
      }
      const listed = await store.list("log/", { after: names[0] });
      expect(listed.map(({ name }) => name)).toEqual(names.slice(1));
    });
  }
}
