import { expect, it } from "vitest";
import { closingQuote, quotedAsAscii, unescaped } from "../../../src/base/redis-quoting.ts";

it("writes the escapes of Redis", () => {
  expect(quotedAsAscii("a '\"\\\n\r\t\b\x07\0\x7f\xff")).toBe(
    String.raw`"a '\"\\\n\r\t\b\a\x00\x7f\xff"`,
  );
});

it("reads every byte back from its quoted form", () => {
  const bytes = String.fromCharCode(...Array(256).keys());
  const line = quotedAsAscii(bytes);
  expect(closingQuote(line, 0)).toBe(line.length - 1);
  expect(unescaped(line.slice(1, -1))).toBe(bytes);
});

it("drops the backslash of an unknown or incomplete escape", () => {
  expect(unescaped(String.raw`\q\x4\xZZ\\x41\xAb`)).toBe("qx4xZZ\\x41\xab");
});

it.each([
  [String.raw`"a\\" b`, 4],
  [String.raw`"a\" b`, undefined],
  [String.raw`'a\' b'`, 6],
  [String.raw`'a\\' b`, undefined],
])("finds the closing quote of %s", (line, index) => {
  expect(closingQuote(line, 0)).toBe(index);
});
