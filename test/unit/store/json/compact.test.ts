/** compactJson() merges repeated names and removes whitespace in objects of every size. */
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { compactJson } from "../../../../src/store/json/compact.ts";

const compact = (text: string): string => latin1(compactJson(fromLatin1(text)));

const NAMES = {
  "plain names": (i: number) => `field_${i}`,
  "names that differ only after a quote": (i: number) => `"${i}`,
};

for (const [kind, nameOf] of Object.entries(NAMES)) {
  it.each([2, 12, 13, 255, 256, 257])(`merges only equal names among %i ${kind}`, (count) => {
    const members = Array.from({ length: count }, (_, i) => `${JSON.stringify(nameOf(i))}:${i}`);
    const distinct = `{${members.join()}}`;
    expect(compact(distinct)).toBe(distinct);
    members[count - 1] = `${JSON.stringify(nameOf(0))}:true`;
    const repeated = `{ ${members.join(", ")} }`;
    expect(compact(repeated)).toBe(JSON.stringify(JSON.parse(repeated)));
  });
}

it("moves tokens of any length over the whitespace before them", () => {
  const words = Array.from({ length: 70 }, (_, length) => "abcdefg".repeat(10).slice(0, length));
  expect(compact(JSON.stringify(words, null, 1))).toBe(JSON.stringify(words));
});
