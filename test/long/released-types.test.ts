// Compiles programs for the previous release against the current types: one that is generated from
// the documented names of each entry point, and the release's own program about inferred replies.
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { typedEntryPoints } from "../../tools/typed-entry-points.mjs";
import { WORKER_FLAGS } from "../v8-flags.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { requireRuntime } from "./package/runtimes.ts";
import { TSC } from "./package/tsc.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const CONDITIONS = [...new Set<string>(typedEntryPoints(ROOT).map(({ condition }) => condition))];

/** A project with the current types, and a folder of programs for each export condition. */
let project: string;

let isPrepared = false;
// Only a hook of a test can skip it if the release or the compiler is missing.
beforeEach(async (context) => {
  if (isPrepared) return;
  requireRuntime(context, "typescript5/bin/tsc");
  const release = join(releasedMain(context, PREVIOUS.release), "../../..");
  project = mkdtempSync(join(tmpdir(), "ringlet-types-"));
  for (const path of ["package.json", "dist/types"]) {
    cpSync(join(ROOT, path), join(project, "node_modules/ringlet", path), { recursive: true });
  }
  for (const name of ["ioredis", "redis", "@types"]) {
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name), "junction");
  }
  const generator = join(ROOT, "tools/released-programs.mjs");
  execFileSync(process.execPath, [...WORKER_FLAGS, generator, release, project]);
  const { TYPED_REPLIES } = await import(join(release, "test/long/typed-replies-program.ts"));
  writeFileSync(join(project, "node/replies.mts"), TYPED_REPLIES);
  isPrepared = true;
});
afterAll(() => {
  if (project !== undefined) rmSync(project, { recursive: true, force: true });
});

it("compiles the programs of every export condition of the release", () => {
  const written = readdirSync(project).filter((name) => name !== "node_modules");
  expect(CONDITIONS).toEqual(expect.arrayContaining(written));
});

it.for(CONDITIONS)("programs for the release compile with the export condition %s", (condition) =>
  expect(errorsOf(condition)).toBe(""),
);

it("detects a removed export, a removed option, a narrower option and a changed result", () => {
  editTypes((text) =>
    text
      .replace(/\bcreateClient\b/g, "makeClient")
      .replaceAll("keepTtl?", "keepsTtl?")
      .replaceAll("timeoutMs?: number", "timeoutMs?: 1000")
      .replaceAll("close(): Promise<void>", "close(): void"),
  );
  const errors = errorsOf("browser");
  for (const use of ["{ createClient }", "keepTtl: given", "timeoutMs: given", ".close()"]) {
    expect(errors).toContain(use);
  }
});

it("detects a removed method of an unexported class, and an option that refuses a result", () => {
  editTypes((text) =>
    text
      .replaceAll("setWithVersion(", "setVersioned(")
      .replace(/logLevel\?: .*;/, 'logLevel?: "info";'),
  );
  const errors = errorsOf("node", ["ringlet.mts"]);
  for (const use of [".setWithVersion(", '["logLevel"]']) expect(errors).toContain(use);
});

/** Edits the current declarations until the end of the test. */
function editTypes(edit: (text: string) => string): void {
  const types = join(project, "node_modules/ringlet/dist/types");
  onTestFinished(() => cpSync(join(ROOT, "dist/types"), types, { recursive: true }));
  for (const name of readdirSync(types, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".d.ts")) continue;
    writeFileSync(join(types, name), edit(readFileSync(join(types, name), "utf8")));
  }
}

/** Returns the compiler's errors, each with the line of the program. */
function errorsOf(condition: string, programs?: readonly string[]): string {
  const cwd = join(project, condition);
  // A condition that is newer than the release has no programs.
  if (!existsSync(cwd)) return "";
  const resolution =
    condition === "node"
      ? ["--module", "nodenext", "--types", "node"]
      : ["--module", "preserve", "--customConditions", condition];
  const flags = ["--strict", "--noEmit", "--skipLibCheck", "--target", "esnext", "--pretty"];
  const args = [...TSC, ...flags, ...resolution];
  const result = spawnSync(process.execPath, [...args, ...(programs ?? readdirSync(cwd))], { cwd });
  return result.status === 0 ? "" : `tsc failed:\n${result.stdout}${result.stderr}`;
}
