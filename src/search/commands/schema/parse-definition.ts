// Parses the arguments of FT.CREATE and FT.ALTER into an index definition.

import { CommandError } from "../../../store/command.ts";
import { parsePath } from "../../../store/json/path.ts";
import type { ByteString, IndexDefinition } from "../../definition.ts";
import { excerpt, unsupported } from "../../errors.ts";
import { documentFilter } from "../../index/document-filter.ts";
import { MAX_DEFINITION_BYTES, MAX_FIELDS, MAX_TEXT_FIELDS, textBytes } from "../../limits.ts";
import type { WordReader } from "../../word-reader.ts";
import { readLanguage } from "../language.ts";
import { readField } from "./parse-field.ts";

/** Reads `name [option ...] SCHEMA field ...`. */
export function readDefinition(words: WordReader): IndexDefinition {
  const name = words.value("FT.CREATE");
  const index: IndexDefinition = { name, on: "hash", prefixes: [""], score: 1, fields: [] };
  while (!words.take("SCHEMA")) {
    if (words.done) throw new CommandError("ERR No schema found: add SCHEMA and the fields");
    Object.assign(index, readIndexOption(words));
  }
  return withFields(index, words);
}

/** Reads `SCHEMA ADD field ...`, and returns the extended definition. */
export function readAlteration(index: IndexDefinition, words: WordReader): IndexDefinition {
  if (words.take("SKIPINITIALSCAN")) throw initialScanRequired();
  if (words.take("SCHEMA") && words.take("ADD")) return withFields(index, words);
  throw new CommandError("ERR expected SCHEMA ADD after the name of the index");
}

function readIndexOption(words: WordReader): Partial<IndexDefinition> {
  const option = words.keyword();
  switch (option) {
    case "ON":
      return { on: words.choice(option, ["hash", "json"]) };
    case "PREFIX": {
      const prefixes = words.list(option);
      return prefixes.length === 0 ? {} : { prefixes };
    }
    case "FILTER":
      return { filter: words.value(option) };
    case "SCORE":
      return { score: words.number(option, 0, 1) };
    case "SCORE_FIELD":
      return { scoreField: words.value(option) };
    case "STOPWORDS":
      return { stopWords: words.list(option) };
    case "NOOFFSETS":
      return { noOffsets: true };
    case "NOFIELDS":
      return { noFields: true };
    case "NOFREQS":
      return { noFrequencies: true };
    case "LANGUAGE": {
      const language = readLanguage(words);
      // An English index has the definition that earlier releases store.
      return language === "english" ? {} : { language };
    }
    case "LANGUAGE_FIELD":
      words.requireVersion5(option, () => unsupported(option, "remove the option"));
      words.requireStemmers();
      return { languageField: words.value(option) };
    case "FOLDACCENTS":
      words.requireVersion5(option);
      return { foldAccents: true };
    case "NOHL":
      // Release 0.2 accepts the option, but does not store it.
      return words.hasVersion5() ? { noHighlight: true } : {};
    case "MAXTEXTFIELDS":
      // Every index can have the maximum number of TEXT fields.
      return {};
    case "SKIPINITIALSCAN":
      throw initialScanRequired();
    case "TEMPORARY":
      return { idleSeconds: words.integer(option) };
    case "PAYLOAD_FIELD":
      words.requireVersion5(option, () => unsupported(option, "remove the option"));
      return { payloadField: words.value(option) };
    case "INDEXALL":
      throw unsupported(option, "remove the option");
    default:
      if (!words.hasValkeyOptions) throw words.unknown();
      return valkeyOption(option, words);
  }
}

function valkeyOption(option: string, words: WordReader): Partial<IndexDefinition> {
  switch (option) {
    case "NOSTOPWORDS":
      return { stopWords: [] };
    case "WITHOFFSETS":
      // This is the default.
      return {};
    case "MINSTEMSIZE":
    case "PUNCTUATION":
      throw unsupported(option, "remove the option");
    default:
      throw words.unknown();
  }
}

/** Throws if a JSONPath or the FILTER expression is invalid. */
function checkSyntax(index: IndexDefinition): void {
  documentFilter(index);
  if (index.on === "hash") return;
  for (const { identifier } of index.fields) checkPath(identifier);
  if (index.scoreField !== undefined) checkPath(index.scoreField);
  if (index.payloadField !== undefined) checkPath(index.payloadField);
  if (index.languageField !== undefined) checkPath(index.languageField);
}

function checkPath(path: ByteString): void {
  try {
    parsePath(path);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(`${error.message}, in \`${excerpt(path)}\``);
  }
}

function initialScanRequired(): CommandError {
  return unsupported("SKIPINITIALSCAN", "an index always covers existing keys. Remove the option");
}

/** Adds the fields that the remaining arguments declare. */
function withFields(index: IndexDefinition, words: WordReader): IndexDefinition {
  if (words.done) throw new CommandError("ERR Fields arguments are missing");
  const fields = [...index.fields];
  while (!words.done) {
    const field = readField(words, index.on);
    if (fields.some(({ name }) => name === field.name)) {
      throw new CommandError(`ERR Duplicate field in schema - ${excerpt(field.name)}`);
    }
    if (fields.push(field) > MAX_FIELDS) throw tooLarge(`${MAX_FIELDS} fields`);
  }
  const textFields = fields.filter(({ type }) => type === "text");
  if (textFields.length > MAX_TEXT_FIELDS) throw tooLarge(`${MAX_TEXT_FIELDS} TEXT fields`);
  const extended = { ...index, fields };
  if (textBytes(extended) > MAX_DEFINITION_BYTES) throw tooLarge(`${MAX_DEFINITION_BYTES} bytes`);
  checkSyntax(extended);
  return extended;
}

function tooLarge(limit: string): CommandError {
  return new CommandError(`ERR Schema is limited to ${limit}. No index was created or changed`);
}
