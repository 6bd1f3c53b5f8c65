// The writer of a home: uploads, held output, refusals, takeovers and retention.
import { describe, expect, it } from "vitest";
import { readHead } from "../../../src/bucket/head.ts";
import type { Home } from "../../../src/bucket/home.ts";
import type { TakeoverWait } from "../../../src/bucket/takeover.ts";
import { failure, Site } from "./site.ts";

const settled = (home: Home) =>
  new Promise<boolean>((resolve) => home.whenSettled((_, isKept) => resolve(isKept)));

describe("uploads", () => {
  it("happen once a second under load, and not at all while idle", async () => {
    const site = new Site();
    const { machine, table, home } = await site.home();
    const { counters } = machine.bucket;
    const before = counters.uploads;
    let value = 0;
    const load = machine.every(20, () => table.write([0], ++value));
    await site.world.advance(20_000);
    load.cancel();
    expect(home.isSettled).toBe(true);
    await site.result(home.whenStored());
    expect(counters.uploads - before).toBeGreaterThanOrEqual(19);
    expect(counters.uploads - before).toBeLessThanOrEqual(22);

    // The writer checks its objects once after the last upload.
    await site.world.advance(60_000);
    const { uploads, requests } = counters;
    await site.world.advance(100_000);
    expect(counters.uploads).toBe(uploads);
    expect(counters.requests - requests).toBeLessThanOrEqual(101);
    expect(home.statistics).toMatchObject({ lagMs: 0, pendingBytes: 0 });
    expect(await site.restore()).toBe(value);
  });

  it("do not wait for the next second if much is pending", async () => {
    const site = new Site({ recordBytes: 1000, maxPendingBytes: 8000 });
    const { machine, table, home } = await site.home();
    let hasRefused = false;
    home.onChange(() => (hasRefused ||= home.refusesWrites));
    machine.store.latencyMs = 10;
    machine.every(10, () => table.write([0], 1, 150));
    await site.world.advance(5000);
    expect(hasRefused).toBe(false);
  });

  it("hold output during a backlog, so that a bulk load slows down instead of failing", async () => {
    const site = new Site({ recordBytes: 1000, maxPendingBytes: 8000 });
    const { machine, table, home } = await site.home();
    machine.store.latencyMs = 500;
    table.write([0], 1, 3000);
    await site.until(() => !home.isSettled, 200);
    expect(home.refusesWrites).toBe(false);
    await site.until(() => home.isSettled);
    expect(await site.restore()).toBe(1);
  });

  it("are shared by synchronous writes, whose output waits for them", async () => {
    const site = new Site();
    const { machine, table, home } = await site.home({ isSynchronous: true });
    const before = machine.bucket.counters.uploads;
    const replies = [1, 2, 3].map((value) => {
      table.write([0], value);
      expect(home.isSettled).toBe(false);
      return settled(home);
    });
    expect(await site.result(Promise.all(replies))).toEqual([true, true, true]);
    machine.process.kill();
    expect(machine.bucket.counters.uploads - before).toBe(1);
    expect(await site.restore()).toBe(3);
  });

  it("never give another record the size of a start record", async () => {
    const site = new Site();
    const { table, home } = await site.home({ isSynchronous: true });
    const sizeOfLast = () => site.objects.get(site.names("log/").at(-1)!)!.length;
    const startBytes = sizeOfLast();
    const store = async (bytes: number) => {
      table.write([0], bytes, bytes);
      await site.result(home.whenStored());
    };
    await store(1000);
    const colliding = 1000 + startBytes - sizeOfLast();
    await store(colliding);
    expect(sizeOfLast()).toBe(startBytes + 16);
    expect(await site.restore()).toBe(colliding);
  });
});

describe("a faulty bucket", () => {
  it("makes a home refuse writes after 10 s, and serve reads while it has the lease", async () => {
    const site = new Site();
    const { machine, table, home } = await site.home();
    machine.store.readOnlyUntil = site.world.nowMs + 20_000;
    table.write([0], 1);
    await site.world.advance(9900);
    expect(home.refusesWrites).toBe(false);
    await site.world.advance(250);
    expect(home).toMatchObject({ refusesWrites: true, isSettled: true, state: "serving" });
    await site.until(() => !home.refusesWrites);
    expect(await site.restore()).toBe(1);
    expect(machine.bucket.counters.lastError?.message).toContain("timed out");
  });

  it("makes a home refuse writes when too much is pending", async () => {
    const site = new Site({ maxPendingBytes: 1000 });
    const { machine, table, home } = await site.home();
    machine.store.readOnlyUntil = Number.POSITIVE_INFINITY;
    const reported: boolean[] = [];
    home.onChange(() => reported.push(home.refusesWrites));
    table.write([0], 1, 1000);
    await site.until(() => home.refusesWrites, 200);
    expect(reported).toEqual([true]);
  });

  it("makes a home hold output without a lease, give it up after 30 s, and resume", async () => {
    const site = new Site();
    const { machine, home } = await site.home();
    const states: string[] = [];
    home.onChange(() => states.push(home.state));
    machine.store.downUntil = site.world.nowMs + 50_000;
    await site.until(() => !home.isSettled, 10_100);
    const since = site.world.nowMs;
    expect(await site.result(settled(home))).toBe(false);
    expect(site.world.nowMs - since).toBeGreaterThanOrEqual(30_000);
    expect(await site.result(settled(home))).toBe(true);
    expect(states).toEqual(["no lease", "serving"]);
  });
});

describe("a gap in a home", () => {
  it("holds output until a snapshot has closed it, also for a follower", async () => {
    const site = new Site();
    const { table, home, store } = await site.home();
    await store(1);
    const standby = site.candidate({ mayAsk: () => false });
    await site.world.advance(2000);
    table.write([0], 2);
    table.loseChanges();
    expect(home.isSettled).toBe(false);
    expect(await site.result(settled(home))).toBe(true);
    expect(await site.restore()).toBe(2);
    await site.until(() => standby.table.values[0] === 2);
  });

  it.for(["serves", "stops"])(
    "replaces a transaction that no record can hold, while the home %s",
    async (when) => {
      const site = new Site({ maxBatchBytes: 5000 });
      const { machine, table, home, store } = await site.home({ isSynchronous: true });
      await store(1);
      table.write([0], 2, 6000);
      const reply = settled(home);
      if (when === "stops") expect(await site.result(home.release())).toBe("released");
      expect(await site.result(reply)).toBe(true);
      machine.process.kill();
      expect(await site.restore()).toBe(2);
      for (const name of site.names("log/")) {
        expect(site.objects.get(name)!.length).toBeLessThan(5000);
      }
    },
  );

  it("needs no manifest object, and gets one from the next writer", async () => {
    const site = new Site();
    const { machine, table, home } = await site.home();
    table.write([0], 2);
    table.loseChanges();
    await site.result(settled(home));
    machine.process.kill();
    await site.world.advance(1000);
    for (const name of site.names("manifests/")) site.objects.delete(name);
    expect(await site.inspect()).toMatchObject({ isCurrent: true, damagedObjects: [] });
    expect((await site.home()).table.values[0]).toBe(2);
    await site.until(() => site.names("manifests/").length === 1);
  });
});

describe("takeover", () => {
  it("waits 11 s after a crash, and not at all after a release", async () => {
    const site = new Site();
    const first = await site.home();
    await first.store(1);
    first.machine.process.kill();
    let since = site.world.nowMs;
    const second = await site.home();
    expect(site.world.nowMs - since).toBeGreaterThan(11_000);
    expect(site.world.nowMs - since).toBeLessThan(13_500);
    second.table.write([1], 2);
    expect(await site.result(second.home.release())).toBe("released");
    since = site.world.nowMs;
    expect((await site.home()).table.values.slice(0, 2)).toEqual([1, 2]);
    expect(site.world.nowMs - since).toBeLessThan(2000);
  });

  it("leaves a live writer alone, names it, and costs it few uploads", async () => {
    const site = new Site();
    const { machine, home } = await site.home({ writer: { description: "production" } });
    const waits: TakeoverWait[] = [];
    const others = [1, 2, 3].map(() => site.candidate({ onWait: (wait) => waits.push(wait) }));
    const before = machine.bucket.counters.uploads;
    expect(await site.world.until(() => !home.isSettled, 300_000)).toBe(false);
    expect(others.map((each) => each.home)).toEqual([undefined, undefined, undefined]);
    expect(waits.at(-1)).toMatchObject({
      isAlive: true,
      head: { writer: { description: "production" } },
    });
    expect(waits.length).toBeLessThanOrEqual(6);
    expect(machine.bucket.counters.uploads - before).toBeLessThan(30);
  });

  it("gets all data if it is still loading when the writer hands over", async () => {
    const site = new Site();
    const { home, table, store } = await site.home();
    await store(1);
    const slow = site.machine();
    slow.store.intercept = (method, name) =>
      method === "get" && name.startsWith("log/") ? 4000 : 0;
    const successor = site.candidate({ mayAsk: () => false, rank: () => "successor" }, slow);
    await site.world.advance(5000);
    table.write([0], 2);
    expect(await site.result(home.release(true))).toBe("handed over");
    await site.world.advance(6000);
    expect(successor.home).toBeUndefined();
    await site.result(successor.opened);
    expect(successor.table.values[0]).toBe(2);
  });

  it("replaces an idle writer within 28 s of a crash, however long it has waited", async () => {
    const site = new Site();
    const { machine, home } = await site.home();
    const { opened } = site.candidate();
    await site.world.advance(120_000);
    const { slot } = home.head;
    await site.until(() => home.head.slot > slot);
    machine.process.kill();
    await site.result(opened, 28_000);
  });

  it("lets a standby ask at once when it loses the writer again", async () => {
    const site = new Site();
    const { machine, home } = await site.home();
    let mayAsk = true;
    const { opened } = site.candidate({ mayAsk: () => mayAsk });
    await site.world.advance(120_000);
    const { slot } = home.head;
    await site.until(() => home.head.slot > slot);
    mayAsk = false;
    await site.world.advance(2000);
    machine.process.kill();
    mayAsk = true;
    await site.result(opened, 13_500);
  });

  it("asks again if its ask was deleted before the writer could read it", async () => {
    const site = new Site();
    const { machine, home } = await site.home();
    const { slot } = home.head;
    machine.store.downUntil = Number.POSITIVE_INFINITY;
    const ask = site.objects.get("ask");
    const other = site.candidate();
    await site.until(() => site.objects.get("ask") !== ask);
    site.objects.delete("ask");
    await site.world.advance(14_000);
    expect(home.head.slot).toBe(slot);
    machine.store.downUntil = 0;
    await site.world.advance(15_000);
    expect(other.home).toBeUndefined();
    expect(home.head.slot).toBeGreaterThan(slot);
    expect(home.state).toBe("serving");
  });

  it("keeps the lease while the ask changes all the time", async () => {
    const site = new Site();
    const { home } = await site.home();
    const asker = site.machine();
    asker.every(300, () => site.objects.set("ask", asker.randomBytes(20)));
    expect(await site.world.until(() => !home.isSettled, 40_000)).toBe(false);
  });

  it("hands over to the process that asks, and returns if that one fails", async () => {
    const site = new Site();
    const old = await site.home();
    const bystander = site.candidate();
    const next = site.candidate({ wantsHandover: true });
    let value = 0;
    old.machine.every(10, () => old.home.isSettled && old.table.write([0], ++value));
    expect(await site.result(old.home.ended)).toBe("handed over");
    const since = site.world.nowMs;
    await site.result(next.opened);
    expect(site.world.nowMs - since).toBeLessThan(1000);
    expect(next.table.values[0]).toBe(value);
    next.machine.process.kill();
    await site.result(bystander.opened, 14_000);
    expect(bystander.table.values[0]).toBe(value);
  });

  it("does not hand over while the writer refuses", async () => {
    const site = new Site();
    let refuses = true;
    const { home } = await site.home({ refusesHandover: () => refuses });
    const next = site.candidate({ wantsHandover: true });
    expect(await site.world.until(() => home.state !== "serving", 60_000)).toBe(false);
    refuses = false;
    await site.result(next.opened);
    expect(home.state).toBe("handed over");
  });

  it("lets a standby find the writer, and follow without asking", async () => {
    const site = new Site();
    const writer = { description: "owner", address: "10.0.0.7:8101", proof: "abc" };
    const owner = await site.home({ writer });
    await owner.store(1);
    const { bucket } = site.machine();
    expect(await site.result(readHead(bucket))).toMatchObject({ role: "home", writer });
    expect(bucket.counters.requests).toBe(5);
    const ask = site.objects.get("ask");
    let mayAsk = false;
    const standby = site.candidate({ mayAsk: () => mayAsk });
    owner.machine.process.kill();
    await site.world.advance(30_000);
    expect([standby.home, standby.table.values[0], site.objects.get("ask")]).toEqual([
      undefined,
      1,
      ask,
    ]);
    mayAsk = true;
    await site.result(standby.opened);
  });

  it("reserves a release for the successor", async () => {
    const site = new Site();
    const { home } = await site.home();
    const outsider = site.candidate({ rank: () => "outsider" });
    await site.world.advance(5000);
    await site.result(home.release(true));
    await site.world.advance(2000);
    await site.result(site.candidate({ rank: () => "successor" }).opened, 1000);
    expect(outsider.home).toBeUndefined();
  });

  it("lets standbys replace a silent writer before a process that was waiting", async () => {
    const site = new Site();
    const owner = await site.home({ refusesHandover: () => true });
    const outsider = site.candidate({ rank: () => "outsider" });
    for (let value = 1; value <= 5; value++) await owner.store(value);
    owner.machine.process.kill();
    await site.world.advance(7000);
    await site.result(site.candidate({ rank: () => "standby" }).opened, 13_000);
    expect(outsider.home).toBeUndefined();
  });

  it.each([{ rank: () => "standby" as const }, { wantsHandover: true }])(
    "costs a writer with standbys few uploads, and replaces it without further delay: %o",
    async (options) => {
      const site = new Site();
      const { machine, home } = await site.home({ refusesHandover: () => true });
      const { opened } = site.candidate(options);
      await site.world.advance(60_000);
      const { slot } = home.head;
      expect(slot).toBeLessThan(12);
      await site.until(() => home.head.slot > slot);
      machine.process.kill();
      await site.result(opened, 28_000);
    },
  );

  it("sends the held replies whose writes a release has stored", async () => {
    const site = new Site();
    const { table, home } = await site.home({ isSynchronous: true });
    table.write([0], 1);
    const reply = settled(home);
    await site.result(home.release());
    expect(await reply).toBe(true);
    expect(await site.restore()).toBe(1);
  });

  it("writes nothing if the caller's check refuses the log, or after an abort", async () => {
    const site = new Site();
    (await site.home()).machine.process.kill();
    const names = site.names("");
    const check = () => {
      throw new Error("wrong secret");
    };
    await expect(site.home({ check })).rejects.toThrow("wrong secret");
    expect(site.names("")).toEqual(names);
    const abort = new AbortController();
    const { opened, machine } = site.candidate({ signal: abort.signal });
    await site.world.advance(5000);
    abort.abort(new Error("closed"));
    await expect(site.result(opened)).rejects.toThrow("closed");
    const { requests } = machine.bucket.counters;
    await site.world.advance(20_000);
    expect(machine.bucket.counters.requests).toBe(requests);
  });

  it("fetches 1,000 records in parallel", async () => {
    const site = new Site({ minRecordBytes: 1 });
    const { home, store } = await site.home({ isSynchronous: true });
    for (let value = 1; value <= 1000; value++) await store(value);
    await site.result(home.release());
    const since = site.world.nowMs;
    expect((await site.home()).table.values[0]).toBe(1000);
    // One request takes 60 ms of simulated time on average.
    expect(site.world.nowMs - since).toBeLessThan(6000);
  });
});

describe("retention", () => {
  it("removes a deleted value and abandoned parts from an idle home, but no start record", async () => {
    const site = new Site();
    const retentionMs = 40_000;
    const { store } = await site.home({ retentionMs });
    const secret = 0x53454352;
    const holders = () =>
      site.names("").filter((name) => Buffer.from(site.objects.get(name)!).includes("SECR"));
    const time = await store(secret);
    site.objects.set(`snapshots/0000000000000001-${"a".repeat(32)}/000000`, Buffer.from("SECR"));
    await site.until(() => site.names("manifests/").length === 1);
    const deletedAt = site.world.nowMs;
    await store(0);
    await site.world.advance(retentionMs / 4);
    expect(await site.restore(time)).toBe(secret);
    await site.until(() => holders().length === 0, 2 * retentionMs);
    expect(site.world.nowMs - deletedAt).toBeGreaterThan(retentionMs);
    await site.world.advance(retentionMs);
    expect(site.names("manifests/")).toHaveLength(1);
    expect(site.names("log/")).toEqual(["log/0000000000000001", expect.any(String)]);
    await expect(site.restore(time)).rejects.toMatchObject(
      failure("BUCKET_TIME", "before the oldest"),
    );
    expect(await site.inspect()).toMatchObject({ isCurrent: true, damagedObjects: [] });
  });

  it("survives a wall clock that jumps ahead", async () => {
    const site = new Site({ snapshotLogBytes: 1 });
    const { machine, store } = await site.home({ retentionMs: 400_000 });
    const time = await store(1);
    await site.world.advance(5000);
    await store(2);
    await site.world.advance(5000);
    machine.process.clock.jump(site.world.nowMs, 1e10);
    await site.world.advance(120_000);
    expect(await site.restore(time)).toBe(1);
  });

  it("survives a writer that starts with a clock far ahead, and resumes afterwards", async () => {
    const site = new Site({ snapshotLogBytes: 1 });
    const retentionMs = 100_000;
    const { home, store } = await site.home({ retentionMs });
    const time = await store(1);
    await site.world.advance(5000);
    await store(2);
    await site.world.advance(5000);
    await site.result(home.release());
    const machine = site.machine();
    machine.process.clock.jump(site.world.nowMs, 1e10);
    await site.result(site.candidate({ retentionMs }, machine).opened);
    await site.world.advance(retentionMs / 2);
    expect(await site.restore(time)).toBe(1);
    await site.until(() => !site.objects.has("log/0000000000000002"), retentionMs);
  });

  it("replaces objects that somebody else has deleted with a new snapshot", async () => {
    const site = new Site();
    const { store } = await site.home({ retentionMs: 400_000 });
    await store(1);
    site.objects.delete("log/0000000000000002");
    await site.until(() => site.names("manifests/").length === 1);
    expect(await site.restore()).toBe(1);
    expect(site.logged).toEqual([
      expect.stringContaining("has been deleted from the bucket"),
      expect.stringContaining("has the current data again"),
    ]);
  });
});
