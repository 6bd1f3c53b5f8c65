// The path of an application's calls in a strict cluster of instances, in virtual time.
import { afterAll, afterEach, beforeEach, expect, it, vi } from "vitest";
import { acceptClients } from "../../../src/autopilot/forwarding/client-sessions.ts";
import { HostedClients } from "../../../src/autopilot/forwarding/hosted-clients.ts";
import { InstanceClients } from "../../../src/autopilot/forwarding/instance-clients.ts";
import { OwnerRoute } from "../../../src/autopilot/forwarding/owner-route.ts";
import { SessionStream } from "../../../src/autopilot/forwarding/session-stream.ts";
import { MAX_INSTANCES, type Owner } from "../../../src/autopilot/parts.ts";
import { RingletError } from "../../../src/base/errors.ts";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { nodeOf } from "../../../src/group/membership/member-id.ts";
import { OwnMember } from "../../../src/group/own-member.ts";
import { loadClientCodec } from "../../../src/runtime/node/wasm/client-codec.ts";
import { World } from "../../../src/sim/world.ts";
import { EMBEDDED_ADDRESS } from "../../../src/transport/embedded-address.ts";
import { memoryPipe } from "../../../src/transport/memory-pipe.ts";
import { breadth } from "../../breadth.ts";
import { Deployment, SETTINGS } from "../../sim/autopilot/deployment.ts";
import { GRACE_MS } from "../../sim/autopilot/episodes.ts";
import type { SimInstance } from "../../sim/autopilot/instance.ts";
import { platformUnderTest } from "../sim/platform.ts";
import { settle } from "../sim/settle.ts";

const platform = platformUnderTest();
const given = { ...SETTINGS, strictDatabases: "all", linkTimeoutMs: 3000 };
const LOCAL = { consistency: "DC_ONE", as: "text" } as const;
/** Longer than a standby waits before it follows a new leader, in ms. */
const FOLLOW_MS = 2500;
const HEARTBEATS = ["heartbeat", "alive"];
/** The Raft messages that members exchange periodically, also without calls. */
const PERIODIC = [...HEARTBEATS, "ask-read", "read"];

/** Connects an application to a simulated instance, as joinCluster() does. */
function applicationOn(instance: SimInstance) {
  const { pilot, process: runtime } = instance;
  const hosted = new WeakMap<Owner, HostedClients>();
  /** The hosts to which the application's connections were opened, in order. */
  const opened: string[] = [];
  const hosting = {
    links: pilot.links,
    onChange: (listener: () => void) => pilot.onChange(listener),
    get ranking() {
      return pilot.ranking;
    },
    get owner() {
      const { owner } = pilot;
      if (owner === undefined) return undefined;
      if (!hosted.has(owner)) {
        hosted.set(owner, new HostedClients(owner.served));
        owner.drain = () => hosted.get(owner)!.moveAway();
      }
      return { clients: hosted.get(owner)! };
    },
  };
  acceptClients(pilot.links, () => hosting.owner?.clients);
  const route = new OwnerRoute(runtime, hosting, (choose) => clients.reroute(choose));
  const open = async () => {
    const stream = await route.open();
    if (stream === undefined) throw new Error("no owner");
    opened.push(stream instanceof SessionStream ? stream.remoteAddress.split(":")[0]! : "local");
    return stream;
  };
  const clients = new InstanceClients({
    runtime,
    route: { open, whyNot: () => "no owner" },
    settings: new Settings(given),
    codec: loadClientCodec(),
    log: SILENT,
  });
  /** Opens a RESP2 connection. send() resolves to the bytes that arrive in the next 100 ms. */
  const connect = () => {
    const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
    let input = "";
    const connection = {
      isClosed: false,
      async send(command = "") {
        if (command !== "") ours.write(fromLatin1(`${command}\r\n`));
        await advance(100);
        const received = input;
        input = "";
        return received;
      },
      id: async () => Number((await connection.send("CLIENT ID")).slice(1)),
      close: () => ours.destroy(),
    };
    const closed = () => {
      connection.isClosed = true;
    };
    const received = (bytes: Uint8Array) => {
      input += latin1(bytes);
    };
    ours.start({ received, drained() {}, ended: closed, closed });
    clients.acceptEmbedded(theirs);
    return connection;
  };
  return { instance, client: clients.client, opened, connect };
}

type Application = ReturnType<typeof applicationOn>;

let deployment: Deployment;
/** The applications on all instances except the standby. */
let applications: Application[] = [];
let standby: Application;

const groupOf = ({ instance }: Application) =>
  instance.pilot.owner?.served.dispatcher.strict?.group;
const leader = () => applications.find((one) => groupOf(one)?.leads)!;
const followers = () => applications.filter((one) => groupOf(one)?.leads === false);
const advance = (ms: number) => deployment.world.advance(ms);

/** Advances time until a promise has settled. */
async function finish<Result>(promise: Promise<Result>): Promise<Result> {
  let isSettled = false;
  const done = () => {
    isSettled = true;
  };
  promise.then(done, done);
  expect(await deployment.world.until(() => isSettled, 20_000)).toBe(true);
  return promise;
}

const transferTo = (next: Application) =>
  finish(groupOf(next)!.manage("lead", nodeOf(groupOf(next)!.own.raft!.id)));

/** Runs `before` ahead of each of the standby's dials for a client, to delay or fail the dial. */
function interceptDials(before: (isToLeader: boolean) => Promise<void> | undefined) {
  const { links } = standby.instance.pilot;
  const dial = links.dial.bind(links);
  const { host } = leader().instance;
  return vi.spyOn(links, "dial").mockImplementation(async (address, purpose, opened) => {
    if (purpose === "client") await before(address.host === host);
    return dial(address, purpose, opened);
  });
}

const dropped = () => Promise.reject(new RingletError("LINK_DOWN", "the handshake failed"));
const delay = (ms: number) =>
  new Promise<void>((resolve) => standby.instance.process.after(ms, resolve));

/** Increments a counter during `action`, and checks that every call ran exactly once. */
async function whileCounting({ client, instance }: Application, action: () => Promise<unknown>) {
  await finish(client.execute(["DEL", "counter"]));
  const counts: unknown[] = [];
  let isRunning = true;
  const count = async () => {
    while (isRunning) {
      counts.push(await client.execute(["INCR", "counter"]));
      await new Promise<void>((resolve) => instance.process.after(50, resolve));
    }
  };
  const counting = count();
  await action();
  isRunning = false;
  await finish(counting);
  expect(counts).toEqual(Array.from(counts, (_, i) => i + 1));
}

/** Returns the mean number of messages between instances per call, without heartbeats. */
async function measure(call: () => Promise<unknown>) {
  const calls = breadth(20, 50);
  for (let i = 0; i < 10; i++) await finish(call());
  const packets = vi.spyOn(OwnMember.prototype, "send");
  const frames = vi.spyOn(SessionStream.prototype, "write");
  for (let i = 0; i < calls; i++) await finish(call());
  const types = packets.mock.calls.map(([, packet]) =>
    packet.type === "raft" ? packet.message.type : packet.type,
  );
  const counted = types.filter((type) => !HEARTBEATS.includes(type));
  const count = counted.length + frames.mock.calls.length;
  vi.restoreAllMocks();
  return { mean: count / calls, hasPeriodicTraffic: types.some((type) => PERIODIC.includes(type)) };
}

const messagesPer = async (call: () => Promise<unknown>) => (await measure(call)).mean;

/** Measures between two rounds of periodic traffic, which also send the leader's deferred entries. */
async function ownMessagesPer(call: () => Promise<unknown>): Promise<number> {
  for (let series = 0; series < 20; series++) {
    const { mean, hasPeriodicTraffic } = await measure(call);
    if (!hasPeriodicTraffic) return mean;
  }
  return expect.unreachable("the calls themselves cause heartbeats or reads");
}

async function settled(): Promise<void> {
  expect(await deployment.until(() => deployment.isSettled, 20_000)).toBe(true);
}

// The tests share the owners until one of them has exited. Each test gets a new standby.
beforeEach(async () => {
  if (applications.length === 0) {
    deployment = new Deployment(new World({ seed: "routing", settle }), platform, 0.05);
    deployment.template = { given };
    applications = deployment.startMany(3).map(applicationOn);
  }
  await settled();
  standby = applicationOn(deployment.start());
  await settled();
  await advance(300);
  await finish(standby.client.set("key", "old"));
});

afterEach(({ task }) => {
  standby.instance.crash("process");
  deployment.heal();
  const isIntact = applications.every(({ instance }) => instance.process.isAlive);
  if (!isIntact || task.result?.state === "fail") {
    deployment.end();
    applications = [];
  }
  expect(deployment.world.failures.splice(0)).toEqual([]);
});

afterAll(() => deployment?.end());

// This test comes first, because it needs owners that have given out few client IDs.
it("a REDIRECT ends visibly when its target moves, and the old ID names no other client", async () => {
  const [subscriber, tracker] = [standby.connect(), standby.connect()];
  const redirect = `CLIENT TRACKING ON REDIRECT ${await subscriber.id()}`;
  await subscriber.send("SUBSCRIBE __redis__:invalidate");
  expect(await tracker.send(redirect)).toBe("+OK\r\n");
  const others = followers();
  for (const other of others) for (let i = 0; i < 20; i++) other.connect();
  deployment.cut(
    [leader().instance],
    others.map(({ instance }) => instance),
  );
  await advance(4500);
  expect([subscriber.isClosed, tracker.isClosed]).toEqual([false, true]);
  expect(await standby.connect().send(redirect)).toContain("does not exist");
});

it("a standby's GET takes two messages with any leader, and a follower's SET takes four", async () => {
  for (const next of [...followers(), leader()]) {
    await transferTo(next);
    await advance(FOLLOW_MS);
    expect(await ownMessagesPer(() => standby.client.get("key"))).toBeLessThan(2.2);
    expect(await ownMessagesPer(() => standby.client.set("key", "new"))).toBeLessThan(4.4);
  }
  for (const { client } of followers()) {
    expect(await ownMessagesPer(() => client.set("key", "new"))).toBeLessThan(4.6);
  }
});

it("a standby moves once after a series of elections", async () => {
  const [first, second, third] = [leader(), ...followers()];
  await whileCounting(standby, async () => {
    for (const next of [second, third, first, second, third]) {
      await transferTo(next!);
      await advance(1000);
    }
    await advance(FOLLOW_MS);
  });
  expect(standby.opened).toEqual([first, third].map((one) => one!.instance.host));
});

it("a subscriber keeps all connections of a standby at its owner, until that is cut off", async () => {
  const subscription = standby.client.subscribe("news");
  const messages: unknown[] = [];
  subscription.onMessage((message) => messages.push(message));
  await finish(subscription.ready);
  const [first, second, third] = [leader(), ...followers()];
  await transferTo(third!);
  await advance(FOLLOW_MS);
  expect(await standby.connect().send("PUBLISH news hello")).toBe(":1\r\n");
  expect(messages).toHaveLength(1);
  expect(standby.opened).toEqual(Array(3).fill(first.instance.host));

  deployment.cut([first.instance], [second!.instance, third!.instance]);
  await advance(4500);
  expect(standby.opened.slice(3)).toEqual(Array(3).fill(third!.instance.host));
});

it("client IDs from before an election stay valid on all connections of a standby", async () => {
  const [subscriber, blocked, older] = [standby.connect(), standby.connect(), standby.connect()];
  const [subscriberId, blockedId] = [await subscriber.id(), await blocked.id()];
  await blocked.send("BLPOP list 0");
  await transferTo(followers()[0]!);
  await advance(FOLLOW_MS);
  await subscriber.send("SUBSCRIBE __redis__:invalidate");
  const newer = standby.connect();
  for (const tracker of [older, newer]) {
    expect(await tracker.send(`CLIENT TRACKING ON REDIRECT ${subscriberId}`)).toBe("+OK\r\n");
    await tracker.send("GET key");
    await finish(leader().client.set("key", "new"));
    expect(await subscriber.send()).toContain("*1\r\n$3\r\nkey\r\n");
    await tracker.send("CLIENT TRACKING OFF");
  }
  expect(await newer.send(`CLIENT UNBLOCK ${blockedId}`)).toBe(":1\r\n");
  expect(await blocked.send()).toBe("*-1\r\n");
  expect(await newer.send(`CLIENT LIST ID ${subscriberId}`)).toContain(" sub=1 ");
  expect(await newer.send(`CLIENT KILL ID ${subscriberId}`)).toBe(":1\r\n");
  expect(subscriber.isClosed).toBe(true);

  // The standby follows the leader once no ID is in use.
  blocked.close();
  await advance(FOLLOW_MS);
  expect(standby.opened.slice(5)).toEqual(Array(3).fill(leader().instance.host));
});

it("all connections of a standby move to the same owner if theirs refuses a new connection", async () => {
  const subscriber = standby.connect();
  await subscriber.send("SUBSCRIBE news");
  const refusing = leader().instance.pilot.owner!.served;
  vi.spyOn(refusing, "isDraining", "get").mockReturnValueOnce(true);
  expect(await standby.connect().send("PING")).toBe("+PONG\r\n");
  await advance(FOLLOW_MS);
  const other = standby.opened.at(-1);
  expect(other).not.toBe(leader().instance.host);
  expect(standby.opened.slice(3)).toEqual(Array(3).fill(other));
});

it("a standby leaves a leader that fails new connections, and returns only when it accepts them", async () => {
  const { host } = leader().instance;
  const dials = interceptDials((isToLeader) => (isToLeader ? dropped() : undefined));
  const connection = standby.connect();
  await advance(700);
  expect(await connection.send("PING")).toBe("+PONG\r\n");
  await advance(2 * FOLLOW_MS);
  const other = standby.opened[1];
  expect(other).not.toBe(host);
  expect(standby.opened).toEqual([host, other, other]);

  dials.mockRestore();
  await advance(FOLLOW_MS);
  expect(standby.opened.slice(3)).toEqual([host, host]);
});

it("a standby stays at an owner that drops handshakes because too many are in progress", async () => {
  const { host, pilot } = leader().instance;
  const pipes = Array.from({ length: 2 * MAX_INSTANCES }, () => memoryPipe(EMBEDDED_ADDRESS));
  for (const [, theirs] of pipes) pilot.links.accept(theirs);
  const connection = standby.connect();
  expect(await connection.send("PING")).toBe("");
  for (const [ours] of pipes) ours.destroy();
  expect(await connection.send()).toBe("+PONG\r\n");
  expect(standby.opened).toEqual([host, host]);
});

it("a standby stays at a busy owner that accepts a connection before the next owner does", async () => {
  const { host } = leader().instance;
  const slow = [delay(800)];
  const dials = interceptDials((isToLeader) =>
    isToLeader ? (slow.pop() ?? dropped()) : delay(500),
  );
  standby.connect();
  standby.connect();
  await advance(900);
  dials.mockRestore();
  await advance(500);
  // Only the connection that was opened at the next owner has moved.
  expect(standby.opened.map((one) => one === host)).toEqual([true, true, false, true]);
});

it("a standby leaves a leader that was frozen, and opens new connections at its successor", async () => {
  const frozen = leader();
  await whileCounting(standby, async () => {
    frozen.instance.process.pause();
    await advance(1500);
    expect(await finish(standby.client.get("key", LOCAL))).toBe("old");
    frozen.instance.process.resume();
    await advance(FOLLOW_MS);
  });
  expect(leader()).not.toBe(frozen);
  expect(standby.opened).toEqual([frozen, leader(), leader()].map((one) => one.instance.host));
});

it("an owner reads at DC_ONE without a message, and is stale for as long as it is cut off", async () => {
  const [reader] = followers();
  const read = (key: string) => finish(reader!.client.get(key, LOCAL));
  expect(await messagesPer(() => reader!.client.get("key"))).toBeGreaterThanOrEqual(2);
  expect(await messagesPer(() => reader!.client.get("key", LOCAL))).toBe(0);
  expect(await messagesPer(() => standby.client.get("key", LOCAL))).toBeGreaterThanOrEqual(2);
  await finish(reader!.client.execute(["SET", "lock", "held", "PX", 200]));
  expect(await read("lock")).toBe("held");

  deployment.cut([reader!.instance]);
  await finish(leader().client.set("key", "new"));
  await advance(1000);
  expect(await finish(leader().client.get("lock"))).toBeUndefined();
  expect([await read("key"), await read("lock")]).toEqual(["old", "held"]);
  deployment.heal();
  await advance(3000);
  expect([await read("key"), await read("lock")]).toEqual(["new", undefined]);
});

it("a standby dials a crashed owner only once", async () => {
  const { host } = leader().instance;
  const dials = vi.spyOn(standby.instance.pilot.links, "dial");
  leader().instance.crash("process");
  standby.connect();
  await advance(100);
  const toCrashed = dials.mock.calls.filter(([to, why]) => to.host === host && why === "client");
  expect(toCrashed).toHaveLength(1);
  expect(standby.opened.at(-1)).not.toBe(host);
});

it("a standby follows the next leader after a handover, without an error", async () => {
  const stopping = leader();
  // The youngest standby is promoted.
  applications.push(applicationOn(deployment.start()));
  await settled();
  await whileCounting(standby, async () => {
    stopping.instance.stop(GRACE_MS);
    expect(await deployment.until(() => !stopping.instance.process.isAlive, 20_000)).toBe(true);
    await advance(FOLLOW_MS);
  });
  expect(standby.opened.at(-1)).toBe(leader().instance.host);
  expect(standby.opened.length).toBeLessThanOrEqual(3);
});
