// Compares function libraries and the definitions of search indexes.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Bytes } from "../../client/text/bytes.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { bytesOf, errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import type { Finding, Findings } from "./findings.ts";
import type { Sides } from "./read-both.ts";
import type { Server } from "./server.ts";

/** The variants of each definition, by subject and name. Only a cluster can have several. */
type Definitions = Map<Finding["subject"], Map<Bytes, Set<string>>>;

/** A server has refused to list its definitions. */
class Refusal extends Error {}

/** Stands for the definition of an index on a server that reports only its name. */
const UNKNOWN = "?";
const NO_FUNCTIONS = /^ERR this node runs no scripts/;
const NO_SEARCH = /^ERR (unknown command|this node has no search|.*ft\._(dump|list))/i;
const ADVICE = "Allow the command, or add --keys-only";

/** `isOneWay` ignores the definitions that only B has. */
export async function compareLibraries(sides: Sides, findings: Findings, isOneWay: boolean) {
  const found = await readAll(sides, readLibraries, "function libraries", 0, findings);
  if (found !== undefined) report(found, undefined, findings, isOneWay);
}

/** Both sides must have selected `database`. */
export async function compareIndexes(
  sides: Sides,
  database: number,
  findings: Findings,
  isOneWay: boolean,
) {
  const found = await readAll(sides, readIndexes, "search indexes", database, findings);
  if (found !== undefined) report(found, database, findings, isOneWay);
}

type Add = (subject: Finding["subject"], name: Bytes, definition: string) => void;

/** Resolves to undefined if a side refuses to list its definitions. */
async function readAll(
  sides: Sides,
  read: (server: Server, add: Add, database: number) => Promise<void>,
  plural: string,
  database: number,
  findings: Findings,
): Promise<[Definitions, Definitions] | undefined> {
  const found: Definitions[] = [];
  for (const side of sides) {
    const definitions: Definitions = new Map();
    const add: Add = (subject, name, definition) => {
      const names = definitions.get(subject) ?? new Map<Bytes, Set<string>>();
      definitions.set(
        subject,
        names.set(name, (names.get(name) ?? new Set<string>()).add(definition)),
      );
    };
    try {
      for (const server of side.hasDatabase ? side.servers : []) await read(server, add, database);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      findings.addProblem(`the ${plural} of ${side.name}: ${error.message}. ${ADVICE}`);
      return undefined;
    }
    found.push(definitions);
  }
  return [found[0]!, found[1]!];
}

function report(
  [a, b]: readonly [Definitions, Definitions],
  database: number | undefined,
  findings: Findings,
  isOneWay: boolean,
) {
  const isByName = [a, b].some((side) =>
    [...(side.get("index")?.values() ?? [])].some((variants) => variants.has(UNKNOWN)),
  );
  if (isByName)
    findings.notes.add("the search indexes of Redis and Valkey are compared only by name");
  for (const subject of isByName ? (["index"] as const) : new Set([...a.keys(), ...b.keys()])) {
    const [ofA, ofB] = [a.get(subject), b.get(subject)];
    for (const name of new Set([...(ofA?.keys() ?? []), ...(ofB?.keys() ?? [])])) {
      const [one, other] = [ofA?.get(name), ofB?.get(name)];
      const isEqual = one?.size === other?.size && [...(one ?? [])].every((it) => other!.has(it));
      const kind = one === undefined ? "missingInA" : other === undefined ? "missingInB" : "value";
      if (kind === "value" && (isEqual || isByName)) continue;
      if (kind === "missingInA" && isOneWay) continue;
      findings.add(subject, database, fromLatin1(name), { kind });
    }
  }
}

async function readLibraries(server: Server, add: Add): Promise<void> {
  const reply = await server.ask("FUNCTION", "LIST", "WITHCODE");
  const error = errorOf(reply);
  if (error !== undefined) {
    const isBeforeFunctions = Number.parseInt(server.info.get("redis_version") ?? "", 10) < 7;
    if (isBeforeFunctions || NO_FUNCTIONS.test(error)) return;
    throw new Refusal(server.refusal("FUNCTION LIST", error));
  }
  for (const library of itemsOf(reply)) {
    const fields = wordsOf(library);
    const field = (name: string) =>
      fields[fields.findIndex((one, at) => at % 2 === 0 && one === name) + 1]!;
    add("library", field("library_name"), field("library_code"));
  }
}

async function readIndexes(server: Server, add: Add, database: number): Promise<void> {
  // Redis has indexes only in database 0, and lists them in every database.
  if (database !== 0 && !server.isRinglet && !server.info.has("valkey_version")) return;
  const command = server.isRinglet ? "FT._DUMP" : "FT._LIST";
  const reply = await server.ask(command);
  const error = errorOf(reply);
  if (error !== undefined && !NO_SEARCH.test(error))
    throw new Refusal(server.refusal(command, error));
  for (const item of itemsOf(reply)) {
    if (server.isRinglet) addCommand(wordsOf(item), add);
    else add("index", latin1(bytesOf(item)), UNKNOWN);
  }
}

/** Terms are added one by one, because servers may order and group them differently. */
function addCommand([command, name = "", ...rest]: readonly Bytes[], add: Add): void {
  if (command === "FT.DICTADD") for (const term of rest) add("dictionary", name, term);
  else if (command === "FT.SYNUPDATE") {
    for (const term of rest.slice(2)) add("synonyms", name, JSON.stringify([rest[0], term]));
  } else add(command === "FT.ALIASUPDATE" ? "alias" : "index", name, JSON.stringify(rest));
}

const wordsOf = (reply: RespValue): Bytes[] => itemsOf(reply).map((item) => latin1(bytesOf(item)));
