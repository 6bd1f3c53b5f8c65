// Tests the part of the lint that finds imports of missing files and names.
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const ROOT = join(import.meta.dirname, "../..");

const SOURCES = { "src/a.ts": "export const a = 1;\nexport type A = 1;\nconst hidden = 2;" };

function lint(files: Record<string, string>) {
  const cwd = mkdtempSync(join(tmpdir(), "ringlet-imports-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  for (const [path, text] of Object.entries({ ...SOURCES, ...files })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }
  const tool = join(ROOT, "tools/lint-imports.mjs");
  const { status, stderr } = spawnSync(process.execPath, [tool], { cwd, encoding: "utf8" });
  return { status, lines: stderr.split("\n").filter(Boolean) };
}

it("reports missing names and files in tests, benchmarks and tools", () => {
  const files = {
    "test/a.test.ts": 'import { a, hidden } from "../src/a.ts";',
    "bench/a.ts": 'await import("../src/gone.ts");',
    "tools/a.mjs": 'import { b } from "../dist/a.js";',
  };
  expect(lint(files)).toEqual({
    status: 1,
    lines: [
      "test/a.test.ts imports hidden, which src/a.ts lacks",
      "bench/a.ts imports the missing file src/gone.ts",
      "tools/a.mjs imports b, which src/a.ts lacks",
    ],
  });
});

it("accepts types, packages and built files, and ignores installed packages", () => {
  const files = {
    "test/a.test.ts": 'import { type A, a } from "../src/a.ts";\nimport { it } from "vitest";',
    "test/b.test.ts": 'import { b } from "../src/base/generated/b.ts";',
    "tools/a.mjs": 'import { createNode } from "../dist/lib/node.js";',
    "test/packages/node_modules/a/a.mjs": 'import "./gone.mjs";',
  };
  expect(lint(files)).toEqual({ status: 0, lines: [] });
});

it("is part of npm run lint", () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  expect(scripts.lint).toContain(" && node tools/lint-imports.mjs ");
});
