// Runs drain.ts in its own namespaces, which end with all their processes.
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));

const FLAGS = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
if (process.getuid?.() !== 0) FLAGS.push("--map-root-user");
const canRun =
  Boolean(process.features.typescript) &&
  spawnSync("unshare", [...FLAGS, "ip", "link"]).status === 0;

it.runIf(canRun).each(["with", "without"])(
  "a strict cluster serves through a drain while DNS has only old addresses, %s a Service for each pod",
  async (services) => {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-drain-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const command = [
      process.execPath,
      pathOf("drain.ts"),
      pathOf("../../../dist/cli/main.js"),
      folder,
      services,
    ];
    const { stdout } = await promisify(execFile)("unshare", [...FLAGS, ...command]);
    expect(stdout).toBe("1\n2\n3\n");
  },
);
