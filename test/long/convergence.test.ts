/**
 * Tests that replicas converge, including their internal state, when they run random commands and
 * receive each other's effects reordered, late and duplicated.
 */
import { describe, expect, test } from "vitest";
import { fromLatin1 } from "../../src/base/latin1.ts";
import { breadth } from "../breadth.ts";
import type { Argument } from "../unit/store/harness.ts";
import { MergeLaws } from "../unit/store/merge-laws.ts";
import { RandomSource } from "../unit/store/random-source.ts";
import { recordFrame } from "../unit/store/record-frame.ts";
import { Replica } from "../unit/store/replica.ts";
import { START_MS } from "../unit/store/store-under-test.ts";

const KEYS = ["a", "b", "c", "d"] as const;
const FIELDS = ["f", "g", "h"] as const;

/**
 * A command that changes something, as often as not a hash. `ttlMs`: what keys are given to live.
 */
function anyWrite(random: RandomSource, ttlMs: number): Argument[] {
  const key = random.pick(KEYS);
  const field = random.pick(FIELDS);
  const ttl = 1 + random.below(ttlMs);
  switch (random.below(18)) {
    case 0:
      return ["set", key, random.below(100)];
    case 1:
      return ["set", key, random.below(100), "px", ttl];
    case 2:
      return ["append", key, "x"];
    case 3:
      return ["del", key];
    case 4:
      return ["pexpire", key, ttl];
    case 5:
      return ["pexpire", key, ttl * 2];
    case 6:
      return ["persist", key];
    case 7:
      return ["rename", key, random.pick(KEYS)];
    case 8:
      return ["copy", key, random.pick(KEYS), "replace"];
    case 9:
      return random.chance(0.1) ? ["flushdb"] : ["del", key, random.pick(KEYS)];
    case 10:
      return ["hdel", key, ...FIELDS];
    case 11:
    case 12:
      return ["hdel", key, field];
    case 13:
      return ["hincrby", key, "n", random.below(9)];
    default:
      return ["hset", key, field, random.below(100), random.pick(FIELDS), "value"];
  }
}

/** How far clocks are off: two together less than a stamp may be ahead. */
const MAX_SKEW_MS = 4000;

class Cluster {
  readonly replicas: readonly Replica[];
  readonly #random: RandomSource;
  readonly #skews: number[];
  /** Frames that a replica has not been given yet. */
  readonly #waiting: Uint8Array[][];
  readonly frames: Uint8Array[] = [];
  #now = START_MS;

  constructor(seed: number, size: number) {
    this.#random = new RandomSource(seed);
    this.replicas = Array.from({ length: size }, (_, node) => new Replica(node));
    this.#waiting = this.replicas.map(() => []);
    this.#skews = this.replicas.map(() => this.#random.below(2 * MAX_SKEW_MS) - MAX_SKEW_MS);
    this.pass(0);
  }

  /** Lets time pass: every replica's clock is off by its own. */
  pass(ms: number): void {
    this.#now += ms;
    for (const [node, { store }] of this.replicas.entries()) {
      store.setNow(this.#now + this.#skews[node]!);
    }
  }

  /** Runs one or several commands at a replica. */
  write(ttlMs: number): void {
    const node = this.#random.below(this.replicas.length);
    const count = this.#random.chance(0.2) ? 2 + this.#random.below(4) : 1;
    const commands = Array.from({ length: count }, () => anyWrite(this.#random, ttlMs));
    for (const frame of this.replicas[node]!.run(...commands)) {
      this.frames.push(frame);
      this.#waiting.forEach((queue, other) => {
        if (other !== node) queue.push(frame);
      });
    }
  }

  /**
   * Gives some replica a frame, which may be any of those that wait for it, or one that it has been
   * given before.
   */
  deliver(): void {
    const node = this.#random.below(this.replicas.length);
    const queue = this.#waiting[node]!;
    const replica = this.replicas[node]!;
    if (this.frames.length !== 0 && this.#random.chance(0.1)) {
      replica.apply(this.#random.pick(this.frames));
    } else if (queue.length !== 0) {
      replica.apply(queue.splice(this.#random.below(queue.length), 1)[0]!);
    }
  }

  deliverAll(): void {
    this.#waiting.forEach((queue, node) => {
      while (queue.length !== 0) {
        const [frame] = queue.splice(this.#random.below(queue.length), 1);
        this.replicas[node]!.apply(frame!);
      }
    });
  }

  /** Every replica tells every other all that it knows. */
  exchange(): void {
    for (const from of this.replicas) {
      for (const key of KEYS) {
        const frame = recordFrame(from.store, 0, fromLatin1(key));
        for (const to of this.replicas) if (frame !== undefined && to !== from) to.apply(frame);
      }
    }
  }

  expectEqual(seed: number): void {
    // Keys that have expired on a replica with a fast clock have now expired on all replicas.
    for (const { store } of this.replicas) store.setNow(this.#now + MAX_SKEW_MS);
    for (const key of KEYS) {
      const [first, ...others] = this.replicas.map((replica) => replica.state(key));
      for (const other of others) expect(other, `seed ${seed}, key ${key}`).toBe(first);
    }
    const sizes = this.replicas.map(({ harness }) => harness.run("dbsize"));
    expect(new Set(sizes).size, `seed ${seed}`).toBe(1);
  }
}

const SEEDS = breadth(20, 80);

describe("replicas that have received all effects", () => {
  test.each(breadth([3], [2, 3]))("converge in any delivery order (%i replicas)", (size) => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const cluster = new Cluster(seed, size);
      const random = new RandomSource(~seed);
      for (let step = 0; step < 60; step++) {
        if (random.chance(0.4)) cluster.write(10_000_000);
        else cluster.deliver();
        if (random.chance(0.3)) cluster.pass(random.below(3));
      }
      cluster.deliverAll();
      cluster.expectEqual(seed);
    }
  });

  test("converge without repair if types, counters and expiries of keys and fields race", () => {
    const laws = new MergeLaws();
    for (let seed = 0; seed < breadth(300, 5000); seed++)
      expect(laws.violation(seed)).toBeUndefined();
  });

  test("converge if a counter replaces a flushed hash whose expiry has changed", () => {
    expect(new MergeLaws().violation(9615)).toBeUndefined();
  });

  test("converge if a transaction writes between two flushes", () => {
    const [writer, receiver] = [new Replica(0), new Replica(1)];
    const lines = ["flushdb", "set a 1", "hset b f 1", "hset c f 1", "flushdb", "hset c g 2"];
    for (const frame of writer.run(...lines.map((line) => line.split(" ")))) receiver.apply(frame);
    for (const key of KEYS) expect(receiver.state(key), key).toBe(writer.state(key));
    expect(receiver.content("c")).toBe("g=2");
  });

  test("converge after a full exchange if keys expire between the writes", () => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const cluster = new Cluster(seed, 3);
      const random = new RandomSource(~seed);
      for (let step = 0; step < 80; step++) {
        if (random.chance(0.4)) cluster.write(20_000);
        else cluster.deliver();
        if (random.chance(0.3)) cluster.pass(random.below(5000));
        if (random.chance(0.1)) for (const { store } of cluster.replicas) store.tick();
      }
      cluster.deliverAll();
      cluster.exchange();
      cluster.expectEqual(seed);
    }
  });
});
