import { expect, it } from "vitest";
import type { RegionName } from "../../../src/regions/places.ts";
import { requireNoRing } from "../../../src/regions/primary.ts";

/** Checks enam as a new primary. All other regions except oc are empty. */
const check = (primaryOfOc: () => Promise<RegionName | undefined>) =>
  requireNoRing("enam", async (region) => (region === "oc" ? primaryOfOc() : undefined));

it("an empty primary founds a ring if no region has data", async () => {
  await expect(check(async () => undefined)).resolves.toBeUndefined();
});

it("an empty primary founds no ring if a region belongs to its old ring", async () => {
  await expect(check(async () => "enam")).rejects.toMatchObject({
    code: "PRIMARY_EMPTY",
    message: expect.stringContaining("enam, was deleted, and oc still has data"),
  });
});

it("an empty primary founds no ring while a region is unreachable", async () => {
  const checked = check(() => Promise.reject(new Error("lost")));
  await expect(checked).rejects.toMatchObject({ code: "REGION_UNREACHABLE" });
});
