// Completes the names of commands, and shows their syntax.

import { namesStartingWith, normalized, syntaxOf } from "../../client/text/syntaxes.ts";
import { SYNTAXES } from "./syntaxes.ts";

const MAX_SHOWN_NAMES = 10;

export const isKnownCommand = (line: string): boolean =>
  /^\s*(help|clear)\b/i.test(line) || syntaxOf(SYNTAXES, normalized(line)) !== undefined;

/** Extends the line as far as all matching names agree. */
export function complete(line: string): string {
  const typed = normalized(line);
  const names = namesStartingWith(SYNTAXES, typed);
  if (names.length === 1) return `${names[0]} `;
  let common = names[0] ?? "";
  while (!names.every((name) => name.startsWith(common))) common = common.slice(0, -1);
  return common.length > typed.length ? common : line;
}

export function hintFor(line: string) {
  const typed = normalized(line);
  const names = namesStartingWith(SYNTAXES, typed);
  const syntax = syntaxOf(SYNTAXES, names.length === 1 ? names[0]! : typed);
  return (
    <p class="hint muted">
      {syntax ? (
        <>
          <code>
            <strong>{syntax[0]}</strong> {syntax[1]}
          </code>
          <small>{syntax[2]}</small>
        </>
      ) : names.length > 0 ? (
        <code>
          {names.slice(0, MAX_SHOWN_NAMES).join(", ")}
          {names.length > MAX_SHOWN_NAMES && ", …"}
        </code>
      ) : (
        <small>
          Tab completes a command, ↑ recalls earlier ones, HELP explains one, and CLEAR empties the
          transcript.
        </small>
      )}
    </p>
  );
}
