// Parses the query language of FT.SEARCH and FT.AGGREGATE.
//
//   query   = clauses ["=>" knn]
//   clauses = unary+ ("|" unary+)*        dialect 2 and later
//           = (unary ("|" unary)*)+       dialect 1
//   unary   = ("-" | "~") unary | primary ["=>" attributes]
//   primary = "(" clauses ")" | "*" | phrase | term | "ismissing(@" field ")"
//           | "@" field condition | "@" field ("|" field)* ":" unary
//
// In dialect 1, consecutive plain words are one primary, and a field also applies to the
// alternatives that follow it.

import { CommandError } from "../../store/command.ts";
import type { ByteString, IndexDefinition } from "../definition.ts";
import { excerpt } from "../errors.ts";
import { MAX_QUERY_DEPTH } from "../limits.ts";
import { type Analyzer, analyzerOf } from "../text/analyzer.ts";
import { isAscii } from "../text/unicode.ts";
import { readAttributes, withAttributes, withProximity } from "./attributes.ts";
import { readCondition, readIsMissing } from "./conditions.ts";
import {
  fieldPosition,
  NO_FIELD,
  readFieldName,
  requireIndexEmpty,
  resolveField,
} from "./fields.ts";
import { Scanner, unescaped } from "./scanner.ts";
import { ASCII_PUNCTUATION, splitPhrase, splitTerm } from "./split.ts";
import { NUMBER_WORD, readQuoted, readTerm } from "./terms.ts";
import type { Query, QueryNode, Term } from "./tree.ts";
import { readKnn } from "./vector-clauses.ts";

export interface ParseOptions {
  readonly definition: IndexDefinition;
  readonly dialect: number;
  readonly params: ReadonlyMap<ByteString, ByteString>;
  readonly language?: string;
  readonly verbatim?: true;
  readonly noStopWords?: true;
  readonly slop?: number;
  readonly inOrder?: true;
  readonly inFields?: readonly ByteString[];
  readonly inKeys?: readonly ByteString[];
  readonly onWord?: OnWord | undefined;
  /** Receives each word and each phrase, with escapes, and the TEXT fields that it is limited to. */
  readonly onText?: (text: ByteString, fields: readonly number[] | undefined) => void;
}

/** Receives each word that can have synonyms, and returns the terms of its synonym groups. */
export type OnWord = (word: ByteString) => readonly ByteString[] | undefined;

/** Parses a query. Throws CommandError if it is invalid or exceeds a limit. */
export function parseQuery(text: ByteString, options: ParseOptions): Query {
  const query = new Parser(text, options).query();
  checkDistanceNames(query, options.definition);
  forEachNode(query.root, (node) => checkIndexOptions(node, options.definition));
  return options.inKeys === undefined ? query : { ...query, keys: options.inKeys };
}

/** Returns the names of the vector distances that a query yields. The KNN distance is first. */
export function distanceNames({ root, knn }: Query): ByteString[] {
  const names = knn === undefined ? [] : [knn.distanceName];
  forEachNode(root, (node) => {
    if ("distanceName" in node) names.push(node.distanceName);
  });
  return names;
}

export function forEachNode(node: QueryNode, visit: (node: QueryNode) => void): void {
  visit(node);
  if ("children" in node) for (const child of node.children) forEachNode(child, visit);
  else if ("child" in node) forEachNode(node.child, visit);
}

function checkIndexOptions(node: QueryNode, { noOffsets, noFields }: IndexDefinition): void {
  if (noOffsets && ("slop" in node || "inOrder" in node)) {
    throw new CommandError("ERR phrases, SLOP and INORDER need an index without NOOFFSETS");
  }
  if (noFields && "fields" in node) {
    throw new CommandError("ERR searching a specific TEXT field needs an index without NOFIELDS");
  }
}

function checkDistanceNames(query: Query, definition: IndexDefinition): void {
  const seen = new Set<ByteString>();
  for (const name of distanceNames(query)) {
    if (seen.has(name) || fieldPosition(definition, name) !== NO_FIELD) {
      throw new CommandError(
        `ERR Property \`${excerpt(name)}\` already exists: give the distance another name`,
      );
    }
    seen.add(name);
  }
}

/** A part of a query. It is undefined if it has only stop words, and is then left out. */
type Clause = QueryNode | undefined;

/** Punctuation that is not an operator separates words. So does an apostrophe after a word. */
const SEPARATORS = /(?:(?<=[\w\x80-\xff])')?[\0- !#&+,./<>?^`\x7f]*(?:=+(?!>))?/y;
const CLAUSES_END = /[|)]|=>/y;
const LONE_STAR = /\*(?![\w\\\x80-\xff$"'])/y;
const WORD_START = /[\w\\\x80-\xff]/y;
/** An alternative that does not start with a field of its own. */
const ALTERNATIVE_IN_FIELD = /\|(?![\s(~-]{0,1024}@)/y;

class Parser {
  readonly #scanner: Scanner;
  readonly #options: ParseOptions;
  readonly #analyzer: Analyzer;
  /** The TEXT fields that words are searched in, or undefined for all of them. */
  #fields: readonly number[] | undefined;
  #isInField = false;
  #depth = 0;

  constructor(text: ByteString, options: ParseOptions) {
    const { definition, inFields } = options;
    this.#scanner = new Scanner(text, options.dialect, options.params);
    this.#options = options;
    this.#analyzer = analyzerOf(definition, options.language);
    if (inFields === undefined || inFields.length === 0) return;
    const names = new Set(inFields);
    this.#limitFields(
      definition.fields.flatMap(({ type, name }, i) =>
        type === "text" && names.has(name) ? i : [],
      ),
    );
  }

  query(): Query {
    const scanner = this.#scanner;
    const root = (this.#peek() === "" ? undefined : this.#clauses()) ?? { kind: "none" };
    const knn = scanner.take("=>") && readKnn(scanner, this.#options.definition);
    if (this.#peek() !== "") throw scanner.syntaxError("expected the end of the query");
    return knn ? { root, knn } : { root };
  }

  /** Skips separators and returns the next character, or "" at the end. */
  #peek(): string {
    const scanner = this.#scanner;
    for (let runs = 0; scanner.match(SEPARATORS) || this.#skipStrayQuote(); runs++) {
      // Counting bounds the time for a query that is nothing but punctuation.
      if (runs > 0) scanner.countTerm();
    }
    return scanner.peek();
  }

  /** Skips a single quote that does not open a phrase. */
  #skipStrayQuote(): boolean {
    const scanner = this.#scanner;
    if (scanner.peek() !== "'") return false;
    const start = scanner.offset;
    const isStray = readQuoted(scanner) === undefined;
    scanner.offset = isStray ? start + 1 : start;
    return isStray;
  }

  #clauses(): Clause {
    const unary = (): Clause => this.#unary();
    return this.#scanner.dialect === 1
      ? this.#intersection(() => this.#union(unary))
      : this.#union(() => this.#intersection(unary));
  }

  #union(operand: () => Clause, operator = /\|/y): Clause {
    const clauses = [operand()];
    while (this.#peek() === "|" && this.#scanner.match(operator)) clauses.push(operand());
    const children = clauses.filter((clause) => clause !== undefined);
    return children.length > 1 ? { kind: "or", children } : children[0];
  }

  #intersection(operand: () => Clause): Clause {
    const clauses = [operand()];
    while (this.#peek() !== "" && !this.#scanner.sees(CLAUSES_END)) clauses.push(operand());
    return this.#and(clauses);
  }

  #and(
    clauses: readonly Clause[],
    slop = this.#options.slop,
    inOrder = this.#options.inOrder,
  ): Clause {
    const children = clauses.filter((clause) => clause !== undefined);
    if (children.length < 2) return children[0];
    return withProximity({ kind: "and", children }, slop, inOrder);
  }

  #unary(): Clause {
    if (++this.#depth > MAX_QUERY_DEPTH) {
      throw new CommandError(`ERR the query is nested more than ${MAX_QUERY_DEPTH} levels deep`);
    }
    const next = this.#peek();
    const isOperator = next === "~" || (next === "-" && !this.#scanner.sees(NUMBER_WORD));
    const clause = isOperator ? this.#prefixed(next) : this.#primary(next);
    this.#depth--;
    const attributes = readAttributes(this.#scanner);
    return clause && attributes.length > 0 ? withAttributes(clause, attributes) : clause;
  }

  #prefixed(operator: string): Clause {
    this.#scanner.expect(operator);
    this.#scanner.countTerm();
    const child = this.#unary();
    return child && { kind: operator === "-" ? "not" : "optional", child };
  }

  #primary(next: string): Clause {
    const scanner = this.#scanner;
    if (next === "@") return this.#field();
    if (next === "(") return this.#group();
    if (next === "*" && scanner.sees(LONE_STAR)) return this.#all();
    const quoted = readQuoted(scanner);
    if (quoted !== undefined) return this.#phrase(quoted);
    return readIsMissing(scanner, this.#options.definition) ?? this.#words();
  }

  #group(): Clause {
    this.#scanner.expect("(");
    this.#scanner.countTerm();
    const clause = this.#clauses();
    this.#scanner.expect(")");
    return clause;
  }

  #all(): Clause {
    const scanner = this.#scanner;
    if (this.#isInField) throw scanner.syntaxError("expected a word before or after *");
    if (this.#depth > 1) scanner.requireDialect2("* inside another clause");
    scanner.expect("*");
    scanner.countTerm();
    return { kind: "all" };
  }

  #field(): Clause {
    const scanner = this.#scanner;
    const { definition } = this.#options;
    if (this.#isInField && scanner.dialect > 1) {
      throw scanner.syntaxError("a field cannot be used inside the clause of another field");
    }
    const names = [readFieldName(scanner)];
    const condition = readCondition(scanner, definition, names[0]!);
    if (condition !== undefined) return condition;
    while (scanner.peek() === "|") names.push(readFieldName(scanner, "|"));
    scanner.expect(":");
    return this.#textIn(names.map((name) => resolveField(scanner, definition, name, "text")));
  }

  /** Reads the clause after `@field:`. */
  #textIn(fields: readonly number[]): Clause {
    const [outerFields, wasInField] = [this.#fields, this.#isInField];
    this.#limitFields(fields);
    this.#isInField = true;
    const clause =
      this.#scanner.dialect === 1
        ? this.#union(() => this.#unary(), ALTERNATIVE_IN_FIELD)
        : this.#unary();
    this.#fields = outerFields;
    this.#isInField = wasInField;
    return clause;
  }

  #limitFields(fields: readonly number[]): void {
    const outer = this.#fields;
    this.#fields = [...new Set(fields)].filter(
      (field) => field !== NO_FIELD && (outer === undefined || outer.includes(field)),
    );
  }

  #phrase(text: ByteString): Clause {
    const scanner = this.#scanner;
    scanner.countTerm();
    if (scanner.takeAdjacent("*")) return this.#term({ match: "prefix", text: unescaped(text) });
    if (text === "") return this.#text({ match: "exact", text }, true);
    this.#options.onText?.(text, this.#fields);
    const clauses = splitPhrase(text, this.#analyzer, scanner).map((term) =>
      this.#text(term, true),
    );
    return this.#and(clauses, 0, true);
  }

  /** Reads one term, or in dialect 1 a run of plain words. */
  #words(): Clause {
    const scanner = this.#scanner;
    const first = readTerm(scanner);
    if (scanner.dialect > 1 || first.match !== "exact") return this.#term(first);
    const clauses = [this.#term(first)];
    while (this.#peek() !== "" && scanner.sees(WORD_START)) {
      const start = scanner.offset;
      const term = readTerm(scanner);
      if (term.match !== "exact") {
        scanner.offset = start;
        break;
      }
      clauses.push(this.#term(term));
    }
    return this.#and(clauses);
  }

  /** Returns the clause for a term of the query, together with its synonyms. */
  #term(term: Term): Clause {
    const { onText, onWord, verbatim } = this.#options;
    const clause = this.#split(term, verbatim);
    if (clause === undefined || term.match !== "exact") return clause;
    onText?.(term.text.replace(ASCII_PUNCTUATION, "\\$&"), this.#fields);
    const synonyms = verbatim ? undefined : onWord?.(term.text);
    if (synonyms === undefined || synonyms.length === 0) return clause;
    const children = synonyms.flatMap((text) => {
      this.#scanner.countTerm();
      return this.#split({ match: "exact", text }, true) ?? [];
    });
    return { kind: "or", children: [clause, { kind: "or", children, areSynonyms: true }] };
  }

  /** Returns the clause for a word or a pattern, which can be several terms of the index. */
  #split(term: Term, verbatim: true | undefined): Clause {
    if (isAscii(term.text) || !this.#analyzer.isUnicode) return this.#text(term, verbatim);
    const hasPhrases = !this.#options.definition.noOffsets;
    const sequences = splitTerm(term, this.#analyzer, this.#scanner).map((terms) => {
      const clauses = terms.map((part) => this.#text(part, verbatim));
      return hasPhrases ? this.#and(clauses, 0, true) : this.#and(clauses);
    });
    const isOrdered = hasPhrases && term.match === "wildcard";
    return isOrdered ? this.#and(sequences, -1, true) : this.#and(sequences);
  }

  #text(term: Term, verbatim = this.#options.verbatim): Clause {
    const fields = this.#fields;
    const { language, noStopWords } = this.#options;
    const canBeStopWord = term.match === "exact" && !noStopWords;
    if (canBeStopWord && this.#analyzer.isStopWord(term.text)) return undefined;
    if (fields?.length === 0) return { kind: "none" };
    if (term.text === "" && fields !== undefined) {
      requireIndexEmpty(fields.map((field) => this.#options.definition.fields[field]!));
    }
    return {
      kind: "text",
      term,
      ...(fields && { fields }),
      ...(verbatim && { verbatim }),
      ...(language !== undefined && { language }),
    };
  }
}
