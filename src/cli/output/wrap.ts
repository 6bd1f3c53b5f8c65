// Wraps text to the width of a terminal.

/** The width of human-readable output, in columns. */
export const WIDTH = 80;

/**
 * Wraps a text if the standard output is a terminal. A pipe or a file gets whole lines, so that a
 * search finds a phrase wherever it stands.
 */
export const wrap = (text: string, indent = ""): string =>
  globalThis.process?.stdout?.isTTY ? wrapAlways(text, indent) : text;

/**
 * Wraps each line at WIDTH columns, and starts continuation lines with `indent`. Long words are not
 * split.
 */
export function wrapAlways(text: string, indent = ""): string {
  return text
    .split("\n")
    .map((line) => wrapLine(line, indent))
    .join("\n");
}

/** Matches the text between spaces. A command is one word, so that it can be pasted. */
const WORDS = /(?<=^| )(?:`ringlet [^`]*`|[^ ])*/g;

function wrapLine(text: string, indent: string): string {
  const lines: string[] = [];
  let line = /^ */.exec(text)![0];
  for (const word of text.slice(line.length).match(WORDS)!) {
    if (line.trim() === "") {
      line += word;
    } else if (line.length + 1 + word.length > WIDTH) {
      lines.push(line.trimEnd());
      line = indent + word;
    } else {
      line += ` ${word}`;
    }
  }
  return [...lines, line].join("\n");
}
