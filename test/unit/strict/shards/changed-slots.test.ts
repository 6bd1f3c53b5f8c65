/** Tests commands that are under way when their shard loses the upper half of its slots. */
import { expect, it, onTestFinished, vi } from "vitest";
import { createNode } from "../../../../src/runtime/node/create-node.ts";
import { notRun, SLOTS_MOVED } from "../../../../src/strict/error.ts";
import { OwnedSlots } from "../../../../src/strict/shards/owned-slots.ts";
import { Shards } from "../../../../src/strict/shards/shards.ts";
import { RawClient } from "../../../system/differential/raw-client.ts";
import { HIGH, LOW, slotOf } from "../../../system/shards/sharded-cluster.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

const LOWER_HALF = new OwnedSlots(0, 2, [[0, 8191]]);
const MOVED = `-MOVED ${slotOf(HIGH)} other:1\r\n`;

/** Starts a standalone node with one shard. The test changes its slots in place of a log entry. */
async function start(clusterRedirects = false) {
  const attach = vi.spyOn(Shards.prototype, "attach");
  const node = await createNode({ port: 0, strict: "all", strictShards: true, clusterRedirects });
  onTestFinished(() => node.close());
  await node.ready();
  const { machine, member } = attach.mock.lastCall![0];
  attach.mockRestore();
  const strict = node.served.dispatcher.strict!;
  const shards = strict.shards!;
  const { map, router } = shards;
  router.addressOf = (host) => ({ host, port: 1 });
  map.isUp = () => true;
  const client = await RawClient.connect(node.address);
  onTestFinished(() => client.close());
  await client.send([["READWRITE"]]);

  const changeLog = () => {
    machine.slots = LOWER_HALF;
  };
  const changeMap = () =>
    map.follow({
      version: 1,
      members: [map.self, "other"].map((place) => ({ place, datacenter: "", rack: "" })),
      shards: [
        { members: [map.self], slots: [[0, 8191]], version: 2 },
        { members: ["other"], slots: [[8192, 16383]], version: 2 },
      ],
    });
  /** Changes the slots between the routing of the next proposal and its entry in the log. */
  const overtakeNext = () => {
    const order = member.order.bind(member);
    vi.spyOn(member, "order").mockImplementationOnce((...args) => {
      changeLog();
      changeMap();
      return order(...args);
    });
  };
  const size = () => machine.store!.databases[0]!.size;
  return { strict, shards, machine, member, client, changeLog, changeMap, overtakeNext, size };
}

it("a stale pipeline is routed again, and each of its commands runs at most once", async () => {
  const { client, overtakeNext, size } = await start();
  overtakeNext();
  const replies = await client.send([
    ["INCR", LOW],
    ["INCR", HIGH],
    ["GET", LOW],
    ["EVAL", "return redis.call('incr', KEYS[1])", 1, LOW],
    ["EVAL", "return redis.call('incr', KEYS[1])", 1, HIGH],
  ]);
  expect(replies).toEqual([":1\r\n", MOVED, "$1\r\n1\r\n", ":2\r\n", MOVED]);
  expect(size()).toBe(1);
});

it.each([
  [LOW, "*1\r\n:1\r\n", 1],
  [HIGH, MOVED, 0],
])("a stale transaction on %s is routed again", async (key, reply, keys) => {
  const { client, overtakeNext, size } = await start();
  overtakeNext();
  await client.send([["MULTI"], ["INCR", key]]);
  expect(await client.send([["EXEC"]])).toEqual([reply]);
  expect(size()).toBe(keys);
});

it("stale transactions that arrived whole are admitted again, and none runs in part", async () => {
  const { client, overtakeNext, size } = await start();
  overtakeNext();
  const twice = (key: string) => [["MULTI"], ["INCR", key], ["INCR", key], ["EXEC"]];
  const replies = await client.send([LOW, HIGH].flatMap(twice));
  expect(replies[3]).toBe("*2\r\n:1\r\n:2\r\n");
  expect(replies.slice(5)).toEqual([MOVED, MOVED, expect.stringMatching(/^-EXECABORT/)]);
  expect(size()).toBe(1);
});

it("a failed proposal of whole transactions has one error for each EXEC", async () => {
  const { client, member } = await start();
  const error = notRun("the test refuses it");
  vi.spyOn(member, "order").mockReturnValueOnce(error);
  const commands = [["MULTI"], ["INCR", LOW], ["INCR", LOW], ["EXEC"]];
  const replies = ["+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n", `-${error.message}\r\n`];
  expect(await client.send([...commands, ...commands])).toEqual([...replies, ...replies]);
});

it("a stale command without keys runs under the new version", async () => {
  // Without --cluster-redirects, a flush would also need the other shard.
  const { client, overtakeNext, size } = await start(true);
  await client.send([["SET", LOW, 1]]);
  overtakeNext();
  expect(await client.send([["FLUSHDB"]])).toEqual(["+OK\r\n"]);
  expect(size()).toBe(0);
});

it("a stale transaction of a forwarded client fails, so that its sender routes it again", async () => {
  const { client, shards, overtakeNext, size } = await start();
  shards.isForwarded = () => true;
  overtakeNext();
  await client.send([["MULTI"], ["INCR", LOW]]);
  expect(await client.send([["EXEC"]])).toEqual([`-${SLOTS_MOVED}\r\n`]);
  expect(size()).toBe(0);
});

it("a stale pipeline of a plain client runs once, and the client sees no error", async () => {
  const { client, overtakeNext } = await start();
  await client.send([["RESET"]]);
  overtakeNext();
  expect(await client.send([LOW, LOW].map((key) => ["INCR", key]))).toEqual([":1\r\n", ":2\r\n"]);
});

/** Like start(), with a plain client whose commands are forwarded one by one. */
async function startForwarded() {
  const started = await start();
  await started.client.send([["RESET"], ["CONFIG", "SET", "slowlog-log-slower-than", 0]]);
  return started;
}

it.each([
  [[["INCR", LOW]], ":1\r\n"],
  [[["EVAL", "return redis.call('incr', KEYS[1])", 1, LOW]], ":1\r\n"],
  [[["BLPOP", LOW, 0.001]], "*-1\r\n"],
  [[["WATCH", LOW]], "+OK\r\n"],
  [[["MULTI"], ["INCR", LOW], ["EXEC"]], "*1\r\n:1\r\n"],
])("the stale forwarded request %j is sent again", async (commands, reply) => {
  const { client, overtakeNext } = await startForwarded();
  overtakeNext();
  expect((await client.send(commands)).at(-1)).toBe(reply);
});

it("a stale forwarded write with a number is sent again", async () => {
  const { client, overtakeNext } = await startForwarded();
  await client.send([["RINGLET", "RESUME"]]);
  overtakeNext();
  expect(await client.send([["RINGLET", "ONCE", 1, "INCR", LOW]])).toEqual([":1\r\n"]);
});

it("a script that returns the error of a stale command during a split runs once", async () => {
  const { client, member, changeLog, changeMap, size } = await startForwarded();
  const { onApplied } = member;
  member.onApplied = () => {
    if (size() === 0) return;
    member.onApplied = onApplied;
    changeLog();
    changeMap();
  };
  const code = "redis.call('incr', KEYS[1]) return redis.error_reply(ARGV[1])";
  const replies = await client.send([
    ["EVAL", code, 1, LOW, SLOTS_MOVED],
    ["GET", LOW],
  ]);
  expect(replies).toEqual([`-${SLOTS_MOVED}\r\n`, "$1\r\n1\r\n"]);
});

it("a read is checked again after it has waited for the leader", async () => {
  const { client, member, changeLog, changeMap } = await start();
  await client.send([["MSET", HIGH, "old"]]);
  vi.spyOn(member, "isLinearizable", "get").mockReturnValue(false);
  vi.spyOn(member, "catchUp").mockImplementationOnce(async () => {
    changeLog();
    changeMap();
  });
  expect(await client.send([HIGH, LOW].map((key) => ["GET", key]))).toEqual([MOVED, "$-1\r\n"]);
});

it("a transaction that only reads goes through the log after READONLY", async () => {
  const { client, member } = await start();
  await client.send([["SET", HIGH, "old"], ["READONLY"]]);
  const order = vi.spyOn(member, "order");
  const replies = await client.send([["MULTI"], ["GET", HIGH], ["EXEC"]]);
  expect(replies.at(-1)).toBe("*1\r\n$3\r\nold\r\n");
  expect(order).toHaveBeenCalledOnce();
});

it.each([0, 5])("a write after five reads is logged, with %i of them before MULTI", async (at) => {
  const { client, member } = await start();
  const order = vi.spyOn(member, "order");
  const reads = Array.from({ length: 5 }, () => ["GET", HIGH]);
  await client.send([...reads.toSpliced(at, 0, ["MULTI"]), ["SET", HIGH, "new"], ["EXEC"]]);
  expect(order.mock.calls.filter(([proposal]) => !proposal.isRead)).toHaveLength(1);
});

it.each(["READWRITE", "READONLY"])(
  "after %s, a read of a slot that the log has given away waits for the map",
  async (mode) => {
    const { client, shards, changeLog, changeMap } = await start();
    await client.send([["SET", HIGH, "old"], [mode]]);
    const whenOwned = vi.spyOn(shards.router, "whenOwned");
    changeLog();
    client.begin([["GET", HIGH]]);
    await expect.poll(() => whenOwned.mock.calls).toHaveLength(1);
    changeMap();
    expect(await client.receive(1)).toEqual([MOVED]);
  },
);

it("a blocked client is redirected when its slot moves", async () => {
  const { client, strict, changeLog, changeMap } = await start();
  client.begin([["BLPOP", HIGH, 0]]);
  await expect.poll(() => strict.counters.awaited().keys).toBe(1);
  changeLog();
  changeMap();
  expect(await client.receive(1)).toEqual([MOVED]);
});

it("memcached items, writes of offline pages and imports cannot enter another shard", async () => {
  const { strict, client, machine, changeLog, changeMap, size } = await start();
  await client.send([["SET", HIGH, 1]]);
  const [, records] = [...machine.parts()].map((part) => part.slice());
  await client.send([["DEL", HIGH]]);
  changeLog();
  changeMap();
  const asker = { database: 0, protocol: 2, noTouch: false, reads: "newest" } as const;
  const wordsOf = (...words: string[]) => words.map((word) => Buffer.from(word));
  const item = await strict.runFor(asker, wordsOf("memcached|set", HIGH, "", ""), false);
  const limits = { perSubject: 1, total: 1 };
  const device = { id: "", owner: "", database: 0, number: 1, confirmed: 0, isNew: true, limits };
  const step = { ...device, refusal: new Uint8Array() };
  const write = await strict.runForDevice(asker, step, [wordsOf("SET", HIGH, "1")]);
  expect([item, write].map((reply) => Buffer.from(reply).toString())).toEqual([MOVED, MOVED]);
  await expect(strict.takeRecords(records!)).rejects.toThrow(/does not own/);
  expect(size()).toBe(0);
});

it("a member that has loaded a snapshot has its slots, and skips the same batches", () => {
  const [source, copy] = [new Member().begin().switchTo(5), new Member()];
  source.machine.slots = LOWER_HALF;
  const parts = Array.from(source.machine.parts(), (part) => part.slice());
  copy.machine.resume(parts, source.machine.index);
  expect(copy.machine.slots).toEqual(LOWER_HALF);
  for (const routedBy of [1, 2, 3]) copy.follow([{ ...proposalOf("INCR b", false), routedBy }]);
  expect(copy.read("GET b")).toBe("$1\r\n1\r\n");
});
