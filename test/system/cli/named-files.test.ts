// Tests flags that name unusable files or directories. Each must print a one-line reason without a
// stack trace, and exit with code 2.
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, it } from "vitest";
import { type RunOptions, runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const MAIN = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));

const folder = mkdtempSync(join(tmpdir(), "ringlet-files-"));
afterAll(() => {
  chmodSync(join(folder, "locked"), 0o700);
  rmSync(folder, { recursive: true, force: true });
});
mkdirSync(join(folder, "directory"));
mkdirSync(join(folder, "locked"));
writeFileSync(join(folder, "file"), "x");
chmodSync(folder, 0o755);
chmodSync(join(folder, "locked"), 0o555);

const serve = ["serve", "--listen", "127.0.0.1:0"];
const peers = ["--tokens", "0", "--dyn-listen", "127.0.0.1:0"];
const plain = ["--entropy-allow-plain", "yes"];

/** With `options`, the command runs in a process of its own. */
async function refused(args: readonly string[], said: RegExp, options?: RunOptions): Promise<void> {
  const run = options === undefined ? runInProcess : runRinglet;
  const { code, stdout, stderr } = await run(args, { cwd: folder, ...options });
  expect([code, stdout]).toEqual([2, ""]);
  expect(stderr).toMatch(/^ringlet: [^\n]+\n$/);
  expect(stderr).toMatch(said);
}

describe("exits with code 2 and a one-line error for", () => {
  it.each<[string[], RegExp]>([
    [[...serve, "--data", "file"], /ENOTDIR: file is a file, not a directory; set --data/],
    [[...serve, "--data", "file/in/it"], /ENOTDIR: file is a file, not a directory; set --data/],
    [[...serve, "--conf-file", "none"], /configuration file none .* none does not exist/],
    [[...serve, "--conf-file", "directory"], /directory is a directory, not a file/],
    [[...serve, "--ticket-keys", "directory"], /--ticket-keys: .* directory is a directory/],
    [[...serve, "--tls-cert-file", "none/a.pem"], /--tls-cert-file: .* none does not exist\n/],
    [
      [...serve, "--tls-cert-file", "file", "--tls-key-file", "none"],
      /--tls-key-file: .* none does not exist/,
    ],
    [
      [...serve, ...peers, "--peer-tls-cert-file", "none"],
      /--peer-tls-cert-file: .* none does not exist/,
    ],
    [
      [...serve, ...peers, "--cluster-secret-file", "directory"],
      /the cluster secret .* is a directory/,
    ],
    [
      [...serve, "--entropy-listen", ":0", "--recon-key-file", "none", "--recon-iv-file", "file"],
      /key material .* none does not exist/,
    ],
    [["status", "--cacert", "none"], /none cannot be read/],
    [["status", "--cert", "directory", "--key", "none"], /directory cannot be read/],
    [["snapshot", "export", "--file", "directory", ...plain], /--file .* is a directory/],
    [["snapshot", "export", "--file", "none/snap", ...plain], /--file .* none does not exist\n/],
    [["snapshot", "import", "--file", "none", ...plain], /--file .* none does not exist/],
    [
      [
        "snapshot",
        "import",
        "--file",
        "file",
        "--recon-key-file",
        "none",
        "--recon-iv-file",
        "none",
      ],
      /none does not exist/,
    ],
  ])("%j", async (args, said) => {
    await refused(args, said);
  });
});

/** How to run the command as a user who may not do everything. */
const asSomebody =
  process.getuid?.() === 0
    ? {
        node: "setpriv",
        nodeFlags: ["--reuid=65534", "--regid=65534", "--clear-groups", process.execPath],
      }
    : { node: process.execPath, nodeFlags: [] };
const { status } = spawnSync(asSomebody.node, [...asSomebody.nodeFlags, MAIN, "--version"]);

it.runIf(status === 0).each([
  ["locked", [...serve, "--data", "locked"]],
  ["locked/new", [...serve, "--data", "locked/new"]],
  ["locked/a/b", [...serve, "--data", "locked/a/b"]],
])("an unwritable directory is refused: %s", async (_, args) => {
  await refused(
    args,
    /EACCES: this user has no permission to access locked; set --data/,
    asSomebody,
  );
  expect(readdirSync(join(folder, "locked"))).toEqual([]);
});

it("--test-conf checks the data directory without creating it", async () => {
  const conf = join(folder, "a.yml");
  const write = (data: string) =>
    writeFileSync(conf, `p:\n  listen: 127.0.0.1:1\n  data_store: embedded\n  data: ${data}\n`);
  write("file/in/it");
  await refused(["serve", "-t", "-c", "a.yml"], /file is a file, not a directory/);
  write("new/one");
  expect(await runRinglet(["serve", "-t", "-c", "a.yml"], { cwd: folder })).toMatchObject({
    code: 0,
  });
  expect(readdirSync(folder)).not.toContain("new");
});

it("--test-conf refuses an empty secret file, as a start does", async () => {
  writeFileSync(join(folder, "b.yml"), "p:\n  listen: 127.0.0.1:1\n  data_store: embedded\n");
  writeFileSync(join(folder, "secret"), "\n");
  const flags = [...peers, "--cluster-secret-file", "secret"];
  await refused(["serve", "-t", "-c", "b.yml", ...flags], /secret .* has 0 characters/);
});
