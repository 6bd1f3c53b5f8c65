// Restores, and buckets that are damaged, foreign or of another format.
import { describe, expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { decodeRecord, encodeRecord, recordName } from "../../../src/bucket/format.ts";
import { inspectBucket } from "../../../src/bucket/inspect.ts";
import { writeRestored } from "../../../src/bucket/restore.ts";
import { verifyBucket } from "../../../src/bucket/verify.ts";
import { S3Timeouts } from "../../../src/runtime/node/bucket/s3-timeouts.ts";
import { PlainSealer } from "../../sim/bucket/memory-store.ts";
import { SimTable } from "../../sim/bucket/table.ts";
import { failure, Site } from "./site.ts";

describe("a restore to a time", () => {
  it("has the changes up to that time, even after the clock was set back", async () => {
    const site = new Site();
    const { machine, store } = await site.home();
    const times = [await store(1), await store(2)];
    machine.process.clock.jump(site.world.nowMs, -3_600_000);
    times.push(await store(3), await store(4));
    for (const [i, time] of times.entries()) {
      expect([await site.restore(time - 1, true), await site.restore(time)]).toEqual([i, i + 1]);
    }
  });

  it("finds each second of an upload that was delayed", async () => {
    const site = new Site();
    const { machine, table, home } = await site.home();
    machine.store.readOnlyUntil = site.world.nowMs + 8000;
    const times: number[] = [];
    for (const value of [1, 2, 3, 4]) {
      table.write([0], value);
      await site.world.advance(1500);
      times.push(machine.now());
    }
    await site.result(home.whenStored());
    for (const [i, time] of times.entries()) expect(await site.restore(time)).toBe(i + 1);
  });

  it("undoes a flush without losing the write just before it", async () => {
    const site = new Site();
    const { table, home, store } = await site.home();
    await store(1);
    table.write([0], 2);
    const [earlier, marked] = [home.markRestorePoint(false), home.markRestorePoint()];
    table.write([0], 0);
    expect(await site.restore(await site.result(marked))).toBe(2);
    expect(await site.restore(await earlier)).toBe(1);
    expect(await site.restore()).toBe(0);
  });

  it("names the periods for a time in the future, and says if the bucket is empty", async () => {
    const site = new Site();
    await expect(site.restore()).rejects.toMatchObject(failure("BUCKET_TIME", "is empty"));
    expect(await site.inspect()).toMatchObject({
      head: undefined,
      periods: [],
      damagedObjects: [],
    });
    const time = await (await site.home()).store(1);
    await expect(site.restore(time + 60_000)).rejects.toMatchObject(
      failure("BUCKET_TIME", new RegExp(`in the future.* to ${new Date(time).toISOString()}`)),
    );
  });
});

describe("the output of a restore", () => {
  const write = (site: Site, pauseMs = 1) => {
    const machine = site.machine();
    const table = new SimTable(machine);
    table.write([0], 5);
    table.pagePauseMs = pauseMs;
    return writeRestored(machine.bucket, table.pages(), { writer: { description: "cli" } });
  };

  it("is adopted by a home, and is never written over other data", async () => {
    const site = new Site();
    await site.result(write(site));
    await expect(site.result(write(site))).rejects.toMatchObject(failure("BUCKET_NOT_EMPTY"));
    const { table, store } = await site.home();
    expect(table.values[0]).toBe(5);
    await store(6);
    expect(await site.restore()).toBe(6);
  });

  it("is continued only by a backup that has loaded it", async () => {
    const site = new Site();
    const { dataset } = await site.result(write(site));
    await site.backup().reach("refused");
    await site.backup({ adopts: dataset }).reach("current");
    expect((await site.inspect()).head).toMatchObject({ role: "backup", dataset: "data" });
  });

  it("is refused until it is complete", async () => {
    const site = new Site();
    void write(site, 1e9);
    await site.world.advance(5000);
    await expect(site.home()).rejects.toMatchObject(failure("BUCKET_ROLE", "has not finished"));
    await expect(site.restore()).rejects.toMatchObject(failure("BUCKET_ROLE", "has not finished"));
  });

  it("replaces an unfinished restore, which then fails", async () => {
    const site = new Site();
    const slow = write(site, 3000);
    slow.catch(() => {});
    await site.until(() => site.names("log/").length === 1);
    const { dataset } = await site.result(write(site));
    await expect(site.result(slow)).rejects.toMatchObject(failure("BUCKET_NOT_EMPTY", "Another"));
    expect(await site.inspect()).toMatchObject({ head: { dataset }, damagedObjects: [] });
    expect((await site.home()).table.values[0]).toBe(5);
  });

  it("deletes the snapshot of a restore that stopped before its last record", async () => {
    const site = new Site();
    const { time } = await site.result(write(site));
    site.objects.delete(site.names("log/").at(-1)!);
    const earlier = [...site.names("manifests/"), ...site.names("snapshots/")];
    await site.world.advance(1000);
    await expect(site.restore(time)).rejects.toMatchObject(failure("BUCKET_ROLE"));
    await site.result(write(site));
    expect(earlier.filter((name) => site.objects.has(name))).toEqual([]);
    await expect(site.restore(time - 1)).rejects.toMatchObject(failure("BUCKET_TIME"));
    expect(await site.restore()).toBe(5);
  });
});

it("a verification notices each damaged object, and names the times that fail", async () => {
  const site = new Site({ snapshotLogBytes: 3000, minRecordBytes: 1000 });
  const { home, table, store } = await site.home();
  const times: number[] = [];
  for (let value = 1; value <= 12; value++) {
    if (value === 8) table.loseChanges();
    times.push(await store(value));
  }
  await site.result(home.release());
  expect(site.names("manifests/").length).toBeGreaterThan(2);
  const verify = async () => {
    const machine = site.machine();
    const report = await site.inspect();
    const failures = await site.result(verifyBucket(machine.bucket, report, new SimTable(machine)));
    return { ...report, failures };
  };
  expect(await verify()).toMatchObject({ failures: [], damagedObjects: [] });
  for (const name of [...site.names("log/"), ...site.names("snapshots/")]) {
    const original = site.objects.get(name)!;
    for (const isChanged of [true, false]) {
      if (isChanged) site.objects.set(name, original.with(20, original[20] ^ 1));
      else site.objects.delete(name);
      const { failures, damagedObjects, periods } = await verify();
      for (const [i, time] of times.entries()) {
        const includes = ({ from, to }) => from <= time && time <= to;
        if (!periods.some(includes) || failures.some(includes)) continue;
        expect(await site.restore(time)).toBe(i + 1);
      }
      // Without the records before the first snapshot, the log looks as if it had been collected.
      const mayPass = !isChanged && name <= `log/${site.names("manifests/")[0].slice(-16)}`;
      if (!mayPass) expect(failures.length + damagedObjects.length, name).toBeGreaterThan(0);
    }
    site.objects.set(name, original);
  }
});

describe("a damaged home", () => {
  /** Returns a released home whose first records have been collected. */
  async function usedHome() {
    const site = new Site({ snapshotLogBytes: 1e9 });
    const { home, store } = await site.home({ retentionMs: 20_000 });
    await store(1);
    await site.until(() => !site.objects.has("log/0000000000000002"));
    const times = [await store(2), await store(3)];
    await site.result(home.release());
    return { site, times };
  }
  const remove = (site: Site, names: string[]) => {
    expect(names).not.toEqual([]);
    for (const name of names) site.objects.delete(name);
  };
  const change = (site: Site, name: string) =>
    site.objects.set(name, site.objects.get(name)!.with(20, 0xff));

  it.each<[string, (site: Site) => unknown]>([
    ["the last record is deleted", (site) => remove(site, site.names("log/").slice(-1))],
    ["a record is deleted", (site) => remove(site, site.names("log/").slice(-2, -1))],
    ["the log is deleted", (site) => remove(site, site.names("log/"))],
    ["the manifests are deleted", (site) => remove(site, site.names("manifests/"))],
    ["a snapshot part is deleted", (site) => remove(site, site.names("snapshots/"))],
    ["only the ask is left", (site) => remove(site, site.names("").slice(1))],
    ["only snapshot parts are left", (site) => remove(site, site.names("").slice(0, -1))],
    ["the last record is changed", (site) => change(site, site.names("log/").at(-1)!)],
    ["the manifest is changed", (site) => change(site, site.names("manifests/")[0]!)],
  ])("is reported and left alone if %s", async (_, damage) => {
    const { site } = await usedHome();
    damage(site);
    const before = new Map(site.objects);
    const error = failure("BUCKET_DAMAGED", "ringlet bucket status s3://simulated/data");
    await expect(site.home()).rejects.toMatchObject(error);
    await expect(site.restore()).rejects.toMatchObject(error);
    expect((await site.inspect()).damagedObjects).not.toEqual([]);
    expect(site.objects).toEqual(before);
  });

  it("can be restored up to a missing record", async () => {
    const { site, times } = await usedHome();
    remove(site, site.names("log/").slice(-2, -1));
    expect((await site.inspect()).periods).toEqual([{ from: expect.any(Number), to: times[0] }]);
    expect(await site.restore(times[0])).toBe(2);
    await expect(site.restore(times[1])).rejects.toMatchObject(failure("BUCKET_DAMAGED"));
  });

  it("is reported if its first record is deleted, or a record is from another log", async () => {
    const [site, other] = [new Site(), new Site()];
    other.machine();
    for (const each of [site, other]) {
      const { home, store } = await each.home();
      await store(1);
      await each.result(home.release());
    }
    const name = "log/0000000000000002";
    site.objects.set(name, other.objects.get(name)!);
    await expect(site.home()).rejects.toMatchObject(failure("BUCKET_DAMAGED", `${name} in`));
    remove(other, ["log/0000000000000001"]);
    await expect(other.home()).rejects.toMatchObject(failure("BUCKET_DAMAGED", "is missing"));
  });
});

it("does not restore an older state if a backup's newest manifest is deleted", async () => {
  const site = new Site();
  await site.result(site.backup().backup.release());
  await site.result(site.backup().backup.release());
  const name = site.names("manifests/").at(-1)!;
  site.objects.delete(name);
  await expect(site.restore()).rejects.toMatchObject(failure("BUCKET_DAMAGED", name));
  expect(await site.inspect()).toMatchObject({ isCurrent: false, damagedObjects: [name] });
});

it("lists a long log in parallel, and finds each missing record", async () => {
  const site = new Site();
  const { machine, home } = await site.home();
  machine.process.kill();
  const missing = [1000, 2001, 3500];
  for (let slot = 2; slot <= 5000; slot++) {
    const header = { ...home.head, slot, kind: "changes" as const };
    const name = recordName(slot);
    const sealed = await new PlainSealer().seal(name, encodeRecord({ header, changes: [] }));
    if (!missing.includes(slot)) site.objects.set(name, sealed);
  }
  const { store, bucket } = site.machine();
  const list = store.list.bind(store);
  let [running, most] = [0, 0];
  store.list = (...args) => {
    most = Math.max(most, ++running);
    return list(...args).finally(() => running--);
  };
  expect(await site.result(inspectBucket(bucket))).toMatchObject({
    records: 4997,
    damagedObjects: missing.map(recordName),
  });
  expect(most).toBe(5);
});

it("waits for a slow listing beyond the time for retries", async () => {
  const site = new Site();
  await site.result((await site.home()).home.release());
  const machine = site.machine();
  const { store } = machine;
  const bucket = new Bucket({ ...machine.bucket, retryMs: 10_000 });
  const timeouts = new S3Timeouts();
  const list = store.list.bind(store);
  store.list = async (prefix, options) => {
    const ms = timeouts.of("list", prefix);
    if (ms > 40_000) return list(prefix, options);
    await machine.sleep(ms);
    timeouts.noteTimeout("list", prefix, ms);
    throw new RingletError("BUCKET_UNAVAILABLE", "The request timed out.");
  };
  expect(await site.result(inspectBucket(bucket))).toMatchObject({ isCurrent: true });
});

it("refuses a prefix with foreign objects, but not for hidden files or probes", async () => {
  const site = new Site();
  for (const name of [".DS_Store", "log/", "probe/1", "log/2026.txt"]) {
    site.objects.set(name, new Uint8Array(1));
  }
  await expect(site.home()).rejects.toMatchObject(failure("BUCKET_FOREIGN", "log/2026.txt"));
  site.objects.delete("log/2026.txt");
  await site.home();
});

describe("the format", () => {
  it("is refused if it is newer", async () => {
    const site = new Site();
    const name = "log/0000000000000001";
    site.objects.set(name, await new PlainSealer().seal(name, [Uint8Array.of(99, 0, 0, 0, 0, 0)]));
    await expect(site.home()).rejects.toMatchObject(failure("BUCKET_NEWER", "format 99"));
    expect(site.names("")).toEqual([name]);
  });

  it("is always 3, and keeps its names and fields", async () => {
    const site = new Site();
    const { table, home } = await site.home({ writer: { description: "a", address: "b" } });
    table.loseChanges();
    await site.until(() => site.names("manifests/").length === 1);
    await site.result(home.release());
    const texts = site.names("").map((name) => {
      const contents = Buffer.from(site.objects.get(name)!.subarray(4));
      if (name.startsWith("snapshots/")) return name;
      expect(contents.readUInt16LE(0)).toBe(3);
      return `${name} ${contents.subarray(6, 6 + contents.readUInt32LE(2))}`;
    });
    const stable = (text: string) =>
      text.replace(/[\da-f]{32}/g, "ID").replace(/18\d{11}/g, "TIME");
    expect(texts.map(stable).join("\n")).toMatchInlineSnapshot(`
      "ask {"id":"ID","slot":3,"isFinal":true}
      log/0000000000000001 {"header":{"slot":1,"kind":"start","id":"ID","previous":"","time":TIME,"role":"home","dataset":"ID","writer":{"description":"a","address":"b"},"term":1,"gap":0,"snapshot":0,"raftIndex":0,"refusesHandover":false,"isHandover":false,"properties":{"retentionMs":604800000,"isSynchronous":false}},"sizes":[]}
      log/0000000000000002 {"header":{"slot":2,"kind":"changes","id":"ID","previous":"ID","time":TIME,"role":"home","dataset":"ID","writer":{"description":"a","address":"b"},"term":1,"gap":2,"snapshot":0,"raftIndex":0,"refusesHandover":false,"isHandover":false,"properties":{"retentionMs":604800000,"isSynchronous":false}},"sizes":[[TIME,0]],"manifest":{"folder":"0000000000000001-ID","parts":[388],"bytes":384,"from":1,"previous":"ID","until":2,"time":TIME}}
      log/0000000000000003 {"header":{"slot":3,"kind":"release","id":"ID","previous":"ID","time":TIME,"role":"home","dataset":"ID","writer":{"description":"a","address":"b"},"term":1,"gap":2,"snapshot":2,"raftIndex":0,"refusesHandover":false,"isHandover":false,"properties":{"retentionMs":604800000,"isSynchronous":false}},"sizes":[[TIME,0]]}
      manifests/0000000000000002 {"folder":"0000000000000001-ID","parts":[388],"bytes":384,"from":1,"previous":"ID","until":2,"time":TIME}
      snapshots/0000000000000001-ID/000000"
    `);
    const start = site.objects.get("log/0000000000000001")!.subarray(4);
    expect([start.length, decodeRecord(start).header.kind]).toEqual([2048, "start"]);
  });
});
