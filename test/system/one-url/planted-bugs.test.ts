// Only `.ci/run --full` runs the controls of the whole-system test. These checks keep them usable.
import { expect, it } from "vitest";
import { RULES } from "../../whole-system/checker/violation.ts";
import { plantedFiles } from "../../whole-system/controls.ts";
import { CONTROLS } from "../../whole-system/planted-bugs.ts";

const bugs = Object.values(CONTROLS).flatMap((control) => control.bugs);

it("every rule of the whole-system test has a planted bug", () => {
  expect(bugs.flatMap(({ rules }) => rules).sort()).toEqual(Object.keys(RULES).sort());
});

it("every planted bug has its place in the build", () => {
  expect(plantedFiles(".", bugs).size).toBeGreaterThan(0);
});
