// Parses numbers as Redis does with C's strtod(), which accepts infinities and hexadecimal digits.

/** Matches the usual numbers, which can neither overflow nor underflow. */
const PLAIN_DECIMAL = /^-?\d{1,20}(?:\.\d{1,20})?$/;

/**
 * Parses a score, and returns NaN if the text is invalid. With `isBound`, the text is a bound of a
 * range, which may also be empty, start with spaces, or be out of range for a double.
 */
export function readDouble(text: string, isBound: boolean): number {
  if (PLAIN_DECIMAL.test(text)) return Number(text);
  if (text === "") return isBound ? 0 : Number.NaN;
  if (!isBound && /^\s/.test(text)) return Number.NaN;
  const trimmed = text.replace(/^[ \t-\r]+/, "");
  const [, sign = "", rest = ""] = /^([+-]?)(.*)$/s.exec(trimmed)!;
  const size = readUnsigned(rest, isBound);
  return sign === "-" ? -size : size;
}

function readUnsigned(text: string, isBound: boolean): number {
  if (/^inf(?:inity)?$/i.test(text)) return Number.POSITIVE_INFINITY;
  const hexadecimal = /^0x([0-9a-f]*)\.?([0-9a-f]*)(?:p([+-]?\d+))?$/i.exec(text);
  if (hexadecimal !== null) {
    const [, whole = "", part = "", power = "0"] = hexadecimal;
    if (whole + part === "") return Number.NaN;
    return Number.parseInt(whole + part, 16) * 2 ** (Number(power) - 4 * part.length);
  }
  if (!/^(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(text)) return Number.NaN;
  const value = Number(text);
  const isOut = value === Number.POSITIVE_INFINITY || (value === 0 && /^[0.]*[1-9]/.test(text));
  return isOut && !isBound ? Number.NaN : value;
}
