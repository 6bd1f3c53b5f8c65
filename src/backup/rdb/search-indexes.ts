// Exports and imports the definitions of search indexes over a client connection.

import { latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import { bytesOf, errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import type { SearchCommand } from "../../rdb/search-commands.ts";
import { ImportError, replyCode } from "./import-error.ts";
import type { NodeConnection } from "./node-connection.ts";

/**
 * Matches the errors of a node that cannot have indexes, such as a backend or a cluster before its
 * format switch, and of a client that may not read them.
 */
const NO_SEARCH = /^NOPERM |^ERR (unknown command|this node has no search|.*ft\._dump)/i;

/** The position of the first term in the commands of FT._DUMP that add terms. */
const FIRST_TERM: Readonly<Record<string, number>> = { "FT.SYNUPDATE": 4, "FT.DICTADD": 2 };

/**
 * Returns the commands that recreate the indexes of `database`, which must be selected, or undefined
 * if the client may not read them.
 */
export async function readIndexes(
  node: NodeConnection,
  database: number,
): Promise<SearchCommand[] | undefined> {
  const reply = await node.allowing(NO_SEARCH, "FT._DUMP");
  if (errorOf(reply)?.startsWith("NOPERM")) return undefined;
  return itemsOf(reply).map((command) => ({ database, words: itemsOf(command).map(bytesOf) }));
}

/**
 * Creates indexes and aliases, adds synonyms and dictionary words, and returns a note for the
 * summary. An existing index is kept. With `needsAll`, rejects with RdbError for any other refusal.
 */
export async function createIndexes(
  node: NodeConnection,
  commands: readonly SearchCommand[],
  needsAll = false,
  onOmission?: (what: string) => void,
): Promise<string> {
  if (commands.length === 0) return "";
  const refusals: string[] = [];
  const [definitions, terms] = [
    { done: 0, all: 0 },
    { done: 0, all: 0 },
  ];
  const { shards } = node;
  const owners = await shards?.locate(commands.map(({ words }) => words));
  for (const [at, command] of commands.entries()) {
    const { words } = command;
    const owner = owners?.[at] ?? 0;
    const reason =
      typeof owner === "string" ? owner : await create(shards?.nodes[owner] ?? node, command);
    const firstTerm = FIRST_TERM[latin1(words[0]!)];
    const [tally, count] =
      firstTerm === undefined ? [definitions, 1] : [terms, words.length - firstTerm];
    tally.all += count;
    if (reason === undefined) tally.done += count;
    else if (!needsAll) refusals.push(`${shownKey(words[1]!)} was refused: ${reason}`);
    else if (/ already exists$/.test(reason)) tally.done += count;
    else {
      const problem = `${latin1(words[0]!)} has failed (${replyCode(reason)})`;
      throw new ImportError("RDB_REFUSED", problem, problem);
    }
  }
  let note = "";
  if (definitions.all !== 0)
    note += `; created ${definitions.done} of ${definitions.all} search indexes and aliases`;
  if (terms.all !== 0)
    note += `; added ${terms.done} of ${terms.all} synonyms and dictionary words`;
  if (refusals.length === 0) return note;
  onOmission?.(`${refusals.length} of the search definitions (${refusals[0]})`);
  return `${note} (${refusals[0]})`;
}

/** Resolves to the reason if the node refuses the command. */
async function create(node: NodeConnection, { database, words }: SearchCommand) {
  if (!(await node.trySelect(database))) return `the node has no database ${database}`;
  return errorOf(await node.allowing(/^/, ...words));
}
