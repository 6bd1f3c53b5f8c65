/** Preserves all digits of JSON numbers, which JSON.parse() would round to 53 bits. */

/**
 * Replaces each number in `json` with the result of `rewrite`, and inserts `mark` at the start of
 * each string, including property names. The input must already have been validated by
 * JSON.parse().
 */
export function rewriteNumbers(
  json: string,
  rewrite: (number: string) => string,
  mark = "",
): string {
  let isInText = false;
  // Match only short tokens. A pattern for whole strings overflows the stack if they contain many
  // escapes.
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') {
      isInText = !isInText;
      return isInText ? `"${mark}` : token;
    }
    return isInText || token.startsWith("\\") ? token : rewrite(token);
  });
}

/**
 * Returns true if `json` may contain a number that loses precision: one with 16 digits or an
 * exponent.
 */
export function mayLoseDigits(json: string): boolean {
  return /[\d.]{16}|\d[eE][-+\d]/.test(json);
}

/** JavaScript prints integers with up to this many digits without an exponent. */
const MOST_DIGITS = 21;

/**
 * Formats a JSON number without changing its value. Integers keep all their digits, and other
 * numbers use JavaScript's format. A number that JavaScript cannot represent is returned unchanged.
 */
export function numberText(written: string): string {
  if (/^-?\d+$/.test(written)) return written === "-0" ? "0" : written;
  const short = String(Number(written));
  const value = decimalOf(written);
  if (Number.isFinite(Number(written)) && isSame(value, decimalOf(short))) return short;
  const { sign, digits, exponent } = value;
  if (exponent < 0 || digits.length + exponent > MOST_DIGITS) return written;
  return `${sign}${digits}${"0".repeat(exponent)}`;
}

/** A number as `digits` times a power of ten. `digits` has no leading or trailing zeros. */
interface Decimal {
  readonly sign: string;
  readonly digits: string;
  readonly exponent: number;
}

function decimalOf(written: string): Decimal {
  const [, sign, whole, part = "", power = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([-+]?\d+))?$/.exec(
    written,
  )!;
  const all = `${whole}${part}`;
  let [start, end] = [0, all.length];
  while (start < end && all[start] === "0") start++;
  while (end > start && all[end - 1] === "0") end--;
  if (start === end) return { sign: "", digits: "0", exponent: 0 };
  const exponent = Number(power) - part.length + all.length - end;
  return { sign: sign!, digits: all.slice(start, end), exponent };
}

function isSame(one: Decimal, other: Decimal): boolean {
  return one.sign === other.sign && one.digits === other.digits && one.exponent === other.exponent;
}
