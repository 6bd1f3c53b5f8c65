import { it } from "vitest";
import { expectBoundedAfter } from "./replacements.ts";

it("keeps the metadata and a counter bounded over 700 replacements", async () => {
  await expectBoundedAfter(700);
}, 1_200_000);
