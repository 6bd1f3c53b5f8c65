// Parses the declaration of one field in a schema.

import { ownValue } from "../../../base/own-value.ts";
import { CommandError } from "../../../store/command.ts";
import type { ByteString, Field, IndexDefinition, VectorField } from "../../definition.ts";
import { excerpt, unsupported } from "../../errors.ts";
import {
  MAX_DIMENSIONS,
  MAX_EF_CONSTRUCTION,
  MAX_EF_RUNTIME,
  MAX_HNSW_LINKS,
} from "../../limits.ts";
import { badArguments, WordReader } from "../../word-reader.ts";

/** The options without a value, in the order of FT.INFO, and the field types that have them. */
export const FIELD_FLAGS = {
  CASESENSITIVE: { property: "caseSensitive", types: ["tag"] },
  SORTABLE: { property: "sortable", types: ["text", "tag", "numeric", "geo"] },
  UNF: { property: "unnormalized", types: ["text", "tag", "numeric", "geo"] },
  NOSTEM: { property: "noStem", types: ["text"] },
  NOINDEX: { property: "noIndex", types: ["text", "tag", "numeric", "geo", "geoshape"] },
  WITHSUFFIXTRIE: { property: "suffixTrie", types: ["text", "tag"] },
  INDEXEMPTY: { property: "indexEmpty", types: ["text", "tag"] },
  INDEXMISSING: {
    property: "indexMissing",
    types: ["text", "tag", "numeric", "geo", "geoshape", "vector"],
  },
} as const;

const ELEMENT_TYPES = ["FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8"] as const;
const DEFAULT_HNSW = { m: 16, efConstruction: 200, efRuntime: 10, epsilon: 0.01 } as const;
const FIELD_TYPE = /^(?:TEXT|TAG|NUMERIC|GEO|GEOSHAPE|VECTOR)$/;

interface Names {
  readonly identifier: ByteString;
  readonly name: ByteString;
}

/** Reads `identifier [AS name] type [option ...]`. */
export function readField(words: WordReader, on: IndexDefinition["on"]): Field {
  const identifier = words.value("SCHEMA");
  const name = words.take("AS") ? words.value("AS") : identifier;
  const field = readType(words, { identifier, name }, on);
  for (;;) {
    const option = readFieldOption(words, field.type);
    if (option === undefined) break;
    Object.assign(field, option);
  }
  if (field.noIndex && field.indexMissing) {
    throw badArguments(`field \`${excerpt(name)}\``, "NOINDEX and INDEXMISSING exclude each other");
  }
  return field;
}

function readType(words: WordReader, names: Names, on: IndexDefinition["on"]): Field {
  switch (words.keyword()) {
    case "TEXT":
      return { ...names, type: "text", weight: 1 };
    case "TAG":
      return { ...names, type: "tag", separator: on === "hash" ? "," : "" };
    case "NUMERIC":
      return { ...names, type: "numeric" };
    case "GEO":
      return { ...names, type: "geo" };
    case "VECTOR":
      return readVectorField(words, names);
    case "GEOSHAPE":
      words.requireVersion5("GEOSHAPE", () =>
        unsupported("GEOSHAPE", "use a GEO field for points"),
      );
      return { ...names, type: "geoshape", ...(readIsFlat(words) && { flat: true }) };
    default:
      throw new CommandError(
        `ERR Invalid field type for field \`${excerpt(names.name)}\`: expected TEXT, TAG, NUMERIC, GEO or VECTOR`,
      );
  }
}

/** Reads the optional coordinate system of a GEOSHAPE field. */
function readIsFlat(words: WordReader): boolean {
  return !isAtField(words) && !words.take("SPHERICAL") && words.take("FLAT");
}

/** After `area GEOSHAPE`, "flat" is the next field in `flat TAG`, but an option in `flat tag TAG`. */
function isAtField(words: WordReader): boolean {
  const followsName = (word: string) => word === "AS" || FIELD_TYPE.test(word);
  return followsName(words.peek(1)) && !followsName(words.peek(2));
}

/** Reads the next option of a field. Returns undefined if the field has no more options. */
function readFieldOption(words: WordReader, type: Field["type"]): Partial<Field> | undefined {
  // In `title TEXT noindex AS hidden TAG`, "noindex" is the next field.
  if (words.peek(1) === "AS" && FIELD_TYPE.test(words.peek(3))) return undefined;
  const flag = ownValue(FIELD_FLAGS, words.peek());
  if (flag?.types.some((candidate) => candidate === type)) {
    words.keyword();
    return { [flag.property]: true };
  }
  // This option of Valkey states the default.
  if (words.hasValkeyOptions && !isAtField(words) && words.take("NOSUFFIXTRIE")) return {};
  // In `name TEXT weight NUMERIC`, "weight" is the next field.
  if (FIELD_TYPE.test(words.peek(1))) return undefined;
  if (type === "text" && words.take("WEIGHT")) return { weight: words.number("WEIGHT") };
  if (type === "text" && words.take("PHONETIC")) {
    throw unsupported("PHONETIC", "remove the option, and search with %fuzzy% terms");
  }
  if (type !== "tag" || !words.take("SEPARATOR")) return undefined;
  const separator = words.value("SEPARATOR");
  if (separator.length > 1) throw badArguments("SEPARATOR", "expected a single ASCII character");
  return { separator };
}

/** Reads `algorithm count attribute value ...`. */
function readVectorField(words: WordReader, names: Names): VectorField {
  if (words.take("SVS-VAMANA")) throw unsupported("SVS-VAMANA", "use HNSW or FLAT");
  const algorithm = words.choice("the vector algorithm", ["FLAT", "HNSW"]);
  const attributes = new WordReader(words.list(`VECTOR ${algorithm}`));
  const field: Partial<VectorField> = algorithm === "HNSW" ? { hnsw: DEFAULT_HNSW } : {};
  while (!attributes.done) Object.assign(field, readVectorAttribute(attributes, field.hnsw));
  const { elementType, dimensions, metric } = field;
  if (elementType === undefined || dimensions === undefined || metric === undefined) {
    throw badArguments(
      `VECTOR ${algorithm}`,
      "TYPE, DIM and DISTANCE_METRIC are required, and the count must include names and values",
    );
  }
  return { ...names, type: "vector", elementType, dimensions, metric, ...field };
}

function readVectorAttribute(words: WordReader, hnsw: VectorField["hnsw"]): Partial<VectorField> {
  const name = words.keyword();
  switch (name) {
    case "TYPE":
      return { elementType: words.choice(name, ELEMENT_TYPES) };
    case "DIM":
      return { dimensions: words.integer(name, 1, MAX_DIMENSIONS) };
    case "DISTANCE_METRIC":
      return { metric: words.choice(name, ["L2", "IP", "COSINE"]) };
    case "INITIAL_CAP":
    case "BLOCK_SIZE":
      // These are allocation hints. Vector memory grows on demand.
      words.integer(name);
      return {};
    default:
      if (hnsw === undefined) throw words.unknown();
      return { hnsw: { ...hnsw, ...readGraphAttribute(name, words) } };
  }
}

function readGraphAttribute(name: string, words: WordReader): Partial<VectorField["hnsw"]> {
  switch (name) {
    case "M":
      return { m: words.integer(name, 2, MAX_HNSW_LINKS) };
    case "EF_CONSTRUCTION":
      return { efConstruction: words.integer(name, 1, MAX_EF_CONSTRUCTION) };
    case "EF_RUNTIME":
      return { efRuntime: words.integer(name, 1, MAX_EF_RUNTIME) };
    case "EPSILON":
      return { epsilon: words.number(name) };
    default:
      throw words.unknown();
  }
}
