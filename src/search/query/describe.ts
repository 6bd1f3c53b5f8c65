// Describes a parsed query in the layout of Redis's FT.EXPLAIN.

import type { ByteString } from "../definition.ts";
import { excerpt } from "../errors.ts";
import type { Analyzers } from "../text/analyzer.ts";
import type { NumericNode, Query, QueryNode, Term, TextNode } from "./tree.ts";

/** A line, or a block of lines. */
type Outline =
  ByteString | { readonly head: ByteString; readonly body: Outline[]; readonly tail: ByteString };

/** Returns the lines that describe a query. */
export function describeQuery(
  { root, knn, keys }: Query,
  analyzers: Analyzers,
): Iterable<ByteString> {
  let outline = outlineOf(root, analyzers);
  if (keys) outline = block("INTERSECT {", [block("IDS {", [...keys]), outline]);
  if (knn) {
    const field = nameOf(analyzers, knn.field);
    const nearest = `{K=${knn.k} nearest vectors in ${field}${yielded(knn.distanceName)}}`;
    outline = block("VECTOR {", [outline], `} => ${nearest}`);
  }
  return linesOf(outline, "");
}

function* linesOf(outline: Outline, indent: string): Generator<ByteString> {
  if (typeof outline === "string") {
    yield indent + outline;
    return;
  }
  yield indent + outline.head;
  for (const part of outline.body) yield* linesOf(part, `${indent}  `);
  yield indent + outline.tail;
}

function block(head: ByteString, body: Outline[], tail = "}"): Outline {
  return { head, body, tail };
}

function outlineOf(node: QueryNode, analyzers: Analyzers): Outline {
  const outline = withoutAttributes(node, analyzers);
  const attributes = [
    node.weight !== undefined && `$weight: ${node.weight};`,
    "slop" in node && !isPhrase(node) && `$slop: ${node.slop};`,
    "inOrder" in node && !isPhrase(node) && "$inorder: true;",
  ].filter(Boolean);
  if (attributes.length === 0) return outline;
  const suffix = ` => { ${attributes.join(" ")} }`;
  return typeof outline === "string"
    ? outline + suffix
    : { ...outline, tail: outline.tail + suffix };
}

function withoutAttributes(node: QueryNode, analyzers: Analyzers): Outline {
  const nested = (child: QueryNode): Outline => outlineOf(child, analyzers);
  const field = "field" in node ? nameOf(analyzers, node.field) : "";
  switch (node.kind) {
    case "all":
      return "<WILDCARD>";
    case "none":
      return "<empty>";
    case "and":
      return block(isPhrase(node) ? "EXACT {" : "INTERSECT {", node.children.map(nested));
    case "or":
      return block("UNION {", node.children.map(nested));
    case "not":
    case "optional":
      return block(`${node.kind.toUpperCase()}{`, [nested(node.child)]);
    case "text":
      return describeText(node, analyzers);
    case "tag":
      return block(`TAG:${field} {`, node.terms.map(describeTerm));
    case "missing":
      return `ISMISSING{${field.slice(1)}}`;
    case "numeric":
      return describeRange(node, field);
    case "geo":
      return `GEO ${field.slice(1)}:{${fixed(node.longitude)},${fixed(node.latitude)} --> ${fixed(node.radius)} ${node.unit}}`;
    case "shape":
      return `GEOSHAPE{${field} ${node.relation} ${node.text}}`;
    case "vectorRange":
      return `VECTOR {vectors within ${node.radius} in ${field}${yielded(node.distanceName)}}`;
  }
}

function isPhrase(node: QueryNode): boolean {
  return node.kind === "and" && node.slop === 0 && node.inOrder === true;
}

function describeText(node: TextNode, analyzers: Analyzers): Outline {
  const searched = node.fields?.map((field) => analyzers.index.fields[field]!);
  const scope = searched ? `@${excerpt(searched.map(({ name }) => excerpt(name)).join("|"))}:` : "";
  const analyzer = analyzers.of(node.language);
  const text = analyzer.fold(node.term.text);
  const line = scope + describeTerm({ ...node.term, text });
  const hasStems = (searched ?? analyzers.index.fields).some(
    (field) => field.type === "text" && !field.noStem,
  );
  if (node.term.match !== "exact" || node.verbatim || !hasStems) return line;
  return block(`${scope}UNION {`, [line, `${scope}+${analyzer.stem(node.term.text)}(expanded)`]);
}

export function describeTerm({ match, text }: Term): ByteString {
  if (match === "exact") return text || '""';
  const before = match === "suffix" || match === "infix" ? "*" : "";
  const after = match === "prefix" || match === "infix" ? "*" : "";
  return `${match.toUpperCase()}{${before}${text}${after}}`;
}

function describeRange({ min, max, excludesMin, excludesMax }: NumericNode, field: string): string {
  const [above, below] = [excludesMin ? "<" : "<=", excludesMax ? "<" : "<="];
  return `NUMERIC {${fixed(min)} ${above} ${field} ${below} ${fixed(max)}}`;
}

const nameOf = (analyzers: Analyzers, field: number): ByteString =>
  `@${analyzers.index.fields[field]!.name}`;

const fixed = (value: number): string => value.toFixed(6).replace("Infinity", "inf");

const yielded = (name: ByteString | undefined): ByteString =>
  name === undefined ? "" : `, yields distance as \`${name}\``;
