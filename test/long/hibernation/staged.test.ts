// The logic of hibernation in workerd. Instead of waiting for the platform, the tests drop the
// object's node as soon as it has no timer, and move the Worker's clock.
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import type { Setting } from "../../../src/base/settings/setting.ts";
import { SETTINGS } from "../../../src/base/settings/setting-table.ts";
import { defineCell } from "../../../src/collections/collections.ts";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { breadth } from "../../breadth.ts";
import { encoded, POLL, RawClient, startWorker, type Worker } from "./harness.ts";

let worker: Worker;
let objects = 0;
beforeEach(async (context) => {
  worker ??= await startWorker(context);
  objects++;
});
afterAll(() => worker?.stop());

const HOUR = 3_600_000;
const KEY = "a-ticket-key-of-at-least-thirty-two-bytes";
const EVENTS = "CONFIG SET notify-keyspace-events Exh";
const WITH_TICKETS = { password: "secret", ticketKeys: KEY };

const base = () => `${worker.address}/staged/${objects}`;
const open = (...commands: string[]) => RawClient.open(`ws://${base()}/client`, ...commands);
const login = (...commands: string[]) => open("AUTH secret", ...commands);

interface Stage {
  readonly alarm: number | null;
  readonly attachments: unknown[];
  readonly isAwake: boolean;
  readonly rows: number;
  readonly now: number;
}

async function stage(orders: object = {}): Promise<Stage> {
  const request = { method: "POST", body: JSON.stringify(orders) };
  return (await fetch(`http://${base()}/stage`, request)).json() as Promise<Stage>;
}

const timers = async () => (await worker.status()).timers;
const idle = () => expect.poll(timers, POLL).toBe(0);

/** Waits until the object has no timer, and drops its node. */
async function hibernate(orders: object = {}): Promise<Stage> {
  await idle();
  return stage({ drop: true, ...orders });
}

/** Checks that the object keeps a timer for much longer than it needs to become idle. */
async function expectAwake(): Promise<void> {
  await sleep(50);
  expect(await timers()).toBeGreaterThan(0);
}

function http(...command: string[]): Promise<unknown> {
  const request = { method: "POST", headers: { authorization: "Bearer secret" } };
  return fetch(`http://${base()}/`, { ...request, body: JSON.stringify(command) })
    .then((response) => response.json() as Promise<{ result: unknown }>)
    .then(({ result }) => result);
}

const nameOf = ({ redisNames, flag }: Setting): string => redisNames?.[0] ?? flag ?? "";

function ticket(expiresAt: number, ringlet: object): string {
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const text = `${part({ alg: "HS256" })}.${part({ exp: expiresAt / 1000, sub: "ann", ringlet })}`;
  return `${text}.${createHmac("sha256", KEY).update(text).digest("base64url")}`;
}

describe("a node in a field of another object", () => {
  /** Resolves to a client that waits for a key to expire at `time`. */
  const awaitingExpiry = (time: number) =>
    login(EVENTS, `SET k v PXAT ${time}`, "SUBSCRIBE __keyevent@0__:expired");

  it("stays awake while that object has the alarm, and sleeps once it is deleted", async () => {
    const { now } = await stage();
    const { alarm } = await stage({ setAlarm: now + HOUR });
    await awaitingExpiry(now + 2 * HOUR);
    await expectAwake();
    expect(await stage()).toMatchObject({ alarm });
    await stage({ deleteAlarm: true });
    expect(await hibernate()).toMatchObject({ alarm: now + 2 * HOUR });
  });

  it("leaves an alarm at a time that it has used itself before", async () => {
    const alarm = (await stage()).now + HOUR;
    const client = await awaitingExpiry(alarm);
    expect(await hibernate()).toMatchObject({ alarm });
    await client.close();
    await expect.poll(stage).toMatchObject({ alarm: null });
    await hibernate({ setAlarm: alarm });
    expect(await http("GET", "k")).toBe("v");
    expect(await hibernate()).toMatchObject({ alarm });
  });

  it("stays awake if that object cannot have an alarm", async () => {
    const { now } = await stage({ refuseAlarms: true });
    const client = await awaitingExpiry(now + HOUR);
    await expectAwake();
    await stage({ passMs: HOUR });
    await client.take(/expired \$1 k/);
  });

  it("loads no data for an alarm of that object", async () => {
    await http("SET", "k", "v");
    await hibernate({ options: { password: "secret", maxMemoryBytes: "no size" } });
    expect(await stage({ ring: true })).toMatchObject({ isAwake: true });
  });

  it("sleeps until an alarm that an earlier release has left, but never changes it", async () => {
    await http("SET", "old", "v");
    const { now } = await hibernate();
    const { alarm } = await stage({ setAlarm: now + 2 * HOUR });
    const client = await awaitingExpiry(now + 3 * HOUR);
    expect(await hibernate()).toMatchObject({ alarm });
    await http("SET", "soon", "v", "PXAT", String(now + HOUR));
    await expectAwake();
    await stage({ passMs: HOUR });
    await client.take(/soon/);
    expect(await hibernate({ passMs: HOUR })).toMatchObject({ alarm });
    await stage({ ring: true });
    expect(await hibernate()).toMatchObject({ alarm: now + 3 * HOUR });
  });
});

describe("a socket", () => {
  it("keeps its ID, protocol, database, name and modes through several hibernations", async () => {
    await (await login()).close();
    const client = await login(
      ...["HELLO 3 SETNAME ann", "SELECT 5", "SET k v", "CLIENT SETINFO LIB-NAME lib"],
      ...["CLIENT NO-EVICT on", "CLIENT NO-TOUCH on"],
    );
    const facts = async () =>
      (await client.run("CLIENT INFO")).match(/\b(id|name|flags|db|resp|lib-name)=\S*/g);
    const before = await facts();
    expect(before).toEqual(["id=2", "name=ann", "flags=eT", "db=5", "resp=3", "lib-name=lib"]);
    await hibernate();
    expect(await (await login()).run("CLIENT ID")).toBe(":3");
    await hibernate();
    expect(await facts()).toEqual(before);
    expect(await client.run("GET k", "GET none")).toBe("$1 v _");
  });

  it("keeps its ACL user, whose stored rules survive hibernation", async () => {
    await stage({ options: { password: "secret", aclUsers: "user old on >pw +ping" } });
    const admin = await login("ACL SETUSER app on >pw ~app:* +@all -@admin", "ACL DELUSER old");
    const client = await open("AUTH app pw", "SET app:1 v");
    await hibernate();
    expect(await client.run("ACL WHOAMI", "GET app:1", "GET other")).toMatch(
      /^\$3 app \$1 v -NOPERM/,
    );
    expect(await admin.run("ACL USERS")).toBe("*2 $3 app $7 default");
    await hibernate();
    expect(await admin.run("ACL DELUSER app")).toBe(":1");
    await client.closed;
  });

  it("cannot run a disabled command after hibernation", async () => {
    await stage({ options: { password: "secret", disableCommands: "incr,flushdb" } });
    const client = await login("SET k 1");
    await hibernate();
    expect(await client.run("INCR k")).toMatch(/^-ERR unknown command/);
    expect(await client.run("FLUSHDB")).toMatch(/^-ERR unknown command/);
    expect(await client.run("GET k")).toBe("$1 1");
  });

  it("stays silent after CLIENT REPLY OFF, and its unanswered writes are stored", async () => {
    const client = await login();
    client.send(["CLIENT REPLY OFF", "SET k v"].map(encoded).join(""));
    await expect.poll(async () => (await stage()).attachments[0], POLL).toContain('"off"');
    await hibernate();
    expect(await client.run("GET none", "CLIENT REPLY ON", "GET k")).toBe("+OK $1 v");
  });

  it("is not authenticated by hibernation", async () => {
    const client = await open();
    await hibernate({ options: {} });
    client.send(encoded("GET k"));
    expect(await client.take(/ $/)).toMatch(/^-NOAUTH/);
  });

  it("receives the message that wakes the object, for every kind of subscription", async () => {
    const two = await login("SUBSCRIBE news caf\xe9", "PSUBSCRIBE n*");
    const three = await login("HELLO 3", "SSUBSCRIBE part");
    await hibernate();
    expect(await http("PUBLISH", "news", "a")).toBe(2);
    expect(await two.run()).toBe("*3 $7 message $4 news $1 a *4 $8 pmessage $2 n* $4 news $1 a");
    await hibernate();
    expect(await three.run("PUBLISH caf\xe9 b")).toBe(":1");
    expect(await http("SPUBLISH", "part", "c")).toBe(1);
    expect(await three.run()).toBe(">3 $8 smessage $4 part $1 c");
    expect(await two.run("GET k")).toMatch(/^\*3 \$7 message \$4 caf\xe9 \$1 b -ERR Can't execute/);
  });

  it("keeps subscriptions that exceed the size of an attachment", async () => {
    const channels = Array.from({ length: 2000 }, (_, i) => `a-long-channel-name-${i}`);
    const client = await login(`SUBSCRIBE ${channels.join(" ")}`);
    expect((await hibernate()).attachments).toEqual([1]);
    expect(await http("PUBLISH", channels[1999]!, "x")).toBe(1);
    await client.run("UNSUBSCRIBE");
    await hibernate();
    expect(await http("PUBLISH", channels[1999]!, "x")).toBe(0);
  });

  it("is closed rather than restored from an older state if the object is lost while it is in use", async () => {
    const client = await login();
    await idle();
    client.send(encoded("MULTI"));
    await client.take(/OK/);
    expect((await stage()).attachments).toEqual([null]);
    await client.run("DISCARD");
    await hibernate({ detach: true });
    client.send(encoded("SET k v"));
    expect((await client.closed)[0]).toBe(1001);
    expect(await http("GET", "k")).toBeNull();
  });

  it("is closed if the object cannot start, and is forgotten if it closes during hibernation", async () => {
    const [first, second] = [await login("SUBSCRIBE news"), await login("SUBSCRIBE news")];
    await hibernate();
    await first.close();
    expect(await http("PUBLISH", "news", "x")).toBe(1);
    await hibernate({ options: { noSuchOption: true } });
    second.send(encoded("PING"));
    expect((await second.closed)[0]).toBe(1011);
  });
});

describe("a login", () => {
  it("ends when the password has changed, and leaves no secret in the attachment", async () => {
    await stage({ options: WITH_TICKETS });
    const byPassword = await login();
    const byTicket = await open(`AUTH ${ticket((await stage()).now + HOUR, { read: ["*"] })}`);
    const { attachments } = await hibernate({ options: { ...WITH_TICKETS, password: "other" } });
    expect(JSON.stringify(attachments)).not.toMatch(/secret|ticket-key|97,45,116/);
    expect(await byTicket.run("GET k")).toBe("$-1");
    expect(await byPassword.closed).toEqual([3000, "the password has changed"]);
  });

  it("keeps the rights of its ticket, and ends when the ticket's key is removed", async () => {
    const { now } = await stage({ options: WITH_TICKETS });
    const grant = { read: ["a:*"], write: ["a:1"], commands: ["get", "set", "ping"] };
    const client = await open(`AUTH ${ticket(now + HOUR, grant)}`);
    await hibernate();
    expect(await client.run("SET a:1 v", "GET a:2")).toBe("+OK $-1");
    for (const forbidden of ["SET a:2 v", "GET b", "DEL a:1"]) {
      expect(await client.run(forbidden)).toMatch(/^-NOPERM/);
    }
    await hibernate({ options: { ...WITH_TICKETS, ticketKeys: `${KEY}!` } });
    client.send(encoded("SET a:1 w"));
    expect((await client.closed)[0]).toBe(3000);
    expect(await http("GET", "a:1")).toBe("v");
  });

  it.each([true, false])("ends when its ticket expires (node dropped: %s)", async (drop) => {
    const { now } = await stage({ options: WITH_TICKETS });
    const client = await open(`AUTH ${ticket(now + HOUR, { read: ["*"] })}`, "SUBSCRIBE news");
    expect((await hibernate({ drop, passMs: HOUR })).alarm).toBeCloseTo(now + HOUR, -1);
    expect(await http("PUBLISH", "news", "x")).toBe(0);
    expect((await client.closed)[0]).toBe(3000);
    expect(client.unread).toBe("");
  });

  it("ends at the idle timeout, by an alarm", async () => {
    const client = await login("CONFIG SET timeout 3600");
    expect((await hibernate({ passMs: HOUR })).alarm).not.toBeNull();
    await stage({ ring: true });
    expect((await client.closed)[0]).toBe(3008);
  });
});

describe("edge nodes", () => {
  const FOLLOW = "RINGLET CHANGES VALUES PREFIX p:";
  const positionIn = (text: string) => /[0-9a-f]{16}-\d+/.exec(text)![0];

  it("receive the changes of followed keys without a resync, also after reconnecting", async () => {
    const follower = await login("HELLO 3", "RINGLET MEMBERS FOLLOW", FOLLOW);
    await hibernate();
    await http("SET", "p:1", "a");
    const pushed = await follower.run();
    expect(pushed).toMatch(/^>5 \$15 ringlet:changes \$3 set \$\d+ \S+ \$3 p:1 \$1 a$/);
    await http("SET", "other", "x");
    await hibernate();
    await http("GET", "other");
    await hibernate();
    await follower.close();
    await http("SET", "p:2", "b");
    const from = `FROM ${positionIn(pushed)}`;
    const next = await login("HELLO 3");
    next.send(encoded(`${FOLLOW} ${from}`));
    expect(await next.take(/p:2|resync/)).toMatch(/^\$\d+ \S+ >5 .* set .* p:2 \$1 b $/);
    // Nothing is known about the earlier changes of other keys.
    next.send(encoded(`RINGLET CHANGES PREFIX o ${from}`));
    await next.take(/resync/);
    await next.close();
    await idle();
  });

  it("never have a numbered write run twice", async () => {
    const first = await login();
    const name = (await first.run("RINGLET RESUME")).split(" ")[1]!;
    const large = "x".repeat(2000);
    await first.run(`SET l ${large}`, "RINGLET ONCE 1 GETDEL l", "RINGLET ONCE 2 INCR n");
    await hibernate();
    const second = await login();
    expect(await second.run(`RINGLET RESUME ${name}`)).toBe(`$32 ${name}`);
    expect(await second.run("RINGLET ONCE 1 GETDEL l")).toMatch(/^-.*no longer known/);
    expect(await second.run("RINGLET ONCE 2 INCR n", "RINGLET ONCE 3 INCR n")).toBe(":1 :2");
    // The first socket, which is still open, must learn of the third write.
    await second.close();
    await hibernate();
    const third = await login(`RINGLET RESUME ${name}`);
    expect(await third.run("RINGLET ONCE 3 INCR n", "GET n")).toBe(":2 $1 2");
  });

  it("ping without waking the object", async () => {
    const texts: unknown[] = [];
    class Observed extends WebSocket {
      constructor(url: string) {
        super(url);
        this.on("message", (data, isBinary) => isBinary || texts.push(String(data)));
      }
    }
    const connect = `ws://${base()}/client`;
    const options = { connect, password: "secret", WebSocket: Observed as never };
    const edge = await createNode({ role: "edge", ...options });
    onTestFinished(() => edge.close());
    await edge.ready();
    await hibernate();
    // An edge node pings when it notices that its clock has jumped.
    const { now } = Date;
    Date.now = () => now() + HOUR;
    onTestFinished(() => void Object.assign(Date, { now }));
    await expect.poll(() => texts).toEqual(["pong", "pong"]);
    expect([edge.state, (await stage()).isAwake]).toEqual(["online", false]);
  });

  it("of older releases receive no text messages, and unknown text closes the socket", async () => {
    const client = await login();
    await hibernate();
    expect([await client.run("PING"), client.texts]).toEqual(["+PONG", []]);
    client.socket.send("hello");
    expect((await client.closed)[0]).toBe(1003);
  });
});

describe("expiry", () => {
  it("sets no alarm unless a client listens", async () => {
    const client = await login("HELLO 3", "SET k v EX 3600", "SUBSCRIBE __keyevent@0__:expired");
    expect((await hibernate()).alarm).toBeNull();
    await client.run(EVENTS);
    expect((await hibernate()).alarm).not.toBeNull();
    await client.run("UNSUBSCRIBE", "SUBSCRIBE news", "PSUBSCRIBE chat:*");
    expect((await hibernate({ passMs: HOUR })).alarm).toBeNull();
    expect(await client.run("DBSIZE")).toBe(":0");
  });

  it("reports each expired key and field once, when the alarm fires", async () => {
    const { now } = await stage();
    const client = await login(
      ...["HELLO 3", "SELECT 2", `SET k v PXAT ${now + HOUR}`],
      ...["HSET h a 1 b 2", `HPEXPIREAT h ${now + 2 * HOUR} FIELDS 1 a`],
      ...["RPUSH l x", `PEXPIREAT l ${now + 3 * HOUR}`],
      ...[EVENTS, "PSUBSCRIBE __keyevent@*"],
    );
    for (const [i, event] of ["expired $1 k", "hexpired $1 h", "expired $1 l"].entries()) {
      expect((await hibernate({ passMs: HOUR })).alarm).toBe(now + (i + 1) * HOUR);
      await stage({ ring: true });
      expect((await client.take(/:/)).split("@2__:").slice(1)).toEqual([`${event} `]);
    }
    expect((await hibernate()).alarm).toBeNull();
    expect(await client.run("HKEYS h")).toBe("*1 $1 b");
  });

  it("is reported to clients that follow the keys", async () => {
    const client = await login("HELLO 3", "SET k v EX 3600", "RINGLET CHANGES KEY k");
    expect((await hibernate({ passMs: HOUR })).alarm).not.toBeNull();
    await stage({ ring: true });
    expect(await client.take(/ k /)).toMatch(/^>4 \$15 ringlet:changes \$7 expired /);
  });
});

describe("an offline page", () => {
  const DEVICE = "a-device-of-a-page";
  const write = (number: number) => `RINGLET SYNC-WRITE ${DEVICE} ${number} 0 2 INCR page:n`;
  const COMMIT = /commit .* :\d{13} $/s;
  const next = (page: RawClient, pattern: RegExp) => {
    page.send(encoded("RINGLET SYNC-ACK"));
    return page.take(pattern);
  };

  async function openPage(): Promise<RawClient> {
    // The two spaces enclose the empty list of digests.
    const page = await login("HELLO 3", `RINGLET SYNC ${DEVICE} NEW 100000  page:`);
    await next(page, COMMIT);
    return page;
  }

  it("misses no change across hibernations, and each write runs once and costs one row", async () => {
    const page = await openPage();
    await page.run("RINGLET SYNC-ACK");
    await hibernate();
    await http("HSET", "page:hash", "field", "value");
    expect(await page.take(COMMIT)).toMatch(/page:hash .*field.*value.* :0 \*0 /s);
    await page.run("RINGLET SYNC-ACK");
    const before = await hibernate();
    page.send(encoded(write(1)));
    expect(await page.take(COMMIT)).toMatch(/^\*1 :1 .* page:n .* :1 \*0 /s);
    await page.run("RINGLET SYNC-ACK");
    expect((await hibernate()).rows - before.rows).toBe(1);
    expect(await page.run(write(1), "GET page:n")).toBe("_ $1 1");
  });

  it("must resync if the object hibernated before the page acknowledged a push", async () => {
    const page = await openPage();
    await hibernate();
    await http("SET", "page:missed", "1");
    expect(await next(page, /resync $|commit/)).toMatch(/resync $/);
  });
});

describe("an object", () => {
  it.each([
    ["MULTI", encoded("MULTI"), encoded("DISCARD")],
    ["WATCH", encoded("WATCH k"), encoded("UNWATCH")],
    ["half a command", "*2\r\n$3\r\nGE", "T\r\n$1\r\nk\r\n"],
    ["MONITOR", encoded("MONITOR"), encoded("RESET")],
  ])("stays awake during %s", async (_, begin, end) => {
    const client = await login();
    await idle();
    client.send(begin);
    await expect.poll(timers, POLL).toBeGreaterThan(0);
    await expectAwake();
    client.send(end);
    await idle();
  });

  it("stays awake for blocked commands, over a socket and over HTTP", async () => {
    const client = await login();
    const blocked = () => expect.poll(() => http("INFO"), POLL).toContain("blocked_clients:1");
    for (const pop of [() => client.run("BLPOP l 0"), () => http("BLPOP", "l", "20")]) {
      const popped = pop();
      await blocked();
      await expectAwake();
      await http("RPUSH", "l", "job");
      expect(String(await popped)).toContain("job");
      await idle();
    }
  });

  it("retains no client of an HTTP request, which would keep it awake", async () => {
    await http("GET", "key");
    expect(String(await http("CLIENT", "LIST")).match(/addr=worker/g)).toHaveLength(1);
  });

  it("stays awake for an event stream", async () => {
    const headers = { authorization: "Bearer secret" };
    const { body } = await fetch(`http://${base()}/subscribe/news`, { headers });
    await expectAwake();
    await http("CLIENT", "KILL", "TYPE", "pubsub");
    await body!.cancel();
    await idle();
  });

  it("stays awake for a minute after an unfinished scan", async () => {
    const keys = Array.from({ length: 200 }, (_, i) => `k${i} v`);
    await login(`MSET ${keys.join(" ")}`, "SCAN 0 COUNT 1");
    await expectAwake();
    await stage({ passMs: 60_000 });
    await idle();
  });

  it("keeps CONFIG SET of a cluster-wide setting until its option changes", async () => {
    await http("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    await hibernate();
    await http("CONFIG", "SET", "notify-keyspace-events", "KEA");
    await hibernate();
    expect(await http("CONFIG", "GET", "maxmemory-policy")).toContain("allkeys-lru");
    await hibernate({ options: { password: "secret", maxclients: 50 } });
    expect(await http("CONFIG", "GET", "maxmemory-policy")).toContain("allkeys-lru");
    await hibernate({ options: { password: "secret", maxMemoryPolicy: "noeviction" } });
    expect(await http("CONFIG", "GET", "maxmemory-policy")).toContain("noeviction");
  });

  it("starts again after CONFIG SET of any setting", async () => {
    const client = await login();
    const changes = Object.values<Setting>(SETTINGS).flatMap((setting) => {
      // These could lock the test's own clients out.
      if (!setting.atRunTime || /^(requirepass|maxclients|client)/.test(nameOf(setting))) return [];
      const value =
        "min" in setting ? setting.min || 1 : "choices" in setting ? setting.choices.at(-1) : "a:1";
      return [`CONFIG SET ${nameOf(setting)} ${value}`];
    });
    expect(await client.run(...changes)).toMatch(/-ERR.*gossip-json-peers.*no TCP/);
    await client.close();
    await hibernate();
    expect(await http("CONFIG", "GET", "offline-devices")).toEqual(["offline-devices", "1"]);
  });

  it("refuses a large body while others use up the isolate's memory", async (context) => {
    // The objects of earlier tests would free their memory in the middle of this one.
    await worker.stop();
    worker = await startWorker(context);
    const [host, port] = worker.address.split(":") as [string, string];
    // The declared lengths exceed isolateMemoryBytes together.
    const uploads = Array.from({ length: 64 }, () => {
      const socket = connect(Number(port), host).on("error", () => {});
      const head = `host: localhost\r\nauthorization: Bearer secret\r\ncontent-length: ${2 ** 24}`;
      socket.write(`POST /staged/${objects}/set/k HTTP/1.1\r\n${head}\r\n\r\nx`);
      return socket;
    });
    const closeAll = () => {
      for (const socket of uploads) socket.destroy();
    };
    onTestFinished(closeAll);
    // A request sent before the memory is used up would take an upload's place, and then free it.
    const refusal = await Promise.any(uploads.map((socket) => once(socket, "data")));
    expect(String(refusal)).toMatch(/^HTTP\/1.1 503/);
    const headers = { authorization: "Bearer secret" };
    const send = async (body: BodyInit) => {
      const request = { method: "POST", headers, body, duplex: "half" };
      const response = await fetch(`http://${base()}/exists`, request);
      await response.arrayBuffer();
      return response.status;
    };
    const large = new Blob([new Uint8Array(2 ** 24)]);
    expect(await send(large.stream())).toBe(503);
    expect(await send("small")).toBe(200);
    closeAll();
    await expect.poll(() => send(large), POLL).not.toBe(503);
    await idle();
  });

  it("leaves the alarm and the socket events to a subclass that handles them", async () => {
    const { alarm } = await stage({ kind: "ownHandlers", setAlarm: Date.now() + 1000 * HOUR });
    const client = await login("SET k v");
    await expectAwake();
    await client.close();
    expect(await hibernate()).toMatchObject({ alarm, attachments: [] });
  });

  it("has no timer with many sockets, and writes no row to wake for a read", async () => {
    const count = breadth(200, 1000);
    const clients: RawClient[] = [];
    while (clients.length < count) {
      const opening = Array.from({ length: 100 }, () => login("HELLO 3", "SUBSCRIBE news"));
      clients.push(...(await Promise.all(opening)));
    }
    await http("SET", "k", "v");
    const { rows } = await hibernate();
    expect(await http("GET", "k")).toBe("v");
    expect(await hibernate()).toMatchObject({ rows, alarm: null });
    expect(await http("PUBLISH", "news", "hello")).toBe(count);
    await Promise.all(clients.map((client) => client.take(/hello/)));
    await idle();
  });

  it("stays awake only while a collection is open", async () => {
    await stage({ kind: "collections" });
    const connect = `ws://${base()}/client`;
    const edge = await createNode({ role: "edge", connect, password: "secret" });
    onTestFinished(() => edge.close());
    await edge.ready();
    await idle();
    const topic = defineCell<string>({ name: "topic", type: "text@1" });
    let previous: string | undefined;
    for (const value of ["first", "after a pause", "after a wake", "after a wake for a key"]) {
      if (value.includes("wake")) await hibernate();
      if (value.includes("key")) await http("GET", "k").then(idle);
      const cell = await topic.writer(edge);
      expect(cell.value).toBe(previous);
      await cell.set(value);
      previous = value;
      await expectAwake();
      await cell.close();
      await idle();
      await stage({ passMs: HOUR });
    }
  });
});
