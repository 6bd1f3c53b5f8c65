/**
 * Tests that commands behave as before at older log versions, so that entries keep their effects.
 */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { Harness } from "../store/harness.ts";

it("sets of integers are sorted from log version 2 on, also those that were stored before", () => {
  const db = new Harness();
  db.store.logVersion = LOG_VERSION.initial;
  db.run("SADD", "ids", 30, 10, 20);
  db.run("SADD", "mixed", 3, 1, "a");
  const orders = () => [
    db.run("SMEMBERS", "ids"),
    db.run("SUNION", "ids"),
    db.run("SORT", "ids", "BY", "nosort"),
  ];
  expect(orders()).toEqual(Array(3).fill(["30", "10", "20"]));
  expect(db.run("SMEMBERS", "mixed")).toEqual(["3", "1", "a"]);
  db.store.logVersion = LOG_VERSION.deterministicScripts;
  expect(orders()).toEqual(Array(3).fill(["10", "20", "30"]));
});

it("a scan that began at log version 1 continues with short cursors", () => {
  const db = new Harness();
  db.store.logVersion = LOG_VERSION.initial;
  db.run("SADD", "s", ...Array.from({ length: 2000 }, (_, index) => `m${index}`));
  const scan = (cursor: string) => db.run("SSCAN", "s", cursor) as [string, string[]];
  const [long] = scan("0");
  expect(long.length).toBeGreaterThan(14);
  const [, second] = scan(long);
  db.store.logVersion = LOG_VERSION.deterministicScripts;
  expect(scan(long)).toEqual([expect.stringMatching(/^\d{1,14}$/), second]);
});

it("a range by rank ignores the offset of LIMIT, except in a log of version 5 or older", () => {
  const ranges = (db: Harness) => {
    db.run("ZADD", "z", 1, "a", 2, "b", 3, "c");
    return [
      db.run("ZRANGE", "z", 0, -1, "LIMIT", -2, -1),
      db.run("ZREVRANGE", "z", 0, -1, "LIMIT", 2, -1),
      db.run("ZRANGESTORE", "copy", "z", 0, -1, "LIMIT", 2, -1),
    ];
  };
  const ring = new Harness({ tombstones: true });
  ring.store.useRingFormat();
  for (const db of [new Harness(), ring]) {
    expect(ranges(db)).toEqual([["a", "b", "c"], ["c", "b", "a"], 3]);
  }
  const strict = new Harness();
  strict.store.logVersion = LOG_VERSION.trimPolicies;
  expect(ranges(strict)).toEqual([[], ["a"], 1]);
});

it.each([
  "BITFIELD k SET u8 #35 1",
  "SETRANGE k 35 x",
  "SETBIT k 280 1",
  "APPEND k 0123456789012345",
])(
  "%s issues one stamp from log version 6 on, whether or not the record has spare capacity",
  (line) => {
    const stampsIn = (logVersion: number, runBy: "kernel" | "host") =>
      // A member that has loaded a snapshot lacks the spare capacity that APPEND has reserved.
      ["APPEND k 567890123456789", "SET k 01234567890123456789"].map((before) => {
        const db = new Harness({ runBy });
        db.store.logVersion = logVersion;
        db.run("SET", "k", "01234");
        db.run(...before.split(" "));
        const stamp = db.store.newestStamp;
        db.run(...line.split(" "));
        return Number(db.store.newestStamp - stamp);
      });
    expect(stampsIn(LOG_VERSION.waitInScripts, "kernel")).toEqual([1, 1]);
    expect(stampsIn(LOG_VERSION.waitInScripts, "host")).toEqual([1, 1]);
    expect(stampsIn(LOG_VERSION.trimPolicies, "host")).toEqual([2, 1]);
  },
);
