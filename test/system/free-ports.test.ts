// Tests that workers which run at the same time draw their ports from different shares.
import { expect, it } from "vitest";
import { freePorts } from "./free-ports.ts";

it("two workers with the same pool ID are never given the same port", async () => {
  // The query loads a second instance of the module, as another worker would.
  const other = await import("./free-ports.ts?other");
  const own = new Set(await freePorts(100));
  const theirs: number[] = await other.freePorts(100);
  expect(theirs.filter((port) => own.has(port))).toEqual([]);
});
