// Loads the configuration file of `ringlet serve`, or reports all of its errors.

import { type Configuration, readConfiguration } from "../conf/configuration.ts";
import { type Diagnostic, formatDiagnostic } from "../conf/diagnostic.ts";
import { whyNot } from "../runtime/node/named-file.ts";
import { UsageError } from "./given.ts";

/** A valid configuration file. */
export interface ConfFile {
  readonly path: string;
  readonly configuration: Configuration;
  readonly warnings: readonly Diagnostic[];
}

/** Reads the text of a file. */
export type ReadFile = (path: string) => string;

/** Thrown for an invalid configuration file. The message has one line per error. */
export class ConfFileError extends UsageError {
  readonly path: string;
  readonly errors: readonly Diagnostic[];

  constructor(path: string, errors: readonly Diagnostic[]) {
    const count = errors.length === 1 ? "an error" : `${errors.length} errors`;
    const lines = errors.map((error) => `\n  ${formatDiagnostic(path, error)}`);
    super(`the configuration file ${path} has ${count}:${lines.join("")}`);
    this.path = path;
    this.errors = errors;
  }
}

/**
 * Reads and validates a file. `given` lists the keys that are set elsewhere, which the file may
 * omit. Throws UsageError.
 */
export function loadConfFile(
  path: string,
  readFile: ReadFile,
  given: ReadonlySet<string>,
): ConfFile {
  const { configuration, diagnostics } = readConfiguration(textOf(path, readFile), { given });
  const errors = diagnostics.filter(({ severity }) => severity === "error");
  if (configuration === undefined || errors.length > 0) throw new ConfFileError(path, errors);
  return { path, configuration, warnings: diagnostics };
}

function textOf(path: string, readFile: ReadFile): string {
  try {
    return readFile(path);
  } catch (error) {
    throw new UsageError(
      `the configuration file ${path} cannot be read: ${whyNot(path, error)}; check the path given with --conf-file`,
    );
  }
}
