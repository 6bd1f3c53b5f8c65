// The limits of JSON documents and paths. None depends on a setting or on the clock, so all members
// of a strict database refuse the same commands. A Durable Object has no strict databases, and lowers
// some limits to fit its memory (WorkBudget).

import type { Progress } from "../../base/progress.ts";
import { CommandError } from "../command.ts";

/** The maximum size of a document, and of a JSON argument. */
export const MAX_DOCUMENT_BYTES = 64 * 1024 * 1024;
/** The maximum nesting of arrays and objects. */
export const MAX_DOCUMENT_DEPTH = 128;
export const MAX_PATH_BYTES = 64 * 1024;
/** The maximum nesting of filters, parentheses and groups of regular expressions. */
export const MAX_PATH_DEPTH = 32;
/** The maximum number of values that a path, or any prefix of the path, may match. */
const MAX_MATCHES = 1_000_000;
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

export const tooManyMatches = (limit: number): CommandError =>
  new CommandError(
    `ERR the JSONPath matches more than ${limit} values. Nothing was changed: use a more specific path`,
  );

export const tooManyChanges = (): CommandError =>
  new CommandError(
    `ERR a JSONPath can change at most ${MAX_CHANGES} values. Nothing was changed: use several commands with slices such as [0:${MAX_CHANGES}]`,
  );

/** A unit of work is the cost of scanning one byte. */
const BASE_WORK_UNITS = 2 ** 28;
const WORK_UNITS_PER_DOCUMENT_BYTE = 16;
const WORK_UNITS_PER_STEP = 24;
const REPORT_WORK_UNITS = 2 ** 20;

/** The approximate memory of a match, and of a member name in a map. */
const MATCH_BYTES = 64;

/** Returns the most members that an object in an argument may have. See EmbeddedStore.workBytes. */
export const maxMembers = (workBytes: number): number => Math.floor(workBytes / MATCH_BYTES);

export const tooManyMembers = (limit: number): CommandError =>
  new CommandError(
    `ERR a JSON object in an argument is limited to ${limit} members in this Durable Object (isolateMemoryBytes). Nothing was changed: split the document into several keys`,
  );

/** Bounds the work and the memory of evaluating paths on one document. */
export class WorkBudget {
  readonly maxMatches: number;
  /** The maximum size of a changed document or a reply. A stored document may keep its size. */
  readonly maxBytes: number;
  readonly #progress: Progress | undefined;
  readonly #documentBytes: number;
  #units: number;
  /** The remaining units at which the next report of progress is due. */
  #reportAt: number;

  /** `workBytes` is EmbeddedStore.workBytes. */
  constructor(documentBytes: number, workBytes = Number.POSITIVE_INFINITY, progress?: Progress) {
    this.#progress = progress;
    this.#documentBytes = documentBytes;
    this.maxMatches = Math.min(MAX_MATCHES, maxMembers(workBytes));
    // A JSONPath encloses its matches in brackets.
    this.maxBytes = Math.max(workBytes, documentBytes + "[]".length);
    this.#units = BASE_WORK_UNITS + documentBytes * WORK_UNITS_PER_DOCUMENT_BYTE;
    this.#reportAt = this.#units - REPORT_WORK_UNITS;
  }

  /** Throws if a changed document or a reply of this size needs too much memory. */
  checkSize(bytes: number): void {
    if (bytes <= this.maxBytes) return;
    throw new CommandError(
      `ERR the JSON result is limited to ${this.maxBytes} bytes in this Durable Object (isolateMemoryBytes). Nothing was changed: use a more specific path, or split the document into several keys`,
    );
  }

  /** Accounts for steps that scanned `bytes` bytes in total. Throws if the budget is used up. */
  spend(steps: number, bytes = 0): void {
    this.#units -= steps * WORK_UNITS_PER_STEP + bytes;
    if (this.#units < this.#reportAt) {
      this.#reportAt = this.#units - REPORT_WORK_UNITS;
      // Assembling the changed document takes about as long as copying it.
      this.#progress?.report(this.#documentBytes);
    }
    if (this.#units >= 0) return;
    throw new CommandError(
      "ERR the JSONPath needs too much work on this document. Nothing was changed: use fewer recursive descents and filters",
    );
  }
}
