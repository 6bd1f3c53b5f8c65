// The clients of a store in another Worker: in workerd, and on Node.js with Miniflare's bindings.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { request } from "node:http";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Redis } from "@upstash/redis";
import { upstashRequester } from "ringlet/adapters";
import { createClient } from "ringlet/web";
import { RingletError, type StoreTarget, storeClient } from "ringlet/workers/client";
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { bundle } from "../../../bench/bundle.ts";
import { describeFormats, FORMATS } from "../../smoke/reply-formats.mjs";
import { requireRuntime } from "../package/runtimes.ts";
import { NO_KEEP_ALIVE } from "../package/workerd.ts";

const password = "sesame";
const cf = { latitude: "35.7", longitude: "139.7" };
const REGIONS = { password, cf, regions: ["enam", "apac"], primary: "enam" } as const;

let workers: { dispose(): Promise<void> } | undefined;
let url: string;
let app: { fetch: typeof fetch };
let remote: { fetch: typeof fetch };
let env: Record<"SINGLE" | "REGIONAL" | "SERVICE", StoreTarget>;

async function workerOf(name: string) {
  const modulesRoot = mkdtempSync(join(process.env.RINGLET_TEST_RUN_FOLDER!, "store-client-"));
  const source = new URL(`../../smoke/worker-store-client/${name}.mjs`, import.meta.url);
  const path = join(modulesRoot, "worker.mjs");
  const wasm = (await bundle(fileURLToPath(source), path, ["workerd"])).map((file) => ({
    type: "CompiledWasm",
    path: join(modulesRoot, basename(file)),
    contents: readFileSync(file),
  }));
  const object = (className: string) => ({ className, scriptName: "store", useSQLite: true });
  return {
    name,
    modulesRoot,
    modules: [{ type: "ESModule", path }, ...wasm],
    compatibilityDate: "2026-04-21",
    durableObjects: { SINGLE: object("Single"), REGIONAL: object("Regional") },
  };
}

beforeEach(async (context) => {
  if (workers !== undefined) return;
  const { Miniflare } = createRequire(import.meta.url)(requireRuntime(context, "miniflare"));
  const store = {
    ...(await workerOf("store")),
    compatibilityFlags: ["nodejs_compat", "enable_request_signal"],
    unsafeDirectSockets: [{ host: "127.0.0.1" }],
  };
  const caller = { ...(await workerOf("app")), serviceBindings: { SERVICE: "store" } };
  const holder = { ...(await workerOf("remote")), durableObjects: { HOLDER: "Holder" } };
  const miniflare = new Miniflare({ cf: false, workers: [store, caller, holder] });
  workers = miniflare;
  url = (await miniflare.unsafeGetDirectURL("store")).origin;
  app = await miniflare.getWorker("app");
  remote = await miniflare.getWorker("remote");
  env = await miniflare.getBindings("app");
  const ping = () => fetch(`${url}/tokyo/ping?_token=${password}`, { headers: NO_KEEP_ALIVE });
  await expect.poll(async () => (await ping()).headers.get("ringlet-region")).toBe("apac");
}, 120_000);

afterAll(() => workers?.dispose());

const post = async (path: string, body: unknown) => {
  const init = { method: "POST", body: JSON.stringify(body), headers: NO_KEEP_ALIVE };
  return (await fetch(`${url}/${path}`, init)).json();
};

const TARGETS = {
  "the URL of an object": (more = {}) => storeClient(`${url}/single`, { password, ...more }),
  "the URL of shards": (more = {}) => storeClient(`${url}/shards/`, { password, ...more }),
  "a service binding": (more = {}) => storeClient(env.SERVICE, { password, cf, ...more }),
  "an object's binding": (more = {}) => storeClient(env.SINGLE, { password, ...more }),
  "the binding of regions": (more = {}) => storeClient(env.REGIONAL, { ...REGIONS, ...more }),
};

describe.for(Object.entries(TARGETS))("on Node.js, through %s", ([name, open]) => {
  const key = (suffix: string) => `${name}:${suffix}`;

  it("returns the values of an embedded node, in the order of the calls", async () => {
    const store = open();
    const bytes = Uint8Array.of(0, 255, 13, 10);
    const fields = Array.from({ length: 200 }, (_, i) => [`f${i}`, "é".repeat(700)] as const);
    const calls: [Promise<unknown>, unknown][] = [
      [store.set(bytes, bytes), undefined],
      [store.get(bytes), bytes],
      [store.set(bytes, 1, { nx: true }), false],
      [store.execute(["MGET", bytes, key("none")]), [bytes, null]],
      [store.execute(["ZINCRBY", key("z"), "-inf", "a"]), -Infinity],
      [store.execute(["INCRBY", key("n"), 2n ** 60n]), 2n ** 60n],
      [store.execute(["LLEN", bytes]).catch(({ code }) => code), "WRONGTYPE"],
      [store.execute(["HSET", key("h"), ...fields.flat()]), 200],
      [store.execute(["HGETALL", key("h")], { as: "text" }), new Map(fields)],
      [
        store.transaction([
          ["STRLEN", bytes],
          ["INCR", bytes],
        ]),
        [4, expect.any(RingletError)],
      ],
      [store.transaction([["DEL", bytes], ["NOSUCH"]]).catch(({ code }) => code), "ERR"],
      [store.execute(["INFO", "server"]), expect.stringMatching(/^# Server/)],
      [store.del([bytes, key("h"), key("z")]), 3],
      [store.get(bytes), undefined],
    ];
    expect(await Promise.all(calls.map(([call]) => call))).toEqual(calls.map(([, value]) => value));
  });

  it("does not delay other calls with a blocking command, which can time out", async () => {
    const store = open();
    const popped = store.execute(["BLPOP", key("jobs"), 50], { as: "text" });
    const idle = store.execute(["BLPOP", key("idle"), 50], { timeoutMs: 100 });
    await Promise.all([expect(idle).rejects.toMatchObject({ code: "TIMEOUT" }), store.get("a")]);
    await store.execute(["RPUSH", key("jobs"), "job"]);
    expect(await popped).toEqual([key("jobs"), "job"]);
  });

  it("follows its default for as", async () => {
    expect(await describeFormats((as: string) => open({ as }), name)).toEqual(FORMATS);
  });

  it("needs the password", async () => {
    await expect(open({ password: "not it" }).get("a")).rejects.toThrow(/^WRONGPASS/);
    await expect(open({ password: undefined }).get("a")).rejects.toThrow(/^NOAUTH.*password/);
    expect((await open().fetch(new Request("http://store/get/a"))).status).toBe(401);
  });
});

it.for([
  ["SINGLE", undefined, null],
  ["SINGLE", { password, name: "other" }, null],
  ["SERVICE", { password }, "enam"],
  ["SERVICE", { password, cf }, "apac"],
  ["REGIONAL", REGIONS, "apac"],
])(
  "runs the example's sessions in a Worker, with %s and %j",
  async ([binding, options, region]) => {
    const body = JSON.stringify({ binding, options });
    const response = await app.fetch("http://app/", { method: "POST", body });
    expect(await response.json()).toEqual({
      session: [{ name: "Zoë" }, 1, null],
      allowed: 5,
      region,
    });
  },
);

describe("a mistake gets its remedy", () => {
  it("for the target or an option", async () => {
    expect(() => storeClient(undefined as never)).toThrow(/wrangler.jsonc/);
    expect(() => storeClient(url, { token: "a" } as never)).toThrow(/use password/);
    expect(() => storeClient(env.SERVICE, { name: "a" })).toThrow(/no effect/);
    for (const options of [{ watch: "a" }, { database: 1 }, { consistency: "DC_ONE" }] as const) {
      await expect(storeClient(url).transaction([], options)).rejects.toThrow(/objectClient/);
    }
    await expect(storeClient(`${url}/elsewhere`).get("a")).rejects.toThrow(/not come from Ringlet/);
    await expect(storeClient(env.SINGLE, REGIONS).get("a")).rejects.toThrow(/regionalObject/);
    await expect(storeClient(env.REGIONAL).get("a")).rejects.toThrow(/regions and primary/);
  });

  it.for([{ primary: "apac" }, { writes: "nearest" }] as const)("for %j", async (other) => {
    const lock = storeClient(env.REGIONAL, { ...REGIONS, ...other }).set("lock", 1, { nx: true });
    await expect(lock).rejects.toThrow(/^BAD_SETTING nothing was run.*same options/);
  });

  it("for importing ringlet/workers on Node.js", () => {
    const code = 'import { nodeObject } from "ringlet/workers"';
    const { stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", code]);
    expect(String(stderr)).toMatch(/RingletError: .*"ringlet\/workers\/client"/);
  });
});

describe.for([true, false])("with readYourWrites: %s", (readYourWrites) => {
  /** Returns a target, and the sync tokens of the requests that it receives. */
  function recording() {
    const tokens: (string | null)[] = [];
    const forward = async (...given: [string, RequestInit]) => {
      const sent = new Request(...given);
      tokens.push(sent.headers.get("upstash-sync-token"));
      return storeClient(`${url}/tokyo`).fetch(sent);
    };
    return { tokens, target: { fetch: forward as never } };
  }

  it.for(["storeClient", "upstashRequester", "both"])("%s follows it", async (kind) => {
    const { tokens, target } = recording();
    const options = { password, readYourWrites };
    const store = storeClient(target, options);
    const redis = new Redis(
      upstashRequester(kind === "both" ? storeClient(target) : target, options),
    );
    const client = kind === "storeClient" ? store : redis;
    await client.set("own", 1);
    await client.get("own");
    const token = client === store ? store.syncToken : redis.readYourWritesSyncToken;
    expect(token).toMatch(/^enam\./);
    expect(tokens).toEqual([null, readYourWrites ? token : null]);
  });
});

it.for(["object", "shards", "shard", "nearest", "primary"])(
  "the client %s in the store's Worker follows its default for as",
  async (client) => expect(await post(`formats/${client}`, [])).toEqual(FORMATS),
);

describe.for(["nearest", "primary", "shards"])("the client %s in the store's Worker", (client) => {
  it("runs calls in their order, although new stubs overtake older stubs", async () => {
    const key = `ordered:${client}`;
    const calls = [
      ["GET", key],
      ["INCR", key],
      ["EXPIRE", key, 600],
      ["GET", key],
      ["DEL", key],
    ];
    expect(await post(`reordered/${client}`, calls)).toEqual([null, 1, 1, "1", 1]);
  });

  it("can be shared by overlapping requests", async () => {
    const key = `global:${client}`;
    const run = (...commands: unknown[][]) => post(`global/${client}`, commands);
    const popped = run(["BLPOP", key, 50], ["SET", `{${key}}`, 1]);
    const other = storeClient(client === "shards" ? `${url}/shards` : url, { password });
    await expect.poll(() => other.get(`{${key}}`)).toBeDefined();
    expect(await run(["RPUSH", key, "job"])).toEqual([1]);
    expect(await popped).toEqual([[key, "job"], "OK"]);
  });
});

it.for(["single", "tokyo/"])("createClient() finds the WebSocket under /%s", async (path) => {
  const client = createClient({ url: `${url.replace("http", "ws")}/${path}`, password, WebSocket });
  onTestFinished(() => client.close());
  expect(await client.execute(["PING"])).toBe("PONG");
});

describe("createClient() in workerd", () => {
  const ask = async (path: string, store: string) =>
    (await remote.fetch(`http://remote/${path}?url=${url.replace("http", "ws")}/${store}`)).json();

  it("serves every request of a Worker, and keeps a socket in a Durable Object", async () => {
    const answers = [];
    for (const path of ["worker", "worker", "object", "object"]) {
      answers.push(await ask(path, "single"));
    }
    // WAIT needs the connection that has carried the writes.
    expect(answers).toEqual([
      [1, "1", "news", "BAD_ARGUMENT"],
      [2, "2", "news", "BAD_ARGUMENT"],
      [3, "3", "news", 0],
      [4, "4", "news", 0],
    ]);
  });

  it.for(["single", "shards", "tokyo"])("selects its database over HTTP at /%s", async (store) => {
    expect(await ask("keys", store)).toEqual([[..."abcdef"], Array(6).fill(null)]);
  });
});

describe.for(["tokyo", "shards"])("request bodies at /%s", (path) => {
  /** Starts uploads that never end. Without `bytes`, each sends over 1 MiB of undeclared length. */
  function upload(count: number, token: string, bytes?: number) {
    const statuses: number[] = [];
    const options = {
      method: "POST",
      agent: false,
      headers: bytes ? { "content-length": bytes } : {},
    };
    const uploads = Array.from({ length: count }, () =>
      request(`${url}/${path}/set/file?_token=${token}`, options)
        .on("response", ({ statusCode }) => statuses.push(statusCode!))
        .on("error", () => {}),
    );
    for (const each of uploads) each.write(Buffer.alloc(bytes ? 1 : 1024 ** 2 + 1));
    const stop = () => {
      for (const each of uploads) each.destroy();
    };
    onTestFinished(stop);
    return { statuses: () => statuses, stop };
  }
  const write = (bytes: number) =>
    storeClient(`${url}/${path}`, { password }).execute([
      "EXISTS",
      ...Array(bytes / 1000).fill("k".repeat(997)),
    ]);

  it("are limited for strangers, who cannot keep other clients out", async () => {
    await expect.poll(upload(1, "wrong", 15e6).statuses).toEqual([401]);
    await expect.poll(upload(1, "wrong").statuses).toEqual([401]);
    const { statuses } = upload(6, "wrong", 1e6);
    await expect.poll(() => statuses().slice(0, 2)).toEqual([401, 401]);
    expect(await write(300_000)).toBe(0);
  });

  it("are limited in total, until their clients disconnect", async () => {
    const { statuses, stop } = upload(3, password, 16 * 1024 ** 2);
    await expect.poll(statuses).toContain(503);
    stop();
    await expect.poll(() => write(1_100_000)).toBe(0);
  });
});
