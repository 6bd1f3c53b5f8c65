// Routing, permissions and the kernel must find the same keys in XREAD and XREADGROUP.
import { expect, it } from "vitest";
import { ofStreams } from "../../../src/base/find-keys.ts";

it.each([
  "XREAD COUNT 1 BLOCK 0 STREAMS key 0",
  "XREAD COUNT group STREAMS key 0",
  "XREADGROUP GROUP streams count NOACK STREAMS key >",
])("the value of an option is not taken for a keyword in %s", (line) => {
  const words = line.split(" ");
  expect(ofStreams(words)).toEqual([words.indexOf("key")]);
});
