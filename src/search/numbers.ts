// Numbers in documents and in the arguments of FT.* commands.

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(?:inity)?$/i;

/** Parses a decimal number or an infinity. Returns NaN for any other text. */
export function parseNumber(text: string): number {
  if (DECIMAL.test(text)) return Number(text);
  if (!INFINITY.test(text)) return Number.NaN;
  return text[0] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

/** Parses the value of a field, which may have white space around the number. */
export const parseStoredNumber = (text: string): number => parseNumber(text.trim());
