import { expect, it } from "vitest";
import { PLAIN } from "../../../src/cli/output/colours.ts";
import { regionsText } from "../../../src/cli/status/regions.ts";
import type { RingDescription } from "../../../src/cluster/report/view.ts";

it("lists a region that waits to join, and every limit that can fill a region", () => {
  const regions = { primary: "enam", behind: [], joining: ["apac"], retiring: [] };
  const members = [{ index: 0, datacenter: "enam", state: "up", rttMs: null, outOfMemory: true }];
  const described = { self: 0, coordinating: true, refusal: "", members, regions };
  const ring = described as unknown as RingDescription;
  const text = regionsText(ring, regions, PLAIN);
  expect(text).toMatch(/^apac +replica +joining/m);
  expect(text).toContain("isolateMemoryBytes");
});
