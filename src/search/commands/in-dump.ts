// Compares a definition with the existing ones, ignoring letter case, defaults and the order of options.

import { CommandError } from "../../store/command.ts";
import type { ByteString, Field, IndexDefinition } from "../definition.ts";
import { WordReader } from "../word-reader.ts";
import { createCommand } from "./dump.ts";
import { readAlteration, readDefinition } from "./schema/parse-definition.ts";

/** Returns true if a reply of FT._DUMP has what an FT.CREATE, FT.ALTER or FT.ALIASADD defines. */
export function isInDump(words: readonly ByteString[], dump: readonly ByteString[][]): boolean {
  const find = (command: string, name: ByteString) =>
    dump.find((one) => one[0] === command && one[1] === name);
  const command = words[0]!.toUpperCase();
  const aliased = find("FT.ALIASUPDATE", words[1]!)?.[2];
  if (command === "FT.ALIASADD") return aliased === words[2];
  const created = find("FT.CREATE", aliased ?? words[1]!);
  if (created === undefined) return false;
  const index = readDefinition(new WordReader(created, 1));
  if (command === "FT.CREATE") {
    return textOf(index) === textOf(readDefinition(new WordReader(words, 1)));
  }
  const fieldText = (field: Field) => textOf({ ...index, fields: [field] });
  const existing = new Set(index.fields.map(fieldText));
  try {
    const added = readAlteration({ ...index, fields: [] }, new WordReader(words, 2));
    return added.fields.every((field) => existing.has(fieldText(field)));
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}

const textOf = (index: IndexDefinition): string => JSON.stringify(createCommand(index));
