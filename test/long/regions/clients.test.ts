// Clients of regionalObject() in workerd, with three regions that are 100 ms apart.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { Redis } from "@upstash/redis";
import { SignJWT } from "jose";
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { loadPackage } from "../../system/adapters/nodes.ts";
import { runSnapshotWith } from "../../system/migration/servers.ts";
import { status } from "../object-backup/worker.ts";
import { NO_KEEP_ALIVE } from "../package/workerd.ts";
import { PASSWORD, REGIONS, type Rig, startRegions, stopRegions } from "./rig.ts";

afterAll(stopRegions);

const TICKET_KEY = "0123456789abcdef".repeat(4);
const PAGE = "https://app.example";
const OPTIONS = { ticketKeys: TICKET_KEY, webOrigins: PAGE };
const TOKEN = "upstash-sync-token";
const FORGED = "enam.fffffffffffffff0_weur.fffffffffffffff0_oc.1";

let rig: Rig;

beforeEach(async (context) => {
  rig ??= await startRegions(context, { options: OPTIONS });
  await rig.set({ cut: [], hangs: false, options: OPTIONS });
  await rig.formed();
}, 120_000);

/** Changes options in the Worker. The running objects keep theirs. */
const configure = (options: object) => rig.set({ options: { ...OPTIONS, ...options } });

function upstash(place: string): Redis {
  const redis = new Redis({ url: rig.url(place), token: PASSWORD, retry: false });
  Object.assign(Reflect.get(redis, "client").headers, NO_KEEP_ALIVE);
  return redis;
}

async function ask(path: string, body: unknown, headers: Record<string, string> = {}) {
  const response = await rig.post(path, body, headers);
  return {
    status: response.status,
    region: response.headers.get("ringlet-region"),
    token: response.headers.get(TOKEN)!,
    ...((await response.json()) as { result?: unknown; error?: string }),
  };
}

/** Opens a WebSocket, and sends inline commands. */
async function socketAt(path: string, ...commands: string[]) {
  const socket = new WebSocket(rig.url(path).replace("http", "ws"));
  let text = "";
  socket.on("message", (data) => {
    text += data;
  });
  await new Promise((resolve, reject) => socket.on("open", resolve).on("error", reject));
  socket.send(Buffer.from(commands.map((command) => `${command}\r\n`).join("")));
  return { text: () => text, close: () => socket.terminate() };
}

describe("with writes at the primary", () => {
  it("has one winner of SET NX", async () => {
    const locks = REGIONS.map((place) => upstash(place).set("lock", place, { nx: true }));
    expect((await Promise.all(locks)).filter(Boolean)).toEqual(["OK"]);
  });

  it.for(["fixedWindow", "slidingWindow", "tokenBucket"])(
    "has an exact %s",
    async (kind, context) => {
      const { Ratelimit } = loadPackage(context, "@upstash/ratelimit");
      const limiter = Ratelimit[kind](10, "100000 d", 10);
      const attempts = REGIONS.flatMap((place) => {
        const limit = new Ratelimit({
          redis: upstash(place),
          limiter,
          ephemeralCache: false,
          timeout: 0,
        });
        return Array.from({ length: 12 }, () => limit.limit(kind));
      });
      expect((await Promise.all(attempts)).filter(({ success }) => success)).toHaveLength(10);
    },
  );

  it("returns a new token for every write", async () => {
    const writes = await Promise.all(REGIONS.map(() => ask("enam", ["SET", "same", 1, "NX"])));
    expect(new Set(writes.map(({ token }) => token)).size).toBe(3);
  });

  it("serves reads, but no writes, while the primary is cut off", async () => {
    await rig.set({ cut: ["enam"] });
    const refused = await rig.post("weur", ["SET", "refused", 1], { origin: PAGE });
    expect(refused.status).toBe(503);
    expect(refused.headers.get("access-control-allow-origin")).toBe(PAGE);
    expect(await refused.text()).toMatch(/REGION_UNREACHABLE the primary region, enam, /);
    expect(await ask("weur", ["GET", "refused"])).toMatchObject({ region: "weur", result: null });
  });

  it("refuses writes while the primary is full", async ({ onTestFinished }) => {
    await rig.at("enam", "SET", "filler", "x");
    await rig.at("enam", "CONFIG", "SET", "maxmemory", 1);
    onTestFinished(async () => void (await rig.at("enam", "CONFIG", "SET", "maxmemory", 0)));
    const remedy = /OOM .* The region enam is full.* Delete keys/;
    const script = ["EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "full"];
    for (const command of [
      ["SET", "full", 1],
      ["SET", "full", 1, "NX"],
      ["RPUSH", "full", 1],
      script,
    ]) {
      expect(await (await rig.post("weur/pipeline", [command])).text()).toMatch(remedy);
    }
    const call = { place: "weur", calls: [["set", "full", "1"]] };
    expect(await rig.control("calls", call)).toEqual({
      code: "OOM",
      message: expect.stringMatching(remedy),
    });
    expect(await rig.at("weur", "EXISTS", "full")).toBe(0);
  });

  it("reads at the primary inside the function of a transaction", async () => {
    expect(await rig.control("readInTransaction", "apac")).toEqual({
      inside: "enam",
      after: "apac",
    });
  });
});

describe.for(["primary", "nearest"])("with writes: %s", (writes) => {
  beforeEach(async () => void (await configure({ writes })));
  const writerFor = (place: string) => (writes === "primary" ? "enam" : place);

  it("routes by position, command and path", async () => {
    const answers = await Promise.all([
      ask("oc", ["GET", "a"]),
      ask("nowhere", ["GET", "a"]),
      ask("weur/primary", ["GET", "a"]),
      ask("weur/primary/pipeline", [["DEL", "a"]]),
      ask("weur", ["DEL", "a"]),
    ]);
    expect(answers.map(({ region }) => region)).toEqual([
      "apac",
      "enam",
      "enam",
      "enam",
      writerFor("weur"),
    ]);
  });

  it("lets a client that moves at every request read its writes", async () => {
    // The client outruns replication, because it reaches each region without delay.
    let last = upstash("enam");
    const moveTo = (step: number) => {
      const next = upstash(REGIONS[step % 3]!);
      next.readYourWritesSyncToken = last.readYourWritesSyncToken;
      last = next;
      return next;
    };
    for (let count = 1; count <= 6; count++) {
      expect(await moveTo(2 * count).incr(`moved:${writes}`)).toBe(count);
      expect(await moveTo(2 * count + 1).get(`moved:${writes}`)).toBe(count);
    }
  });

  it("refuses a read whose writes cannot arrive, and answers it once they have", async () => {
    const [writer, read] = [writerFor("weur"), ["GET", `cut:${writes}`]];
    await rig.set({ cut: ["apac"] });
    const { token } = await ask(writer, ["SET", read[1], "new"]);
    const withToken = () => ask("apac", read, { [TOKEN]: token });
    expect((await ask("apac", read)).result).toBeNull();
    expect((await withToken()).error).toMatch(
      `REGION_BEHIND nothing was run: the writes that this client made in ${writer}`,
    );
    await rig.set({ cut: [] });
    await expect.poll(withToken).toMatchObject({ region: "apac", result: "new" });
    await rig.set({ cut: ["apac"] });
    expect(await withToken()).toMatchObject({
      region: "apac",
      result: "new",
      token: token.split("_")[0],
    });
  });

  it("serves Worker code", async () => {
    const key = `called:${writes}`;
    const calls = [
      ["set", key, "1"],
      ["execute", ["INCR", key]],
      ["get", key, { as: "text" }],
    ];
    for (const client of ["nearest", "primary"]) {
      const results = await rig.control<unknown[]>("calls", { place: "apac", client, calls });
      expect(results.slice(1)).toEqual([2, "2"]);
    }
    const wrong = { place: "apac", calls: [calls[0], ["execute", ["LLEN", key]]] };
    expect(await rig.control("calls", wrong)).toMatchObject({ code: "WRONGTYPE" });
  });

  it("delivers messages to WebSockets and event streams", async ({ onTestFinished }) => {
    const socket = await socketAt("apac/client", `AUTH ${PASSWORD}`, "SUBSCRIBE news");
    const { body } = await rig.post("enam/subscribe/news", []);
    const stream = Readable.fromWeb(body as never);
    onTestFinished(() => {
      stream.destroy();
      socket.close();
    });
    let streamed = "";
    stream.on("data", (data) => {
      streamed += data;
    });
    // Messages are lost until the subscriptions and the links exist.
    const publish = async () => {
      await rig.at("weur", "PUBLISH", "news", "hello");
      return [socket.text().includes("hello"), streamed.includes("hello")];
    };
    await expect.poll(publish).toEqual([true, true]);
  });
});

describe("access", () => {
  it("applies a ticket in every region, and shows the token to its page", async () => {
    const ticket = await new SignJWT({ ringlet: { read: ["public:*"] } })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(new TextEncoder().encode(TICKET_KEY));
    const { token } = await ask("enam", ["SET", "public:a", "1"]);
    const headers = { authorization: `Bearer ${ticket}`, origin: PAGE, [TOKEN]: token };
    const response = await rig.post("apac", ["GET", "public:a"], headers);
    expect(await response.json()).toEqual({ result: "1" });
    expect(response.headers.get("access-control-expose-headers")).toContain(TOKEN);
    expect((await ask("apac", ["DEL", "public:a"], headers)).error).toMatch(/^NOPERM/);
  });

  it("replaces a forged token with one that needs no other region", async () => {
    await rig.zero();
    let answer = await ask("apac", ["PING"], { [TOKEN]: "not a token" });
    expect(answer).toMatchObject({ result: "PONG", token: "" });
    const forge = async () => (answer = await ask("apac", ["PING"], { [TOKEN]: FORGED }));
    await expect.poll(forge).toMatchObject({ region: "apac" });
    await rig.set({ cut: ["apac"] });
    expect((await ask("apac", ["PING"], { [TOKEN]: answer.token })).result).toBe("PONG");
    expect((await rig.counters()).reached).not.toHaveProperty("oc");
  });

  it("does not wait for the token of an unauthenticated client", async () => {
    await rig.set({ cut: ["apac"] });
    for (const authorization of ["", "Bearer wrong"]) {
      expect((await ask("apac", ["PING"], { [TOKEN]: FORGED, authorization })).status).toBe(401);
    }
  });

  it("opens no link for a public request", async () => {
    await expect(socketAt("weur/")).rejects.toThrow("403");
    await expect(socketAt("direct/")).rejects.toThrow("403");
    expect((await ask("direct", ["SET", "a", 1])).error).toMatch(/^REGION_NOT_ROUTED /);
  });
});

it("reports an invalid option", async () => {
  await configure({ regions: ["enam", "europe"] });
  expect(await ask("weur", ["PING"])).toMatchObject({
    status: 500,
    error: expect.stringMatching(/^BAD_SETTING regions\[1\]: expected one of wnam, enam/),
  });
});

it("imports a nodeObject(), exports its own data, and reports its status", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-moved-"));
  context.onTestFinished(() => rmSync(folder, { recursive: true }));
  const login = { RINGLET_PASSWORD: PASSWORD };
  const move = async (from: string, to: string) => {
    await runSnapshotWith(login, "export", join(folder, `${from}.rdb`), rig.url(from));
    await runSnapshotWith(login, "import", join(folder, `${from}.rdb`), rig.url(to));
  };
  await expect.poll(() => status([rig.url("apac")], login)).toMatch(/Healthy/);
  await rig.at("single", "RPUSH", "old", "a", "b");
  await move("single", "weur");
  await expect.poll(() => rig.at("apac", "LRANGE", "old", 0, -1)).toEqual(["a", "b"]);
  await rig.at("single", "FLUSHALL");
  await move("apac", "single");
  expect(await rig.at("single", "LRANGE", "old", 0, -1)).toEqual(["a", "b"]);

  // The same file returns all regions to their earlier state.
  await rig.at("enam", "MSET", "old", "replaced", "later", 1);
  await expect.poll(() => rig.at("apac", "GET", "later")).toBe("1");
  await rig.at("enam", "FLUSHALL");
  await runSnapshotWith(login, "import", join(folder, "apac.rdb"), rig.url("enam"));
  await expect.poll(() => rig.at("apac", "LRANGE", "old", 0, -1)).toEqual(["a", "b"]);
  expect(await rig.at("apac", "GET", "later")).toBeNull();
});
