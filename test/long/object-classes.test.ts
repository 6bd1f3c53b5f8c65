// The rules that hold for all four kinds of Durable Object inside an application: wrappers,
// subclasses, alarms, deleteAll(), and clients that do not log in.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../src/base/logger.ts";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { breadth } from "../breadth.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { encoded, RawClient } from "./hibernation/harness.ts";
import { NO_KEEP_ALIVE, workerStarter } from "./package/workerd.ts";

const KINDS = ["standalone", "shard", "member", "region"] as const;
/** The variants of test/smoke/object-classes whose handlers reach Ringlet, and the others. */
const FORWARDING = ["assigned", "defined", "proxied", "callsSuper"];
const REPLACING = ["ownMethods", "wrappedOwnFields"];
const HOUR = 3_600_000;

const folder = mkdtempSync(join(tmpdir(), "ringlet-classes-"));
let worker: RingletProcess | undefined;
let address: string;
/** The objects of the current store. Requests go to the first object. */
let names: string[] = [];

beforeEach(async (context) => {
  if (worker !== undefined) return;
  const [port] = (await freePorts(1)) as [number];
  const script = fileURLToPath(new URL("../smoke/object-classes/worker.mjs", import.meta.url));
  address = `127.0.0.1:${port}`;
  worker = (await workerStarter(context, { script, port, folder }))();
  await until(
    () =>
      control("timers").then(
        () => true,
        () => false,
      ),
    () => worker!.stderr,
  );
});

afterEach(async () => {
  await inAll("storage", "deleteAll");
  await inAll("restart");
});

afterAll(async () => {
  worker?.process.kill("SIGKILL");
  await worker?.ended;
  rmSync(folder, { recursive: true });
});

function post(path: string, body: unknown, password = "secret"): Promise<Response> {
  const headers = { ...NO_KEEP_ALIVE, authorization: `Bearer ${password}` };
  return fetch(`http://${address}${path}`, { method: "POST", headers, body: JSON.stringify(body) });
}

const control = async (...call: unknown[]) => (await post("/control", call)).json();
const run = (command: string) => control("execute", ...command.split(" "));
const inObject = (...call: unknown[]) => control("object", names[0], ...call);
const alarm = () => inObject("storage", "getAlarm");
const open = (...commands: string[]) => RawClient.open(`ws://${address}/client`, ...commands);
const login = (...commands: string[]) => open("AUTH secret", ...commands);
const idle = () => expect.poll(() => control("timers")).toBe(0);
const replicated = (value: string | null) =>
  expect.poll(() => control("readInEurope", "key")).toEqual(["weur", value]);

async function inAll(...call: unknown[]): Promise<void> {
  for (const name of names) await control("object", name, ...call);
}

async function define(kind: string, variant = "plain", options = {}): Promise<void> {
  names = kind === "region" ? ["enam", "weur"] : ["main"];
  expect(await control("create", kind, variant, options)).toBeNull();
}

async function create(kind: string, variant = "plain", options = {}): Promise<void> {
  await define(kind, variant, options);
  await expect.poll(() => run("SET key old")).toBe("OK");
  if (kind === "region") await replicated("old");
}

/** Leaves a write in the stopped primary, which only its alarm can deliver. */
async function strandWrite(): Promise<void> {
  await control("change", { isCut: true });
  await inAll("restart");
  expect(await run("DEL key")).toBe(1);
  await inAll("restart");
  await control("change", { isCut: false });
}

/** Resolves to a client for which a standalone node needs an alarm. */
const awaitingExpiry = () =>
  login(
    "CONFIG SET notify-keyspace-events Ex",
    "SET soon v EX 600",
    "SUBSCRIBE __keyevent@0__:expired",
  );

describe.each(KINDS)("a %s object", (kind) => {
  const hibernates = kind === "standalone" || kind === "shard";

  // Each variant wraps all kinds in the same way, so the other kinds take one variant each.
  const own = kind === "standalone" ? FORWARDING : [FORWARDING[KINDS.indexOf(kind)]!];

  it.each(breadth(own, FORWARDING))("loses no feature in the variant %s", async (variant) => {
    await create(kind, variant);
    expect(await (await login()).run("GET key")).toBe("$3 old");
    if (hibernates) {
      const client = await awaitingExpiry();
      await idle();
      expect(await inObject("hibernatingSockets")).toBe(2);
      expect(await alarm()).toBeGreaterThan(Date.now());
      await control("change", { aheadMs: HOUR });
      await inObject("ringAlarm");
      await client.take(/soon/);
      await run("SET later v EX 600");
      await expect.poll(alarm).not.toBeNull();
      await client.close();
      await expect.poll(alarm).toBeNull();
    } else if (kind === "region") {
      await strandWrite();
      await replicated(null);
    }
    expect(await control("warnings")).toEqual([]);
  });

  it.each([...REPLACING, "callsSuper", "plain"])(
    "preserves the own alarm of %s, and warns once",
    async (variant) => {
      const time = Date.now() + HOUR;
      await define(kind, variant, kind === "region" ? { regions: ["enam"] } : {});
      await inObject("storage", "setAlarm", time);
      await expect.poll(() => run("SET key old")).toBe("OK");
      const client = await awaitingExpiry();
      const forwards = !REPLACING.includes(variant);
      const forOwnHandler = kind === "region" ? /as a method/ : /callsSuper = \["alarm"/;
      const remedy = forwards ? /in another Durable Object/ : forOwnHandler;
      // A member uses none of the handlers, and a region shares the alarm with a method.
      const isShared = kind === "region" && ["ownMethods", "callsSuper"].includes(variant);
      const warnings = kind === "member" || isShared ? [] : [expect.stringMatching(remedy)];
      await expect.poll(() => control("warnings")).toEqual(warnings);
      expect(await inObject("hibernatingSockets")).toBe(Number(hibernates && forwards));
      if (hibernates) {
        await control("change", { aheadMs: HOUR / 2 });
        await client.take(/soon/);
      }
      await client.close();
      if (kind !== "member") await idle();
      await inObject("restart");
      expect(await run("SET key new")).toBe("OK");
      expect(await alarm()).toBe(time);
      expect(await control("warnings")).toEqual(warnings);
    },
  );

  it.each(breadth(["wrappedOwnFields"], ["plain", "wrappedOwnFields"]))(
    "is empty and usable after deleteAll() in the variant %s",
    async (variant) => {
      await create(kind, variant);
      const client = await login();
      await inAll("storage", "deleteAll");
      client.send(encoded("GET key"));
      await expect(client.take(/./)).rejects.toThrow("closed");
      await idle();
      for (const name of names) expect(await control("object", name, "tables")).toEqual([]);
      await expect.poll(() => run("SET other new")).toBe("OK");
      expect(await run("GET key")).toBeNull();
      await inAll("restart");
      await expect.poll(() => run("KEYS *")).toEqual(["other"]);
    },
  );

  it("builds each index at its first use after a restart", async () => {
    await create(kind, "plain", { search: true });
    for (const name of ["{b}i", "{b}j"]) {
      await expect.poll(() => run(`FT.CREATE ${name} PREFIX 1 {b} SCHEMA t TEXT`)).toBe("OK");
    }
    for (const key of ["{b}1", "{b}2", "{b}3"]) await run(`HSET ${key} t word`);
    await inAll("restart");
    await expect.poll(() => run("HSET {b}4 t word")).toBe(1);
    expect(await run("DEL {b}1")).toBe(1);
    expect(await run("INFO search")).toMatch(/building_indexes:0\s+search_deferred_indexes:2/);
    const { result } = await (await post("/", ["FT.SEARCH", "{b}i", "word", "NOCONTENT"])).json();
    expect(result.toSorted()).toEqual([3, "{b}2", "{b}3", "{b}4"]);
    expect(await run("INFO search")).toContain("search_deferred_indexes:1");
  });

  it("serves no erased data to the first call after deleteAll()", async () => {
    await create(kind);
    await inObject("storage", "deleteAll");
    expect(await run("GET key")).toEqual(
      kind === "region" ? expect.stringMatching(/^PRIMARY_EMPTY/) : null,
    );
  });

  it("closes a socket that does not log in", async () => {
    await create(kind);
    const [stranger, client] = [await open(), await login()];
    stranger.send("*2\r\n");
    await control("change", { aheadMs: 11_000 });
    expect(await stranger.closed).toEqual([3008, "the client did not log in in time"]);
    expect(await client.run("GET key")).toBe("$3 old");
  });

  it("accepts a large body only with the password", async () => {
    await create(kind);
    const command = ["SET", "large", "x".repeat(300_000)];
    const refused = await post("/", command, "wrong");
    expect([refused.status, await refused.text()]).toEqual([
      401,
      expect.stringContaining("WRONGPASS"),
    ]);
    expect(await (await post("/", command)).json()).toEqual({ result: "OK" });
  });
});

it.each(["standalone", "shard", "region"])(
  "a stranger's request starts no %s node",
  async (kind) => {
    await define(kind);
    expect((await post("/", ["PING"], "wrong")).status).toBe(401);
    expect(await inObject("tables")).toEqual([]);
  },
);

it.each([
  ["standalone", "plain"],
  ["standalone", "proxied"],
  ["member", "plain"],
])("a %s object (%s) writes inside blockConcurrencyWhile()", async (kind, variant) => {
  await create(kind, variant);
  const commands = [
    ["INCR", "count"],
    ["SETRANGE", "large", 2_000_000, "x"],
    ["EVAL", "return redis.call('INCR', KEYS[1])", 1, "count"],
  ];
  expect(await inObject("exclusively", ...commands)).toEqual([1, 2, 2_000_001, 3]);
  await inObject("restart");
  expect(await inObject("exclusively", ...commands)).toEqual([4, 5, 2_000_001, 6]);
});

describe("a stopped member", () => {
  /** Stops the member, sends a request, and returns its status and whether the member runs. */
  async function afterRequest(password: string) {
    await inObject("restart");
    const timers = await control("timers");
    const { status } = await post("/", ["PING"], password);
    return [status, (await control("timers")) === timers ? "stopped" : "started"];
  }

  it("starts for a stranger only the first time, or if the cluster may know the login", async () => {
    await define("member");
    expect(await afterRequest("")).toEqual([401, "started"]);
    // The member's first ticks store its vote on the ACL users.
    await expect.poll(() => afterRequest(""), { interval: 300 }).toEqual([401, "stopped"]);
    expect(await afterRequest("wrong")).toEqual([401, "stopped"]);
    expect(await afterRequest("app:other")).toEqual([401, "started"]);
    expect(await afterRequest("eyJ9.e30.AAAA")).toEqual([401, "started"]);
    expect(await afterRequest("secret")).toEqual([200, "started"]);
    expect(await run("ACL SETUSER default >other")).toBe("OK");
    expect(await afterRequest("other")).toEqual([200, "started"]);
  });

  it("starts for any request if it has no password", async () => {
    await create("member", "plain", { password: "" });
    expect(await afterRequest("")).toContain("started");
  });
});

describe("a standalone object", () => {
  it.each([
    ["ACL SETUSER app on >other +ping", "app:other"],
    ["CONFIG SET requirepass other", "other"],
  ])("wakes for a password from %s", async (command, password) => {
    await define("standalone");
    await login(command);
    await inObject("restart");
    expect((await post("/", ["PING"], password)).status).toBe(200);
  });

  it("wakes for a pipeline that begins with AUTH", async () => {
    await define("standalone");
    const response = await post("/pipeline", [["AUTH", "secret"], ["PING"]], "");
    expect(await response.json()).toEqual([{ result: "OK" }, { result: "PONG" }]);
  });

  it("answers a login without credentials alike when it sleeps and when it runs", async () => {
    await define("standalone");
    const login = ["AUTH", "secret"];
    for (const [method, path, commands] of [
      ["PUT", "/pipeline", [login, ["PING"]]],
      ["POST", "/", login],
      ["PUT", "/", ["hello", "2", "auth", "default", "secret"]],
      ["GET", "/auth/secret", undefined],
    ] as const) {
      await inObject("restart");
      const options = { method, headers: NO_KEEP_ALIVE, body: JSON.stringify(commands) };
      const status = async () => (await fetch(`http://${address}${path}`, options)).status;
      expect([await status(), await status()], `${method} ${path}`).toEqual([200, 200]);
    }
  });

  it("waits for a slow body only with the password", async () => {
    await create("standalone");
    const upload = (headers: Record<string, string | number>, path = "/set/key") => {
      const sent = request(`http://${address}${path}`, { method: "POST", headers, agent: false });
      sent.on("error", () => {}).write("slow");
      onTestFinished(() => void sent.destroy());
      return { sent, status: once(sent, "response").then(([response]) => response.statusCode) };
    };
    for (const headers of [{}, { "content-length": 10 }]) {
      expect(await upload(headers, "/").status, "asleep").toBe(401);
    }
    const client = upload({ authorization: "Bearer secret" });
    const strangers = [{}, { "content-length": 10 }, { "content-length": 15e6 }].flatMap(
      (headers) => [upload(headers), upload(headers, "/")],
    );
    for (const { status } of strangers) expect(await status).toBe(401);
    client.sent.end();
    expect(await client.status).toBe(200);
    await idle();
  });

  it("ends a blocking command after deleteAll(), and stores nothing at a later alarm", async () => {
    await create("standalone");
    const blocked = run("BLPOP jobs 0");
    await expect.poll(() => run("INFO clients")).toContain("blocked_clients:1");
    await inObject("storage", "deleteAll");
    expect(await blocked).toMatch(/^CLOSED/);
    await inObject("ringAlarm");
    await expect.poll(alarm).toBeNull();
    await idle();
    expect(await inObject("tables")).toEqual([]);
  });

  it("leaves the sockets of its subclass alone", async () => {
    await define("standalone", "callsSuper");
    const client = await RawClient.open(`ws://${address}/echo`);
    client.send("hello");
    expect(await client.take(/hello/)).toBe("hello");
  });
});

it("a standalone object keeps the retry of a failed alarm, and then sets its own", async () => {
  await create("standalone", "failsOnce");
  await awaitingExpiry();
  await idle();
  await inObject("storage", "put", "runs", 0);
  await inObject("ringAlarm");
  await expect.poll(() => inObject("storage", "get", "runs")).toBe(2);
  await expect.poll(alarm).toBeGreaterThan(Date.now() + 60_000);
  await idle();
});

it.each(breadth(["wrappedOwnFields"], ["wrappedOwnFields", "ownMethods", "assignedAlarm"]))(
  "a region delivers after a restart in the variant %s",
  async (variant) => {
    await create("region", variant);
    await strandWrite();
    await replicated(null);
  },
);

it("a region delivers before the later alarm of its subclass, which runs only at its time", async () => {
  const runs = () => inObject("storage", "get", "runs");
  await create("region", "countsAlarms");
  const time = Date.now() + HOUR;
  await inObject("storage", "setAlarm", time);
  await inObject("storage", "put", "runs", 0);
  await strandWrite();
  await replicated(null);
  expect([await runs(), await alarm()]).toEqual([0, time]);
  await inObject("storage", "setAlarm", Date.now() + 200);
  await expect.poll(runs).toBe(1);
  expect(await control("warnings")).toEqual([]);
});

it("a region with invalid options renews its alarm, and delivers when they are valid", async () => {
  await create("region");
  await strandWrite();
  await control("change", { options: { primary: "nowhere" } });
  await inObject("restart");
  const before = Date.now();
  await inObject("ringAlarm");
  await expect.poll(alarm).toBeGreaterThan(before + 20_000);
  await control("change", { options: {} });
  await inObject("ringAlarm");
  await replicated(null);
});

describe("a member beside a server", () => {
  async function joinServer() {
    const at = `127.0.0.1:${await freePorts(1)}`;
    const secret = "s".repeat(32);
    const server = await createNode({
      data: false,
      listen: false,
      log: { ...SILENT },
      password: "secret",
      peers: at,
      replicas: 1,
      strict: false,
      peerTransport: "websocket",
      cluster: { listen: at, secret },
    });
    onTestFinished(() => server.close());
    await create("member", "plain", { cluster: { advertise: address, join: at, secret } });
    await server.execute(["RINGLET", "MEMBER", "WAIT"]);
    return server;
  }

  it("stops dialling when it is abandoned, and starts at the next request", async () => {
    const server = await joinServer();
    let aheadMs = 0;
    const timersLater = async () => {
      aheadMs += 61_000;
      await control("change", { aheadMs });
      await sleep(250);
      return control("timers");
    };
    await timersLater();
    await timersLater();
    expect(await run("INFO commandstats")).toContain("cmdstat_set");
    await server.close();
    await expect.poll(timersLater).toBe(0);
    expect(await run("PING")).toBe("PONG");
  });

  it("answers HTTP clients with LEFT_CLUSTER after it has left", async () => {
    await joinServer();
    await expect.poll(() => run(`RINGLET MEMBER LEAVE ${address}`)).toMatch(/^LEFT_CLUSTER/);
    const response = await post("/", ["PING"]);
    expect([response.status, await response.text()]).toEqual([
      410,
      expect.stringContaining("LEFT_CLUSTER"),
    ]);
  });
});
