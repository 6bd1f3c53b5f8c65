// Parses the attributes of a clause, such as `=>{$weight: 2; $slop: 1}`.

import type { ByteString } from "../definition.ts";
import { unsupported } from "../errors.ts";
import { WordReader } from "../word-reader.ts";
import { type Scanner, unescaped } from "./scanner.ts";
import { readQuoted } from "./terms.ts";
import type { AndNode, QueryNode } from "./tree.ts";

/** The lookahead is bounded, because each enclosing clause repeats it. */
const ATTRIBUTES_START = /=>\s{0,1024}\{/y;
const VALUE = /[^\0- ;{}[\]$]+/y;

/** Reads the attributes that follow, if any, and returns their names and values in turn. */
export function readAttributes(scanner: Scanner): ByteString[] {
  const words: ByteString[] = [];
  while (scanner.peek() === "=" && scanner.match(ATTRIBUTES_START) !== "") {
    scanner.countTerm();
    while (scanner.take("$")) {
      words.push(scanner.word());
      scanner.expect(":");
      words.push(readValue(scanner));
      if (!scanner.take(";")) break;
    }
    scanner.expect("}");
  }
  return words;
}

/** Reads the value of an attribute or of a KNN option. */
export function readValue(scanner: Scanner): ByteString {
  scanner.countTerm();
  scanner.peek();
  const value = scanner.parameter() ?? unescaped(readQuoted(scanner) ?? scanner.match(VALUE));
  if (value === "") throw scanner.syntaxError("expected a value");
  return value;
}

export function withAttributes(node: QueryNode, attributes: readonly ByteString[]): QueryNode {
  const words = new WordReader(attributes);
  let result = node;
  while (!words.done) result = withAttribute(result, words);
  return result;
}

function withAttribute(node: QueryNode, words: WordReader): QueryNode {
  switch (words.keyword()) {
    case "WEIGHT":
      return { ...node, weight: words.number("$weight") };
    case "SLOP": {
      const slop = words.integer("$slop", -1);
      return node.kind === "and" ? withProximity(node, slop, node.inOrder) : node;
    }
    case "INORDER": {
      const inOrder = readBoolean(words, "$inorder");
      return node.kind === "and" ? withProximity(node, node.slop, inOrder) : node;
    }
    case "PHONETIC":
      if (readBoolean(words, "$phonetic")) throw unsupported("$phonetic", "use a %fuzzy% term");
      return node;
    case "YIELD_DISTANCE_AS":
      if (node.kind !== "vectorRange") throw words.unknown();
      return { ...node, distanceName: words.value("$yield_distance_as") };
    case "EPSILON":
      if (node.kind !== "vectorRange") throw words.unknown();
      return { ...node, epsilon: words.number("$epsilon") };
    default:
      throw words.unknown();
  }
}

/** Replaces the slop and the order of an intersection. A negative slop is unlimited. */
export function withProximity(node: AndNode, slop = -1, inOrder = false): AndNode {
  const { slop: _slop, inOrder: _inOrder, ...rest } = node;
  return { ...rest, ...(slop >= 0 && { slop }), ...(inOrder && { inOrder }) };
}

function readBoolean(words: WordReader, name: string): boolean {
  const value = words.choice(name, ["true", "false", "1", "0"]);
  return value === "true" || value === "1";
}
