/** Random commands on all types, for the tests of merging. */
import type { Argument } from "./harness.ts";
import type { RandomSource } from "./random-source.ts";

export const KEYS = ["h", "s", "z", "l", "x", "n", "p", "any"];

/** Returns a source of commands. `names` is the number of different elements. */
export function commandsOf(
  random: RandomSource,
  names: number,
  hasExpiry: boolean,
): () => Argument[] {
  const name = () => {
    const number = random.below(names);
    return `e${number}`.padEnd(number % 23 === 7 ? 600 : number % 5 === 1 ? 30 : 0, ".");
  };
  const some = (one: () => Argument[]) =>
    Array.from({ length: 1 + random.below(names / 4) }, one).flat();
  const key = (usual: string) => (random.chance(0.9) ? usual : "any");
  const index = () => random.below(8) - 4;
  const side = () => random.pick(["left", "right"]);
  const amount = () =>
    random.chance(0.02) ? random.pick(["1e30", "-1e30", "1e-30"]) : index() / 10;
  let id = 0;
  const usual: (() => Argument[])[] = [
    () => ["hset", key("h"), ...some(() => [name(), name()])],
    () => ["hdel", key("h"), ...some(() => [name()])],
    () => ["hsetnx", key("h"), name(), name()],
    () => ["sadd", key("s"), ...some(() => [name()])],
    () => ["srem", key("s"), ...some(() => [name()])],
    () => ["smove", key("s"), key("s"), name()],
    () => ["zadd", key("z"), ...some(() => [random.below(9) / 2, name()])],
    () => ["zrem", key("z"), ...some(() => [name()])],
    () => [random.pick(["zpopmin", "zpopmax"]), key("z"), random.below(names / 4)],
    () => ["zremrangebyscore", key("z"), random.below(4), random.below(3)],
    () => ["zmpop", 1, key("z"), "min", "count", 1 + random.below(names / 4)],
    () => [random.pick(["lpush", "rpush"]), key("l"), ...some(() => [name()])],
    () => [random.pick(["lpop", "rpop"]), key("l"), random.below(names / 4)],
    () => ["linsert", key("l"), random.pick(["before", "after"]), name(), name()],
    () => ["lset", key("l"), index(), name()],
    () => ["lrem", key("l"), index(), name()],
    () => ["ltrim", key("l"), random.below(3), -1 - random.below(3)],
    () => ["lmove", key("l"), key("l"), side(), side()],
    () => ["xadd", key("x"), `${++id}-1`, name(), name()],
    () => ["xdel", key("x"), `${id - random.below(5)}-1`],
    () => ["xtrim", key("x"), "maxlen", names],
    () => ["incrby", key("n"), index()],
    () => ["incrbyfloat", key("n"), random.pick([amount(), 1, -1])],
    () => ["hincrby", key("h"), name(), index()],
    () => ["hincrbyfloat", key("h"), name(), amount()],
    () => ["hset", key("h"), name(), index()],
    () => ["zincrby", key("z"), amount(), name()],
    () => ["zadd", key("z"), "incr", index(), name()],
    () => ["pfadd", key("p"), ...some(() => [random.below(10_000)])],
  ];
  const anyKey = () => random.pick(KEYS);
  const rare: (() => Argument[])[] = [
    () => ["del", anyKey()],
    () => ["set", "any", name()],
    () => ["set", random.pick(["n", "any"]), random.pick([index(), "1.50", name()])],
    () => ["append", random.pick(["n", "any"]), 1],
    () => ["setrange", "n", 0, 2],
    () => ["pfmerge", key("p"), "p", "any"],
    () => ["rename", anyKey(), "any"],
    () => ["copy", anyKey(), "any", "replace"],
    () => ["sunionstore", "any", "s", "s"],
    () => ["zunionstore", "any", 2, "z", "s"],
    () => ["sort", "l", "alpha", "store", "any"],
  ];
  if (hasExpiry) {
    rare.push(
      () => ["pexpire", anyKey(), 5 + random.below(60)],
      () => ["persist", anyKey()],
      () => ["hpexpire", key("h"), 5 + random.below(60), "fields", 2, name(), name()],
      () => ["hpersist", key("h"), "fields", 1, name()],
    );
  }
  return () => random.pick(random.chance(0.1) ? rare : usual)();
}

/** Returns a source of commands on the stream "x" and its consumer groups. */
export function groupCommandsOf(random: RandomSource): () => Argument[] {
  const group = () => random.pick(["g", "h"]);
  const consumer = () => random.pick(["ada", "grace"]);
  let last = 0;
  const id = () => `${Math.max(1, last - random.below(6))}-2`;
  const commands: (() => Argument[])[] = [
    () => ["xadd", "x", `${++last}-2`, "f", last],
    () => ["xadd", "x", "*", "f", last],
    () => ["xgroup", "create", "x", group(), 0, "mkstream"],
    () => ["xreadgroup", "group", group(), consumer(), "count", 2, "streams", "x", ">"],
    () => ["xack", "x", group(), id(), id()],
    () => ["xautoclaim", "x", group(), consumer(), 0, 0, "count", 2],
    () => ["xgroup", random.pick(["createconsumer", "delconsumer"]), "x", group(), consumer()],
    () =>
      random.pick([
        ["xgroup", "destroy", "x", group()],
        ["xgroup", "setid", "x", group(), 0],
      ]),
    () =>
      random.pick([
        ["xsetid", "x", `${++last}-2`],
        ["xtrim", "x", "maxlen", 1],
        ["del", "x"],
      ]),
  ];
  return () => random.pick(commands)();
}
