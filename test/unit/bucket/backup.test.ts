// The writer of a backup.
import { expect, it } from "vitest";
import { failure, Site } from "./site.ts";

it("starts while the bucket is down, and begins with a snapshot of the existing data", async () => {
  const site = new Site();
  const machine = site.machine();
  machine.store.downUntil = 60_000;
  const { table, backup, reach } = site.backup({}, machine);
  table.write([0], 7);
  await site.world.advance(50_000);
  expect(backup.state).toBe("starting");
  expect(backup.statistics.lagMs).toBeGreaterThan(49_000);
  await reach("current");
  expect(backup.statistics).toEqual({
    lagMs: 0,
    pendingBytes: 0,
    snapshotTime: expect.any(Number),
  });
  expect(await site.restore()).toBe(7);
});

it("completes its first snapshot if it is released at once", async () => {
  const site = new Site();
  const { table, backup } = site.backup();
  table.write([0], 7);
  expect(await site.result(backup.release())).toBe(true);
  expect(await site.restore()).toBe(7);
});

it("is released only with the changes that a partly applied entry holds back", async () => {
  const site = new Site();
  const { table, backup, reach } = site.backup();
  await reach("current");
  const cut = table.cut.bind(table);
  table.cut = () => {
    table.cut = cut;
    const earlier = cut();
    table.write([0], 2);
    return earlier;
  };
  table.write([0], 1);
  expect(await site.result(backup.release())).toBe(true);
  expect(await site.restore()).toBe(2);
});

it("drops its pending changes during a long outage, and reports the gap", async () => {
  const site = new Site({ maxPendingBytes: 5000, recordBytes: 1000 });
  const { machine, table, backup, reach } = site.backup();
  await reach("current");
  machine.store.downUntil = site.world.nowMs + 30_000;
  const during = machine.now() + 20_000;
  let value = 0;
  let mostBytes = 0;
  const load = machine.every(100, () => {
    table.write([0], ++value, 100);
    mostBytes = Math.max(mostBytes, backup.statistics.pendingBytes);
  });
  await reach("gap");
  expect(await site.result(backup.markRestorePoint())).toBeUndefined();
  await reach("current");
  load.cancel();
  expect(mostBytes).toBeLessThan(5500);
  expect(machine.bucket.counters.gaps).toBe(2);
  await site.result(backup.release());
  expect(await site.restore()).toBe(value);
  expect((await site.inspect()).periods).toHaveLength(2);
  await expect(site.restore(during)).rejects.toMatchObject(
    failure("BUCKET_TIME", /gap.* to .* to /),
  );
});

it("resumes soon after a crash of its only writer, but never displaces a live one", async () => {
  const site = new Site();
  const first = site.backup({ isSoleWriter: true });
  await first.reach("current");
  const copy = site.backup({ isSoleWriter: true });
  await site.world.advance(60_000);
  expect(first.backup.state).toBe("current");
  expect(copy.backup).toMatchObject({
    state: "waiting",
    waitingFor: { writer: { description: "p1" } },
  });
  expect(await site.result(copy.backup.release())).toBe(false);
  first.machine.process.kill();
  const since = site.world.nowMs;
  await site.backup({ isSoleWriter: true }).reach("current");
  expect(site.world.nowMs - since).toBeLessThan(6500);
});

it("takes over only at the log's Raft index", async () => {
  const site = new Site();
  const first = site.backup({ raftIndex: () => 9 });
  first.table.raftIndex = 9;
  await site.result(first.backup.release());
  let index = 8;
  const second = site.backup({ raftIndex: () => index });
  await site.world.advance(30_000);
  expect(second.backup).toMatchObject({ state: "waiting", waitingFor: { raftIndex: 9 } });
  index = 9;
  await second.reach("current");
});

it("refuses another dataset's log and a home, and a home refuses a backup", async () => {
  const site = new Site();
  await site.result(site.backup().backup.release());
  const before = new Map(site.objects);
  const stranger = site.backup({ dataset: "other" });
  await stranger.reach("refused");
  expect(stranger.backup.error).toMatchObject(failure("BUCKET_DATASET", "ringlet bucket restore"));
  await expect(site.home()).rejects.toMatchObject(failure("BUCKET_ROLE", "is the backup of p1"));
  await site.world.advance(100_000);
  expect(site.objects).toEqual(before);
  expect(site.logged).toHaveLength(1);

  const other = new Site();
  await other.home();
  const { backup, reach } = other.backup();
  await reach("refused");
  expect(backup.error).toMatchObject(failure("BUCKET_ROLE", "is the home of p1"));
});

it("deletes the parts of a snapshot that a gap has overtaken", async () => {
  const site = new Site({ partBytes: 1 });
  const { table, reach } = site.backup();
  table.pagePauseMs = 1000;
  await site.until(() => site.names("snapshots/").length === 2);
  table.loseChanges();
  await reach("current");
  expect(new Set(site.names("snapshots/").map((name) => name.split("/")[1])).size).toBe(1);
});
