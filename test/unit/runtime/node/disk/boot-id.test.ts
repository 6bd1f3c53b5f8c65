// Tests the boot IDs of systems without Linux's: equal within one boot, and never across boots.
import childProcess from "node:child_process";
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { bootId } from "../../../../../src/runtime/node/disk/boot-id.ts";
import { onPlatform } from "../on-platform.ts";

const HOUR = 3600;
const FIRST = { host: "a", uptime: HOUR, clock: 1e9, output: "" };
/** The machine that the tests pretend to run on. Times are in seconds. */
let machine: typeof FIRST;
let folder: string;

beforeEach(() => {
  machine = FIRST;
  folder = mkdtempSync(join(os.tmpdir(), "ringlet-boots-"));
  vi.stubEnv("LOCALAPPDATA", folder);
  vi.spyOn(os, "hostname").mockImplementation(() => machine.host);
  vi.spyOn(os, "uptime").mockImplementation(() => machine.uptime);
  vi.spyOn(Date, "now").mockImplementation(() => machine.clock * 1000);
  vi.spyOn(childProcess, "execFileSync").mockImplementation(() => machine.output);
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true });
});

function idOn(changes: Partial<typeof FIRST>): string | undefined {
  machine = { ...FIRST, ...changes };
  const id = bootId();
  expect(id).toBeDefined();
  return id;
}

const counted = (boots: number) => `\r\n    BootId    REG_DWORD    0x${boots.toString(16)}\r\n`;

it("on macOS, the ID is the boot session", () => {
  onPlatform("darwin");
  expect(idOn({ output: "0AB12C3D-1111\n" })).toBe("0AB12C3D-1111");
});

it("on Windows, the ID follows the boot counter, whatever the clock says", () => {
  onPlatform("win32");
  const output = counted(41);
  const id = idOn({ output });
  expect(idOn({ output, uptime: 2 * HOUR, clock: 5 })).toBe(id);
  expect(idOn({ output: counted(42) })).not.toBe(id);
  expect(idOn({ output, uptime: 60 })).not.toBe(id);
  // A clone of the machine has the same name and counter.
  vi.stubEnv("LOCALAPPDATA", mkdtempSync(join(folder, "clone-")));
  expect(idOn({ output })).not.toBe(id);
});

it.each([
  ["the same", "a day of sleep", { uptime: 25 * HOUR, clock: 1e9 + 24 * HOUR + 2 }],
  ["another", "a reboot", { uptime: 60, clock: 1e9 + 90 }],
  ["another", "a reboot and a longer uptime", { uptime: 2 * HOUR, clock: 1e9 + 2 * HOUR }],
  ["another", "a reboot with the clock set back", { uptime: 60, clock: 1e9 - HOUR + 60 }],
  ["another", "a change of the clock", { clock: 1e9 + HOUR }],
  ["another", "a move to a machine that booted at the same time", { host: "b" }],
])("without a counter, the ID is %s after %s", (expected, _, changes) => {
  onPlatform("win32");
  expect(idOn({}) === idOn(changes)).toBe(expected === "the same");
});

it("without a counter, a reboot soon after a boot is not taken for drift of the clock", () => {
  onPlatform("win32");
  expect(idOn({ uptime: 10 })).not.toBe(idOn({ uptime: 10, clock: 1e9 + 11 }));
});

it("a torn record is ignored, and there is no ID if none can be recorded", () => {
  onPlatform("win32");
  idOn({ host: "b" });
  appendFileSync(join(folder, readdirSync(folder)[0]!), '\nnull\n{"id":"\0\0');
  expect(idOn({})).toBe(idOn({}));
  vi.stubEnv("LOCALAPPDATA", join(folder, "missing"));
  expect(bootId()).toBeUndefined();
});
