import { expect, it } from "vitest";
import { compileExpression } from "../../../../src/search/aggregate/expression/compile.ts";
import type { Value } from "../../../../src/search/aggregate/value.ts";

const bytesOf = (text: string) => Buffer.from(text).toString("latin1");
const PROPERTIES: Record<string, Value> = {
  n: 7,
  "a-b": "12",
  time: Date.parse("2021-01-03T15:04:05Z") / 1000,
  long: "a,".repeat(300_000),
};

function evaluate(text: string): Value {
  return compileExpression(bytesOf(text), {
    property: (name) => () => PROPERTIES[name] ?? null,
    params: new Map([["limit", "10"]]),
  })(undefined);
}

it.each<[string, Value]>([
  ["1 + 2 * 3 ^ 2", 19],
  ["2^3^2", 512],
  ["1 / 0", Number.NaN],
  ["@n-1-1", 5],
  ["-@n % 4\r\n", -3],
  ["1 || 0 && 0", 1],
  ["!0 == 1", 1],
  ["@a\\-b > 9", 1],
  ["@a\\-b > '9'", 0],
  ["@n < $limit", 1],
  ["'x' == 0", 0],
  ["@none + 1", null],
  ["@none < 1 || @none >= 1", 0],
  ["@none == NULL && !exists(@none)", 1],
  ["strlen(@none)", null],
  ["case(@n > 1, 'big', 'x' + 1)", "big"],
  ["UPPER('straße é')", bytesOf("STRASSE É")],
  ["substr('hello', -4, -1)", "ell"],
  ["contains('abaababa', 'aba')", 3],
  ["contains(@long, substr(@long, 0, 300000))", 150_001],
  ["split(' a b ,, ;c', ',;')", ["a b", "c"]],
  [`format("%s%% \\"%s\\" %s", 1/3, 2^60, @none)`, '0.333333333333% "1152921504606846976" (null)'],
  ["timefmt(@time)", "2021-01-03T15:04:05Z"],
  [
    "timefmt(@time, '%c|%r|%G-W%V %U %W %j %%F')",
    "Sun Jan  3 15:04:05 2021|03:04:05 PM|2020-W53 01 00 003 %F",
  ],
  ["parsetime('3 january 21, 5:34:05 pm +02:30', '%d %b %y, %r %z') == @time", 1],
  ["parsetime('2021-13-01', '%F')", null],
  ["timefmt(month(@time))", "2021-01-01T00:00:00Z"],
  ["@time - hour(@time)", 245],
  ["geodistance('13.361389,38.115556', 15.087269, 37.502669)", 166274.26],
])("evaluates %s", (text, expected) => {
  expect(evaluate(text)).toEqual(expected);
});

it.each([
  ["", "expected a value"],
  ["@n = 1", "Syntax error at offset 3 near '= 1': use =="],
  ["price > 1", "write @ before a property"],
  ["'open", "closing quote"],
  ["constructor(1)", "Unknown function name 'constructor'"],
  ["abs(1, 2)", "expected 1, but got 2"],
  ["strlen(@n)", "use to_str()"],
  ["$other", "No such parameter `other`"],
  ["timefmt(0, '%Q')", "%Q is not supported"],
  ["format('%s%s', @long, @long)", "more than 1048576 bytes"],
  ["split(@long)", "more than 10000 parts"],
])("refuses %s", (text, message) => {
  expect(() => evaluate(text)).toThrow(message);
});

it("evaluates expressions up to the limits, and refuses larger ones", () => {
  const nested = (depth: number) => `${"(".repeat(depth)}1${")".repeat(depth)}`;
  expect(evaluate(nested(256))).toBe(1);
  expect(() => evaluate(nested(257))).toThrow("256 levels");
  expect(evaluate("+1".repeat(2048))).toBe(2048);
  expect(() => evaluate("+1".repeat(2049))).toThrow("4096 tokens");
  expect(evaluate(`strlen('${"x".repeat(250_000)}')`)).toBe(250_000);
});
