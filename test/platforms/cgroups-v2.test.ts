// Fills servers in control groups of version 2. The test machine has the version of its host, so this test
// boots Debian's kernel in QEMU instead. emulator/init runs the servers there.
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";

const run = promisify(execFile);
/** The part that machine/download.sh has downloaded. */
const DEBIAN = resolve("build/platforms/kernel");
const folder = mkdtempSync(join(tmpdir(), "ringlet-emulator-"));
let output = "";

/** Returns the lines that a step has printed for the server in a group. */
const resultOf = (group: string, step: string): string[] =>
  [...output.matchAll(new RegExp(`result: ${group}: ${step}: (.*)`, "g"))].map(([, line]) => line!);

/** Returns the path of a root file system with BusyBox, Node.js, the current build and its dependencies. */
async function packRoot(): Promise<string> {
  const root = join(folder, "root");
  const { stdout } = await run("ldd", [process.execPath]);
  const libraries = stdout.match(/\/\S+/g)!.map((path) => [path, path] as const);
  const lock = JSON.parse(readFileSync("package-lock.json", "utf8"));
  const packages = Object.entries<{ dev?: true; optional?: true }>(lock.packages)
    .filter(([path, { dev, optional }]) => path !== "" && !dev && !optional)
    .map(([path]) => [path, join("ringlet", path)] as const);
  for (const [from, to] of [
    ...libraries,
    ...packages,
    [join(DEBIAN, "bin/busybox"), "bin/busybox"],
    [process.execPath, "bin/node"],
    ["test/platforms/emulator/init", "init"],
    ["package.json", "ringlet/package.json"],
    ["dist", "ringlet/dist"],
  ] as const) {
    cpSync(from, join(root, to), { recursive: true, dereference: true });
  }
  await run("sh", ["-c", "find . | cpio --quiet -o -H newc > ../root.cpio"], { cwd: root });
  return join(folder, "root.cpio");
}

beforeAll(async () => {
  const kernel = readdirSync(join(DEBIAN, "boot")).find((name) => name.startsWith("vmlinuz"))!;
  const machine = "-accel tcg -cpu max -m 1024 -nic none -display none -serial stdio -no-reboot";
  const flags = [
    ...machine.split(" "),
    ...["-kernel", join(DEBIAN, "boot", kernel), "-initrd", await packRoot()],
    ...["-append", "console=ttyS0 quiet panic=-1 transparent_hugepage=always"],
  ];
  ({ stdout: output } = await run("qemu-system-x86_64", flags, { timeout: 840_000 }));
  console.log(output);
});

afterAll(() => rmSync(folder, { recursive: true }));

it("a server refuses writes below memory.max", () => {
  const refusal = /^\d+ -OOM .* the memory limit of the container \(256 MiB\)/;
  expect(resultOf("refusing", "SET")).toContainEqual(expect.stringMatching(refusal));
});

it("a cache that was sized for Redis evicts below a memory.high that it gets at run time", () => {
  expect(resultOf("cache", "SET")).toEqual(["4001 +OK"]);
});

it.each(["refusing", "cache"])("the %s server is read, inspected and emptied", (group) => {
  const keys = Number(resultOf(group, "filled")[0]!.slice(1));
  expect(keys).toBeGreaterThan(2500);
  expect(keys).toBeLessThan(3400);
  expect(resultOf(group, "status")).toEqual([expect.stringMatching(/Healthy|Degraded/)]);
  expect(resultOf(group, "GET")).toEqual(["200"]);
  expect(resultOf(group, "emptied")).toEqual([":0"]);
  expect(resultOf(group, "events")).toEqual(["high 0", "oom_kill 0"]);
});
