/**
 * Tests the anti-entropy comparison of two replicas: the differences found, the cost, and that the
 * replicas are equal afterwards.
 */
import { describe, expect, test } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import type { Range } from "../../../../src/cluster/placement/ranges.ts";
import {
  answerCompare,
  Comparison,
  type RangeOutcome,
} from "../../../../src/ring/anti-entropy/comparison.ts";
import { leavesApart } from "../../../../src/ring/anti-entropy/leaves-apart.ts";
import { breadth } from "../../../breadth.ts";
import { START_MS } from "../../store/store-under-test.ts";
import { Side, write } from "./side.ts";

const RANGES: readonly Range[] = [{ number: 0, name: 7, members: [] }];

/** The outcome and cost of one comparison. */
interface Run {
  readonly outcome: RangeOutcome;
  readonly requests: number;
  readonly bytes: number;
  /** The same up to the answer that told which entries differ. */
  readonly detectedWith: { readonly requests: number; readonly bytes: number };
}

async function compare(here: Side, there: Side, settledBefore = 2n ** 63n): Promise<Run> {
  for (const { records } of [here, there]) await records.count();
  let [requests, bytes] = [0, 0];
  let detectedWith = { requests, bytes };
  const comparison = new Comparison({
    records: here.records,
    settledBefore,
    reconcile: (database, key) => here.reconcile(there, database, key),
    ask: async (request) => {
      const answer = await answerCompare(there.records, RANGES, request, () => {});
      requests++;
      bytes += request.length + answer.length;
      if (request[0] !== 4) detectedWith = { requests, bytes };
      return answer;
    },
  });
  const [outcome] = await comparison.run(RANGES);
  return { outcome: outcome!, requests, bytes, detectedWith };
}

const sets = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => ["set", `${prefix}:${i}`, `value ${i}`]);

describe("two replicas", () => {
  test("with equal data confirm that in one request, without visiting any entry", async () => {
    const sides = [new Side(0), new Side(1)] as const;
    write(sides, ...sets("key", 3000), ["del", "key:7"], ["hset", "h", "f", "1"]);
    const { outcome, requests, bytes } = await compare(...sides);
    expect(outcome).toMatchObject({ wasEqual: true, repairedHere: 0, repairedThere: 0 });
    expect([requests, bytes]).toEqual([1, 33]);
    expect(sides.map(({ records }) => records.visited)).toEqual([0, 0]);
  });

  test("exchange their differences, and the last write wins even if it is a deletion", async () => {
    const [here, there] = [new Side(0), new Side(1)];
    write([here, there], ...sets("key", 5000), ["hset", "h", "both", "1"]);
    write([here], ...sets("here", 20), ["del", "key:1", "key:2"], ["hset", "h", "here", "1"]);
    for (const { replica } of [here, there]) replica.store.setNow(START_MS + 5);
    write([there], ["set", "key:1", "newer"], ["del", "key:3"], ["hset", "h", "there", "2"]);
    write([there], ["select", "3"], ["set", "elsewhere", "x"]);
    const { outcome, requests } = await compare(here, there);
    expect(outcome).toMatchObject({ wasEqual: false, repairedHere: 4, repairedThere: 22 });
    expect(requests).toBe(3);
    expect(here.records.visited).toBeLessThan(200);
    for (const key of ["key:1", "key:2", "key:3", "here:5", "h"]) {
      expect(here.replica.state(key)).toBe(there.replica.state(key));
    }
    expect(here.replica.content("key:1")).toBe('"newer"');
    expect(here.replica.content("key:2")).toBe("missing");
    expect(here.replica.content("h")).toBe("both=1 here=1 there=2");
    expect((await compare(here, there)).outcome.wasEqual).toBe(true);
  });

  test("find 100 differences among thousands of keys with two requests and under 20 kB", async () => {
    const [here, there] = [new Side(0), new Side(1)];
    write([here, there], ...sets("key", breadth(12_000, 50_000)));
    write([here], ...sets("new", 50));
    write([there], ...sets("key", 50));
    const { outcome, detectedWith } = await compare(here, there);
    expect(outcome).toMatchObject({ repairedHere: 50, repairedThere: 50 });
    expect(detectedWith.requests).toBe(2);
    expect(detectedWith.bytes).toBeLessThan(20_000);
  });

  test("converge page by page if one is empty or nearly all keys differ", async () => {
    const [here, there, empty] = [new Side(0, 4096), new Side(1, 4096), new Side(2, 4096)];
    const some = breadth(1000, 5000);
    write([here], ...sets("key", 2 * some));
    write([there], ...sets("key", some), ...sets("more", some));
    expect((await compare(here, there)).outcome.wasEqual).toBe(false);
    expect((await compare(here, there)).outcome.wasEqual).toBe(true);
    expect((await compare(empty, here)).outcome).toMatchObject({ repairedHere: 3 * some });
    expect((await compare(there, empty)).outcome.wasEqual).toBe(true);
  });

  test("are reported as equal if only recent writes differ", async () => {
    const [here, there] = [new Side(0), new Side(1)];
    write([here, there], ...sets("key", 100));
    for (const { replica } of [here, there]) replica.store.setNow(START_MS + 1000);
    write([here], ["set", "key:1", "on its way"]);
    write([there], ["set", "key:2", "on its way"]);
    const settledBefore = BigInt(START_MS + 1000) << 16n;
    const { outcome } = await compare(here, there, settledBefore);
    expect(outcome).toMatchObject({ wasEqual: true, repairedHere: 1, repairedThere: 1 });
  });
});

describe("a replica that serves a comparison", () => {
  test("refuses truncated requests and ranges that it does not own", async () => {
    const { records } = new Side(0);
    const asked: Uint8Array[] = [];
    const [here, there] = [new Side(1), new Side(2)];
    write([here], ...sets("key", 10));
    const comparison = new Comparison({
      records: here.records,
      settledBefore: 0n,
      ask: (request) => {
        asked.push(request);
        return answerCompare(there.records, RANGES, request, () => {});
      },
    });
    await comparison.run(RANGES);
    expect(asked.map(([kind]) => kind)).toEqual([1, 3, 4]);
    for (const request of asked) {
      for (let length = 0; length < request.length; length++) {
        const cut = request.slice(0, length);
        const answer = answerCompare(there.records, RANGES, cut, () => {}).then(
          () => "answered",
          (error: unknown) => (error instanceof RingletError ? "refused" : String(error)),
        );
        // Frames at the end may be fewer.
        if (request[0] !== 4 || length < 38) expect(await answer).toBe("refused");
        else expect(["answered", "refused"]).toContain(await answer);
      }
    }
    await expect(answerCompare(records, [], asked[1]!, () => {})).rejects.toThrow(/not a replica/);
  });
});

test("leavesApart reports the leaves in which a second replica differs from a copied range", async () => {
  const [here, there] = [new Side(0), new Side(1)];
  const apart = (ranges = RANGES) =>
    leavesApart(here.records, ranges, (request) =>
      answerCompare(there.records, RANGES, request, () => {}),
    );
  write([here, there], ...Array.from({ length: 500 }, (_, i) => ["SET", `key${i}`, "v"]));
  expect((await apart())?.size).toBe(0);
  write([there], ["SET", "key7", "newer"], ["DEL", "key8"], ["SET", "new", "v"]);
  expect((await apart())?.size).toBe(3);
  // Nearly all of many: so many that no sketch tells them apart.
  write([there], ...Array.from({ length: 30_000 }, (_, i) => ["SET", `other${i}`, "v"]));
  expect((await apart())?.size).toBeGreaterThan(10_000);
  // A replica that does not know the range cannot compare it, so the whole range is copied.
  expect(await apart([{ number: 0, name: 8, members: [] }])).toBeUndefined();
});
