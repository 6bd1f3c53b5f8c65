/** The options that need log version 5 or the latest ring format. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { Harness } from "../store/harness.ts";
import { Member } from "../strict/machine-under-test.ts";

const OPTIONS = [
  ["XADD s ACKED MAXLEN -1 1-1 f v", "-ERR Invalid stream ID specified as stream command argument"],
  ["XADD s KEEPREF 1-1 f v", "-ERR Invalid stream ID specified as stream command argument"],
  ["XTRIM s MAXLEN 1 DELREF", "-ERR syntax error"],
  ["ZUNIONSTORE z 1 a AGGREGATE COUNT", "-ERR syntax error"],
];

it.each(OPTIONS)("%s fails before log version 5 as in older releases", (line, error) => {
  const member = new Member().begin().switchTo(LOG_VERSION.jsonAndSearch);
  expect(member.run(line)).toBe(`${error}\r\n`);
  expect(member.switchTo(LOG_VERSION.trimPolicies).run(line)).not.toContain(error);
});

it.each(OPTIONS)("%s is refused in ring format 1", (line) => {
  const harness = new Harness({ tombstones: true });
  const words = line.split(" ");
  expect(harness.raw(...words)).toMatch(/^-ERR a ring has no .* format 8/);
  harness.store.useRingFormat();
  expect(harness.raw(...words)).not.toContain("ring format");
});

it("an approximate trim with DELREF removes at most LIMIT entries", () => {
  const harness = new Harness();
  for (let id = 1; id <= 5; id++) harness.raw("XADD", "s", `${id}-1`, "f", "v");
  expect(harness.raw("XTRIM", "s", "MAXLEN", "~", "1", "LIMIT", "3", "DELREF")).toBe(":3\r\n");
  expect(harness.raw("XTRIM", "s", "MAXLEN", "~", "1", "DELREF")).toBe(":1\r\n");
});
