// Tests that an expired record of a ring drops its value, and how such a record merges.

import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { breadth } from "../../breadth.ts";
import { RandomSource } from "./random-source.ts";
import { Replica } from "./replica.ts";
import { START_MS } from "./store-under-test.ts";

const VALUE = "v".repeat(4000);
const MEMBERS = Array.from({ length: 3000 }, (_, i) => `m${i}`).join(" ");
const GRACE_MS = 5000;
const KEY = fromLatin1("k");

const framesOf = ({ store }: Replica) => recordFrames(store, 0, KEY);
const copy = (from: Replica, to: Replica) => framesOf(from).map((frame) => to.apply(frame));
const bytesOf = ({ store }: Replica) => store.counter("usedBytes");

function start() {
  const all = [new Replica(0), new Replica(1), new Replica(2)] as const;
  let now = START_MS;
  const wait = (ms: number) => {
    now += ms;
    for (const { store } of all) {
      store.setNow(now);
      store.tick(true, 8192);
    }
  };
  const run = (replica: Replica, lines: string) =>
    lines.split("; ").flatMap((line) => {
      wait(1);
      replica.store.kernel.setSeparateExpiry(1);
      return replica.run(line.split(" "));
    });
  /** Lets an expiry of 100 ms and the grace period pass. */
  const age = () => {
    wait(100);
    wait(GRACE_MS);
  };
  return { all, wait, run, age };
}

const EXPIRE = "pexpire k 100";
const PERSIST = "pexpire k 900000";

describe.each([
  ["string", `set k ${VALUE}`, EXPIRE, PERSIST],
  ["string after GETEX", `set k ${VALUE}`, "getex k px 100", "getex k ex 900"],
  ["long string", `set k ${VALUE.repeat(80)}`, EXPIRE, PERSIST],
  ["number with leading zeros", `set k ${"0".repeat(4000)}`, EXPIRE, PERSIST],
  ["counter", "incr k", EXPIRE, PERSIST],
  ["sparse HyperLogLog", `pfadd k ${MEMBERS.slice(0, 1000)}`, EXPIRE, PERSIST],
  ["dense HyperLogLog", `pfadd k ${MEMBERS}`, EXPIRE, PERSIST],
  ["hash", `hset k f ${VALUE}`, EXPIRE, PERSIST],
  ["hash field", `hset k f ${VALUE}`, "hpexpire k 100 fields 1 f", "hexpire k 900 fields 1 f"],
  ["list", `rpush k ${MEMBERS}`, EXPIRE, PERSIST],
  ["set", `sadd k ${VALUE}`, EXPIRE, PERSIST],
  ["sorted set", `zincrby k 1 ${VALUE}`, EXPIRE, PERSIST],
  ["stream", `xadd k 1-1 f ${VALUE}`, EXPIRE, PERSIST],
  ["JSON document", `json.set k $ "${VALUE}"`, EXPIRE, PERSIST],
])("an expired %s", (name, write, expire, extend) => {
  it("takes little memory, keeps its digest in copies, and returns with a late extension", () => {
    const { all, wait, run } = start();
    const [here, away, added] = all;
    const empty = bytesOf(here);
    // A field leaves its tombstone, in addition to the record of its hash.
    const limit = empty + (name === "hash field" ? 400 : 200);
    run(here, write);
    copy(here, away);
    const content = here.content("k");
    run(here, expire);
    const hints = framesOf(here);
    wait(100);
    const state = here.state("k");
    wait(GRACE_MS);
    expect(bytesOf(here)).toBeLessThanOrEqual(limit);
    copy(here, added);
    for (const replica of [here, added]) {
      expect(replica.state("k")).toBe(state);
      for (const hint of hints) expect(replica.apply(hint)).not.toBe("applied");
      expect(bytesOf(replica)).toBeLessThanOrEqual(limit);
      expect(replica.state("k")).toBe(state);
    }

    run(away, extend);
    copy(here, away);
    copy(away, here);
    expect([here.content("k"), away.content("k")]).toEqual([content, content]);
    expect(here.state("k")).toBe(away.state("k"));
  });
});

describe("the value of an expired string", () => {
  it("stays during the grace period", () => {
    const { all, wait, run } = start();
    run(all[0], `set first ${VALUE}; pexpire first 1; set k ${VALUE}; ${EXPIRE}`);
    const before = bytesOf(all[0]);
    wait(100);
    wait(GRACE_MS - 1);
    expect(before - bytesOf(all[0])).toBe(VALUE.length);
    wait(1000);
    expect(before - bytesOf(all[0])).toBe(2 * VALUE.length);
  });

  it.each(["set k old", "hset k f old", "pfadd k old", "incr k"])(
    "still replaces an older value whose expiry is extended: %s",
    (write) => {
      const { all, run, age } = start();
      const [here, away] = all;
      run(away, write);
      run(here, `set k ${VALUE}; ${EXPIRE}`);
      age();
      for (const frame of run(away, PERSIST)) here.apply(frame);
      copy(here, away);
      expect([here.content("k"), away.content("k")]).toEqual(["missing", "missing"]);
    },
  );

  it("is not removed by the record of a replica whose clock is ahead", () => {
    const { all, run } = start();
    const [ahead, correct, added] = all;
    run(ahead, `set k ${VALUE}; ${EXPIRE}`);
    copy(ahead, correct);
    ahead.store.setNow(START_MS + 2 * GRACE_MS);
    const state = ahead.state("k");
    ahead.store.tick();
    expect(framesOf(ahead)[0]!.length).toBeLessThan(200);
    for (const replica of [correct, added]) copy(ahead, replica);
    expect(correct.content("k")).toBe(`"${VALUE}"`);
    expect(added.state("k")).toBe(state);
  });

  it("is no obstacle for a full replica that receives it again", () => {
    const { all, run, age } = start();
    const [, hint] = run(all[0], `set k ${VALUE}; ${EXPIRE}`);
    age();
    all[0].store.setMaxMemory(1, "noeviction");
    expect(all[0].apply(hint!)).toBe("equal");
  });

  it("leaves memory that compaction reclaims", () => {
    const { all, run, wait, age } = start();
    const [here] = all;
    for (let i = 0; i < 100; i++)
      run(here, `set ${i} ${VALUE.repeat(30)}; ${i % 10 ? `pexpire ${i} 100` : `persist ${i}`}`);
    expect(here.store.counter("segments")).toBeGreaterThan(11);
    age();
    for (let i = 0; i < 50; i++) wait(100);
    expect(here.store.counter("segments")).toBeLessThan(7);
    for (let i = 0; i < 100; i++) expect(here.harness.run("strlen", i)).toBe(i % 10 ? 0 : 120_000);
  });
});

it("replicas converge after random writes, expiries and delayed frames", () => {
  const lines = ["set k vN", "pfadd k N", "pfadd k N", "incr k", "del k", EXPIRE, EXPIRE, PERSIST];
  const { all, run, age } = start();
  for (let seed = 1; seed <= breadth(100, 2000); seed++) {
    const random = new RandomSource(seed);
    const frames = run(all[0], "set k first; del k");
    for (const replica of all) copy(all[0], replica);
    for (let step = 0; step < 12; step++) {
      const replica = random.pick(all);
      frames.push(...run(replica, random.pick(lines).replace("N", `${step}`)));
      if (random.below(4) === 0) age();
      frames.push(...framesOf(replica));
      random.pick(all).apply(random.pick(frames));
    }
    age();
    for (const from of [...all, ...all, ...all]) for (const to of all) copy(from, to);
    for (const replica of all) expect(replica.state("k"), `seed ${seed}`).toBe(all[0].state("k"));
  }
});
