// Tests how counters and HyperLogLogs merge. Every example is delivered in both orders.

import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { type Argument, Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";
import { Replica } from "./replica.ts";

const START = 1_800_000_000_000;

/**
 * Runs steps such as "a incr k", where "a" and "b" are the sides of a partition. "heal" exchanges all
 * frames, and "wait 50" lets 50 ms pass. Returns one side after both have been found equal.
 */
function play(...steps: string[]): Replica {
  const [a, b] = [new Replica(0), new Replica(1)];
  const frames: Uint8Array[] = [];
  let now = START;
  for (const step of [...steps, "heal"]) {
    const [side, ...command] = step.split(" ");
    now += side === "wait" ? Number(command[0]) : 1;
    for (const { store } of [a, b]) store.setNow(now);
    if (side === "a" || side === "b") frames.push(...(side === "a" ? a : b).run(command));
    if (side !== "heal") continue;
    for (const frame of frames) a.apply(frame);
    for (const frame of frames.toReversed()) b.apply(frame);
    expect(b.state("k")).toBe(a.state("k"));
  }
  return a;
}

const MAX = "9223372036854775807";

describe("after a partition", () => {
  it.each([
    ["adds both sides to the base", "a set k 10; heal; a incr k; b decrby k 5", '"6"'],
    [
      "adds the increments of INCREX, even beyond its bound",
      "a increx k ubound 2 px 90 enx; heal; a increx k ubound 2 px 90; b increx k ubound 2 persist",
      '"3"',
    ],
    ["adds decimals exactly", "a incrbyfloat k 0.1; b incrbyfloat k 0.2", '"0.3"'],
    ["mixes integers and floats", "a incrby k -3; b incrbyfloat k 0.25", '"-2.75"'],
    [
      "keeps a sum beyond 64 bits",
      `a incrby k ${MAX}; b incrby k ${MAX}`,
      '"18446744073709551614"',
    ],
    ["adds a later share to a SET", "a set k 10; b incr k", '"11"'],
    ["keeps a base that is not a number", "a set k text; b incr k", '"text"'],
    ["drops a share that began before a SET", "a incr k; heal; b set k 10; a incr k", '"10"'],
    ["drops a share that began before a DEL", "a incr k; heal; b del k; a incr k", "missing"],
    ["counts again after a DEL", "a incrby k 7; heal; b del k; a incr k; b incr k", '"1"'],
    ["counts again after a flush", "a incrby k 7; heal; b flushdb; b incr k; a incr k", '"1"'],
    ["treats APPEND as a SET", "a incr k; heal; a incr k; b append k 0", '"10"'],
    ["keeps shares across EXPIRE", "a incr k; heal; a incr k; b expire k 100; b incr k", '"3"'],
    [
      "keeps shares if the expiry was extended in time",
      "a incr k; a pexpire k 20; heal; a persist k; wait 50; b get k; a incr k",
      '"2"',
    ],
    [
      "starts a new window on both sides",
      "a incrby k 100; a pexpire k 20; heal; wait 50; a incr k; b incr k",
      '"2"',
    ],
    [
      "does not revive a window that the writer never saw",
      "a incrby k 100; a pexpire k 20; wait 50; b incr k; b pexpire k 900",
      '"1"',
    ],
    ["replaces an older collection", "a incr k; b sadd k m; b del k; b incr k", '"1"'],
    ["adds fields", "a hset k f 10; heal; a hincrby k f 1; b hincrbyfloat k f 0.5", "f=11.5"],
    [
      "drops a field's share after HDEL",
      "a hincrby k f 5; heal; b hdel k f; a hincrby k f 1; b hincrby k f 2",
      "f=2",
    ],
    [
      "drops a field's share after DEL",
      "a hincrby k f 5; heal; b del k; a hincrby k f 1; b hincrby k f 2",
      "f=2",
    ],
    [
      "keeps shares across HEXPIRE",
      "a hincrby k f 5; heal; a hincrby k f 1; b hexpire k 100 fields 1 f",
      "f=6",
    ],
    [
      "starts an expired field again",
      "a hincrby k f 100; a hpexpire k 20 fields 1 f; heal; wait 50; a hincrby k f 1; b hincrby k f 2",
      "f=3",
    ],
    ["adds scores", "a zadd k 10 m; heal; a zincrby k 0.5 m; b zadd k incr 2 m", "zset m 12.5"],
    [
      "treats ZADD of the same score as a SET",
      "a zincrby k 1 m; heal; b zadd k 1 m; a zincrby k 5 m",
      "zset m 1",
    ],
    ["lets the later infinity win", "a zincrby k inf m; b zincrby k -inf m", "zset m -inf"],
    ["keeps an infinite base", "a zadd k inf m; b zincrby k -1 m", "zset m inf"],
    ["lets scores overflow", "a zincrby k 1e308 m; b zincrby k 1e308 m", "zset m inf"],
    [
      "copies values without their shares",
      "a hincrby s f 5; heal; a rename s k; heal; a hincrby k f 1; b hincrby k f 2",
      "f=8",
    ],
  ])("%s", (_, steps, expected) => {
    expect(play(...steps.split("; ")).content("k")).toBe(expected);
  });

  it.each([
    ["unites both sides", "a pfadd k 1; heal; a pfadd k 2; b pfadd k 3 4; b pfcount k", 4],
    ["unites sketches that both sides created", "a pfadd k 1; b pfadd k 2; heal; a pfadd k 3", 3],
    ["unites with PFMERGE", "a pfadd s 1 2; a pfadd k 3; heal; a pfmerge k s; b pfadd k 4", 4],
    ["unites on a copied sketch", "a pfadd s 1; a copy s k; heal; a pfadd k 2; b pfadd k 3", 3],
    ["drops what began before a DEL", "a pfadd k 1 2; heal; b del k; b pfadd k 3; a pfadd k 4", 1],
  ])("a HyperLogLog %s", (_, steps, expected) => {
    expect(play(...steps.split("; ")).harness.run("pfcount", "k")).toBe(expected);
  });
});

it("does not revive expired shares on a replica whose clock is behind", () => {
  const [writer, behind] = [new Replica(0), new Replica(1)];
  for (const { store } of [writer, behind]) store.setNow(START);
  const increments = [
    ["incrby", "k", 5],
    ["hincrby", "h", "f", 5],
  ];
  const frames = writer.run(
    ...increments,
    ["pexpire", "k", 20],
    ["hpexpire", "h", 20, "fields", 1, "f"],
  );
  writer.store.setNow(START + 30);
  for (const frame of [...frames, ...writer.run(...increments)]) behind.apply(frame);
  behind.store.setNow(START + 10);
  expect([behind.content("k"), behind.content("h")]).toEqual(['"5"', "f=5"]);
});

it("loses no increment when frames are late, repeated or lost", () => {
  for (let seed = 0; seed < breadth(2, 10); seed++) {
    const random = new RandomSource(seed);
    const replicas = [new Replica(0), new Replica(1), new Replica(2)];
    const union = new Harness();
    const frames: Uint8Array[] = [];
    const latest = new Map<Replica, Uint8Array[]>();
    let quarters = 0;
    for (let step = 0; step < 60; step++) {
      const replica = random.pick(replicas);
      replica.store.setNow(START + step + random.below(20));
      const by = random.below(200) - 100;
      quarters += by;
      const sketched = ["pfadd", "p", ...Array.from({ length: 30 }, () => random.below(1e6))];
      union.run(...sketched);
      const written = replica.run(
        ["incrby", "n", by],
        ["incrbyfloat", "f", by / 4],
        ["hincrby", "h", "f", by],
        ["zincrby", "z", by / 4, "m"],
        sketched,
      );
      frames.push(...written);
      latest.set(replica, written);
      for (let left = 6; left > 0; left--) random.pick(replicas).apply(random.pick(frames));
    }
    for (const replica of replicas) {
      for (const frame of [...latest.values()].flat()) replica.apply(frame);
      expect(["n", "f", "h", "z"].map((key) => replica.content(key))).toEqual([
        `"${quarters}"`,
        `"${quarters / 4}"`,
        `f=${quarters}`,
        `zset m ${quarters / 4}`,
      ]);
      expect(replica.harness.run("pfcount", "p")).toBe(union.run("pfcount", "p"));
    }
  }
});

it("keeps the string, the encoding and about the frame size of a sketch with one writer", () => {
  const [writer, follower, standalone] = [new Replica(0), new Replica(1), new Harness()];
  for (let i = 0; i < 4000; i += 500) {
    const command: Argument[] = ["pfadd", "k", ...Array.from({ length: 500 }, (_, j) => i + j)];
    standalone.run(...command);
    const [frame] = writer.run(command);
    follower.apply(frame!);
    for (const read of [
      ["get", "k"],
      ["object", "encoding", "k"],
    ]) {
      expect(follower.harness.raw(...read)).toBe(standalone.raw(...read));
    }
    expect(frame!.length - Number(standalone.run("strlen", "k"))).toBeLessThan(128);
  }
});

it("rejects or merges a damaged counter frame without harm to the table", () => {
  const source = play("a set k 1", "a incr k", "b incr k");
  const frames = source.run(
    ["incr", "k"],
    ["hincrby", "h", "f", 1],
    ["zincrby", "z", 1, "m"],
    ["pfadd", "p", 1],
  );
  const replica = new Replica(2);
  let rejected = 0;
  for (const frame of frames) {
    for (let at = 29; at < frame.length; at++) {
      const damaged = frame.slice();
      damaged[at]! ^= 0x81;
      replica.store.setNow(START + 100);
      try {
        replica.apply(damaged);
      } catch (error) {
        expect(error).toMatchObject({ code: "MALFORMED_OBJECT" });
        rejected++;
      }
    }
  }
  expect(rejected).toBeGreaterThan(50);
  replica.run(["set", "k", "plain"]);
  expect(replica.content("k")).toBe('"plain"');
});
