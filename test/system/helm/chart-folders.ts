// The folders of the chart: the current one, that of the previous release, and parents of either.
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFinished, type TestContext } from "vitest";
import { PREVIOUS } from "../../long/package/released.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const PATH = "deploy/helm/ringlet";

export const CHART = join(ROOT, PATH);

/** Returns the chart of the previous release. Skips the test if the git history lacks it. */
export function previousChart(context: TestContext): string {
  const args = ["archive", PREVIOUS.release, PATH];
  const { status, stdout } = spawnSync("git", args, { cwd: ROOT });
  if (status !== 0) context.skip("the previous release is missing: git fetch --unshallow");
  const folder = newFolder();
  execFileSync("tar", ["-x"], { cwd: folder, input: stdout });
  return join(folder, PATH);
}

/** Returns a chart that depends on `chart` once for each alias. "ringlet" stands for no alias. */
export function parentOf(chart: string, ...aliases: string[]): string {
  const folder = newFolder();
  cpSync(chart, join(folder, "charts/ringlet"), { recursive: true });
  const dependencies = aliases.map((alias) => ({
    name: "ringlet",
    version: "*",
    ...(alias !== "ringlet" && { alias }),
  }));
  const parent = { apiVersion: "v2", name: "parent", version: "1.0.0", dependencies };
  writeFileSync(join(folder, "Chart.yaml"), JSON.stringify(parent));
  return folder;
}

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-helm-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}
