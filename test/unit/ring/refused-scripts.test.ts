// A script that ends with a ring's refusal must leave no trace, whatever it has written before.
import { describe, expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { isError } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { initialContents, TYPED_GROUPS, wordsOf } from "../../../src/sim/races/arguments.ts";
import { Random } from "../../../src/sim/random.ts";
import { replicaState } from "../../../src/sim/replica-state.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { namesIn, stateFrames } from "../../../src/store/replication/state-frames.ts";
import { breadth } from "../../breadth.ts";
import { FORMS, growth, KEYS, scriptOf, type Words } from "../scripts/writing-scripts.ts";
import { type Connection, QUORUM, SIX, SimulatedRing, THREE } from "./simulated-ring.ts";

const UNDONE = "the script was undone, and nothing was changed";
const STAYS = "earlier writes of the script stay";
const ONE_RACK = SIX.slice(0, 2);

const storeOf = ({ served }: SimNode): EmbeddedStore => served!.node.store;

/** A ring refuses SWAPDB at every consistency level. */
const REFUSED = "redis.call('SWAPDB', 0, 1)";

async function runAll(client: Connection, all: readonly Words[]) {
  client.sendWords(...all);
  const replies = [];
  for (const _ of all) replies.push(await client.read());
  return replies;
}

/** Returns everything that a member stores and counts, with the stamp of every element. */
function stateOf(store: EmbeddedStore) {
  const elements = KEYS.map((name) => {
    const key = fromLatin1(name);
    const names = (stateFrames(store, 0, key) ?? []).flatMap(namesIn);
    names.sort((one, other) => (latin1(one) < latin1(other) ? -1 : 1));
    return stateFrames(store, 0, key, { names })?.map((frame) => latin1(frame));
  });
  while (store.kernel.digestsBuild(1 << 20) === 0);
  return {
    records: replicaState(store),
    elements,
    digests: [0, 1].map((range) => store.kernel.digestsRead(range, 0, store.walkArea)),
    counts: store.databases.map((one) => [one.size, one.volatileSize, one.withFieldsSize]),
    tombstones: store.kernel.counter(16),
  };
}

/** The kernel undoes a command in the same way in every ring, so only one ring needs all forms. */
const someForms = (offset: number) => FORMS.filter((_, i) => breadth(i % 6 === offset, true));

describe.each([
  ["three replicas at DC_QUORUM", THREE, "DC_QUORUM", FORMS],
  ["three replicas at DC_ONE", THREE, "DC_ONE", someForms(0)],
  ["a sole replica", ONE_RACK, "DC_QUORUM", someForms(1)],
] as const)("with %s", (name, shape, level, tested) => {
  it("a refused script changes nothing after any write command", async () => {
    const ring = await SimulatedRing.start(shape, QUORUM);
    const [executor] = ring.executorFirst(KEYS[0]);
    const store = storeOf(executor);
    const client = await ring.connect(executor);
    await client.run(`RINGLET CONSISTENCY ${level}`);
    let fedBytes = 0;
    const changed = ({ length }: Uint8Array) => void (fedBytes += length);
    store.changes.add({ later() {}, missed() {}, changed });
    const random = new Random(name);
    const [, dumped] = await runAll(client, [
      ["RPUSH", KEYS[0], "1"],
      ["DUMP", KEYS[0]],
    ]);
    const known = { "serialized-value": dumped as string };
    const forms = Array.from({ length: breadth(1, 3) }, () => tested).flat();
    let changing = 0;
    for (const form of forms) {
      const group = TYPED_GROUPS.includes(form.group) ? form.group : random.pick(TYPED_GROUPS);
      const contents = KEYS.flatMap((key) => {
        const size = random.pick(["short", "long", "large"] as const);
        const initial = initialContents(group, key, random);
        return [["DEL", key], ...initial, ...(size === "short" ? [] : growth(group, key, size))];
      });
      await runAll(client, contents);
      const related = FORMS.filter((other) => other.group === group);
      const others = Array.from({ length: random.below(4) }, () =>
        random.pick(random.chance(0.7) && related.length > 0 ? related : FORMS),
      );
      const calls = [form, ...others].map((one) => {
        const keys = random.chance(0.8) ? KEYS : ([KEYS[1], KEYS[0]] as const);
        return wordsOf(one, { index: 0, keys, random, known });
      });
      const what = calls.map((words) => words.join(" ")).join("; ");
      const before = stateOf(store);
      store.changes.report();
      fedBytes = 0;
      const [reply] = await runAll(client, [scriptOf(calls, REFUSED)]);
      expect(reply, what).toEqual({ error: expect.stringContaining(UNDONE) });
      expect(stateOf(store), what).toEqual(before);
      store.changes.report();
      expect(fedBytes, what).toBe(0);
      // The same commands do write if the script fails for another reason.
      await runAll(client, [scriptOf(calls, "error('failed')")]);
      store.changes.report();
      if (fedBytes !== 0) changing++;
      if (shape !== THREE) continue;
      await ring.settle(5);
      const replica = storeOf(ring.nodes.find((node) => node !== executor)!);
      expect(replicaState(replica), what).toEqual(replicaState(store));
    }
    expect(changing).toBeGreaterThan(forms.length / 2);
    await client.run("FLUSHALL");
    while (store.free());
    expect([store.counter("liveBytes"), store.kernel.counter(16)]).toEqual([0, 0]);
  });

  it("a transaction keeps the writes around a refused script", async () => {
    const ring = await SimulatedRing.start(shape, QUORUM);
    const client = await ring.connect(ring.executorFirst(KEYS[0])[0]);
    await client.run(`RINGLET CONSISTENCY ${level}`);
    const [list, text] = KEYS;
    const long = "x".repeat(600);
    const calls = [
      ["LPOP", list],
      ["LSET", list, "0", "c"],
      ["RPUSH", list, "d"],
      ["INCR", text],
    ];
    await runAll(client, [
      ["MULTI"],
      ["RPUSH", list, long, "b"],
      ["INCR", text],
      scriptOf(calls, REFUSED),
      ["RPUSH", list, "e"],
      ["EXEC"],
    ]);
    await ring.settle();
    for (const node of ring.nodes) {
      const reader = await ring.connect(node);
      await reader.run("RINGLET CONSISTENCY DC_ONE");
      expect(await reader.run(`LRANGE ${list} 0 -1`)).toEqual([long, "b", "e"]);
      expect(await reader.run(`GET ${text}`)).toBe("1");
    }
  });
});

describe("a script in a ring", () => {
  const errorOf = async (client: Connection, end: string) => {
    const [reply] = await runAll(client, [scriptOf([["INCR", KEYS[0]]], end)]);
    return isError(reply) ? reply.error : "";
  };

  it("is undone after every kind of refusal", async () => {
    const ring = await SimulatedRing.start(SIX, QUORUM);
    const client = await ring.connect(ring.nodes[0]!);
    const elsewhere = "for i = 1, 50 do redis.call('GET', 'key' .. i) end";
    const refusals = [
      ["PING", "redis.call('GET', '{t}undeclared')", "only the keys that it is called with"],
      ["PING", "redis.call('SELECT', 1) redis.call('GET', KEYS[1])", "database of its client"],
      ["PING", "redis.call('SORT', KEYS[2], 'BY', '{t}*')", "only the keys that it is called with"],
      ["PING", "redis.call('KEYS', '*')", "keys of all members"],
      ["PING", "error(redis.pcall('KEYS', '*'))", "keys of all members"],
      ["RINGLET CONSISTENCY DC_ONE", elsewhere, "other owners"],
      ["CONFIG SET require-hash-tags yes", elsewhere, "CROSSSLOT"],
    ];
    await ring.settle(2000);
    for (const [before, end, cause] of refusals) {
      await client.run(before!);
      await ring.settle();
      expect(await errorOf(client, end!)).toMatch(new RegExp(`${cause}.*${UNDONE}`));
      expect(await client.run(`GET ${KEYS[0]}`)).toBe(null);
    }
  });

  it("keeps its writes, and says so, if it catches the refusal or has flushed", async () => {
    const ring = await SimulatedRing.start(THREE, QUORUM);
    const client = await ring.connect(ring.nodes[0]!);
    const caught = await errorOf(client, "return redis.pcall('GET', 'undeclared')");
    expect(caught).toContain(STAYS);
    expect(caught).not.toContain("not run");
    await errorOf(client, "redis.pcall('GET', 'undeclared') redis.call('LPOP', KEYS[1])");
    expect(await client.run(`GET ${KEYS[0]}`)).toBe("2");
    await client.run("RINGLET CONSISTENCY DC_ONE");
    expect(await errorOf(client, `redis.call('FLUSHDB') ${REFUSED}`)).toContain(STAYS);
    await ring.settle();
    expect(await client.run(`GET ${KEYS[0]}`)).toBe(null);
  });

  it("is undone if its writes are too large to replicate, and not if they replace each other", async () => {
    const ring = await SimulatedRing.start(THREE, { ...QUORUM, maxFrameBytes: 16 * 2 ** 20 });
    const client = await ring.connect(ring.nodes[0]!);
    const repeated = (call: string) =>
      `local v = ('x'):rep(1e6) for i = 1, 110 do redis.call(${call}) end`;
    const error = await errorOf(client, repeated("'RPUSH', KEYS[2], v"));
    expect(error).toMatch(new RegExp(`at most 100663296 .*${UNDONE}.*--max-link-queue`));
    for (const { served } of ring.nodes)
      served!.node.settings.set("maxLinkQueueBytes", 70 * 2 ** 20);
    expect(await errorOf(client, repeated("'RPUSH', KEYS[2], v"))).toContain("at most 106954752 ");
    expect(await client.run(`EXISTS ${KEYS.join(" ")}`)).toBe(0);
    expect(await errorOf(client, repeated("'HSET', KEYS[2], 'f', v"))).toBe("");
    await ring.settle(1000);
    const [one, ...others] = ring.nodes.map((node) => replicaState(storeOf(node)));
    expect([one!.size, ...others]).toEqual([2, one, one]);
  });

  it("reaches no subscriber or blocked client if it is refused", async () => {
    const ring = await SimulatedRing.start(THREE, { ...QUORUM, keyspaceEvents: "KA" });
    const [executor, other] = ring.executorFirst(KEYS[0]);
    const [client, subscriber] = [await ring.connect(executor), await ring.connect(other)];
    const [list, hash] = KEYS;
    await subscriber.run("PSUBSCRIBE *");
    const blocked = await ring.block(other, `BLPOP ${list} 0`);
    await ring.settle();
    const calls = [
      ["RPUSH", list, "job"],
      ["PUBLISH", "news", "pushed"],
      ["HSET", hash, "f", "new"],
    ];
    await runAll(client, [scriptOf(calls, "redis.call('GET', 'undeclared')")]);
    await ring.settle(1000);
    expect([subscriber.replies, blocked.replies]).toEqual([[], []]);
    const published = "return redis.call('PUBLISH', 'news', 'done')";
    expect(await runAll(client, [scriptOf(calls, published)])).toEqual([1]);
    await ring.settle(1000);
    const messages = subscriber.replies.map((message) => (message as string[])[3]);
    expect(messages.slice(0, 4)).toEqual(["rpush", "pushed", "hset", "done"]);
    expect(blocked.replies).toEqual([[list, "job"]]);
  });
});
