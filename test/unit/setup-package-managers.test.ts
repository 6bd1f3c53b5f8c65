// Runs the setup and the command as other package managers leave and start them.
// test/long/git-install.breadth.test.ts uses the real package managers.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { writeStandIn } from "../stand-in-package.ts";

function standInAt(path: string) {
  const temporary = mkdtempSync(join(tmpdir(), "ringlet-managers-"));
  onTestFinished(() => rmSync(temporary, { recursive: true }));
  const folder = join(temporary, path);
  writeStandIn(folder);
  const run = (args: string[], env = {}) =>
    spawnSync(process.execPath, args, {
      cwd: folder,
      encoding: "utf8",
      timeout: 100_000,
      env: { ...process.env, ...env },
    });
  return { folder, run };
}

it("setup installs with npm when Yarn has started it, and preserves yarn.lock", () => {
  const { folder, run } = standInAt("clone");
  const yarn = join(folder, "yarn.js");
  writeFileSync(yarn, "process.exit(1);");
  writeFileSync(join(folder, "yarn.lock"), "# of Yarn 4\n");
  const { stdout } = run(["bin/ringlet.mjs", "serve"], { npm_execpath: yarn });
  expect(stdout).toBe("built: serve\n");
  expect(readFileSync(join(folder, "yarn.lock"), "utf8")).toBe("# of Yarn 4\n");
});

it("only the scripts that run Ringlet omit the type checks and the declarations", () => {
  const { folder, run } = standInAt("clone");
  const { scripts } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const unchecked = Object.keys(scripts).filter((name) => scripts[name].includes("--unchecked"));
  expect(unchecked).toEqual(["dev", "start", "example"]);
  expect(run(["bin/ringlet.mjs", "serve"]).stdout).toBe("built: serve\n");
  expect(existsSync(join(folder, "dist/types"))).toBe(false);
  expect(run(["tools/setup.mjs"], { npm_lifecycle_event: "prepare" }).status).toBe(0);
  expect(existsSync(join(folder, "dist/types"))).toBe(true);
});

it("setup stops pnpm from replacing the installed packages before each script", () => {
  const { folder, run } = standInAt("clone");
  expect(run(["tools/setup.mjs"], { npm_config_user_agent: "pnpm/12.0.0" }).status).toBe(0);
  const settings = readFileSync(join(folder, "pnpm-workspace.yaml"), "utf8");
  expect(settings).toContain("verifyDepsBeforeRun: false");
});

it("a git dependency that was not built says what to do, and works after its prepare script", () => {
  const { folder, run } = standInAt("node_modules/ringlet");
  const refusal = (text: string) => ({ status: 2, stderr: expect.stringContaining(text) });
  expect(run(["bin/ringlet.mjs"])).toMatchObject(refusal("without --ignore-scripts"));
  writeFileSync(join(folder, ".bun-tag"), "");
  expect(run(["bin/ringlet.mjs"])).toMatchObject(refusal("bun pm trust ringlet"));

  expect(run(["tools/setup.mjs"], { npm_lifecycle_event: "prepare" }).status).toBe(0);
  expect(run(["bin/ringlet.mjs", "serve"])).toMatchObject({ stdout: "built: serve\n", stderr: "" });
  expect(existsSync(join(folder, "bin/bun.js"))).toBe(true);
  expect(existsSync(join(folder, "node_modules"))).toBe(false);
});

it("the prepare script of a git dependency fails if the build fails", () => {
  const { folder, run } = standInAt("node_modules/ringlet");
  writeFileSync(join(folder, "package-lock.json"), "damaged");
  expect(run(["tools/setup.mjs"], { npm_lifecycle_event: "prepare" }).status).toBe(1);
  expect(existsSync(join(folder, "dist"))).toBe(false);
});
