// Tests what is replicated and which write wins, on complete nodes in a simulated network.
import { describe, expect, it } from "vitest";
import { keepOwnClock } from "../../../../src/sim/wrong-clocks.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";
import type { Transport } from "../../../../src/transport/transport.ts";
import { breadth } from "../../../breadth.ts";
import { RuleRing, type Told, TWO_RACKS_OF_TWO } from "./ring-under-rule.ts";

const NO_QUORUM = "-ERR Dynomite: Failed to achieve Quorum (2 of 3 needed, 1 answered)";

/** The node that minted the stamp of what replicaState() tells of a record. */
const minter = (held: string | undefined) => held?.match(/\d+@(\d+)/)?.[1];

/** A transport over which nothing is written without being noted. */
function watched(transport: Transport, note: (bytes: Uint8Array) => void): Transport {
  const watch = (stream: ByteStream) =>
    new Proxy(stream, {
      get(target, name) {
        const value: unknown = Reflect.get(target, name, target);
        if (typeof value !== "function") return value;
        return (...args: unknown[]) => {
          if (name === "write") note(args[0] as Uint8Array);
          return value.apply(target, args);
        };
      },
    });
  return {
    dial: async (address, timeoutMs) => watch(await transport.dial(address, timeoutMs)),
    listen: (address, accept) => transport.listen(address, (stream) => accept(watch(stream))),
  };
}

describe("What is replicated", () => {
  it.each([
    ["the client's member", "DC_ONE", 3],
    ["the executor", "DC_QUORUM", 1],
  ] as const)("SET and DEL are stamped once, by %s at %s", async (_, level, stampers) => {
    const ring = await RuleRing.whole();
    const minters = new Set<string | undefined>();
    for (const index of [0, 1, 2]) {
      const client = await ring.client(index, level);
      expect(await client.ask("SET", "k", `${index}`)).toBe("OK");
      minters.add(minter(await ring.agreed("k")));
      expect(await client.ask("DEL", "k")).toBe(1);
      const dead = await ring.agreed("k");
      expect(dead).toMatch(/^dead /);
      minters.add(minter(dead));
    }
    expect(minters.size).toBe(stampers);
  });

  it("other commands run once on one executor and replicate their effect, with one stamp and one absolute expiry", async () => {
    const ring = await RuleRing.whole();
    const clients = [await ring.client(0), await ring.client(1), await ring.client(2)];
    for (let i = 0; i < 10; i++) {
      for (const client of clients) {
        client.send("INCR", "n");
        client.send("APPEND", "text", "x");
        client.send("SET", "once", "v", "NX", "PX", "50000");
      }
    }
    for (const client of clients) await client.reply(29);
    expect(await ring.agreed("n")).toBeDefined();
    expect(await ring.askEach("GET", "n")).toEqual(["30", "30", "30"]);
    expect(await ring.askEach("STRLEN", "text")).toEqual([30, 30, 30]);
    await ring.agreed("once");
    expect(new Set(await ring.askEach("PEXPIRETIME", "once")).size).toBe(1);
    const executors = new Set<string | undefined>();
    for (const index of [0, 1, 2]) {
      await ring.ask(index, "INCR", "n");
      executors.add(minter(await ring.agreed("n")));
    }
    expect(executors.size).toBe(1);
  });

  it("a retried INCR runs at most once, and every applied increment was acknowledged or reported as unknown", async () => {
    const ring = await RuleRing.whole();
    const replies: Told[] = [];
    for (let round = 0; round < breadth(4, 12); round++) {
      const clients = [await ring.client(0), await ring.client(1), await ring.client(2)];
      const numbers = clients.map((client) => client.send("INCR", "n"));
      // Somewhere on the way to the executor and back.
      await ring.world.advance(0.5 + round * breadth(1.2, 0.4));
      for (const connection of [...ring.network.connections]) {
        const hosts = [connection.dialler.side.host, connection.acceptor.side.host];
        if (!hosts.includes("10.9.9.9")) connection.cut("reset");
      }
      for (const [i, client] of clients.entries()) replies.push(await client.reply(numbers[i]!));
      await ring.isWhole();
    }
    const counted = replies.filter((reply) => typeof reply === "number").length;
    const unknown = replies.filter((reply) => /outcome of the write is unknown/.test(`${reply}`));
    const value = Number(await ring.ask(0, "GET", "n"));
    expect(counted).toBeGreaterThan(0);
    expect(value).toBeGreaterThanOrEqual(counted);
    expect(value).toBeLessThanOrEqual(counted + unknown.length);
  });
});

describe("Granularity", () => {
  it("hash fields merge individually, so changes on both sides of a partition survive", async () => {
    const ring = await RuleRing.whole();
    await ring.ask(0, "HSET", "h", "old", "0", "gone", "0");
    await ring.agreed("h");
    const rejoin = ring.isolate(2);
    await ring.reaches(2, 0);
    await ring.reaches(0, 1);
    const alone = await ring.client(2, "DC_ONE");
    expect(await alone.ask("HSET", "h", "right", "2")).toBe(1);
    expect(await alone.ask("HDEL", "h", "gone")).toBe(1);
    expect(await ring.ask(0, "HSET", "h", "left", "1")).toBe(1);
    rejoin();
    await ring.isWhole();
    await ring.agreed("h");
    const fields = ["old", "gone", "left", "right"];
    const merged = ["0", null, "1", "2"];
    expect(await ring.askEach("HMGET", "h", ...fields)).toEqual([merged, merged, merged]);
  });

  it("deleting a hash removes the fields written before, but not those written later", async () => {
    const ring = await RuleRing.whole();
    await ring.ask(0, "HSET", "h", "old", "0");
    const rejoin = ring.isolate(2);
    await ring.reaches(2, 0);
    expect(await ring.ask(0, "DEL", "h")).toBe(1);
    await ring.world.advance(10);
    expect(await (await ring.client(2, "DC_ONE")).ask("HSET", "h", "new", "1")).toBe(1);
    rejoin();
    await ring.isWhole();
    await ring.agreed("h");
    expect(await ring.askEach("HMGET", "h", "old", "new")).toEqual(Array(3).fill([null, "1"]));
  });
});

describe("Granularity of counters", () => {
  const DECLARED = { settings: { counters: "visits:*,total" } } as const;

  it("a declared counter sums the increments of both sides of a partition", async () => {
    const ring = await RuleRing.whole(DECLARED);
    expect(await ring.ask(0, "INCRBY", "visits:1", "10")).toBe(10);
    await ring.agreed("visits:1");
    const rejoin = ring.isolate(2);
    await ring.reaches(2, 0);
    await ring.reaches(0, 1);
    const alone = await ring.client(2, "DC_ONE");
    expect(await alone.ask("INCR", "visits:1")).toBe(11);
    expect(await alone.ask("DECRBY", "visits:1", "4")).toBe(7);
    expect(await ring.ask(0, "INCRBY", "visits:1", "100")).toBe(110);
    expect(await ring.ask(1, "INCR", "visits:1")).toBe(111);
    rejoin();
    await ring.isWhole();
    await ring.agreed("visits:1");
    expect(await ring.askEach("GET", "visits:1")).toEqual(["108", "108", "108"]);
    expect(await ring.ask(2, "MGET", "visits:1", "total")).toEqual(["108", null]);
  });

  it("a declared counter can be set, deleted and expired", async () => {
    const ring = await RuleRing.whole(DECLARED);
    expect(await ring.ask(0, "SET", "total", "40", "PX", "5000")).toBe("OK");
    expect(await ring.ask(1, "INCRBY", "total", "2")).toBe(42);
    expect(await ring.ask(2, "PTTL", "total")).toBeGreaterThan(0);
    expect(await ring.ask(2, "INCR", "total")).toBe(43);
    expect(await ring.ask(0, "SET", "total", "7")).toBe("OK");
    expect(await ring.ask(1, "INCR", "total")).toBe(8);
    expect(await ring.ask(2, "DEL", "total")).toBe(1);
    expect(await ring.ask(1, "INCR", "total")).toBe(1);
    expect(await ring.ask(0, "PEXPIRE", "total", "500")).toBe(1);
    await ring.world.advance(1000);
    expect(await ring.askEach("GET", "total")).toEqual([null, null, null]);
    expect(await ring.ask(0, "SET", "total", "text")).toBe("OK");
    expect(await ring.ask(0, "INCR", "total")).toMatch(/not an integer/);
  });

  it("a declared counter can be incremented and read through nodes that are not its replicas", async () => {
    const ring = await RuleRing.whole({ ...DECLARED, places: TWO_RACKS_OF_TWO });
    for (const [i] of TWO_RACKS_OF_TWO.entries()) {
      expect(await ring.ask(i, "INCR", "total")).toBe(i + 1);
      expect(await (await ring.client(i, "DC_ONE")).ask("GET", "total")).toBe(`${i + 1}`);
    }
  });

  it("an undeclared counter also keeps the increments of both sides of a partition", async () => {
    const ring = await RuleRing.whole(DECLARED);
    expect(await ring.ask(0, "INCRBY", "n", "10")).toBe(10);
    await ring.agreed("n");
    const rejoin = ring.isolate(2);
    await ring.reaches(2, 0);
    await ring.reaches(0, 1);
    expect(await (await ring.client(2, "DC_ONE")).ask("INCR", "n")).toBe(11);
    await ring.world.advance(10);
    expect(await ring.ask(0, "INCRBY", "n", "100")).toBe(110);
    rejoin();
    await ring.isWhole();
    await ring.agreed("n");
    expect(await ring.askEach("GET", "n")).toEqual(["111", "111", "111"]);
  });
});

describe("Last write wins", () => {
  it("an acknowledged quorum write wins over any write acknowledged before it began, despite clock skew", async () => {
    const ring = RuleRing.begin({ sabotage: { ring: keepOwnClock } });
    ring.node(0).jumpClock(8000);
    await ring.isWhole();
    for (let round = 0; round < 5; round++) {
      expect(await ring.ask(0, "SET", `k${round}`, "ahead")).toBe("OK");
      expect(await ring.ask(1, "SET", `k${round}`, "later")).toBe("OK");
      for (const index of [0, 1, 2])
        expect(await ring.ask(index, "GET", `k${round}`)).toBe("later");
    }
  });
});

describe("Consistency levels", () => {
  it("DC_ONE: one replica is enough, and the frames to the others are sent before the OK", async () => {
    const written: string[] = [];
    const note = (bytes: Uint8Array) => written.push(new TextDecoder("latin1").decode(bytes));
    const ring = await RuleRing.whole({ sabotage: { transport: (each) => watched(each, note) } });
    const client = await ring.client(0, "DC_ONE");
    written.length = 0;
    expect(await client.ask("SET", "k", "left before")).toBe("OK");
    const order = written.filter((text) => /left before|^\+OK/.test(text));
    expect(order.map((text) => text.includes("left before"))).toEqual([true, true, false]);
    ring.node(0).crash("process");
    ring.node(1).crash("process");
    await ring.reaches(2, 0);
    const alone = await ring.client(2, "DC_ONE");
    expect(await alone.ask("GET", "k")).toBe("left before");
    expect(await alone.ask("SET", "k", "alone")).toBe("OK");
    expect(await ring.ask(2, "SET", "k", "needs two")).toBe(NO_QUORUM);
  });

  it("DC_QUORUM: a read returns the newest value of a quorum", async () => {
    const ring = await RuleRing.whole();
    await ring.ask(0, "SET", "k", "old");
    await ring.agreed("k");
    // The third misses it while its links are silent, and has not noticed that when it is asked.
    const rejoin = ring.isolate(2);
    expect(await ring.ask(0, "SET", "k", "new")).toBe("OK");
    const asked = (await ring.client(2)).ask("GET", "k");
    rejoin();
    expect(await asked).toBe("new");
  });

  it("DC_SAFE_QUORUM: a read returns a value only after a quorum has stored it", async () => {
    const ring = await RuleRing.whole();
    const heal = ring.isolate(0);
    await (await ring.client(0, "DC_ONE")).ask("SET", "k", "at one");
    const reader = await ring.client(0, "DC_SAFE_QUORUM");
    const number = reader.send("GET", "k");
    await ring.world.advance(100);
    expect(reader.answered).toBe(1);
    heal();
    expect(await reader.reply(number)).toBe("at one");
    expect(ring.held("k").filter((held) => held !== undefined).length).toBeGreaterThanOrEqual(2);
  });

  it.each(breadth(["DC_QUORUM"] as const, ["DC_ONE", "DC_QUORUM"] as const))(
    "a write through a member that is out of memory is stored by the other replicas at %s",
    async (level) => {
      const ring = await RuleRing.whole();
      for (const key of ["a", "b", "n"]) await ring.ask(0, "SET", key, "1");
      for (const index of [0, 1, 2]) {
        const client = await ring.client(index, level);
        expect(await client.ask("CONFIG", "SET", "maxmemory", "100")).toBe("OK");
        expect(await client.ask("SET", "a", "2")).toBe("OK");
        expect(await client.ask("MSET", "a", "3", "b", "3")).toBe("OK");
        expect(await client.ask("INCR", "n")).toBe(index + 2);
        expect(await (await ring.client((index + 1) % 3, level)).ask("GET", "a")).toBe("3");
        expect(await client.ask("CONFIG", "SET", "maxmemory", "0")).toBe("OK");
        await ring.agreed("n");
      }
      for (const index of [0, 1, 2]) await ring.ask(index, "CONFIG", "SET", "maxmemory", "100");
      expect(await ring.ask(0, "SET", "a", "4")).toMatch(/^-OOM /);
    },
  );

  it("read and write levels are independent", async () => {
    const ring = await RuleRing.whole();
    ring.node(1).crash("process");
    ring.node(2).crash("process");
    await ring.reaches(0, 0);
    const client = await ring.client(0);
    await client.ask("RINGLET", "CONSISTENCY", "READ", "DC_ONE");
    expect(await client.ask("GET", "k")).toBe(null);
    expect(await client.ask("SET", "k", "v")).toBe(NO_QUORUM);
  });
});
