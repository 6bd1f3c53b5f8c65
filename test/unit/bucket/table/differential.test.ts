// Archives a table under random writes, and compares it with what a standalone node restores.
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { matchesDigest } from "../../../../src/digest/table-digest.ts";
import { nodeRuntime } from "../../../../src/runtime/node/node-runtime.ts";
import { loadTypes } from "../../../../src/runtime/node/wasm/kernel.ts";
import { archiveOf } from "../../../../src/server/archived-values.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import { splitFrames } from "../../../../src/store/replication/state-frames.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";
import { breadth } from "../../../breadth.ts";
import { SEED } from "../../../seed.ts";
import {
  type Client,
  collect,
  contents,
  differences,
  load,
  loaderOf,
  restored,
  standalone,
  strictCluster,
  type Words,
} from "./archived-node.ts";

const ROUNDS = breadth(12, 50);
const ACCOUNTS = ["a", "b", "c", "d"].map((name) => `account:${name}`);
const TOTAL = 400;
const TRANSFER = `redis.call('decrby', KEYS[1], 7)
for i = 1, tonumber(ARGV[1]) do end
return redis.call('incrby', KEYS[2], 7)`;
const LONG_LOOP = 2_000_000;

const libraryOf = (name: string, version: number) => `#!lua name=${name}
redis.register_function('${name}', function(keys)
  redis.call('decrby', keys[1], ${version}) return redis.call('incrby', keys[2], ${version})
end)`;

const times = <Item>(count: number, make: (at: number) => Item) =>
  Array.from({ length: count }, (_, at) => make(at));

function firstCommands(): Words[] {
  const filler = "v".repeat(1000);
  return [
    ...ACCOUNTS.map((key) => ["SET", key, TOTAL / ACCOUNTS.length]),
    ["MSET", ...times(600, (at) => [`old:${at}`, filler]).flat()],
    ["RPUSH", "list:0", ...times(1300, (at) => `${at}${filler}`)],
    ["HSET", "hash:0", ...times(1300, (at) => [`f${at}`, filler]).flat()],
    ["SADD", "set:0", ...times(3000, (at) => `member ${at}`)],
    ["ZADD", "zset:0", ...times(1000, (at) => [at, `member ${at}`]).flat()],
    ...times(3, (at) => ["XGROUP", "CREATE", `stream:${at}`, "g", 0, "MKSTREAM"]),
    ["FUNCTION", "LOAD", libraryOf("move", 1)],
    ["FT.CREATE", "notes", "PREFIX", 1, "note:", "SCHEMA", "text", "TEXT"],
    ["ACL", "SETUSER", "early", "on", ">secret", "~early:*", "+get"],
  ];
}

function randomCommands(random: Random): Words[] {
  const n = (bound: number) => random.below(bound);
  const text = () => `text ${n(1e6)}`;
  const [k, key, from, to] = [
    n(3),
    `string:${n(30)}`,
    random.pick(ACCOUNTS),
    random.pick(ACCOUNTS),
  ];
  const between = (...middle: Words[]) => [
    ["MULTI"],
    ["DECRBY", from, 3],
    ...middle,
    ["INCRBY", to, 3],
    ["EXEC"],
  ];
  const single: (() => Words)[] = [
    () => ["SET", key, text()],
    () => ["SET", key, text(), "PX", n(2) ? 1 + n(5) : 9e6],
    () => ["PERSIST", key],
    () => ["DEL", n(2) ? key : `old:${n(600)}`],
    () => ["RENAME", n(4) ? key : `long:${k}`, `string:${n(30)}`],
    () => ["MOVE", n(4) ? key : `zset:${k}`, 1],
    () => ["SET", `long:${k}`, text().repeat(7000)],
    () => ["APPEND", `long:${k}`, text()],
    () => ["HSET", `hash:${k}`, `f${n(2) ? n(3) : n(1500)}`, text()],
    () => ["HDEL", `hash:${k}`, `f${n(1300)}`],
    () => ["HPEXPIRE", `hash:${k}`, n(2) ? 3 : 9e6, "FIELDS", 1, `f${n(3)}`],
    () => [n(2) ? "LPUSH" : "RPUSH", `list:${k}`, text()],
    () => ["LSET", `list:${k}`, n(1000), text()],
    () => ["LMOVE", `list:${k}`, `list:${n(3)}`, "LEFT", "RIGHT"],
    () => ["SADD", `set:${k}`, text(), text()],
    () => ["SPOP", `set:${k}`],
    () => ["ZINCRBY", `zset:${k}`, 2, `member ${n(1000)}`],
    () => ["ZUNIONSTORE", "union", 2, "zset:0", `set:${k}`],
    () => ["XADD", `stream:${k}`, "MAXLEN", 20, "*", "f", text()],
    () => ["XREADGROUP", "GROUP", "g", `c${n(2)}`, "COUNT", 1, "STREAMS", `stream:${k}`, ">"],
    () => ["JSON.SET", `json:${k}`, "$", JSON.stringify({ a: text().repeat(n(9000)), n: [1] })],
    () => ["JSON.ARRAPPEND", `json:${k}`, "$.n", n(9)],
    () => ["BF.INSERT", `filter:${k}`, "CAPACITY", 100 ** k, "ITEMS", text(), text()],
    () => ["PFADD", "sketch", text()],
    () => ["HSET", `note:${n(20)}`, "text", n(2) ? "apple" : "pear"],
    () => ["FT.DICTADD", "words", `word${n(9)}`],
    () => ["FT.DICTDEL", "words", `word${n(9)}`],
    () => ["FT.CREATE", `index${k}`, "PREFIX", 1, "none:", "SCHEMA", "f", "TAG"],
    () => ["FT.DROPINDEX", `index${k}`],
    () => ["FUNCTION", "LOAD", "REPLACE", libraryOf(`other${k}`, n(9))],
    () => ["FUNCTION", "DELETE", `other${k}`],
    () => ["ACL", "SETUSER", `user${k}`, "on", `>${n(9)}`, "+@read", "(~a* +set)"],
    () => ["ACL", "DELUSER", `user${k}`],
    () => ["CONFIG", "SET", "set-max-intset-entries", 100 + n(9)],
    () => ["FCALL", "move", 2, from, to],
    () => ["EVAL", TRANSFER, 2, from, to, 1],
    () => ["SWAPDB", 1, 2],
  ];
  const several: (() => Words[])[] = [
    () => between(),
    () => between(["SORT", "set:0", "ALPHA", "LIMIT", 0, 5, "STORE", "sorted"]),
    () => [["SELECT", 1 + n(2)], ["FLUSHDB"], ["SELECT", 0]],
  ];
  return n(8) === 0 ? random.pick(several)() : [random.pick(single)()];
}

async function check(client: Client, observer: Client, seed: string): Promise<void> {
  const random = new Random(`${seed} ${SEED}`);
  const { world } = client;
  const { dispatcher, node } = observer.served;
  await client.all(firstCommands());
  await world.advance(200);
  const archive = archiveOf(dispatcher);
  const cuts: Uint8Array[][] = [];
  /** Each snapshot with the first cut that it needs, and the cut with which it is whole. */
  const snapshots: { pages: Uint8Array[]; from: number; wholeAt: number }[] = [];
  let cutsInScripts = 0;
  const digests: (string | undefined)[] = [];
  const cut = (isLast = false) => {
    const { frames, digest } = archive.cut(isLast);
    digests.push(digest);
    return cuts.push([...frames]);
  };
  const snapshot = async () => {
    const from = cuts.length;
    const pages: Uint8Array[] = [];
    for await (const part of archive.pages()) {
      pages.push(part);
      // A slow upload lets writes happen between any two pages.
      await new Promise<void>((resolve) => node.runtime.after(2, resolve));
    }
    snapshots.push({ pages, from, wholeAt: cut() - 1 });
  };
  client.onEvent = () => {
    const isPartial = dispatcher.strict?.machine.isSettled === false || node.store.changes.isHeld;
    if (isPartial) cutsInScripts++;
    if (isPartial || random.chance(0.05)) cut();
  };
  const reading: Promise<void>[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    if (round % 6 === 0) reading.push(snapshot());
    const commands = times(40, () => randomCommands(random)).flat();
    const slow = ["EVAL", TRANSFER, 2, ACCOUNTS[0]!, ACCOUNTS[1]!, LONG_LOOP];
    if (round % 4 === 1) commands.push(slow, ["MULTI"], slow, ["EXEC"]);
    await client.all([...commands, ["SET", `round:${round}`, 1]]);
    cut(true);
    await world.advance(5);
  }
  await client.finish(Promise.all(reading));
  await world.advance(200);
  client.onEvent = () => {};
  const expected = await contents(client);
  cut();
  expect(archive.hasGap).toBe(false);
  // A follower runs no scripts. It applies the writes of each script in one step.
  if (dispatcher.strict?.group.leads !== false) expect(cutsInScripts).toBeGreaterThan(0);

  const partsOf = ({ pages, from }: (typeof snapshots)[0], to = cuts.length) => [
    ...pages,
    ...cuts.slice(from, to).flat(),
  ];
  const search = ["FT.SEARCH", "notes", "apple", "NOCONTENT", "LIMIT", 0, 0];
  for (const taken of snapshots) {
    const copy = await restored(world, partsOf(taken));
    expect(differences(await contents(copy), expected)).toEqual([]);
    await world.advance(200);
    expect(await copy.run(...search)).toEqual(await client.run(...search));
  }
  const atOnce = await restored(world, await collect(archive.pages(true)));
  expect(differences(await contents(atOnce), expected)).toEqual([]);

  const kernel = loadTypes();
  const totalOf = (parts: readonly Uint8Array[]) => {
    const { store } = load(loaderOf(node.runtime, {}, kernel), parts);
    const database = store.databases[0]!;
    const balance = (key: string) => database.value(database.peek(store.place(fromLatin1(key))));
    return ACCOUNTS.reduce((sum, key) => sum + Number(latin1(balance(key))), 0);
  };
  // The digests were computed while the commands ran.
  const loader = loaderOf({ ...nodeRuntime, now: () => 1 });
  const checks: (boolean | undefined)[] = [];
  const [{ wholeAt }] = snapshots as [(typeof snapshots)[0]];
  for (const part of partsOf(snapshots[0]!, wholeAt)) loader.take(part);
  for (let at = wholeAt; at < cuts.length; at++) {
    for (const part of cuts[at]!) loader.take(part);
    if (digests[at] !== undefined) checks.push(resultOf(matchesDigest(loader.store, digests[at]!)));
  }
  expect(new Set(checks)).toEqual(new Set([true]));

  // Only the frames of the accounts are loaded, so that it is cheap to restore every cut.
  const isOfAccount = (frame: Uint8Array) => latin1(frame.subarray(28, 36)) === "account:";
  const ofAccounts = (parts: readonly Uint8Array[]) =>
    parts.flatMap(splitFrames).filter(isOfAccount);
  const first = snapshots[0]!;
  const frames = ofAccounts(partsOf(first, first.wholeAt + 1));
  expect(totalOf(frames)).toBe(TOTAL);
  const tornTotals = new Set<number>();
  for (const added of cuts.slice(first.wholeAt + 1).map(ofAccounts)) {
    if (added.length === 0) continue;
    tornTotals.add(totalOf([...frames, added[0]!]));
    frames.push(...added);
    expect(totalOf(frames)).toBe(TOTAL);
  }

  // The negative controls: a cut that ends in a transaction, and a log that lacks its second half.
  expect([...tornTotals].some((total) => total !== TOTAL)).toBe(true);
  const stale = await restored(world, partsOf(first, cuts.length >> 1));
  expect(differences(await contents(stale), expected)).not.toEqual([]);
}

const SEEDS = times(breadth(1, 2), String);

it.for(SEEDS)("restores a standalone node without a disk at every cut (%s)", async (seed) => {
  const client = await standalone({ busyReplyMs: 1 });
  await check(client, client, `memory ${seed}`);
});

it.for(SEEDS)("restores a standalone node with a disk at every cut (%s)", async (seed) => {
  const disk = new SimDisk(new Random("disk"));
  const client = await standalone({ busyReplyMs: 1, diskReserveBytes: 65536 }, disk);
  await check(client, client, `disk ${seed}`);
});

it.for(SEEDS)("restores a strict member into a standalone node at every cut (%s)", async (seed) => {
  const { clients } = await strictCluster();
  const leader = clients.find(({ served }) => served.dispatcher.strict!.group.leads)!;
  const follower = clients.find((other) => other !== leader)!;
  await (Number(seed) % 2 === 0 ? check(follower, leader, seed) : check(leader, follower, seed));
});
