// Tests when a client leaves a member, when it stays, and how long its calls wait, in virtual time.
import { describe, expect, it } from "vitest";
import { CLOSINGS } from "../../../src/transport/closing.ts";
import { startNetwork, watch } from "./network.ts";

async function connected(addresses = ["a", "b"]) {
  const network = startNetwork();
  const client = network.client({ addresses });
  void client.set("n", 0);
  await network.advance(100);
  return { ...network, client };
}

describe("a silent member", () => {
  it.each([0, 900, 60_000])("is left within 5 s, after %i ms without calls", async (idleMs) => {
    const { client, advance, silence, open } = await connected();
    await advance(idleMs);
    silence("a");
    const calls = [client.execute(["INCR", "n"]), client.get("n")].map(watch);
    await advance(4000);
    expect([calls, open()]).toEqual([[{ value: 1 }, { value: "1" }], ["b"]]);
  });

  it("is left within 5 s while a script is in flight", async () => {
    const { client, advance, silence } = await connected();
    silence("a");
    const call = watch(client.execute(["EVAL", "return 1", 0]));
    await advance(4900);
    expect(call).not.toEqual({});
  });

  it("is skipped at the start, together with a second one", async () => {
    const { client, advance, silence } = startNetwork();
    silence("a");
    silence("b");
    const call = watch(client({ addresses: ["a", "b", "c"] }).execute(["INCR", "n"]));
    await advance(4000);
    expect(call).toEqual({ value: 1 });
  });

  it("does not make a write run twice whose reply was lost", async () => {
    const { client, advance, silence, connections, direct } = await connected();
    connections[0]!.near.held = [];
    const call = watch(client.execute(["INCR", "n"]));
    await advance();
    silence("a");
    await advance(4000);
    expect([call, direct.run("GET", "n")]).toEqual([{ value: 1 }, "1"]);
  });

  it("is left by a client that only subscribes, or only blocks", async () => {
    const { client, advance, silence, direct } = startNetwork();
    client().subscribe("news");
    const blocked = watch(client().execute(["BLPOP", "jobs", 0]));
    await advance(10_000);
    silence("a");
    await advance(4500);
    // The silent connection still counts as a subscriber.
    expect(direct.run("PUBLISH", "news", "hello")).toBe(2);
    direct.run("RPUSH", "jobs", "first");
    await advance();
    expect(blocked).toEqual({ value: ["jobs", "first"] });
  });

  it("makes a copy stale within 5 s, also without another address", async () => {
    const { client, advance, silence, restore } = await connected(["a"]);
    const copy = client.follow({ keys: ["n"] });
    await advance(30_000);
    const states = [copy.isFresh];
    silence("a");
    await advance(4000);
    states.push(copy.isFresh);
    restore("a");
    await advance(500);
    expect([...states, copy.isFresh]).toEqual([true, false, true]);
  });
});

it.each([
  ["for no reason", undefined, "a"],
  ["because it is cut off", new Error(CLOSINGS.cutOff.text), "b"],
])(
  "a member that closes the connection %s is followed by the right one",
  async (_, error, next) => {
    const { client, advance, connections, open } = await connected();
    connections[0]!.near.destroy(error);
    await advance();
    void client.get("n");
    await advance(300);
    expect(open()).toEqual([next]);
  },
);

it("a copy is stale after the machine has slept, until the member has answered", async () => {
  const { client, advance, runtime } = await connected();
  const copy = client.follow({ keys: ["n"] });
  await advance(1000);
  runtime.jumpMs = 60_000;
  expect(copy.isFresh).toBe(false);
  await advance(500);
  expect(copy.isFresh).toBe(true);
});

it("a dead subscription is replaced within 5 s although its member is healthy", async () => {
  const { client, advance, connections, open } = startNetwork();
  client().subscribe("news");
  await advance(5000);
  connections[0]!.near.held = [];
  await advance(4500);
  expect([connections[0]!.near.isClosed, open()]).toEqual([true, ["a"]]);
});

describe("no failover is caused by", () => {
  type World = Awaited<ReturnType<typeof connected>>;
  const expectSameConnection = ({ connections, open }: World) =>
    expect([connections[0]!.near.isClosed, open().includes("b")]).toEqual([false, false]);

  it("a script that stops its member for 4 s", async () => {
    const world = await connected();
    world.client.subscribe("news");
    await world.advance(1600);
    world.silence("a");
    void watch(world.client.execute(["EVAL", "return 1", 0]));
    await world.advance(4100);
    world.restore("a");
    await world.advance(5000);
    expectSameConnection(world);
  });

  it("a script of another client that stops the only node for 7 s", async () => {
    const world = await connected();
    for (const address of ["a", "b"]) world.silence(address);
    const call = watch(world.client.transaction([["INCR", "n"]]));
    await world.advance(7000);
    world.restore("b");
    await world.advance(250);
    world.restore("a");
    await world.advance(5000);
    expect(call).toEqual({ value: [1] });
    expectSameConnection(world);
  });

  it.each([
    [["EVAL", "return 1", 0], 120_000],
    [["INCR", "n"], 25_000],
    [["GET", "n"], 7000],
    [["BLPOP", "jobs", 0], 200_000],
  ])("%j, which a responsive member answers after %i ms", async (command, delayMs) => {
    const world = await connected();
    world.connections[0]!.near.held = command[0] === "BLPOP" ? undefined : [];
    const call = watch(world.client.execute(command));
    await world.advance(delayMs);
    expect([call, world.dials.includes("b")]).toEqual([{}, false]);
    expectSameConnection(world);
  });

  it("a large reply that takes 40 s to arrive", async () => {
    const world = await connected();
    const value = "x".repeat(80_000);
    world.direct.run("SET", "large", value);
    world.connections[0]!.near.delay = (task) => world.runtime.after(500, task);
    const call = watch(world.client.get("large"));
    await world.advance(42_000);
    expect([call, world.dials]).toEqual([{ value }, ["a"]]);
  });

  it("a stall of the client's own process", async () => {
    const world = await connected();
    world.silence("a");
    const call = watch(world.client.get("n"));
    await world.runtime.standStill(60_000);
    world.restore("a");
    await world.advance(5000);
    expect([call, world.dials]).toEqual([{ value: "0" }, ["a"]]);
  });
});

describe("without a reachable address", () => {
  it("the first call fails as soon as each address has refused, and the client rests", async () => {
    const { client, advance, refusing, dials } = startNetwork();
    refusing.add("a").add("b");
    const call = watch(client().set("n", 1));
    await advance(100);
    expect(call).toEqual({ code: "DIAL_FAILED" });
    await advance(60_000);
    expect(dials).toEqual(["a", "b"]);
  });

  it("a call waits for a restart, but not once the outage has lasted 10 s", async () => {
    const { client, advance, refusing, cut } = await connected(["a"]);
    refusing.add("a");
    cut();
    await advance();
    const early = watch(client.execute(["INCR", "n"]));
    await advance(5000);
    refusing.clear();
    await advance(1100);
    refusing.add("a");
    cut();
    await advance();
    const [late, patient] = [{}, { timeoutMs: 60_000 }].map((options) =>
      watch(client.execute(["INCR", "n"], options)),
    );
    await advance(11_100);
    expect([early, late, patient]).toEqual([{ value: 1 }, { code: "DIAL_FAILED" }, {}]);
    refusing.clear();
    await advance(1100);
    expect(patient).toEqual({ value: 2 });
  });

  it("calls fail although every address is silent", async () => {
    const { client, advance, silence } = await connected();
    for (const address of ["a", "b"]) silence(address);
    const calls = [client.get("n"), client.execute(["INCR", "n"])].map(watch);
    await advance(41_000);
    expect(calls).toEqual([{ code: "DIAL_TIMEOUT" }, { code: "OUTCOME_UNKNOWN" }]);
  });

  it("a call fails if the password function never returns", async () => {
    const { client, advance } = startNetwork();
    const call = watch(client({ password: () => new Promise(() => {}) }).get("n"));
    await advance(10_100);
    expect(call).toEqual({ code: "NO_PASSWORD" });
  });
});

describe("concurrent writes whose replies are lost", () => {
  /** Sends 200 increments and a read, and cuts the connection before a reply arrives. */
  async function interrupt(addresses: string[]) {
    const { client, advance, connections, cut, direct } = await connected(addresses);
    // Each numbered write takes several microtasks, and one advance() runs only so many.
    const drain = async () => {
      for (let round = 0; round < 10; round++) await advance(100);
    };
    const { near } = connections[0]!;
    near.held = [];
    const writes = Array.from({ length: 200 }, () => watch(client.execute(["INCR", "n"])));
    const read = watch(client.get("n"));
    await drain();
    const appliedBefore = direct.run("GET", "n");
    near.destroy();
    cut();
    await drain();
    const isNumbered = /ringlet\|(once|resume)/.test(String(direct.run("INFO", "commandstats")));
    return { writes, read, appliedBefore, applied: direct.run("GET", "n"), isNumbered };
  }

  it("are plain commands with one address, and fail without being resent", async () => {
    expect(await interrupt(["a"])).toEqual({
      writes: Array(200).fill({ code: "OUTCOME_UNKNOWN" }),
      read: { value: "200" },
      appliedBefore: "200",
      applied: "200",
      isNumbered: false,
    });
  });

  it("are numbered with several addresses, and return their original replies", async () => {
    expect(await interrupt(["a", "b"])).toEqual({
      writes: Array.from({ length: 200 }, (_, index) => ({ value: index + 1 })),
      read: { value: "200" },
      appliedBefore: "128",
      applied: "200",
      isNumbered: true,
    });
  });
});

it("the number of pending calls is limited only during an outage", async () => {
  const { client, advance, refusing, cut } = await connected(["a"]);
  const burst = () => Array.from({ length: 10_001 }, () => client.get("n")).map(watch);
  const online = burst();
  await advance(100);
  refusing.add("a");
  cut();
  void watch(client.get("n"));
  await advance(100);
  const offline = burst();
  await advance();
  expect([online.at(-1), offline.at(-1)]).toEqual([{ value: "0" }, { code: "BUSY" }]);
});

it("the default database applies to commands, transactions and copies", async () => {
  const { client, advance, direct } = startNetwork();
  const third = client({ database: 3 });
  const copy = third.follow({ prefix: "" });
  void third.set("a", 1);
  void third.transaction(() => [["SET", "b", 1]], { watch: ["b"] });
  void third.set("other", 1, { database: 0 });
  await advance(1000);
  expect([direct.run("KEYS", "*"), [...copy.entries()].map(([key]) => key).sort()]).toEqual([
    ["other"],
    ["a", "b"],
  ]);
});

it("with an idle timeout, only an unused connection is closed, and it opens again", async () => {
  const { client, advance, open } = startNetwork();
  const idle = client({ idleTimeoutMs: 60_000 });
  idle.subscribe("news");
  for (let i = 0; i < 3; i++) {
    void idle.set("n", i);
    await advance(40_000);
    expect(open()).toHaveLength(2);
  }
  await advance(21_000);
  expect(open()).toHaveLength(1);
  const call = watch(idle.get("n"));
  await advance();
  expect(call).toEqual({ value: "2" });
});
