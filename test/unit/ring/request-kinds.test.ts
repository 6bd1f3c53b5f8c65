// Tests that request kinds have unique numbers. A duplicate would route requests to the wrong
// handler.
import { expect, it } from "vitest";
import { REQUEST_KIND } from "../../../src/cluster/ring-api.ts";

it("every request kind has a unique number", () => {
  const numbers = Object.values(REQUEST_KIND);
  expect(new Set(numbers).size).toBe(numbers.length);
});
