/** Generates JSON texts, paths and regular expressions. Strings have one character per byte. */
import type { Random } from "../random.ts";

const NAMES = ['"a"', '"b"', '"c"', '"\\u0061"', '"\xc3\xa9"', '"\\""', '"\\\\"', '""', '"],:"'];
const STRINGS = ['"\\ud83d\\ude00\\u20ac\\u00e9"', '"\\/\\n"', '"\xf0\x9f\x98\x80"'];
const NUMBERS = ["0", "1", "1.0", "-2", "2.5", "1e2", "25E-1"];
const LITERALS = [...NAMES, ...STRINGS, ...NUMBERS, "true", "false", "null"];
/** json-p3 refuses these escapes in a path, so only documents have them. */
const SCALARS = [...LITERALS, '"\\u000a\\u001F"'];

const times = (count: number, make: () => string) => Array.from({ length: count }, make);
const space = (random: Random) => (random.oneIn(6) ? random.pick([" ", "\r\n", "\t "]) : "");

/** Returns valid JSON, with whitespace, needless escapes and repeated names. */
export function randomJson(random: Random, depth = 3): string {
  const padded = (text: string) => space(random) + text + space(random);
  if (depth === 0 || random.oneIn(depth * depth + 1)) return padded(random.pick(SCALARS));
  const count = depth === 1 && random.oneIn(100) ? 60 : random.below(6);
  const values = times(count, () => randomJson(random, depth - 1));
  if (random.oneIn(2)) return padded(`[${padded(values.join())}]`);
  return padded(`{${values.map((value) => `${padded(random.pick(NAMES))}:${value}`).join()}}`);
}

/** Returns a path of RFC 9535 other than the root. */
export function randomPath(random: Random, depth = 2, origin = "$"): string {
  const segment = () => {
    const isRecursive = random.oneIn(3);
    if (random.oneIn(3)) return (isRecursive ? ".." : ".") + random.pick(["a", "\xc3\xa9", "*"]);
    const selectors = times(random.between(1, 2), () => space(random) + selector(random, depth));
    return `${isRecursive ? ".." : ""}[${selectors.join()}]`;
  };
  return origin + times(random.between(1, 2), segment).join("");
}

function selector(random: Random, depth: number): string {
  const index = () => String(random.between(-5, 5));
  return random.pick([
    index,
    () => random.pick([...NAMES, "'b'", "'\"'", "'\\''"]),
    () => times(random.between(2, 3), () => (random.oneIn(2) ? index() : "")).join(":"),
    () => (depth === 0 ? "*" : `?${filter(random, depth - 1)}`),
  ])();
}

function filter(random: Random, depth: number): string {
  if (random.oneIn(5)) return `${random.pick(["!", ""])}(${filter(random, depth)})`;
  if (random.oneIn(4)) return times(2, () => filter(random, depth)).join(random.pick(["&&", "||"]));
  if (random.oneIn(4)) return randomPath(random, depth, random.pick(["@", "$"]));
  return [
    random.pick(["@", "@.a", "@[0]", "$.a", "$[-1][0]"]),
    random.pick(["==", "!=", "<", "<=", ">", ">="]),
    // Two paths are never compared, because json-p3 takes {} and [] for equal.
    random.pick(LITERALS),
  ].join(space(random));
}

const ATOMS = String.raw`a b B é . \d \w \W \s \S \. \n \x61 [ab] [^a] [a-c1] [^\W1] [a-]`.split(
  " ",
);
const QUANTIFIERS = ["", "", "", "*", "+", "?", "*?", "{2}", "{0,2}", "{2,}"];

/** Returns a regular expression that means the same in JavaScript, as an ordinary string. */
export function randomRegex(random: Random, depth = 2): string {
  const item = () => {
    if (random.oneIn(5)) return random.pick(["^", "$", "\\b", "\\B"]);
    const isGroup = depth > 0 && random.oneIn(4);
    const atom = isGroup ? `(${randomRegex(random, depth - 1)})` : random.pick(ATOMS);
    return atom + random.pick(QUANTIFIERS);
  };
  return times(random.between(1, 2), () => times(random.between(1, 4), item).join("")).join("|");
}
