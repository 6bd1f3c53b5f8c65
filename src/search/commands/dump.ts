// FT._DUMP returns the commands that recreate the indexes, aliases, synonyms and dictionaries of a
// database, for backups.

import type { ByteString, Field, IndexDefinition, VectorField } from "../definition.ts";
import type { Work } from "../source.ts";
import { WORD_COMMANDS } from "../words/backup.ts";
import type { SearchContext } from "./context.ts";

type Words = (ByteString | number)[];

export function* dump({ source, reply }: SearchContext): Work<void> {
  const commands: Words[] = [];
  for (const name of yield* source.names()) {
    const definition = yield* source.find(name);
    if (definition !== undefined) commands.push(createCommand(definition));
  }
  for (const names of yield* source.aliases()) commands.push(["FT.ALIASUPDATE", ...names]);
  const indexes = new Set(commands.map(([, name]) => name));
  for (const words of yield* source.readWords(WORD_COMMANDS, null)) {
    // On a ring, one member may have added synonyms while another dropped their index.
    if (words[0] === "FT.DICTADD" || indexes.has(words[1])) commands.push(words);
  }
  reply.array(commands.length);
  for (const words of commands) {
    reply.array(words.length);
    for (const word of words) reply.latin1(String(word));
    yield;
  }
}

export function createCommand(index: IndexDefinition): Words {
  return [
    ...["FT.CREATE", index.name, "ON", index.on.toUpperCase()],
    ...counted("PREFIX", index.prefixes),
    ...counted("STOPWORDS", index.stopWords),
    ...options({
      FILTER: index.filter,
      LANGUAGE: index.language,
      LANGUAGE_FIELD: index.languageField,
      FOLDACCENTS: index.foldAccents,
      SCORE: index.score,
      SCORE_FIELD: index.scoreField,
      PAYLOAD_FIELD: index.payloadField,
      TEMPORARY: index.idleSeconds,
      NOOFFSETS: index.noOffsets,
      NOHL: index.noHighlight,
      NOFIELDS: index.noFields,
      NOFREQS: index.noFrequencies,
    }),
    "SCHEMA",
    ...index.fields.flatMap((field) => fieldWords(field, index.on)),
  ];
}

function fieldWords(field: Field, on: IndexDefinition["on"]): Words {
  return [
    ...[field.identifier, "AS", field.name, field.type.toUpperCase()],
    ...typeWords(field, on),
    ...options({
      WITHSUFFIXTRIE: field.suffixTrie,
      INDEXEMPTY: field.indexEmpty,
      INDEXMISSING: field.indexMissing,
      SORTABLE: field.sortable,
      UNF: field.unnormalized,
      NOINDEX: field.noIndex,
    }),
  ];
}

function typeWords(field: Field, on: IndexDefinition["on"]): Words {
  switch (field.type) {
    case "text":
      return options({ WEIGHT: field.weight, NOSTEM: field.noStem });
    case "tag":
      return options({
        // JSON has no separator by default.
        SEPARATOR: on === "json" && field.separator === "" ? undefined : field.separator,
        CASESENSITIVE: field.caseSensitive,
      });
    case "vector":
      return vectorWords(field);
    case "geoshape":
      return [field.flat ? "FLAT" : "SPHERICAL"];
    case "numeric":
    case "geo":
      return [];
  }
}

function vectorWords({ elementType, dimensions, metric, hnsw }: VectorField): Words {
  const attributes = options({
    TYPE: elementType,
    DIM: dimensions,
    DISTANCE_METRIC: metric,
    M: hnsw?.m,
    EF_CONSTRUCTION: hnsw?.efConstruction,
    EF_RUNTIME: hnsw?.efRuntime,
    EPSILON: hnsw?.epsilon,
  });
  return counted(hnsw === undefined ? "FLAT" : "HNSW", attributes);
}

/** Returns the options that are set. True stands for an option without a value. */
function options(values: Record<string, ByteString | number | true | undefined>): Words {
  return Object.entries(values).flatMap(([name, value]) => {
    if (value === undefined) return [];
    return value === true ? [name] : [name, value];
  });
}

function counted(name: string, values: Readonly<Words> | undefined): Words {
  return values === undefined ? [] : [name, values.length, ...values];
}
