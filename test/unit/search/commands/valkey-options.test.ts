// A member of an earlier release refuses Valkey's options, so no member may apply them before it.
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../../src/base/log-version.ts";
import { Member } from "../../strict/machine-under-test.ts";

it.for([
  "FT.CREATE i NOSTOPWORDS SCHEMA t TEXT",
  "FT.CREATE i WITHOFFSETS SCHEMA t TEXT",
  "FT.CREATE i SCHEMA t TEXT NOSUFFIXTRIE",
  "FT.SEARCH old * ALLSHARDS",
])("strict databases refuse %s until log version 10", (command) => {
  const member = new Member().begin().switchTo(LOG_VERSION.keyDigests);
  member.run("FT.CREATE old SCHEMA t TEXT");
  expect(member.run(command)).toMatch(/^-/);
  member.switchTo(LOG_VERSION.valkeySearchOptions);
  expect(member.run(command)).toMatch(/^[+*]/);
});
