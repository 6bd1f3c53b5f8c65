// A source file as the architecture rules see it: its syntax tree, its imports, and where each line
// is.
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
 * A module specifier and the place that names it: import, export … from, import(), or a type
 * `import("…")`.
 */
export interface Import {
  /** undefined when it is not a literal, as in `import(name)`. */
  readonly specifier: string | undefined;
  readonly at: Syntax;
}

export interface Source {
  /** Below src/, with slashes: `codec/hash.ts`. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
}

/**
 * A source with its syntax tree. A tree is large: rules on one file look at it at once, and it is
 * dropped before the next one is read.
 */
export interface ParsedSource extends Source {
  /** Names, and what is in front of a member's name, each with the node that it is in. */
  readonly parents: ReadonlyMap<Syntax, Syntax>;
  /**
   * The nodes that rules look for by their type, and declarations of what another module brings.
   */
  readonly marked: readonly Syntax[];
  readonly scopes: ScopeManager;
  /** What stands outside of all others. */
  readonly statements: readonly Syntax[];
}

export interface Violation {
  readonly rule: string;
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

const WITH_PARENT: ReadonlySet<string> = new Set(["Identifier", "MemberExpression"]);
const MARKED: ReadonlySet<string> = new Set([
  ...["TSModuleDeclaration", "MetaProperty", "PropertyDefinition"],
]);

/**
 * Parses one file. Throws on a syntax error: rules must never pass because a file could not be
 * read.
 */
export function parseSource(path: string, text: string): ParsedSource {
  const { program, imports, parents, marked } = parse(path, text);
  // With no library declared, whatever the file does not declare itself is a reference "through"
  // the global scope.
  const scopes = analyze(program as never, { sourceType: "module", lib: [] });
  const statements = program.body as readonly Syntax[];
  return { path, text, imports, parents, marked, scopes, statements };
}

/** Parses one file for the rules on imports alone. */
export function parseImports(path: string, text: string): Source {
  return { path, text, imports: parse(path, text).imports };
}

function parse(path: string, text: string) {
  const { program, errors } = parseSync(path, text, { astType: "ts", lang: "ts" });
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]!.message}`);
  const root = program as unknown as Syntax;
  const imports: Import[] = [];
  const parents = new Map<Syntax, Syntax>();
  const marked: Syntax[] = [];
  walk(root, (node, parent) => {
    if (parent !== undefined && WITH_PARENT.has(node.type)) parents.set(node, parent);
    if (MARKED.has(node.type) || node.declare === true) marked.push(node);
    // All that analyze() asks ranges of: names, and bodies of functions. With them, the parser
    // tells a third more.
    if (node.type === "Identifier") addRange(node);
    if (isSyntax(node.body)) addRange(node.body);
    const specifier = importedBy(node);
    if (specifier !== undefined) imports.push({ specifier: literal(specifier), at: node });
  });
  return { program: root, imports, parents, marked };
}

function addRange(node: Syntax): void {
  (node as { range?: [number, number] }).range = [node.start, node.end];
}

/** All TypeScript files below `folder`, by path, each as `parse` makes it when it is its turn. */
export function* readSources<T>(
  folder: string,
  parse: (path: string, text: string) => T,
): Generator<T> {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => path.endsWith(".ts"))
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
