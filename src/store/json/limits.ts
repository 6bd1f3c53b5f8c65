// The limits of JSON documents and paths. None depends on a setting or on the clock, so all members
// of a strict database refuse the same commands.

import { CommandError } from "../commands/command.ts";

/** The maximum size of a document, and of a JSON argument. */
export const MAX_DOCUMENT_BYTES = 64 * 1024 * 1024;
/** The maximum nesting of arrays and objects. */
export const MAX_DOCUMENT_DEPTH = 128;
export const MAX_PATH_BYTES = 64 * 1024;
/** The maximum nesting of filters, parentheses and groups of regular expressions. */
export const MAX_PATH_DEPTH = 32;
/** The maximum number of values that a path, or any prefix of the path, may match. */
export const MAX_MATCHES = 1_000_000;
/** The maximum number of values that one path may replace. */
export const MAX_CHANGES = 250_000;

export const documentTooLarge = (): CommandError =>
  new CommandError(
    `ERR a JSON document is limited to ${MAX_DOCUMENT_BYTES} bytes. Nothing was changed: split the document into several keys`,
  );

export const documentTooDeep = (): CommandError =>
  new CommandError(
    `ERR recursion limit exceeded: a JSON document is limited to ${MAX_DOCUMENT_DEPTH} levels of nesting. Nothing was changed`,
  );

export const tooManyMatches = (): CommandError =>
  new CommandError(
    `ERR the JSONPath matches more than ${MAX_MATCHES} values. Nothing was changed: use a more specific path`,
  );

export const tooManyChanges = (): CommandError =>
  new CommandError(
    `ERR a JSONPath can change at most ${MAX_CHANGES} values. Nothing was changed: use several commands with slices such as [0:${MAX_CHANGES}]`,
  );

/** A unit of work is the cost of scanning one byte. */
const BASE_WORK_UNITS = 2 ** 28;
const WORK_UNITS_PER_DOCUMENT_BYTE = 16;
const WORK_UNITS_PER_STEP = 24;

/** Bounds the work of evaluating paths on one document. */
export class WorkBudget {
  #units: number;

  constructor(documentBytes: number) {
    this.#units = BASE_WORK_UNITS + documentBytes * WORK_UNITS_PER_DOCUMENT_BYTE;
  }

  /** Accounts for steps that scanned `bytes` bytes in total. Throws if the budget is used up. */
  spend(steps: number, bytes = 0): void {
    this.#units -= steps * WORK_UNITS_PER_STEP + bytes;
    if (this.#units >= 0) return;
    throw new CommandError(
      "ERR the JSONPath needs too much work on this document. Nothing was changed: use fewer recursive descents and filters",
    );
  }
}
