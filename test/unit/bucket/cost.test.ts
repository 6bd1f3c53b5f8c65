// The interval between snapshots, and the thinning of old snapshots.
import { describe, expect, it } from "vitest";
import { BUCKET_SIZES } from "../../../src/bucket/bucket.ts";
import { type LogRecord, type Manifest, manifestName } from "../../../src/bucket/format.ts";
import { listManifests, newestManifestAt } from "../../../src/bucket/head.ts";
import { Session } from "../../../src/bucket/session.ts";
import { SnapshotSchedule } from "../../../src/bucket/snapshot.ts";
import { Thinning } from "../../../src/bucket/thinning.ts";
import { DAY_MS, Site } from "./site.ts";

it.each([
  { dataBytes: 1e3, recordBytes: 400, records: 1025 },
  { dataBytes: 1e7, recordBytes: 400, records: 1415 },
  { dataBytes: 1e8, recordBytes: 400, records: 4473 },
  { dataBytes: 1e9, recordBytes: 400, records: 14_143 },
  { dataBytes: 1e8, recordBytes: 1e6, records: 135 },
  { dataBytes: 1e9, recordBytes: 1e6, records: 1001 },
])("takes a snapshot of $dataBytes bytes after $records records of $recordBytes bytes", (given) => {
  const schedule = new SnapshotSchedule(BUCKET_SIZES, { bytes: given.dataBytes } as Manifest);
  const changes: LogRecord["changes"] = [{ time: 0, frames: [new Uint8Array(given.recordBytes)] }];
  let records = 0;
  for (; !schedule.isDue(0, DAY_MS); records++) schedule.add({ changes } as LogRecord);
  expect(records).toBe(given.records);
});

describe("thinning", () => {
  const INTERVAL_MS = 60_000;

  /** Returns a released home with a snapshot every few seconds, and the time of each write. */
  async function usedHome(writes: number, gapAt?: number) {
    const site = new Site({
      snapshotLogBytes: 3000,
      minRecordBytes: 1000,
      thinningMs: INTERVAL_MS,
    });
    const { bucket } = site.machine();
    const session = new Session(bucket, "temporary errors");
    const pass = (ms: number) => site.result(session.sleep(ms), ms + 1000);
    await pass(INTERVAL_MS - (bucket.runtime.now() % INTERVAL_MS) + 1000);
    const { home, table, store } = await site.home();
    const times: number[] = [];
    for (let value = 1; value <= writes; value++) {
      if (value === gapAt) table.loseChanges();
      times.push(await store(value));
    }
    await site.result(home.release());
    const thinning = new Thinning();
    const slots = () => site.result(listManifests(session));
    const thin = async () => site.result(thinning.run(session, await slots()));
    const restoreAll = async () => {
      const values: (number | undefined)[] = [];
      for (const time of times) values.push(await site.restore(time).catch(() => undefined));
      return values;
    };
    return { site, session, times, pass, slots, thin, restoreAll };
  }

  it("keeps recent snapshots and the first of each interval, and every time stays restorable", async () => {
    const { site, session, times, pass, slots, thin, restoreAll } = await usedHome(70);
    const before = await slots();
    expect(before.length).toBeGreaterThan(12);
    expect(await thin()).toEqual(before);
    await pass(2 * INTERVAL_MS);
    const after = await thin();
    expect(after).toEqual([before[0], expect.any(Number), before.at(-1)]);
    expect(await slots()).toEqual(after);
    expect(site.names("snapshots/")).toHaveLength(3);
    expect(await restoreAll()).toEqual(times.map((_, at) => at + 1));

    const { requests } = session.bucket.counters;
    await thin();
    expect(session.bucket.counters.requests).toBe(requests + 1);
  });

  const remove = (prefix: string, at: number) => (site: Site) =>
    site.objects.delete(site.names(prefix)[at]);
  it.each<[string, ((site: Site) => unknown)?, number?]>([
    ["a gap", undefined, 10],
    ["a deleted record", remove("log/", 11)],
    ["a deleted part", remove("snapshots/", 0)],
    ["a changed manifest", (site) => site.objects.get(site.names("manifests/")[0])!.fill(0, 20)],
  ])("keeps the snapshot after %s", async (_, damage, gapAt) => {
    const { site, pass, slots, thin, restoreAll } = await usedHome(24, gapAt);
    damage?.(site);
    const [before, restored] = [await slots(), await restoreAll()];
    await pass(2 * INTERVAL_MS);
    expect(before.length).toBeGreaterThan(4);
    expect(await thin()).toHaveLength(3);
    expect(await restoreAll()).toEqual(restored);
  });

  it("copes with manifests that late requests have stored again", async () => {
    const { site, times, pass, thin, restoreAll } = await usedHome(24);
    const before = new Map(site.objects);
    const names = site.names("manifests/");
    await pass(2 * INTERVAL_MS);
    expect(await thin()).toHaveLength(2);
    for (const name of names) site.objects.set(name, before.get(name)!);
    expect(await restoreAll()).toEqual(times.map((_, at) => at + 1));
    expect(await thin()).toHaveLength(2);
  });

  it("does not hide earlier snapshots from a reader that has already listed the manifests", async () => {
    const { site, session, times, slots } = await usedHome(24);
    const listed = await slots();
    for (const slot of listed.slice(1, -1)) site.objects.delete(manifestName(slot));
    const manifest = await site.result(newestManifestAt(session, listed, times[12]));
    expect(manifest?.until).toBe(listed[0]);
  });
});
