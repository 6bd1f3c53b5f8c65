// Tests the built package with the properties of other operating systems.
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { expect, it } from "vitest";
import { startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

/** Makes the process read `id` as Linux's boot ID. An empty one is missing. */
function withBootId(id: string): string[] {
  const path = join(temporaryFolder(), "boot-id.cjs");
  writeFileSync(
    path,
    `const fs = require("node:fs"), read = fs.readFileSync;
    fs.readFileSync = (path, ...rest) =>
      String(path).endsWith("/boot_id") ? "${id}" || read(__filename + ".none") : read(path, ...rest);
    require("node:module").syncBuiltinESMExports();`,
  );
  return ["-r", path];
}

it("without a boot ID, a kill is not a power loss, but a move after a kill is", async ({
  skip,
}) => {
  skip(process.platform !== "linux", "it replaces the boot ID of Linux");
  const flags = ["--data", temporaryFolder(), "--strict", "all", "--fsync", "everysec"];
  const warnings: boolean[] = [];
  for (const [run, id] of ["", "", "12345678-0000", ""].entries()) {
    const node = await startNode({ flags, nodeFlags: withBootId(id) });
    const redis = new Redis(node.port, node.host);
    expect(await redis.incr("runs")).toBe(run + 1);
    redis.disconnect();
    warnings.push((await node.stop("SIGKILL")).stderr.includes("lost its power"));
  }
  expect(warnings).toEqual([false, false, true, true]);
});

it("processes share a data directory with a long path on macOS", async ({ skip }) => {
  skip(process.platform === "win32", "processes do not share a directory on Windows");
  const data = join(temporaryFolder(), "long name ".repeat(15), "data");
  const script = `
    Object.defineProperty(process, "platform", { value: "darwin" });
    const { joinCluster } = await import("ringlet/node");
    const options = { data: ${JSON.stringify(data)} };
    const [holder, follower] = [await joinCluster(options), await joinCluster(options)];
    await holder.ready();
    await follower.execute(["INCR", "visits"]);
    await holder.close();
    console.log(String(await follower.execute(["INCR", "visits"])));
    await follower.close();`;
  const { stdout } = await promisify(execFile)(process.execPath, [
    "--input-type=module",
    "-e",
    script,
  ]);
  expect(stdout).toBe("2\n");
});
