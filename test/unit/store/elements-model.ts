/**
 * Compares the kernel's collections with plain JavaScript ones, using random commands on small and
 * large collections with short and long elements.
 */
import { describe, expect, test } from "vitest";
import { breadth } from "../../breadth.ts";
import { Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";

const text = (random: RandomSource, most: number) =>
  random.chance(0.02)
    ? "x".repeat(random.below(40_000)) + random.below(1000)
    : `${"abcdefghijkl".slice(0, random.below(12))}${random.below(most)}`;

/**
 * Defines tests that apply random commands to the kernel and to plain objects, and compare the
 * results.
 */
export function compareWithModels(seeds: readonly number[], open = () => new Harness()): void {
  describe("hashes", () => {
    test.each(seeds)("match a Map model under random commands, seed %i", (seed) => {
      const random = new RandomSource(seed + 1);
      const harness = open();
      const model = new Map<string, string>();
      const most = [20, 200, 5000][seed % 3]!;
      for (let i = 0; i < breadth(2000, 6000); i++) {
        const field = text(random, most);
        if (random.chance(i % 2000 < 1200 ? 0.8 : 0.1)) {
          const value = text(random, 1000);
          expect(harness.run("hset", "key", field, value)).toBe(model.has(field) ? 0 : 1);
          model.set(field, value);
        } else {
          expect(harness.run("hdel", "key", field)).toBe(model.delete(field) ? 1 : 0);
        }
        const other = text(random, most);
        expect(harness.run("hget", "key", other)).toEqual(model.get(other) ?? null);
        if (i % 500 !== 0) continue;
        expect(harness.run("hlen", "key")).toBe(model.size);
        const all = harness.run("hgetall", "key") as string[];
        const told = Array.from({ length: all.length / 2 }, (_, at) =>
          all.slice(at * 2, at * 2 + 2),
        );
        expect(told.sort()).toEqual([...model].sort());
      }
      expectNothingLeft(harness);
    });
  });

  function expectNothingLeft(harness: Harness): void {
    harness.run("del", "key");
    while (harness.store.free());
    expect(harness.store.counter("usedBytes")).toBe(0);
  }

  describe("sorted sets", () => {
    test.each(seeds)("match a sorted model under random commands, seed %i", (seed) => {
      const random = new RandomSource(seed + 1);
      const harness = open();
      const model = new Map<string, number>();
      const most = [20, 200, 5000][seed % 3]!;
      const scores = [3, 1000, 1e9][random.below(3)]!;
      const sorted = () =>
        [...model].sort(([a, one], [b, other]) => one - other || (a < b ? -1 : a > b ? 1 : 0));
      for (let i = 0; i < breadth(2000, 5000); i++) {
        const member = text(random, most);
        if (random.chance(i % 2000 < 1200 ? 0.8 : 0.1)) {
          const score = random.below(scores) * (random.chance(0.3) ? 0.25 : -1);
          expect(harness.run("zadd", "key", score, member)).toBe(model.has(member) ? 0 : 1);
          model.set(member, score + 0);
        } else if (random.chance(0.1) && model.size > 0) {
          const [lowest] = sorted();
          expect(harness.run("zpopmin", "key")).toEqual([lowest![0], String(lowest![1] + 0)]);
          model.delete(lowest![0]);
        } else {
          expect(harness.run("zrem", "key", member)).toBe(model.delete(member) ? 1 : 0);
        }
        const other = text(random, most);
        const score = model.get(other);
        expect(harness.run("zscore", "key", other)).toEqual(
          score === undefined ? null : String(score + 0),
        );
        if (i % 200 !== 0) continue;
        const all = sorted();
        const names = all.map(([name]) => name);
        expect(harness.run("zrange", "key", 0, -1)).toEqual(names);
        expect(harness.run("zrevrange", "key", 3, 9)).toEqual([...names].reverse().slice(3, 10));
        const low = random.below(scores) * -0.5;
        const between = all.filter(([, at]) => at >= low && at < 10).map(([name]) => name);
        expect(harness.run("zrangebyscore", "key", low, "(10")).toEqual(between);
        expect(harness.run("zcount", "key", low, "(10")).toBe(between.length);
        if (names.length !== 0) {
          const rank = random.below(names.length);
          expect(harness.run("zrank", "key", names[rank]!)).toBe(rank);
        }
      }
      expectNothingLeft(harness);
    });
  });

  describe("lists", () => {
    test.each(seeds)("match an array model under random commands, seed %i", (seed) => {
      const random = new RandomSource(seed + 1);
      const harness = open();
      let model: string[] = [];
      const most = [20, 200, 5000][seed % 3]!;
      for (let i = 0; i < breadth(2000, 5000); i++) {
        const element = text(random, most);
        const rank = random.below(model.length + 1);
        switch (random.below(i % 2000 < 1200 ? 8 : 14)) {
          case 0:
          case 1:
          case 2:
            expect(harness.run("lpush", "key", element)).toBe(model.unshift(element));
            break;
          case 3:
          case 4:
            expect(harness.run("rpush", "key", element, "x")).toBe(model.push(element, "x"));
            break;
          case 5:
            if (rank === model.length) break;
            expect(harness.run("lset", "key", rank, element)).toBe("OK");
            model[rank] = element;
            break;
          case 6: {
            const pivot = model[rank];
            if (pivot === undefined) break;
            const at = model.indexOf(pivot) + (i & 1);
            model.splice(at, 0, element);
            const where = (i & 1) === 0 ? "before" : "after";
            expect(harness.run("linsert", "key", where, pivot, element)).toBe(model.length);
            break;
          }
          case 7: {
            const gone = model[rank] ?? "none";
            const kept = model.filter((one) => one !== gone);
            expect(harness.run("lrem", "key", 0, gone)).toBe(model.length - kept.length);
            model = kept;
            break;
          }
          case 8:
          case 9:
          case 10:
            expect(harness.run("lpop", "key")).toEqual(model.shift() ?? null);
            break;
          case 11:
          case 12:
            expect(harness.run("rpop", "key")).toEqual(model.pop() ?? null);
            break;
          default:
            if (model.length < 30) break;
            expect(harness.run("ltrim", "key", 3, -5)).toBe("OK");
            model = model.slice(3, -4);
        }
        expect(harness.run("lindex", "key", rank)).toEqual(model[rank] ?? null);
        if (i % 200 !== 0) continue;
        expect(harness.run("llen", "key")).toBe(model.length);
        expect(harness.run("lrange", "key", 0, -1)).toEqual(model);
        expect(harness.run("lrange", "key", -9, -3)).toEqual(model.slice(-9, -2));
      }
      expectNothingLeft(harness);
    });
  });
}
