/** Random commands of all families, called by scripts of strict databases. */
import { expect, it } from "vitest";
import { commands } from "../../../../src/commands/commands.ts";
import { digestOf, lastPositionOf } from "../../../../src/strict/checks/slice.ts";
import { isRepeatable } from "../../../../src/strict/scripts/lua-commands.ts";
import { breadth } from "../../../breadth.ts";
import { bitmapCommand } from "../../../system/differential/bitmap-commands.ts";
import * as collections from "../../../system/differential/collection-commands.ts";
import { type CommandSource, KEYS } from "../../../system/differential/command-source.ts";
import {
  hyperLogLogCommand,
  placeCommand,
} from "../../../system/differential/estimate-commands.ts";
import { fieldCommand } from "../../../system/differential/field-commands.ts";
import { genericCommand } from "../../../system/differential/generic-commands.ts";
import { hashCommand } from "../../../system/differential/hash-commands.ts";
import * as several from "../../../system/differential/several-collections-commands.ts";
import { sortCommand } from "../../../system/differential/sort-commands.ts";
import { streamCommand, streamGroupCommand } from "../../../system/differential/stream-commands.ts";
import { stringCommand } from "../../../system/differential/string-commands.ts";
import { RandomSource } from "../../store/random-source.ts";
import { Cluster, proposalOf, type Seat } from "../cluster-under-test.ts";

const FAMILIES: readonly CommandSource[] = [
  ...[stringCommand, bitmapCommand, genericCommand, hashCommand, fieldCommand, sortCommand],
  ...[collections.listCommand, collections.setCommand, collections.sortedSetCommand],
  ...[several.severalSetsCommand, several.severalSortedSetsCommand],
  ...[streamCommand, streamGroupCommand, placeCommand, hyperLogLogCommand],
];
const ROUNDS = breadth(15, 150);

/** Calls the command in its arguments between random draws, and stores the reply. */
const CALL = `redis.call('RANDOMKEY')
  local reply = redis.pcall(unpack(ARGV))
  redis.call('SET', 'reply', cmsgpack.pack(reply))
  return reply`;

/** Grows and shrinks collections, so that a copy of them is laid out differently. */
const CHURN = `for n = 1, 1000 do redis.call('SADD', 'set', 'm' .. n) redis.call('SET', 'k' .. n, n) end
  for n = 300, 1000 do redis.call('SREM', 'set', 'm' .. n) redis.call('DEL', 'k' .. n) end`;

/** Returns a cluster in which one follower has copied the state. */
async function withCopy(versions: number[] = []): Promise<{ cluster: Cluster; copy: Seat }> {
  const cluster = await Cluster.start({ versions, maxLogBytes: 64 * 1024 });
  const copy = cluster.followers[0]!;
  await cluster.run(cluster.leader, "EVAL", CHURN, "0");
  for (let n = 0; n < 20; n++) await cluster.run(cluster.leader, "SET", "a", "x".repeat(10_000));
  await cluster.advance(500);
  copy.node.crash();
  copy.node.start();
  await cluster.ready();
  expect(copy.member.takenStates).toBe(1);
  await cluster.run(cluster.leader, "SADD", "set", "z", "y", "x", "w");
  return { cluster, copy };
}

const contentsOf = ({ machine }: Seat) =>
  `${digestOf(machine.store!, { first: 0n, last: lastPositionOf(machine.store!), since: 0n })} ${machine.of.digest}`;

const distinct = (values: readonly string[]) => new Set(values).size;

it("all members store the same, and repeatable reads give all members the same reply", async () => {
  const { cluster } = await withCopy();
  const random = new RandomSource(1);
  const rows = new Map(commands.map((row) => [row.name, row]));
  for (let round = 0; round < ROUNDS; round++) {
    const family = FAMILIES[round % FAMILIES.length]!;
    await cluster.run(cluster.leader, "DEL", ...KEYS);
    const batch = Array.from({ length: 150 }, () =>
      family(random, cluster.leader.machine.store!.now),
    );
    const asked = cluster.seats[round % 3]!;
    const replies = batch.map((words) =>
      cluster.send(asked, proposalOf(["EVAL", CALL, "0", ...words])),
    );
    for (const reply of replies) expect(await reply()).not.toMatch(/^-(UNKNOWN|CLUSTERDOWN|DONE)/);
    await cluster.ready();
    expect(distinct(cluster.seats.map(contentsOf)), `round ${round}`).toBe(1);
    for (const words of batch) {
      const row = rows.get(String(words[0]).toLowerCase());
      const isPureRead = row?.flags.includes("readonly") && !row.changesValue;
      if (!isPureRead || !isRepeatable(row!.name, row!)) continue;
      expect(distinct(cluster.seats.map((seat) => seat.holds(...words))), words.join(" ")).toBe(1);
    }
  }
  expect(cluster.seats.flatMap(({ logged }) => logged)).toEqual([]);
});

it.each([
  [2, 1],
  [1, 2],
])(
  "at log version %i, a script that stores what it sees leaves %i states",
  async (version, states) => {
    const { cluster, copy } = await withCopy([version, version, version]);
    copy.holds("EVAL_RO", "local t = {} for n = 1, 50 do t[n] = {} end", "0");
    const seen = `redis.call('KEYS', '*'), redis.call('SMEMBERS', 'set'),
    redis.call('SRANDMEMBER', 'set'), tostring({}), collectgarbage('count')`;
    const code = `return redis.call('SET', 'seen', cmsgpack.pack(${seen}))`;
    expect(await cluster.run(copy, "EVAL", code, "0")).toBe("+OK");
    await cluster.ready();
    expect(distinct(cluster.seats.map(contentsOf))).toBe(states);
  },
);

it("a function's own state and a failover do not make members differ", async () => {
  const cluster = await Cluster.start();
  const library = `#!lua name=counter
    local calls = 0
    redis.register_function('count', function()
      calls = calls + 1 return redis.call('APPEND', 'calls', calls)
    end)`;
  await cluster.run(cluster.followers[0]!, "FUNCTION", "LOAD", library);
  for (const seat of cluster.seats) await cluster.run(seat, "FCALL", "count", "0");
  cluster.leader.node.crash();
  await cluster.ready();
  expect(await cluster.run(cluster.followers[0]!, "FCALL", "count", "0")).toBe(":4");
  await cluster.ready();
  expect(cluster.running.map((seat) => seat.holds("GET", "calls"))).toEqual(["$4 1231", "$4 1231"]);
});
