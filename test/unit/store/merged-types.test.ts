// Runs random commands on all types in the ring's kernel. A replica must answer like a standalone
// store, and replicas that receive the same frames in any order must end up equal.

import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { effectOf } from "../../../src/store/replication/effect.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { breadth } from "../../breadth.ts";
import { type Argument, Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";
import { contentOf, Replica } from "./replica.ts";
import { commandsOf, KEYS } from "./typed-commands.ts";

const START = 1_800_000_000_000;

const statesOf = (replica: Replica) => KEYS.map((key) => replica.state(key));
const SIZES = breadth([8, 600], [8, 40, 600]);

describe("a replica with all types", () => {
  it.each(SIZES)(
    "answers like a standalone store, and so does its follower (%i names)",
    (names) => {
      const random = new RandomSource(names);
      const next = commandsOf(random, names, true);
      const standalone = new Harness();
      const [writer, follower] = [new Replica(1), new Replica(2)];
      for (let step = 0; step < 1500; step++) {
        for (const { store } of [standalone, writer, follower]) store.setNow(START + step);
        const commands = Array.from({ length: 1 + random.below(4) }, next);
        writer.store.beginEffects(random.chance(0.5));
        for (const command of commands) {
          expect(writer.harness.raw(...command), `${step}: ${command}`).toBe(
            standalone.raw(...command),
          );
        }
        const frames = writer.store.endFrames();
        for (let at = 0; at < frames.length;) {
          const length = new DataView(frames.buffer).getUint32(at, true);
          follower.apply(frames.slice(at, at + length));
          at += length;
        }
        if (step % 10 !== 0) continue;
        const expected = KEYS.map((key) => contentOf(standalone, key));
        expect(KEYS.map((key) => writer.content(key))).toEqual(expected);
        expect(statesOf(follower), `step ${step}`).toEqual(statesOf(writer));
      }
    },
  );

  it.each(SIZES)("converges in any order of delivery (%i names)", (names) => {
    for (let seed = 0; seed < 2 + breadth(40, 400) / names; seed++) {
      const random = new RandomSource(seed);
      const next = commandsOf(random, names, false);
      const replicas = [new Replica(0), new Replica(1), new Replica(2)];
      const frames: Uint8Array[] = [];
      for (let step = 0; step < 120; step++) {
        const at = random.below(replicas.length);
        replicas[at]!.store.setNow(START + step + at * 7);
        frames.push(...replicas[at]!.run(...Array.from({ length: 1 + random.below(2) }, next)));
        if (random.chance(0.005)) frames.push(...replicas[at]!.run(["flushdb"]));
        for (let left = random.below(3); left > 0 && frames.length > 0; left--) {
          random.pick(replicas).apply(random.pick(frames));
        }
      }
      for (const replica of replicas) {
        const order = frames.map((frame) => ({ frame, place: random.fraction() }));
        for (const { frame } of order.sort((a, b) => a.place - b.place)) replica.apply(frame);
      }
      const copy = new Replica(3);
      copy.store.setNow(START);
      for (const key of KEYS) {
        for (const frame of recordFrames(replicas[0]!.store, 0, fromLatin1(key), 500)) {
          copy.apply(frame);
        }
      }
      for (const other of [replicas[1]!, replicas[2]!, copy]) {
        expect(statesOf(other), `seed ${seed}`).toEqual(statesOf(replicas[0]!));
      }
    }
  });
});

/** Returns two replicas that have run the same commands, and a function that heals a partition. */
function partitioned(...shared: Argument[][]) {
  const sides = [new Replica(0), new Replica(1)] as const;
  const frames: Uint8Array[] = [];
  let now = START;
  const run = (side: 0 | 1, ...command: Argument[]) => {
    for (const { store } of sides) store.setNow(++now);
    frames.push(...sides[side].run(command));
  };
  const heal = (key: string) => {
    for (const side of sides) for (const frame of frames) side.apply(frame);
    expect(sides[1].state(key)).toBe(sides[0].state(key));
    return sides[0].content(key);
  };
  for (const command of shared) run(0, ...command);
  heal("k");
  return { run, heal };
}

describe("after a partition", () => {
  it("keeps the other side's pushes when one side has emptied the list", () => {
    const { run, heal } = partitioned(["rpush", "k", "a", "b"]);
    run(1, "rpush", "k", "c");
    run(1, "lpush", "k", "d");
    run(0, "lpop", "k", 2);
    expect(heal("k")).toBe("list d c");
  });

  it("keeps insertions of both sides between the same neighbours", () => {
    const { run, heal } = partitioned(["rpush", "k", "a", "z"]);
    run(0, "linsert", "k", "before", "z", "b");
    run(1, "linsert", "k", "before", "z", "c");
    expect(heal("k")).toBe("list a b c z");
  });

  it("lets a repeated add win over an earlier removal", () => {
    for (const [add, remove, expected] of [
      [["sadd", "k", "m"], ["srem", "k", "m"], "set m"],
      [["zadd", "k", 1, "m"], ["zrem", "k", "m"], "zset m 1"],
    ] as const) {
      const { run, heal } = partitioned([...add]);
      run(0, ...remove);
      run(1, ...add);
      expect(heal("k")).toBe(expected);
    }
  });

  it("deletes the adds before a DEL, and keeps those after it", () => {
    const { run, heal } = partitioned(["sadd", "k", "a"]);
    run(1, "sadd", "k", "before");
    run(0, "del", "k");
    run(1, "sadd", "k", "after");
    expect(heal("k")).toBe("set after");
  });

  it("keeps the type with the newest write, without its elements from before the other type", () => {
    const { run, heal } = partitioned();
    run(0, "sadd", "k", "early");
    run(1, "rpush", "k", "item");
    run(0, "sadd", "k", "late");
    expect(heal("k")).toBe("set late");
  });
});

it("bounds the places of a list under insertions that always split the same gap", () => {
  const [writer, follower, standalone] = [new Replica(0), new Replica(1), new Harness()];
  const commands: Argument[][] = [["rpush", "k", 0, "end"]];
  for (let i = 1; i < 500; i++)
    commands.push(["linsert", "k", i % 2 ? "after" : "before", i - 1, i]);
  for (const command of commands) {
    standalone.run(...command);
    for (const frame of writer.run(command)) follower.apply(frame);
  }
  expect(follower.content("k")).toBe(contentOf(standalone, "k"));
  expect(effectOf(writer.run(["linsert", "k", "after", 499, "x"])[0]!).bytes.length).toBeLessThan(
    1000,
  );
});

it("stores a field of a large hash in at most 42 bytes", () => {
  const replica = new Replica(0);
  const before = replica.store.counter("usedBytes");
  for (let i = 0; i < 40_000; i += 100) {
    const fields = Array.from({ length: 100 }, (_, j) => [`field:${i + j}`.padEnd(16, "."), "abc"]);
    replica.run(["hset", "k", ...fields.flat()]);
  }
  expect((replica.store.counter("usedBytes") - before) / 40_000).toBeLessThanOrEqual(42);
});
