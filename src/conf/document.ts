// Parses a configuration file as YAML: one pool with keys, each of which has a value or a list of
// values. Scalars remain strings, so that a 20-digit token keeps its precision, and every value
// keeps its position.

import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  parseAllDocuments,
  type YAMLMap,
  type YAMLParseError,
} from "yaml";
import { shown } from "../cluster/placement/seed.ts";
import { BEGINNING, type Findings, type Position } from "./diagnostic.ts";
import { findFault } from "./faults.ts";
import { type MendedText, mendPlain, mendText } from "./mended-text.ts";

/** The value of a key. */
export type Value =
  | { readonly kind: "text"; readonly at: Position; readonly text: string }
  | { readonly kind: "list"; readonly at: Position; readonly items: readonly Value[] }
  | { readonly kind: "mapping"; readonly at: Position }
  /** An empty value. `isComment` is true if the text after the key starts with #. */
  | { readonly kind: "nothing"; readonly at: Position; readonly isComment: boolean }
  /** An invalid value whose error has already been reported. */
  | { readonly kind: "refused"; readonly at: Position };

export interface Entry {
  readonly key: string;
  readonly at: Position;
  readonly value: Value;
}

/** A file with one pool and no duplicate keys. */
export interface PoolDocument {
  readonly pool: string;
  readonly at: Position;
  readonly entries: ReadonlyMap<string, Entry>;
}

/** Maximum file length in characters. It allows 1023 members with a few hundred tokens each. */
export const MAX_FILE_LENGTH = 4 * 1024 * 1024;

/** Parses a file. Returns undefined if it has no usable pool, and adds the reason to `findings`. */
export function readDocument(
  text: string,
  findings: Findings,
  isKey: (word: string) => boolean,
): PoolDocument | undefined {
  if (text.length > MAX_FILE_LENGTH) {
    findings.error(
      BEGINNING,
      undefined,
      `the file has ${text.length} characters, more than ${MAX_FILE_LENGTH}: is it the right one?`,
    );
    return undefined;
  }
  try {
    return new DocumentReader(text, findings, isKey).read();
  } catch (error) {
    // Catch a stack overflow that the parser has not handled itself.
    if (!(error instanceof RangeError)) throw error;
    findings.error(BEGINNING, undefined, TOO_DEEP);
    return undefined;
  }
}

/** The pool name for a file that has only top-level keys. */
const DEFAULT_POOL = "ringlet";

/** Maximum number of syntax errors to report. */
const MAX_YAML_ERRORS = 10;

const TOO_DEEP = "the file is nested too deeply: a pool has keys, and these a value or a list";

const POOL_FORM =
  "write one name with the keys below it, indented, as in `dyn_o_mite:` and `  listen: 127.0.0.1:8102`";

/** A parsed text with its line positions. */
interface Parsed {
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
  /** The repaired text. Undefined if the text was parsed as written. */
  readonly mended?: MendedText;
}

function parse(text: string): Parsed {
  const lines = new LineCounter();
  const documents = parseAllDocuments(text, {
    lineCounter: lines,
    schema: "failsafe",
    merge: false,
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: "silent",
  });
  return { documents: "empty" in documents ? [] : documents, lines };
}

/**
 * Parses a text as written. If that does not give a valid pool, repairs common mistakes and parses
 * it again.
 */
function parseAsMeant(text: string, isKey: (word: string) => boolean): Parsed {
  const written = parse(text);
  const isRight = written.documents.every(
    ({ errors, contents }) =>
      errors.length === 0 &&
      isMap(contents) &&
      contents.items.every(({ value }) => isMap(value) && !value.items.some(isLostList)),
  );
  if (isRight && written.documents.length > 0) return written;
  const mended = mendText(text, isKey);
  return { ...parse(mended.text), mended };
}

/**
 * Returns true if a list was parsed as a string because its hyphens are not followed by a space.
 */
const isLostList = ({ key, value }: Pair): boolean =>
  isScalar(value) &&
  value.type === "PLAIN" &&
  /^-[^\s-]/.test(String(value.value)) &&
  isNode(key) &&
  value.range![0] > key.range![1] + 2;

class DocumentReader {
  readonly #parsed: Parsed;
  readonly #findings: Findings;
  readonly #isKey: (word: string) => boolean;

  constructor(text: string, findings: Findings, isKey: (word: string) => boolean) {
    this.#parsed = parseAsMeant(text, isKey);
    this.#findings = findings;
    this.#isKey = isKey;
  }

  read(): PoolDocument | undefined {
    const [document, second] = this.#parsed.documents;
    if (document === undefined || (document.contents === null && document.errors.length === 0)) {
      this.#findings.error(BEGINNING, undefined, `the file is empty: ${POOL_FORM}`);
      return undefined;
    }
    this.#reportSyntaxErrors(document.errors);
    if (second !== undefined) {
      this.#findings.error(
        this.#at(second.range[0]),
        undefined,
        "a second document begins here: a file has one only, so remove it with its ---",
      );
    }
    return this.#findings.hasErrors ? undefined : this.#pool(document.contents);
  }

  /**
   * Reports syntax errors. Prefers the line that is the likely cause, and otherwise reports the
   * parser's first error at each position, up to MAX_YAML_ERRORS.
   */
  #reportSyntaxErrors(errors: readonly YAMLParseError[]): void {
    const isTooDeep = errors.some(({ code }) => code === "RESOURCE_EXHAUSTION");
    if (errors.length > 0 && !isTooDeep && this.#reportFault()) return;
    const places = new Map<number, YAMLParseError>();
    for (const error of errors) {
      if (!places.has(error.pos[0])) places.set(error.pos[0], error);
    }
    for (const { code, message, pos } of [...places.values()].slice(0, MAX_YAML_ERRORS)) {
      this.#findings.error(
        this.#at(pos[0]),
        undefined,
        // The parser is recursive, so deep nesting exhausts the stack.
        code === "RESOURCE_EXHAUSTION" ? TOO_DEEP : `this is not YAML: ${onOneLine(message)}`,
      );
    }
  }

  /** Reports the first line that is invalid by itself. Returns true if there is one. */
  #reportFault(): boolean {
    const { mended } = this.#parsed;
    const fault = mended && findFault(mended.text);
    if (fault === undefined) return false;
    const { line, column, message } = fault;
    const at = { line, column: mended!.columnAsWritten(line, column) };
    this.#findings.error(at, undefined, message);
    return true;
  }

  #pool(contents: unknown): PoolDocument | undefined {
    if (!isMap(contents)) {
      this.#findings.error(
        this.#placeOf(contents),
        undefined,
        `the file has no pool: ${POOL_FORM}`,
      );
      return undefined;
    }
    // A file may also consist of keys without a pool name.
    const isPool = contents.items.every(
      ({ key, value }) => isScalar(key) && this.#isKey(String(key.value)) && !isMap(value),
    );
    if (isPool && contents.items.length > 0) {
      return { pool: DEFAULT_POOL, at: BEGINNING, entries: this.#entriesOf(contents) };
    }
    const [pair, second] = contents.items;
    if (pair === undefined || second !== undefined) {
      this.#findings.error(
        this.#placeOf(second?.key ?? contents),
        undefined,
        `the file must have exactly one pool, and has ${contents.items.length}: ${POOL_FORM}`,
      );
      return undefined;
    }
    const at = this.#placeOf(pair.key);
    const pool = this.#value(pair.key);
    if (pool.kind === "refused") return undefined;
    if (pool.kind !== "text" || pool.text.trim() === "") {
      this.#findings.error(at, undefined, `the pool has no name: ${POOL_FORM}`);
      return undefined;
    }
    if (!isMap(pair.value)) {
      if (this.#reportFault()) return undefined;
      this.#findings.error(
        this.#placeOf(pair.value, at),
        undefined,
        `the pool ${shown(pool.text)} has no keys: ${POOL_FORM}`,
      );
      return undefined;
    }
    return { pool: pool.text, at, entries: this.#entriesOf(pair.value) };
  }

  #entriesOf(keys: YAMLMap): Map<string, Entry> {
    this.#refuseMarks(keys, undefined);
    const entries = new Map<string, Entry>();
    for (const { key, value } of keys.items) this.#addEntry(entries, key, value);
    return entries;
  }

  #addEntry(entries: Map<string, Entry>, keyNode: unknown, valueNode: unknown): void {
    const at = this.#placeOf(keyNode);
    const key = this.#value(keyNode);
    if (key.kind === "refused") return;
    if (key.kind !== "text" || key.text === "") {
      this.#findings.error(at, undefined, "this is not a key: write a name, a colon and a value");
      return;
    }
    const name = key.text;
    const first = entries.get(name);
    if (first !== undefined) {
      this.#findings.error(
        at,
        name,
        `duplicate key ${shownKey(name)}: it is in line ${first.at.line} already; remove one of them`,
      );
      return;
    }
    entries.set(name, { key: name, at, value: this.#value(valueNode, at, name) });
  }

  /**
   * Converts a value or a list of values. Deeper nesting becomes a mapping, which the key's reader
   * rejects.
   */
  #value(node: unknown, fallback: Position = BEGINNING, key?: string): Value {
    const at = this.#placeOf(node, fallback);
    if (this.#refuseMarks(node, key)) return { kind: "refused", at };
    if (isSeq(node)) {
      const items = node.items.map((item): Value => {
        if (!isSeq(item)) return this.#value(item, at, key);
        return { kind: "mapping", at: this.#placeOf(item, at) };
      });
      return { kind: "list", at, items };
    }
    if (isMap(node)) return { kind: "mapping", at };
    if (!isScalar(node)) return { kind: "nothing", at, isComment: false };
    const value = typeof node.value === "string" ? node.value : "";
    const text = node.type === "PLAIN" ? mendPlain(value) : value;
    return text === "" && node.type === "PLAIN"
      ? { kind: "nothing", at: fallback, isComment: Boolean(node.comment) }
      : { kind: "text", at, text };
  }

  /**
   * Rejects anchors, aliases and tags, because Dynomite rejects them and a file must mean the same
   * to both. Returns true if the node has one.
   */
  #refuseMarks(node: unknown, key: string | undefined): boolean {
    const marked = isAlias(node) || (isNode(node) && (hasAnchor(node) || node.tag !== undefined));
    if (!marked) return false;
    const what = isAlias(node) ? "an alias" : hasAnchor(node) ? "an anchor" : "a tag";
    const message = `${what} of YAML is not understood here: write the value itself, in quotes if it begins with & * or !`;
    const named = key === undefined ? message : `${shownKey(key)} cannot have this: ${message}`;
    this.#findings.error(this.#placeOf(node), key, named);
    return true;
  }

  #placeOf(node: unknown, fallback: Position = BEGINNING): Position {
    const offset = isNode(node) ? node.range?.[0] : undefined;
    return offset === undefined ? fallback : this.#at(offset);
  }

  #at(offset: number): Position {
    const { lines, mended } = this.#parsed;
    const position = lines.linePos(offset);
    const [line, column] = [Math.max(position.line, 1), Math.max(position.col, 1)];
    return { line, column: mended?.columnAsWritten(line, column) ?? column };
  }
}

function hasAnchor(node: { anchor?: string | undefined }): boolean {
  return node.anchor !== undefined;
}

/** Escapes and truncates a parser message, which may quote control characters from the file. */
function onOneLine(message: string): string {
  const line = message.replace(/\p{Cc}/gu, (char) => JSON.stringify(char).slice(1, -1));
  return line.length > 200 ? `${line.slice(0, 200)}…` : line;
}

/** Formats a key for a message, quoting it unless it is a single word. */
export function shownKey(key: string): string {
  return /^\w{1,60}$/.test(key) ? key : shown(key);
}
