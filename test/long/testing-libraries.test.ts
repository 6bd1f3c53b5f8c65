// Runs @keyv/redis and BullMQ on ringlet/testing, in a copy of test/long/testing/project/.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { requirePackages } from "../system/helpers/programs.ts";
import { FIXTURES, jestArgs, ROOT, runNode, VITEST } from "./testing/runners.ts";

it("libraries use in-memory nodes in Jest", async (context) => {
  const config = JSON.stringify({ testMatch: ["**/in-jest.cjs"], transform: {} });
  const args = [...jestArgs(context, 30), "--config", config];
  expect(await runNode(createProject(context), args)).toMatch(/Tests: +3 passed, 3 total/);
});

it("libraries use in-memory nodes in Vitest", async (context) => {
  expect(await runNode(createProject(context), VITEST)).toMatch(/Tests +3 passed \(3\)/);
});

/** Ringlet is copied instead of linked, so that it finds only the project's clients. */
function createProject(context: TestContext): string {
  const project = mkdtempSync(join(tmpdir(), "ringlet-libraries-"));
  context.onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  cpSync(join(FIXTURES, "project"), project, { recursive: true });
  cpSync(join(FIXTURES, "decoy.cjs"), join(project, "decoy.cjs"));
  for (const path of ["package.json", "dist/lib"]) {
    cpSync(join(ROOT, path), join(project, "node_modules/ringlet", path), { recursive: true });
  }
  const link = (folder: string, names: string[]) => {
    for (const name of names) {
      const path = join(project, "node_modules", name);
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(join(folder, "node_modules", name), path);
    }
  };
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  link(ROOT, ["vitest", ...Object.keys(dependencies)]);
  link(requirePackages(context, "test-runners"), ["@keyv/redis", "@redis/client"]);
  link(requirePackages(context, "redis-libraries"), ["bullmq", "ioredis"]);
  return project;
}
