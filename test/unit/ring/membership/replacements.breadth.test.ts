import { it } from "vitest";
import { expectBoundedAfter } from "./replacements.ts";

it("keeps the metadata and a counter bounded over 2,000 replacements", async () => {
  await expectBoundedAfter(2000);
}, 1_200_000);
