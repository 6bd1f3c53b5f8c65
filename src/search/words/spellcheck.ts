// FT.SPELLCHECK index query [DISTANCE edits] [TERMS INCLUDE | EXCLUDE dict] ... [DIALECT dialect]

import { CommandError } from "../../store/command.ts";
import { inParts } from "../../store/slices/computation.ts";
import type { LongReply } from "../../store/slices/steps.ts";
import { namedIndex, type SearchContext } from "../commands/context.ts";
import { defaultQueryOptions, readQueryOption } from "../commands/query-options.ts";
import type { ByteString } from "../definition.ts";
import { noSuchIndex } from "../errors.ts";
import { MAX_CHECKED_WORDS, textBytes } from "../limits.ts";
import { type ParseOptions, parseQuery } from "../query/parse.ts";
import type { Work } from "../source.ts";
import { analyzerOf } from "../text/analyzer.ts";
import { WordReader } from "../word-reader.ts";
import { type CheckedWord, type Correction, corrections } from "./suggestions.ts";

const MAX_DISTANCE = 4;
const QUERY_OPTIONS = ["DIALECT", "PARAMS", "TIMEOUT"];

export function* spellcheck(context: SearchContext): Work<void> {
  const { source, reply, readableKeys } = context;
  const index = yield* namedIndex(context, noSuchIndex);
  const options = defaultQueryOptions(context.settings);
  const dictionaries = { INCLUDE: new Set<ByteString>(), EXCLUDE: new Set<ByteString>() };
  let distance = 1;
  for (const words = new WordReader(context.words, 3); !words.done;) {
    const keyword = words.keyword();
    if (keyword === "DISTANCE") distance = words.integer(keyword, 1, MAX_DISTANCE);
    else if (keyword === "TERMS") {
      dictionaries[words.choice(keyword, ["INCLUDE", "EXCLUDE"])].add(words.value(keyword));
    } else if (QUERY_OPTIONS.includes(keyword)) readQueryOption(keyword, words, options);
    else throw words.unknown();
  }
  const [include, exclude] = [[...dictionaries.INCLUDE], [...dictionaries.EXCLUDE]];
  if (readableKeys && ![...include, ...exclude].every((name) => readableKeys.hasAllFrom(name))) {
    throw new CommandError(
      "NOPERM the ticket or user does not allow reading this dictionary; nothing was run. It needs read permission for the keys that start with the dictionary's name",
    );
  }
  const words = wordsIn(context.words[2]!, { ...options, definition: index });
  const result = yield* source.query(index, options.timeoutMs, (partitions) =>
    corrections(source, partitions, words, { index, distance, include, exclude }),
  );
  yield* writeCorrections(reply, result);
}

/** Returns the words of a query in their order, without stop words, patterns and tags. */
function wordsIn(query: ByteString, options: ParseOptions): CheckedWord[] {
  const analyzer = analyzerOf(options.definition);
  const words: CheckedWord[] = [];
  const add = (word: CheckedWord) => {
    if (words.push(word) <= MAX_CHECKED_WORDS) return;
    throw new CommandError(
      `ERR FT.SPELLCHECK checks at most ${MAX_CHECKED_WORDS} words: divide the text into several queries`,
    );
  };
  const onText: ParseOptions["onText"] = (text, fields) => {
    const scanner = analyzer.scan(text);
    let pairs: ByteString[] = [];
    let start = 0;
    for (let term = scanner.next(); term !== undefined; term = scanner.next()) {
      if (!scanner.isUnspaced) {
        if (!analyzer.stopWords.has(term)) add({ text: term, terms: [term], fields });
      } else if (scanner.firstEnd !== scanner.end) {
        if (pairs.push(term) === 1) start = scanner.start;
      } else if (pairs.length !== 0) {
        // A run of text without spaces is checked as one word.
        add({ text: analyzer.fold(text.slice(start, scanner.end)), terms: pairs, fields });
        pairs = [];
      }
    }
  };
  parseQuery(query, { ...options, onText });
  return words;
}

function* writeCorrections(reply: LongReply, result: readonly Correction[]): Work<void> {
  const isResp3 = reply.protocol === 3;
  reply.expect(textBytes(result));
  if (isResp3) {
    reply.map(1);
    reply.latin1("results");
    reply.map(result.length);
  } else reply.array(result.length);
  for (const [word, suggestions] of result) {
    if (!isResp3) {
      reply.array(3);
      reply.latin1("TERM");
    }
    reply.latin1(word);
    reply.array(suggestions.length);
    for (const batch of inParts(suggestions)) {
      for (const [text, score] of batch) {
        if (isResp3) {
          reply.map(1);
          reply.latin1(text);
          reply.double(score);
        } else {
          reply.array(2);
          reply.double(score);
          reply.latin1(text);
        }
      }
      yield;
    }
  }
}
