// The retention that a bucket stores, also across terms of release 0.5.0, which stores none.
import { expect, it } from "vitest";
import { decodeRecord, encodeRecord, encodeStart } from "../../../src/bucket/format.ts";
import { PlainSealer } from "../../sim/bucket/memory-store.ts";
import { DAY_MS, Site } from "./site.ts";

function machineOn(site: Site, day: number) {
  const machine = site.machine();
  machine.now = () => machine.process.now() + day * DAY_MS;
  return machine;
}

/** Runs a home that stores the number of the day. Returns its last record. */
async function run(site: Site, day: number, retentionDays?: number) {
  const retentionMs = retentionDays && retentionDays * DAY_MS;
  const { opened, table } = site.candidate({ retentionMs }, machineOn(site, day));
  const home = await site.result(opened);
  await site.world.advance(3000);
  table.write([0], day);
  await site.result(home.release());
  return home.head;
}

/** Like run(), but leaves records without properties. */
async function runReleased(site: Site, day: number, retentionDays: number) {
  const head = await run(site, day, retentionDays);
  const sealer = new PlainSealer();
  for (const name of site.names("log/")) {
    const record = decodeRecord(await sealer.open(name, site.objects.get(name)!));
    if (record.header.term !== head.term) continue;
    const header = { ...record.header, properties: undefined };
    const pieces =
      header.kind === "start" ? [encodeStart(header)] : encodeRecord({ ...record, header });
    site.objects.set(name, await sealer.seal(name, pieces));
  }
  site.logged.length = 0;
  return head;
}

it.for([
  ["stored", run, 0],
  ["inferred", runReleased, 2],
] as const)("a %s retention lasts until a start names another", async ([, write, warnings]) => {
  const site = new Site();
  const { time } = await write(site, 1, 90);
  for (const day of [20, 40, 80]) await write(site, day, 90);
  for (const day of [80, 81]) await run(site, day);
  expect(await site.restore(time)).toBe(1);
  expect(site.logged).toEqual(Array(warnings).fill(expect.stringContaining("is 80 days")));
  expect((await run(site, 81, 7)).properties?.isInferred).toBeUndefined();
  await expect(site.restore(time)).rejects.toMatchObject({ code: "BUCKET_TIME" });
});

it("a bucket that 0.5.0 has collected after 7 days keeps that retention", async () => {
  const site = new Site();
  for (const day of [1, 4, 8, 12, 16, 20, 20]) await runReleased(site, day, 7);
  expect((await run(site, 20)).properties?.retentionMs).toBe(7 * DAY_MS);
  expect(site.logged).toEqual([expect.stringContaining("default of 7 days")]);
});

it("a rollback to 0.5.0 keeps the stored retention, or a longer history", async () => {
  const site = new Site();
  await run(site, 1, 30);
  for (const day of [2, 3]) await runReleased(site, day, 30);
  const { time, properties } = await run(site, 4);
  expect(properties?.retentionMs).toBe(30 * DAY_MS);
  for (const day of [10, 100]) await runReleased(site, day, 365);
  await run(site, 100);
  expect(await site.restore(time)).toBe(4);
});

it("a backup keeps its retention", async () => {
  const site = new Site();
  for (const retentionMs of [90 * DAY_MS, undefined]) {
    await site.result(site.backup({ retentionMs }).backup.release());
  }
  expect((await site.inspect()).head?.properties).toEqual({ retentionMs: 90 * DAY_MS });
});
