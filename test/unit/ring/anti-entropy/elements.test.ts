/** Tests the repair of collections element by element, and the freeing of their tombstones. */
import { describe, expect, test } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { answerCompare, Comparison } from "../../../../src/ring/anti-entropy/comparison.ts";
import { encodeKeyMessage, STEP } from "../../../../src/ring/anti-entropy/key-messages.ts";
import { NEVER } from "../../../../src/ring/anti-entropy/replica-records.ts";
import { PAGE_FORMAT } from "../../../../src/ring/catch-up/page-format.ts";
import { breadth } from "../../../breadth.ts";
import { START_MS } from "../../store/store-under-test.ts";
import { SETTLE_MS, Side, write } from "./side.ts";

type Command = (string | number)[];

const KEY = fromLatin1("k");
const RANGES = [{ number: 0, name: 7, members: [] }];
const stampAt = (ms: number) => BigInt(START_MS + ms) << 16n;
const name = (i: number) => `element:${String(i).padStart(8, "0")}`;
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

/** For each type, the commands that add some elements, and one that removes an element. */
const TYPES: Record<string, { add(all: number[]): Command[]; remove(i: number): Command }> = {
  hash: {
    add: (all) => [["hset", "k", ...all.flatMap((i) => [name(i), i])]],
    remove: (i) => ["hdel", "k", name(i)],
  },
  set: { add: (all) => [["sadd", "k", ...all.map(name)]], remove: (i) => ["srem", "k", name(i)] },
  zset: {
    add: (all) => [["zadd", "k", ...all.flatMap((i) => [i % 7, name(i)])]],
    remove: (i) => ["zrem", "k", name(i)],
  },
  list: {
    add: (all) => [["rpush", "k", ...all.map(name)]],
    remove: (i) => ["lrem", "k", 1, name(i)],
  },
  stream: {
    add: (all) => all.map((i) => ["xadd", "k", `${i + 1}-1`, "f", i]),
    remove: (i) => ["xdel", "k", `${i + 1}-1`],
  },
};

function setTime(sides: readonly Side[], ms: number): void {
  for (const { replica } of sides) replica.store.setNow(START_MS + ms);
}

/** Returns two sides that hold the same elements, written at time 0. It is then time 10. */
function filled(type: string, count: number): [Side, Side] {
  const sides: [Side, Side] = [new Side(0), new Side(1)];
  for (let i = 0; i < count; i += 1000) {
    write(sides, ...TYPES[type]!.add(range(i, Math.min(count, i + 1000))));
  }
  setTime(sides, 10);
  return sides;
}

function versionOf({ replica: { store } }: Side): bigint {
  return store.kernel.keyVersion(0, store.place(KEY).pointer, KEY.length, 1);
}

function expectEqual(here: Side, there: Side): void {
  expect(here.replica.state("k") === there.replica.state("k")).toBe(true);
}

const tombstones = ({ replica }: Side) => replica.store.counter("removedElements");
const free = ({ records }: Side, ms: number) => records.follow(new Map([[0, stampAt(ms)]]));

async function compare(here: Side, there: Side, settledMs: number, afterAnswer = () => {}) {
  for (const { records } of [here, there]) await records.count();
  const comparison = new Comparison({
    records: here.records,
    settledBefore: stampAt(settledMs),
    reconcile: (database, key) => here.reconcile(there, database, key),
    ask: async (request) => {
      const answer = await answerCompare(there.records, RANGES, request, () => {});
      afterAnswer();
      return answer;
    },
  });
  return (await comparison.run(RANGES))[0]!;
}

describe.each(Object.keys(TYPES))("a %s", (type) => {
  const { add, remove } = TYPES[type]!;

  test.each([20, 10_000])("of %i elements is merged in both directions", async (count) => {
    const [here, there] = filled(type, count);
    write([here], remove(3), ...add([count]));
    setTime([there], 20);
    write([there], remove(5), ...add([count + 1]));
    const outcome = await here.reconcile(there, 0, KEY);
    expect(outcome).toMatchObject({ changedHere: true, changedThere: true });
    expect(outcome.oldest >> 16n).toBe(BigInt(START_MS + 10));
    expectEqual(here, there);
    expect(here.bytes).toBeLessThan(4000);
    expect(here.requests).toBe(count === 20 ? 1 : 3);
    expect(await there.reconcile(here, 0, KEY)).toMatchObject({ oldest: NEVER });
    expect(there.requests).toBe(1);
  });

  test("is copied in small pages without losing concurrent writes", () => {
    const [source, copy] = [filled(type, 6000)[0], new Side(2)];
    const request = new Uint8Array(PAGE_FORMAT.request).fill(0xff, 16);
    let pages = 0;
    for (; request[0]! < 16; pages++) {
      const page = source.pages.serve(2, request);
      expect(page.length).toBeLessThan(70_000);
      copy.pages.applyRow(page.subarray(PAGE_FORMAT.header));
      request.set(page.subarray(0, PAGE_FORMAT.header));
      // The removals shift all ranks, and join leaves around the cursor.
      const removed = range(0, 300).map((i) => remove((i * 17 + pages) % 6000));
      write([source, copy], ...removed, ...add([6000 + pages]));
    }
    expect(pages).toBeGreaterThan(3);
    expectEqual(source, copy);
  });
});

describe("a large collection", () => {
  test("with 100 differences is repaired by a comparison with less than 50 kB", async () => {
    const [here, there] = filled("hash", breadth(50_000, 1_000_000));
    write([here], ...range(0, 50).map((i) => ["hset", "k", name(i * 31), "here"]));
    write([there], ...range(0, 50).map((i) => ["hset", "k", name(i * 31 + 1), "there"]));
    const outcome = await compare(here, there, 100);
    expect(outcome).toMatchObject({ wasEqual: false, repairedHere: 1, repairedThere: 1 });
    expect(versionOf(here)).toBe(versionOf(there));
    expect(here.bytes).toBeLessThan(25_000);
  });

  test("is exchanged in pages if one side lacks it, or nearly everything differs", async () => {
    const [here, there] = filled("set", 1000);
    write([here], ...TYPES.set!.add(range(1000, 4000)));
    write([there], ...TYPES.set!.add(range(4000, 7000)));
    await here.reconcile(there, 0, KEY);
    expectEqual(here, there);
    const [asks, answers] = [new Side(2), new Side(3)];
    await asks.reconcile(here, 0, KEY);
    await here.reconcile(answers, 0, KEY);
    for (const side of [asks, answers]) expectEqual(here, side);
    expect(here.replica.harness.run("scard", "k")).toBe(7000);
  });

  test("keeps a member in a snapshot that a new score moves behind the cursor", () => {
    const [source, copy] = [filled("zset", 6000)[0], new Side(2)];
    const request = new Uint8Array(PAGE_FORMAT.request).fill(0xff, 16);
    while (request[0]! < 16) {
      const page = source.pages.serve(2, request);
      copy.pages.applyRow(page.subarray(PAGE_FORMAT.header));
      request.set(page.subarray(0, PAGE_FORMAT.header));
      write([source], ["zadd", "k", -1, name(5998)]);
    }
    expect(copy.replica.harness.run("zcard", "k")).toBe(6000);
  });

  test("loses to a newer string without being sent", async () => {
    const [here, there] = filled("set", 5000);
    write([there], ["set", "k", "text"]);
    await here.reconcile(there, 0, KEY);
    expect(here.replica.content("k")).toBe('"text"');
    expect(here.bytes).toBeLessThan(300);
  });

  test("refuses malformed requests", async () => {
    const [side] = filled("set", 1000);
    const answer = (body: Uint8Array) => side.answers.answer(0, body).catch(({ code }) => code);
    const sketch = { step: STEP.sketch, key: KEY };
    expect(await answer(new Uint8Array(5))).toBe("BAD_REQUEST");
    expect(await answer(encodeKeyMessage({ step: 9 }))).toBe("BAD_REQUEST");
    expect(await answer(encodeKeyMessage({ ...sketch, size: 2 ** 30 }))).toBe("BAD_REQUEST");
    expect(await answer(encodeKeyMessage(sketch).subarray(0, -1))).toBe("BAD_REQUEST");
    expect(await answer(encodeKeyMessage({ step: STEP.page, key: KEY }))).toBe("DEADLINE");
  });
});

describe.each([20, 20_000])("a busy set of %i members", (count) => {
  /** Returns two sides, and a function that writes a member which the other side gets later. */
  function busy() {
    const [here, there] = filled("set", count);
    let inFlight: Uint8Array[] = [];
    let next = count;
    const step = () => {
      for (const frame of inFlight) there.replica.apply(frame);
      inFlight = here.replica.run(["sadd", "k", name(next++)]);
    };
    here.betweenSlices = there.betweenSlices = step;
    return { here, there, step };
  }

  test("is reported as equal on both replicas despite writes in flight", async () => {
    const { here, there, step } = busy();
    setTime([here, there], 2000);
    step();
    expect((await compare(here, there, 1000, step)).wasEqual).toBe(true);
  });

  test("does not hide an old removal that one side has missed", async () => {
    const { here, there, step } = busy();
    write([here], ["srem", "k", name(3)]);
    setTime([here, there], 2000);
    step();
    expect((await compare(here, there, 1000, step)).wasEqual).toBe(false);
    expect(there.replica.harness.run("sismember", "k", name(3))).toBe(0);
    expect((await compare(here, there, 1000, step)).wasEqual).toBe(true);
  });
});

describe.each([20, 12_000])("the tombstones of %i members", (count) => {
  function removed() {
    const sides = filled("set", 2 * count);
    write(sides, ["srem", "k", ...range(0, count).map(name)]);
    setTime(sides, 20);
    write(sides, ["srem", "k", name(count)]);
    return sides;
  }

  test("are freed up to the horizon, and a late add does not bring a member back", async () => {
    const [here, there] = removed();
    const [late] = new Side(0).replica.run(["sadd", "k", name(1)]);
    const live = here.replica.content("k");
    for (const side of [here, there]) await free(side, 15);
    expect([here, there].map(tombstones)).toEqual([1, 1]);
    expect(here.replica.apply(late!)).toBe("stale");
    expect(here.replica.content("k") === live).toBe(true);
    expect(await compare(here, there, 15)).toMatchObject({ wasEqual: true, isKnown: true });
  });

  test("are not sent back to a replica that has freed them first", async () => {
    const [here, there] = removed();
    await free(here, 15);
    await here.reconcile(there, 0, KEY);
    await there.reconcile(here, 0, KEY);
    expect(tombstones(here)).toBe(1);
    expect(here.bytes + there.bytes).toBeLessThan(10_000);
  });

  test("below the horizon still reach a replica that holds the member", async () => {
    for (const asksWithMember of [true, false]) {
      const [here, there] = filled("set", count);
      await free(here, 15);
      write([there], ["srem", "k", name(3)]);
      await (asksWithMember ? here.reconcile(there, 0, KEY) : there.reconcile(here, 0, KEY));
      for (const { replica } of [here, there]) {
        expect(replica.harness.run("sismember", "k", name(3))).toBe(0);
      }
    }
  });
});

test("the tombstone of an expired field waits until the horizon has passed its expiry", async () => {
  const [here, there] = filled("hash", 5);
  write([here, there], ["hpexpire", "k", 3 * SETTLE_MS, "fields", 1, name(0)]);
  setTime([here], 3 * SETTLE_MS + 20);
  // The other side has not expired the field yet, which is a recent difference.
  expect((await compare(here, there, 2 * SETTLE_MS)).wasEqual).toBe(true);
  await free(here, 3 * SETTLE_MS);
  expect(tombstones(here)).toBe(1);
  await free(here, 3 * SETTLE_MS + 11);
  expect(tombstones(here)).toBe(0);
});
