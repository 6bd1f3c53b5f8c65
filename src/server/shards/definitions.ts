/**
 * Reads the definitions of a shard, and finds those that it lacks. Definitions are function
 * libraries, search indexes, aliases, synonyms and dictionaries.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { contentOf, itemsOf } from "../../engine/encoded-replies.ts";

/** The commands that create some definitions, by the name of what they create. */
export type Definitions = ReadonlyMap<string, readonly string[]>;

export interface DefinitionKind {
  /** The command that lists the definitions. */
  readonly list: readonly Uint8Array[];
  /** Parses the RESP2 reply to that command. */
  parse(reply: Uint8Array): Definitions;
}

const textOf = (item: Uint8Array): string => latin1(contentOf(item));

export const LIBRARIES: DefinitionKind = {
  list: ["FUNCTION", "LIST", "WITHCODE"].map((word) => fromLatin1(word)),
  parse: (reply) =>
    new Map(
      itemsOf(reply).map((library) => {
        const fields = itemsOf(library);
        return [textOf(fields[1]!), ["FUNCTION", "LOAD", "REPLACE", textOf(fields.at(-1)!)]];
      }),
    ),
};

export const INDEXES: DefinitionKind = {
  list: [fromLatin1("FT._DUMP")],
  parse: (reply) =>
    new Map(
      itemsOf(reply).map((command) => {
        const words = itemsOf(command).map(textOf);
        // The other commands add words to a set, so they never conflict.
        const isNamed = createsIndex(words) || words[0] === "FT.ALIASUPDATE";
        return [JSON.stringify(isNamed ? words.slice(0, 2) : words), words];
      }),
    ),
};

/** Returns every definition that some shard has. In a conflict, the first shard wins. */
export function unionOf(shards: readonly Definitions[]): Definitions {
  const union = new Map<string, readonly string[]>();
  for (const [name, words] of shards.flatMap((definitions) => [...definitions])) {
    if (!union.has(name)) union.set(name, words);
  }
  return union;
}

/** Returns the commands that give a shard the wanted definitions. None of them deletes a key. */
export function repairsOf(present: Definitions, wanted: Definitions): (readonly string[])[] {
  const commands: (readonly string[])[] = [];
  let hasDropped = false;
  for (const [name, words] of wanted) {
    const isPresent = JSON.stringify(present.get(name)) === JSON.stringify(words);
    // Dropping an index also deletes its aliases and synonyms, which are listed after the index.
    if (isPresent && (createsIndex(words) || !hasDropped)) continue;
    if (createsIndex(words) && present.has(name)) {
      commands.push(["FT.DROPINDEX", words[1]!]);
      hasDropped = true;
    }
    commands.push(words);
  }
  return commands;
}

/** Returns the commands that delete indexes and dictionaries. None of them deletes a key. */
export function deletionsOf(definitions: Definitions): (readonly string[])[] {
  return [...definitions.values()].flatMap((words) => {
    if (createsIndex(words)) return [["FT.DROPINDEX", words[1]!]];
    return words[0] === "FT.DICTADD" ? [words.with(0, "FT.DICTDEL")] : [];
  });
}

const createsIndex = ([command]: readonly string[]): boolean => command === "FT.CREATE";
