// Copies the functions and the search definitions of an outbound migration. Change streams do not
// report them, so they are read again periodically, and at the cut-over.

import { MigrationError } from "../../backup/migration-errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { shownKey } from "../../base/shown-key.ts";
import { bytesOf, errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { openPayload } from "../../rdb/payload.ts";
import { clauseOf, isOutage, type SideConnection } from "./side-connection.ts";
import type { RingletSource } from "./source.ts";
import type { CopyTarget } from "./target.ts";

/** A command of FT._DUMP, with one character for each byte. */
type Definition = readonly string[];

const NO_FUNCTIONS = /^ERR this node runs no scripts/;
const NO_SEARCH = /^ERR (unknown command|this node has no search|.*ft\._dump)/i;
/** The command that reverses each definition. Synonyms go with their index. */
const REVERSALS: Readonly<Record<string, (definition: Definition) => Definition>> = {
  "FT.CREATE": ([, name]) => ["FT.DROPINDEX", name!],
  "FT.ALIASUPDATE": ([, name]) => ["FT.ALIASDEL", name!],
  "FT.DICTADD": ([, ...rest]) => ["FT.DICTDEL", ...rest],
};

/** Methods reject with Unavailable if a side is unreachable, and otherwise with MigrationError. */
export class Definitions {
  readonly #source: RingletSource;
  readonly #target: CopyTarget;
  /** The payload of FUNCTION DUMP that the target has. Empty for no functions. */
  #functions = "";
  /** The definitions that have been sent, by database and by their JSON. */
  readonly #sent = new Map<number, Map<string, Definition>>();
  /** Why the target has refused a definition, by its JSON. */
  readonly #refusals = new Map<string, string>();
  #isUncertain = false;

  constructor(source: RingletSource, target: CopyTarget) {
    this.#source = source;
    this.#target = target;
  }

  /** A sentence about the search definitions that the target has refused, if there are any. */
  get warning(): string | undefined {
    const [first] = this.#refusals.values();
    return (
      first &&
      `The target has refused ${this.#refusals.size} of the search definitions (${first}): create them yourself`
    );
  }

  /** Makes the next copy() send everything, because the target may have lost it. */
  forget(): void {
    this.#isUncertain = true;
  }

  async copy(): Promise<void> {
    const { node, databases } = this.#source;
    const isUncertain = this.#isUncertain;
    this.#isUncertain = true;
    await this.#copyFunctions(isUncertain);
    const numbers = Array.from({ length: databases }, (_, database) => database);
    const dumps = await node.pipeline(
      numbers.flatMap((database) => [["SELECT", database], ["FT._DUMP"]]),
      NO_SEARCH,
    );
    for (const database of numbers) {
      const definitions = itemsOf(dumps[2 * database + 1]).map((command) =>
        itemsOf(command).map((item) => latin1(bytesOf(item))),
      );
      await this.#copyIndexes(database, definitions, isUncertain);
    }
    this.#isUncertain = false;
  }

  async #copyFunctions(isUncertain: boolean): Promise<void> {
    const { node } = this.#source;
    await node.require("SELECT", 0);
    const reply = await node.allowing(NO_FUNCTIONS, "FUNCTION", "DUMP");
    const hasAny = reply.type === "bulk" && openPayload(reply.bytes)?.body.length !== 0;
    const functions = hasAny ? latin1(bytesOf(reply)) : "";
    if (functions === this.#functions && !(isUncertain && hasAny)) return;
    // The target may have the new functions even if its reply is lost.
    this.#functions = "unknown";
    for (const to of this.#target.nodes) {
      const command = hasAny ? ["RESTORE", bytesOf(reply), "FLUSH"] : ["FLUSH"];
      const error = errorOf(await to.probe("FUNCTION", ...command));
      if (error === undefined) continue;
      throw new MigrationError(
        "MIGRATION_COMMAND_REFUSED",
        `the target cannot load the functions of the source: ${clauseOf(error)}`,
      );
    }
    this.#functions = functions;
  }

  async #copyIndexes(database: number, definitions: Definition[], isUncertain: boolean) {
    const idOf = (definition: Definition) => JSON.stringify([database, definition]);
    const wanted = new Map(definitions.map((definition) => [idOf(definition), definition]));
    const sent = this.#sent.get(database) ?? new Map<string, Definition>();
    this.#sent.set(database, sent);
    const isSame = wanted.size === sent.size && [...wanted.keys()].every((id) => sent.has(id));
    if (isSame && (!isUncertain || wanted.size === 0)) return;
    // The nodes of a Redis Cluster share their indexes.
    const node = this.#target.nodes[0]!;
    const hasDatabase = await node.trySelect(database);
    for (const [id, definition] of sent) {
      if (wanted.has(id)) continue;
      const reversal = REVERSALS[definition[0]!]?.(definition);
      if (reversal !== undefined && !this.#refusals.has(id)) await run(node, reversal);
      sent.delete(id);
      this.#refusals.delete(id);
    }
    // All definitions are repeated, because dropping an index also drops its aliases and synonyms.
    for (const [id, definition] of wanted) {
      const isOwn = sent.has(id) && !this.#refusals.has(id);
      sent.set(id, definition);
      const error = hasDatabase ? await run(node, definition) : `it has no database ${database}`;
      if (error === undefined || (isOwn && /already exists/.test(error))) this.#refusals.delete(id);
      else this.#refusals.set(id, `${shownKey(fromLatin1(definition[1]!))}: ${clauseOf(error)}`);
    }
  }
}

/** Resolves to the error if the node refuses the command. */
async function run(node: SideConnection, command: Definition): Promise<string | undefined> {
  const error = errorOf(await node.ask(...command.map(fromLatin1)));
  if (error !== undefined && isOutage(error)) throw node.failure(command, error);
  return error;
}
