// Checks that no test file falls between the projects of vitest.config.ts and the steps of .ci/run.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";

const LIST = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
const listed: { file: string; projectName: string }[] = JSON.parse(
  execFileSync(process.execPath, LIST, { encoding: "utf8" }),
);
const { scripts } = JSON.parse(readFileSync("package.json", "utf8"));

/** Returns the projects that a shell script runs neither directly nor through npm. */
function projectsMissingFrom(script: string): string[] {
  const commands = script
    .replaceAll(/^ *#.*/gm, "")
    .replaceAll(/npm (?:run --silent )?(\w+)/g, (text, name) => scripts[name] ?? text);
  const patterns = [...commands.matchAll(/--project "?([\w*-]+)/g)].map(
    ([, name]) => new RegExp(`^${name.replaceAll("*", ".*")}$`),
  );
  const projects = new Set(listed.map(({ projectName }) => projectName));
  return [...projects].filter((name) => !patterns.some((pattern) => pattern.test(name))).sort();
}

it("every test file belongs to exactly one project", () => {
  const files = readdirSync("test", { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => resolve("test", path));
  expect(listed.map(({ file }) => resolve(file)).sort()).toEqual(files.sort());
});

it("CI runs every project except the soak, and runs the quick ones through npm test", () => {
  const script = readFileSync(".ci/run", "utf8");
  expect(projectsMissingFrom(script)).toEqual(["soak"]);
  expect(projectsMissingFrom(script.replaceAll("npm test", ""))).toEqual([
    "soak",
    "system-quick",
    "system-quick-serial",
    "unit-quick",
  ]);
});
