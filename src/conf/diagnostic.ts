// Diagnostics for configuration files. An error prevents the file from being used, and a warning
// does not.

/** A position in a text. Lines and columns start at 1. */
export interface Position {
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

  /** Returns all diagnostics, in the order of the text. */
  all(): Diagnostic[] {
    return this.#found.toSorted((a, b) => a.line - b.line || a.column - b.column);
  }

  #add(severity: Diagnostic["severity"], at: Position, key: string | undefined, message: string) {
    this.#found.push({ severity, line: at.line, column: at.column, key, message });
  }
}

/**
 * Formats a diagnostic as `file:line:column: error: …`, which editors and terminals make clickable.
 */
export function formatDiagnostic(file: string, diagnostic: Diagnostic): string {
  const { line, column, severity, message } = diagnostic;
  return `${file}:${line}:${column}: ${severity}: ${message}`;
}
