// Compares bulk removals from large collections with plain JavaScript collections. Incremental
// readers keep running meanwhile, and members are added again before their old scores have been
// freed.

import { expect } from "vitest";
import { type Argument, Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";

type Work = ReturnType<Harness["begin"]>;

/** Incremental readers, each with its expected result. */
class Readers {
  readonly #harness: Harness;
  readonly #under: { readonly work: Work; readonly told: readonly string[] }[] = [];

  constructor(harness: Harness) {
    this.#harness = harness;
  }

  begin(told: readonly string[], ...command: readonly Argument[]): void {
    if (told.length > 5000) this.#under.push({ work: this.#harness.begin(...command), told });
  }

  /** Runs the given number of steps, or all of them. */
  goOn(steps = Number.POSITIVE_INFINITY): void {
    for (let i = this.#under.length - 1; i >= 0; i--) {
      const { work, told } = this.#under[i]!;
      for (let left = steps; left > 0; left--) {
        if (!work.step()) continue;
        expect(work.reply()).toEqual(told);
        this.#under.splice(i, 1);
        break;
      }
    }
  }
}

const PAD = "x".repeat(120);
const nameOf = (random: RandomSource, most: number): string =>
  `${random.chance(0.01) ? PAD.repeat(5) : PAD}${random.below(most)}`;

function expectNothingLeft(harness: Harness): void {
  harness.run("DEL", "key");
  while (harness.store.free());
  expect(harness.store.counter("usedBytes")).toBe(0);
}

export function checkSortedSets(seed: number, rounds: number): void {
  const random = new RandomSource(seed);
  const harness = new Harness({ types: true });
  const readers = new Readers(harness);
  const model = new Map<string, number>();
  const gone: string[] = [];
  const scores = random.pick([3, 2000]);
  const sorted = () =>
    [...model].sort(([a, one], [b, other]) => one - other || (a < b ? -1 : a > b ? 1 : 0));
  const add = (member: string) => {
    const score = random.below(scores);
    expect(harness.run("ZADD", "key", score, member)).toBe(model.has(member) ? 0 : 1);
    model.set(member, score);
  };
  for (let round = 0; round < rounds; round++) {
    while (model.size < 7000) add(nameOf(random, 20_000));
    const all = sorted();
    readers.begin(
      all.flatMap(([name, score]) => [name, String(score)]),
      "ZRANGE",
      "key",
      0,
      -1,
      "WITHSCORES",
    );
    const count = 500 + random.below(3000);
    const low = random.pick([0, all.length - count, random.below(all.length - count)]);
    const removed = all.slice(low, low + count);
    const flat = (members: typeof removed) => members.flatMap(([name, at]) => [name, String(at)]);
    if (low === 0 && random.chance(0.5)) {
      expect(harness.run("ZPOPMIN", "key", count)).toEqual(flat(removed));
    } else if (low === 0) {
      const told = harness.run("ZMPOP", 1, "key", "MIN", "COUNT", count) as [string, string[][]];
      expect(told[1].flat()).toEqual(flat(removed));
    } else if (low + count === all.length) {
      expect(harness.run("ZPOPMAX", "key", count)).toEqual(flat([...removed].reverse()));
    } else {
      expect(harness.run("ZREMRANGEBYRANK", "key", low, low + count - 1)).toBe(count);
    }
    for (const [name] of removed) {
      model.delete(name);
      gone.push(name);
    }
    for (let i = 0; i < 300; i++) {
      const member = random.pick(gone);
      expect(harness.run("ZSCORE", "key", member)).toBe(
        model.has(member) ? String(model.get(member)) : null,
      );
      const next = random.below(3);
      if (next === 0) add(member);
      if (next === 1) {
        expect(harness.run("ZREM", "key", member)).toBe(model.delete(member) ? 1 : 0);
      }
      if (random.chance(0.02)) harness.store.free();
    }
    readers.goOn(random.below(4));
    expect(harness.run("ZRANGE", "key", 0, -1)).toEqual(sorted().map(([name]) => name));
    if (random.chance(0.2)) {
      expect(harness.run("COPY", "key", "other")).toBe(1);
      harness.run("RENAME", "other", "key");
    }
  }
  readers.goOn();
  expectNothingLeft(harness);
}

export function checkLists(seed: number, rounds: number): void {
  const random = new RandomSource(seed);
  const harness = new Harness({ types: true });
  const readers = new Readers(harness);
  let model: string[] = [];
  for (let round = 0; round < rounds; round++) {
    while (model.length < 7000) {
      const element = nameOf(random, 1000);
      if (random.chance(0.4)) {
        model.unshift(element);
        harness.run("LPUSH", "key", element);
      } else {
        model.push(element);
        harness.run("RPUSH", "key", element);
      }
    }
    readers.begin([...model], "LRANGE", "key", 0, -1);
    const count = 500 + random.below(6000);
    const what = random.below(5);
    if (what === 0) {
      expect(harness.run("LPOP", "key", count)).toEqual(model.splice(0, count));
    } else if (what === 1) {
      expect(harness.run("RPOP", "key", count)).toEqual(model.splice(-count).reverse());
    } else if (what === 2) {
      const told = harness.run("LMPOP", 1, "key", "RIGHT", "COUNT", count);
      expect(told).toEqual(["key", model.splice(-count).reverse()]);
    } else {
      const start = random.below(model.length - count);
      harness.run("LTRIM", "key", start, start + count);
      model = model.slice(start, start + count + 1);
    }
    expect(harness.run("LRANGE", "key", 0, -1)).toEqual(model);
    expect(harness.run("LINDEX", "key", model.length >> 1)).toBe(model[model.length >> 1]);
    readers.goOn(random.below(4));
  }
  readers.goOn();
  expectNothingLeft(harness);
}

export function checkSets(seed: number, rounds: number): void {
  const random = new RandomSource(seed);
  const harness = new Harness({ types: true });
  const model = new Set<string>();
  for (let round = 0; round < rounds; round++) {
    while (model.size < 7000) {
      const member = nameOf(random, 100_000);
      expect(harness.run("SADD", "key", member)).toBe(model.has(member) ? 0 : 1);
      model.add(member);
    }
    const before = [...model].sort();
    const reader = harness.begin("SMEMBERS", "key");
    const count = 1001 + random.below(5500);
    const popped = harness.run("SPOP", "key", count) as string[];
    expect(popped.length).toBe(count);
    for (const member of popped) expect(model.delete(member)).toBe(true);
    for (let i = 0; i < 300; i++) {
      const member = random.pick(before);
      expect(harness.run("SISMEMBER", "key", member)).toBe(model.has(member) ? 1 : 0);
      if (!random.chance(0.3)) continue;
      harness.run("SADD", "key", member);
      model.add(member);
    }
    expect((harness.run("SMEMBERS", "key") as string[]).sort()).toEqual([...model].sort());
    while (!reader.step());
    expect((reader.reply() as string[]).sort()).toEqual(before);
  }
  expectNothingLeft(harness);
}

export function checkStreams(seed: number, rounds: number): void {
  const random = new RandomSource(seed);
  const harness = new Harness({ types: true });
  let model: number[] = [];
  let last = 0;
  harness.run("XGROUP", "CREATE", "key", "group", 0, "MKSTREAM");
  harness.run("XGROUP", "CREATE", "key", "other", 0);
  for (let round = 0; round < rounds; round++) {
    while (model.length < 5000) {
      last += 1 + random.below(3);
      model.push(last);
      harness.run("XADD", "key", `${last}-1`, "field", PAD);
    }
    const count = 500 + random.below(4000);
    if (random.chance(0.5)) {
      expect(harness.run("XTRIM", "key", "MAXLEN", model.length - count)).toBe(count);
    } else {
      expect(harness.run("XTRIM", "key", "MINID", model[count]!)).toBe(count);
    }
    model = model.slice(count);
    expect(harness.run("XLEN", "key")).toBe(model.length);
    const entries = harness.run("XRANGE", "key", "-", "+") as [string, string[]][];
    expect(entries.map(([id]) => id)).toEqual(model.map((id) => `${id}-1`));
    expect((harness.run("XINFO", "GROUPS", "key") as unknown[]).length).toBe(2);
  }
  expectNothingLeft(harness);
}
