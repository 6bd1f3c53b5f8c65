// The options that FT.SEARCH, FT.AGGREGATE and FT.EXPLAIN share.

import { SEARCH_SETTINGS } from "../../base/settings/search-settings.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ByteString } from "../definition.ts";
import { excerpt, unsupported } from "../errors.ts";
import type { Scorer } from "../index/view.ts";
import { badArguments, type WordReader } from "../word-reader.ts";
import { readLanguage } from "./language.ts";

export interface QueryOptions {
  dialect: number;
  hasDialectOption?: true;
  readonly params: Map<ByteString, ByteString>;
  scorer: Scorer;
  timeoutMs: number;
  language?: string;
  verbatim?: true;
  noStopWords?: true;
  slop?: number;
  inOrder?: true;
  inFields?: readonly ByteString[];
  inKeys?: readonly ByteString[];
}

const MAX_DIALECT = SEARCH_SETTINGS.searchDefaultDialect.max;

const SCORERS: readonly Scorer[] = [
  "BM25STD",
  "BM25",
  "TFIDF",
  "TFIDF.DOCNORM",
  "DISMAX",
  "DOCSCORE",
];

export function defaultQueryOptions(settings: Settings): QueryOptions {
  return {
    dialect: settings.get("searchDefaultDialect"),
    timeoutMs: settings.get("searchTimeoutMs"),
    params: new Map(),
    scorer: "BM25STD",
  };
}

/** Reads the option whose keyword was just consumed. Throws if the keyword is unknown. */
export function readQueryOption(keyword: string, words: WordReader, options: QueryOptions): void {
  switch (keyword) {
    case "DIALECT":
      options.dialect = words.integer(keyword, 1, MAX_DIALECT);
      options.hasDialectOption = true;
      break;
    case "PARAMS":
      readParams(words.list(keyword), options.params);
      // Dialect 1 has no parameters. Clients for Valkey send them without DIALECT.
      if (!options.hasDialectOption) options.dialect = Math.max(options.dialect, 2);
      break;
    case "SCORER":
      options.scorer = words.choice(keyword, SCORERS);
      break;
    case "TIMEOUT":
      options.timeoutMs = words.integer(keyword);
      break;
    case "VERBATIM":
      options.verbatim = true;
      break;
    case "NOSTOPWORDS":
      options.noStopWords = true;
      break;
    case "SLOP": {
      // Clients send -1 for an unlimited slop.
      const slop = words.integer(keyword, -1);
      if (slop >= 0) options.slop = slop;
      break;
    }
    case "INORDER":
      options.inOrder = true;
      break;
    case "INFIELDS":
      options.inFields = words.list(keyword);
      break;
    case "INKEYS":
      options.inKeys = words.list(keyword);
      break;
    case "LANGUAGE":
      options.language = readLanguage(words);
      break;
    case "WITHCOUNT":
    case "WITHOUTCOUNT":
      // WITHOUTCOUNT permits an inexact count. The count is always exact.
      break;
    case "ALLSHARDS":
    case "SOMESHARDS":
    case "CONSISTENT":
    case "INCONSISTENT":
      // These options of Valkey permit or forbid partial results. Results are never partial.
      if (!words.hasValkeyOptions) throw words.unknown();
      break;
    case "EXPANDER":
    case "EXPLAINSCORE":
    case "FORMAT":
    case "HIGHLIGHT":
    case "PAYLOAD":
    case "SUMMARIZE":
    case "WITHPAYLOADS":
      throw unsupported(keyword, "remove the option");
    default:
      throw words.unknown();
  }
}

function readParams(list: readonly ByteString[], params: Map<ByteString, ByteString>): void {
  if (list.length % 2 !== 0) throw badArguments("PARAMS", "expected pairs of a name and a value");
  for (let i = 0; i < list.length; i += 2) {
    const name = list[i]!;
    if (params.has(name)) throw badArguments("PARAMS", `Duplicate parameter \`${excerpt(name)}\``);
    params.set(name, list[i + 1]!);
  }
}
