/** Scripts parse and format short decimal numbers exactly as C does. */
import { expect, it } from "vitest";
import { Random } from "../../fuzz/random.ts";
import { SEED } from "../../seed.ts";
import { ScriptHarness } from "./harness.ts";

const EDGES = [
  ...["", "-", ".", "-.", "0", "-0", "-0.0", "5.", ".5", "-.5", "007", "1.2.3", "1..", "--1", "1-"],
  ...["+1", " 1", "1 ", "1\0", "1e3", "1e", "0x10", "inf", "-inf", "x", "1,5"],
  ...["999999999999999", "9007199254740993", "0.000000000000001", "0.12345678901234567"],
];

/** Returns a number with 1 to 18 digits, which may have a sign and a decimal point. */
function randomDecimal(random: Random): string {
  const digits = Array.from({ length: 1 + random.below(18) }, () => String(random.below(10)));
  if (random.oneIn(2)) digits.splice(random.below(digits.length + 1), 0, ".");
  return (random.oneIn(4) ? "-" : "") + digits.join("");
}

it("tonumber() agrees with the interpreter's conversion of strings in arithmetic", () => {
  const random = new Random(SEED);
  const texts = [...EDGES, ...Array.from({ length: 2000 }, () => randomDecimal(random))];
  const script = `
    local different = {}
    for _, text in ipairs(ARGV) do
      local isNumber, expected = pcall(function() return text * 1 end)
      local found = tonumber(text)
      local isSame = found == nil
      if isNumber then isSame = found == expected and 1 / found == 1 / expected end
      if not isSame then different[#different + 1] = text end
    end
    return different`;
  expect(new ScriptHarness().raw("EVAL", script, 0, ...texts)).toBe("*0\r\n");
});

it("tonumber() returns a number unchanged, and nil for the other types", () => {
  const script = `return table.concat({
    tostring(tonumber(0)), tostring(tonumber(1.5)), tostring(tonumber(nil)),
    tostring(tonumber(true)), tostring(tonumber({})) }, ' ')`;
  expect(new ScriptHarness().evaluate(script)).toBe("$17\r\n0 1.5 nil nil nil\r\n");
});

it.each([1, 3, 6, 14])(
  "cjson.encode() formats numbers like C, with a precision of %i",
  (precision) => {
    // None of these lies halfway between two results.
    const numbers = [
      ...["0.1", "-0.1", "19.99", "1234.6", "0.0001", "0.000099", "0.00001", "1e-7", "5e-324"],
      ...["100", "999.9", "1234567", "0.30000000000000004", "123456789012.34", "1e20", "1e21"],
    ];
    const script = `
    cjson.encode_number_precision(${precision})
    local different = {}
    for _, text in ipairs(ARGV) do
      local found = cjson.encode(tonumber(text))
      if found ~= string.format('%.${precision}g', text) then different[#different + 1] = found end
    end
    return different`;
    expect(new ScriptHarness().raw("EVAL", script, 0, ...numbers)).toBe("*0\r\n");
  },
);
