// Parses source files for the architecture rules, which need syntax trees, imports and line
// numbers.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { analyze, type ScopeManager } from "@typescript-eslint/scope-manager";
import { parseSync } from "rolldown/utils";

/** A node of the syntax tree (ESTree with TypeScript's additions). */
export interface Syntax {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

/**
 * A module specifier and the node that contains it: import, export … from, import(), or a type
 * `import("…")`.
 */
export interface Import {
  /** Undefined if the specifier is not a literal, as in `import(name)`. */
  readonly specifier: string | undefined;
  readonly at: Syntax;
}

export interface Source {
  /** The path relative to src/, with forward slashes, such as `codec/hash.ts`. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
}

/**
 * A source file with its syntax tree. Trees are large, so all single-file rules run on one tree and
 * the tree is dropped before the next file is read.
 */
export interface ParsedSource extends Source {
  /** The parent node of each identifier and member expression. */
  readonly parents: ReadonlyMap<Syntax, Syntax>;
  /** The nodes that rules search for by type, and ambient (`declare`) declarations. */
  readonly marked: readonly Syntax[];
  readonly scopes: ScopeManager;
  /** The top-level statements. */
  readonly statements: readonly Syntax[];
}

export interface Violation {
  readonly rule: string;
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

const WITH_PARENT: ReadonlySet<string> = new Set([
  "Identifier",
  "JSXIdentifier",
  "MemberExpression",
]);
const MARKED: ReadonlySet<string> = new Set([
  ...["TSModuleDeclaration", "MetaProperty", "PropertyDefinition"],
]);

/**
 * Parses one file. Throws on a syntax error: rules must never pass because a file could not be
 * read.
 */
export function parseSource(path: string, text: string): ParsedSource {
  const { program, imports, parents, marked } = parse(path, text);
  // Without a library, every name that the file does not declare becomes a "through" reference of
  // the global scope.
  const scopes = analyze(program as never, { sourceType: "module", lib: [] });
  const statements = program.body as readonly Syntax[];
  return { path, text, imports, parents, marked, scopes, statements };
}

/** Parses one file for the import rules only. */
export function parseImports(path: string, text: string): Source {
  return { path, text, imports: parse(path, text).imports };
}

function parse(path: string, text: string) {
  const lang = path.endsWith(".tsx") ? "tsx" : "ts";
  const { program, errors } = parseSync(path, text, { astType: "ts", lang });
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]!.message}`);
  const root = program as unknown as Syntax;
  const imports: Import[] = [];
  const parents = new Map<Syntax, Syntax>();
  const marked: Syntax[] = [];
  walk(root, (node, parent) => {
    if (parent !== undefined && WITH_PARENT.has(node.type)) parents.set(node, parent);
    if (MARKED.has(node.type) || node.declare === true) marked.push(node);
    // analyze() needs ranges only for identifiers and function bodies. Requesting ranges from the
    // parser would make its output a third larger.
    if (node.type === "Identifier" || node.type === "JSXIdentifier") addRange(node);
    if (isSyntax(node.body)) addRange(node.body);
    const specifier = importedBy(node);
    if (specifier !== undefined) imports.push({ specifier: literal(specifier), at: node });
  });
  return { program: root, imports, parents, marked };
}

function addRange(node: Syntax): void {
  (node as { range?: [number, number] }).range = [node.start, node.end];
}

/** Parses all TypeScript files in `folder` with `parse`, one at a time and sorted by path. */
export function* readSources<T>(
  folder: string,
  parse: (path: string, text: string) => T,
): Generator<T> {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /\.tsx?$/.test(path))
    .sort();
  for (const path of paths) yield parse(path, readFileSync(join(folder, path), "utf8"));
}

export function violation(
  rule: string,
  source: Source,
  at: Pick<Syntax, "start">,
  message: string,
): Violation {
  const line = source.text.slice(0, at.start).split("\n").length;
  return { rule, path: source.path, line, message };
}

/** Visits every node below and including `node`, parents before their children. */
function walk(
  node: Syntax,
  visit: (node: Syntax, parent: Syntax | undefined) => void,
  parent?: Syntax,
): void {
  visit(node, parent);
  for (const key in node) {
    const value = node[key];
    if (typeof value !== "object" || value === null || key === "range") continue;
    if (!Array.isArray(value)) {
      if (isSyntax(value)) walk(value, visit, node);
      continue;
    }
    for (const child of value) if (isSyntax(child)) walk(child, visit, node);
  }
}

export function isSyntax(value: unknown): value is Syntax {
  return typeof value === "object" && value !== null && typeof (value as Syntax).type === "string";
}

function importedBy(node: Syntax): unknown {
  switch (node.type) {
    case "ImportDeclaration":
    case "ExportAllDeclaration":
    case "ImportExpression":
    case "TSImportType":
      return node.source;
    case "ExportNamedDeclaration":
      return node.source ?? undefined;
    case "TSExternalModuleReference":
      return node.expression;
    default:
      return undefined;
  }
}

function literal(node: unknown): string | undefined {
  if (!isSyntax(node)) return undefined;
  if (node.type === "TSLiteralType") return literal(node.literal);
  return node.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}
