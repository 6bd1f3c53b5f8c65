/** Sends the writes of a device across a crash, and checks that each has had its outcome once. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { until } from "../helpers/until.ts";
import { type Address, type Device, errorOf } from "./device.ts";

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-sync-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

const WRITES = 100;

/** Returns the next WRITES increments of a device. Every tenth write is rejected instead. */
const incrementsFrom = (device: Device, first: number) =>
  Array.from({ length: WRITES }, (_, at) =>
    device.writeCommand(first + at, [(first + at) % 10 === 0 ? "SPOP" : "INCR", "key:n"]),
  );

/** Checks that exactly the confirmed writes of incrementsFrom() have had their outcome. */
function expectEachOnce({ confirmed, rejections }: Device, value: string | undefined): void {
  const rejected = Array.from({ length: Math.floor(confirmed / 10) }, (_, at) => 10 * (at + 1));
  expect(rejections.map(([number]) => number)).toEqual(rejected);
  expect(Number(value ?? 0)).toBe(confirmed - rejected.length);
}

/**
 * Sends writes, and runs `crash` after the first half has been answered. Then sends them all again
 * to the address that `crash` returns.
 */
export async function writeAcross(device: Device, crash: () => Promise<Address>): Promise<void> {
  const first = device.confirmed + 1;
  const writes = incrementsFrom(device, first);
  await device.connection.pipeline(writes.slice(0, WRITES / 2));
  device.connection.pipeline(writes.slice(WRITES / 2)).catch(() => {});
  const address = await crash();
  await until(async () => (await device.connect(address)) === undefined);
  expect(device.confirmed).toBeGreaterThanOrEqual(first - 1 + WRITES / 2);
  expectEachOnce(device, device.text("key:n"));
  await until(async () => !(await device.connection.pipeline(writes)).some(errorOf));
  await device.until(() => device.confirmed === first - 1 + WRITES);
  expectEachOnce(device, device.text("key:n"));
}
