// Tests when a disk counts as hung.
import { expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { PauseDetector } from "../../../src/base/pause-detector.ts";
import { HungDisk } from "../../../src/doors/hung-disk.ts";
import { DiskMeter } from "../../../src/store/disk/disk-meter.ts";

function watchedDisk() {
  let now = 0;
  const meter = new DiskMeter({ monotonic: () => now });
  const pauses = new PauseDetector();
  const disk = new HungDisk(SILENT);
  const isHungAfter = (ms: number, stepMs = 250) => {
    for (const end = now + ms; now < end;) {
      now += stepMs;
      pauses.tick(now);
      disk.sample(meter, pauses, now);
    }
    return disk.isHung;
  };
  isHungAfter(1000);
  return { beginSync: meter.file("log").beginSync, isHungAfter };
}

it("is hung after more than eight seconds without a completed sync, until syncs are fast again", () => {
  const { beginSync, isHungAfter } = watchedDisk();
  const first = beginSync();
  expect([isHungAfter(8000), isHungAfter(1000)]).toEqual([false, true]);
  first(true);
  const second = beginSync();
  expect(isHungAfter(3000)).toBe(true);
  second(true);
  expect(isHungAfter(2500)).toBe(false);
});

it("is not hung while idle, after a pause of the process, or while other syncs complete", () => {
  const { beginSync, isHungAfter } = watchedDisk();
  expect(isHungAfter(10_000)).toBe(false);
  beginSync();
  expect(isHungAfter(10_000, 10_000)).toBe(false);
  for (let i = 0; i < 10; i++) {
    beginSync()(true);
    expect(isHungAfter(1000)).toBe(false);
  }
});
