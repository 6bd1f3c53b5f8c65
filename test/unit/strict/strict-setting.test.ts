/** Tests the accepted values of --strict. */
import { expect, it } from "vitest";
import { strictDatabasesIn, strictNameOf } from "../../../src/store/strict-setting.ts";

it("the setting accepts a list of databases or all, and refuses other values", () => {
  expect(strictNameOf(" 1, 0 ")).toBe(strictNameOf("0,1"));
  expect(strictDatabasesIn("ALL").size).toBe(16);
  expect(strictDatabasesIn("yes").size).toBe(16);
  expect(strictDatabasesIn("").size).toBe(0);
  expect(strictDatabasesIn("no").size).toBe(0);
  for (const wrong of ["16", "x", "0-3", "-1", "maybe"]) {
    expect(() => strictDatabasesIn(wrong)).toThrow("give all, no, or numbers of databases");
  }
});
