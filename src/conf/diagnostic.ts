// Diagnostics for configuration files. An error prevents the file from being used, and a warning
// does not.

import type { Logger } from "../base/logger.ts";

/** A position in a text. Lines and columns start at 1. */
export interface Position {
  /** The file, in formats that can include other files. Defaults to the file that was loaded. */
  readonly file?: string;
  readonly line: number;
  readonly column: number;
}

/** One error or warning. The message names the key and says what to write instead. */
export interface Diagnostic extends Position {
  readonly severity: "error" | "warning";
  /** The affected key. Undefined if the diagnostic is about the whole file or its syntax. */
  readonly key: string | undefined;
  readonly message: string;
}

/** The start of the file, where missing content is reported. */
export const BEGINNING: Position = { line: 1, column: 1 };

/** The `file` of a directive that was given as a flag. */
export const COMMAND_LINE = "command line";

/** Returns a warning that refers to no place in a file. */
export function warningOf(message: string): Diagnostic {
  return { severity: "warning", file: COMMAND_LINE, line: 1, column: 1, key: undefined, message };
}

/** Collects diagnostics. */
export class Findings {
  readonly #found: Diagnostic[] = [];

  error(at: Position, key: string | undefined, message: string): void {
    this.#add("error", at, key, message);
  }

  warn(at: Position, key: string | undefined, message: string): void {
    this.#add("warning", at, key, message);
  }

  get hasErrors(): boolean {
    return this.#found.some(({ severity }) => severity === "error");
  }

  /** Returns all diagnostics, by file and in the order of its text. */
  all(): Diagnostic[] {
    const files = [...new Set(this.#found.map(({ file }) => file))];
    const rank = ({ file }: Position) => files.indexOf(file);
    return this.#found.toSorted(
      (a, b) => rank(a) - rank(b) || a.line - b.line || a.column - b.column,
    );
  }

  #add(severity: Diagnostic["severity"], at: Position, key: string | undefined, message: string) {
    const { file, line, column } = at;
    const found = { severity, line, column, key, message };
    this.#found.push(file === undefined ? found : { ...found, file });
  }
}

/**
 * Formats a diagnostic as `file:line:column: error: …`, which editors and terminals make clickable.
 */
export function formatDiagnostic(path: string, diagnostic: Diagnostic): string {
  const { file = path, line, column, severity, message } = diagnostic;
  const place = file === COMMAND_LINE ? file : `${file}:${line}:${column}`;
  return `${place}: ${severity}: ${message}`;
}

/** Returns the message for an invalid file, with one line per error. */
export function describeErrors(path: string, errors: readonly Diagnostic[]): string {
  const count = errors.length === 1 ? "an error" : `${errors.length} errors`;
  const lines = errors.map((error) => `\n  ${formatDiagnostic(path, error)}`);
  return `the configuration file ${path} has ${count}:${lines.join("")}`;
}

/** Logs a warning with its position. */
export function logDiagnostic(log: Logger, path: string, warning: Diagnostic): void {
  const { file = path, line, column, key, message } = warning;
  const place = file === COMMAND_LINE ? {} : { file, line, column };
  log.warn(message, key === undefined ? place : { ...place, key });
}
