// Tests the warning of CI about commits that do not build.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const TOOL = join(import.meta.dirname, "../../tools/commit-imports.mjs");

it("names the commits that import a missing file or name, and does not fail", () => {
  const cwd = mkdtempSync(join(tmpdir(), "ringlet-commits-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
      cwd,
    });
  const commit = (subject: string, file: string, text: string) => {
    writeFileSync(join(cwd, "src", file), text);
    git("add", ".");
    git("commit", "--no-gpg-sign", "--message", subject);
  };
  const check = (range: string) =>
    execFileSync(process.execPath, [TOOL, range], { cwd, encoding: "utf8" });
  git("init", "--quiet");
  mkdirSync(join(cwd, "src"));
  commit("first", "a.ts", 'import { b } from "./b.ts";\nexport const a = () => import("./a.ts");');
  commit("second", "b.ts", "// Only this comment has the name b.\nexport const c = 1;");
  commit("third", "b.ts", "export const b = 1;");
  expect(
    check("HEAD")
      .replaceAll(/commit \w+/g, "commit")
      .split("\n"),
  ).toEqual([
    "warning: commit (first) does not build: src/a.ts imports the missing file src/b.ts",
    "warning: commit (second) does not build: src/a.ts imports b, which src/b.ts lacks",
    "The imports resolve in 1 of 3 commits.",
    "",
  ]);
  expect(check("0000000..HEAD")).toContain("no commit was checked");
});
