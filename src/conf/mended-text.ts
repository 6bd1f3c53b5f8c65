// Repairs common mistakes in configuration files, such as tabs, no-break spaces, Markdown fences,
// or an IPv6 address that YAML reads as a list. Only unambiguous cases are repaired, line by line,
// so that errors can still be reported at their original position.

/** A repaired text. */
export interface MendedText {
  readonly text: string;
  /** Maps a column of the repaired text back to the original. Lines and columns start at 1. */
  columnAsWritten(line: number, column: number): number;
}

/** A part of a line, and its offset in the original line. */
type Piece = readonly [text: string, from: number];

/** The default indentation, used if no line is indented. */
const INDENT = 2;

/** Matches a Markdown code fence. */
const FENCE = /^\s*(```|~~~)/;

/**
 * Repairs a text into YAML where the intent is clear. `isKey` identifies known keys, which are
 * recognized even without a space after the colon.
 */
export function mendText(text: string, isKey: (word: string) => boolean): MendedText {
  const lines = withoutFences(text.split(/\r\n|\r|\n/));
  const margin = marginOf(lines);
  const indents = lines.flatMap(
    (line) => /^( +)[\w"']/.exec(line.slice(margin))?.[1]?.length ?? [],
  );
  const indent = indents.length === 0 ? INDENT : Math.min(...indents);
  const shape = { margin, indent, hasPool: indents.length !== 0 };
  const mended = lines.map((line) => mendLine(line, shape, isKey));
  return {
    text: mended.map((pieces) => pieces.map(([part]) => part).join("")).join("\n"),
    columnAsWritten: (line, column) => {
      let before = 0;
      let written = column;
      for (const [part, from] of mended[line - 1] ?? []) {
        if (column - 1 < before) break;
        written = from + Math.min(column - 1 - before, part.length) + 1;
        before += part.length;
      }
      return written;
    },
  };
}

/**
 * Blanks all lines outside a pair of fences. With a single fence, keeps the side that has content.
 */
function withoutFences(lines: readonly string[]): readonly string[] {
  const fences = lines.flatMap((line, i) => (FENCE.test(line) ? [i] : []));
  if (fences.length === 0 || fences.length > 2) return lines;
  const [first, second = lines.length] = fences as [number, number?];
  const isEnd = fences.length === 1 && lines.slice(0, first).some((line) => line.trim() !== "");
  return lines.map((line, i) => ((isEnd ? i < first : i > first && i < second) ? line : ""));
}

const LINE = /^([\s\u200b\u2060]*)(.*)$/;

/**
 * Returns the length of the white space common to all lines, as in a block copied from a Markdown
 * list.
 */
function marginOf(lines: readonly string[]): number {
  const spaces = lines.flatMap((line) => {
    const [, space = "", rest = ""] = LINE.exec(line)!;
    return rest === "" || COMMENT.test(rest) ? [] : [space];
  });
  const [first = ""] = spaces;
  let length = first.length;
  while (!spaces.every((space) => space.startsWith(first.slice(0, length)))) length--;
  return length;
}

/** The indentation of a text. */
interface Shape {
  readonly margin: number;
  readonly indent: number;
  /** True if the keys are indented under a pool name. */
  readonly hasPool: boolean;
}

function mendLine(
  line: string,
  { margin: outer, indent, hasPool }: Shape,
  isKey: (word: string) => boolean,
): Piece[] {
  const [, before = "", rest = ""] = LINE.exec(line)!;
  if (rest === "" || COMMENT.test(rest)) return [];
  const space = before.slice(outer);
  const pieces: Piece[] = [];
  let at = before.length;
  const item = ITEM.exec(rest);
  if (item !== null) {
    pieces.push(["- ", at]);
    at += item[0].length;
  }
  const [whole = "", key = "", mark, gap] = PAIR.exec(line.slice(at)) ?? [];
  const isOurs = item === null && isKey(key);
  const isPair = mark !== "=" && (gap !== "" || at + whole.length === line.length);
  if (whole !== "" && (isOurs || isPair)) {
    pieces.push([`${key}: `, at]);
    at += whole.length;
  }
  // Align all keys of the pool in one column. List items may use the same column.
  const width = isOurs || item !== null ? indent : widthOf(space, indent);
  const isOuter = space === "" && !(hasPool && item !== null);
  const margin: Piece = [isOuter ? "" : " ".repeat(width), 0];
  return [margin, ...pieces, ...mendValue(line.slice(at), at)];
}

/** Matches the marker of a list item. No valid key or value starts with a hyphen. */
const ITEM = /^[-\u2013\u2014\u2022](?:\s+|(?=[^\s-]))/;

/** Matches a comment in the syntax of YAML or of other common formats. */
const COMMENT = /^(#|\/\/|;)/;

/** Matches a key and the separator before its value. */
const PAIR = /^([\w-]+)\s*([:\uff1a=])(\s*)/;

/**
 * Returns the width of leading white space. A tab is one indentation step, and zero-width
 * characters do not count.
 */
function widthOf(space: string, indent: number): number {
  const visible = space.replace(/[\u200b\u2060\ufeff]/g, "");
  return visible.replaceAll("\t", " ".repeat(indent)).length;
}

/** Matches a bracketed IPv6 address with its port and any suffix. */
const ADDRESS = /^\[[\da-f:.]+(?:%\w+)?\]:\d[^#]*?(?=\s*$|\s+#)/i;

function mendValue(value: string, at: number): Piece[] {
  const address = ADDRESS.exec(value)?.[0];
  if (address !== undefined)
    return [
      [`"`, at],
      [address, at],
      [`"`, at + address.length],
    ];
  // Leave quoted text unchanged. Normalize the white space before a comment or the end of the line,
  // because YAML needs a plain space there.
  const [quoted = ""] = QUOTED.exec(value) ?? [];
  const rest = value.slice(quoted.length);
  const spaced = rest.replace(/\s+(?=#|$)/g, (spaces) => " ".repeat(spaces.length));
  return [[quoted + spaced, at]];
}

const QUOTED = /^"(?:[^"\\]|\\.)*"|^'(?:[^']|'')*'/;

/**
 * Cleans an unquoted value by removing surrounding white space of any kind, typographic quotes and
 * a trailing comment.
 */
export function mendPlain(text: string): string {
  const value = text
    .replace(/[^\S ]\s*#.*$/s, "")
    .replace(/^[\s\u200b\u2060]+|[\s\u200b\u2060]+$/g, "");
  const quoted =
    /^[\u201c-\u201f\u00ab](.*)[\u201c\u201d\u00bb]$|^[\u2018-\u201b](.*)[\u2018\u2019]$/s;
  const [, double, single] = quoted.exec(value) ?? [];
  return double ?? single ?? value;
}
