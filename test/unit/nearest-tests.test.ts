// Tests which test files `npm run changed` selects.
import { expect, it } from "vitest";
import { parseModule } from "../../tools/imports.mjs";
import { nearestTests, usesBuild } from "../../tools/nearest-tests.mjs";

const modulesOf = (files: Record<string, string>) =>
  new Map(Object.entries(files).map(([path, text]) => [path, parseModule(path, text)]));

const SOURCES = {
  "src/list/push.ts": "export const push = 1;",
  "src/node.ts": 'export { push } from "./list/push.ts";',
};

it("selects changed tests and the unit tests that load a changed file", () => {
  const modules = modulesOf({
    ...SOURCES,
    "test/unit/direct.test.ts": 'import { push } from "../../src/list/push.ts";',
    "test/unit/indirect.test.ts": 'await import("../../src/node.ts");',
    "test/unit/types.test.ts": 'import type { push } from "../../src/list/push.ts";',
    "test/unit/slow.breadth.test.ts": 'import "../../src/list/push.ts";',
    "test/system/unchanged.test.ts": 'import "../../src/list/push.ts";',
    "test/system/changed.test.ts": "",
  });
  expect(nearestTests(modules, ["src/list/push.ts", "test/system/changed.test.ts"])).toEqual({
    selected: [
      "test/system/changed.test.ts",
      "test/unit/direct.test.ts",
      "test/unit/indirect.test.ts",
    ],
    omitted: 0,
  });
  expect(nearestTests(modules, ["README.md"])).toEqual({ selected: [], omitted: 0 });
});

it("prefers the tests that are named like the changed file, and counts the omitted tests", () => {
  const text = 'import "../../src/node.ts";';
  const others = Array.from({ length: 30 }, (_, index) => [`test/unit/${index}.test.ts`, text]);
  const files = { ...SOURCES, ...Object.fromEntries(others), "test/unit/list.test.ts": text };
  const { selected, omitted } = nearestTests(modulesOf(files), ["src/list/push.ts"]);
  expect([selected[0], selected.length, omitted]).toEqual(["test/unit/list.test.ts", 10, 21]);
});

it("recognizes a unit test whose helper loads the build", () => {
  const modules = modulesOf({
    "test/unit/helper.ts": `export const built = ${JSON.stringify(["..", "dist", "a.js"].join("/"))};`,
    "test/unit/built.test.ts": 'import "./helper.ts";',
    "test/unit/plain.test.ts": "",
  });
  expect(usesBuild(modules, "test/unit/built.test.ts")).toBe(true);
  expect(usesBuild(modules, "test/unit/plain.test.ts")).toBe(false);
});
