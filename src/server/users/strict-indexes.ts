/**
 * Checks changes to an index by a client that may write only some keys, in a strict database.
 * The entry in the Raft log carries no permissions, so this member checks the current definition of
 * the index before it proposes the command.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import { type LaterReply, laterBytes } from "../../engine/kernel-driver.ts";
import type { IndexDefinition } from "../../search/definition.ts";
import { unknownIndex } from "../../search/errors.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { catalogOf } from "../../store/search/index-catalog.ts";
import { changeDenied } from "../../store/search/index-reader.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ClientState } from "../client-state.ts";

/** Runs the command if the client may change the index. Throws CommandError. */
export function changeStrictIndex(
  strict: StrictKeyspace,
  session: ClientState,
  row: CommandRow,
  args: Arguments,
): LaterReply {
  const mayChange = session.readableKeys!.indexCheckOf(row.keyspace!, args);
  if (mayChange([""])) return strict.run(session, row, args);
  refuseDeletingDocuments(row, args);
  session.hasStrictWrite = true;
  const words = args.copy();
  const { database, protocol, noTouch } = session;
  const reader = { database, protocol, noTouch, reads: "newest" } as const;
  // After a linearizable read, this member has every definition that was acknowledged.
  return strict.runFor(reader, [fromLatin1("FT._LIST")], true).then((listed) => {
    if (listed[0] === MINUS) return laterBytes(Promise.resolve(listed));
    const catalog = catalogOf(strict.store!);
    const name = latin1(words[1]!);
    const target = catalog.entries(database, "alias").get(name) ?? name;
    const json = catalog.entries(database, "index").get(target);
    if (json !== undefined && mayChange((JSON.parse(json) as IndexDefinition).prefixes)) {
      return strict.run(session, row, { copy: () => words } as Arguments);
    }
    const { message } = json === undefined ? unknownIndex() : changeDenied();
    return (reply) => reply.error(message);
  });
}

/**
 * Throws CommandError if the command deletes documents. Between the check of the permissions and the
 * entry in the log, the name could pass to an index on other keys.
 */
export function refuseDeletingDocuments(row: CommandRow, args: Arguments): void {
  if (row.fullName === "ft.synupdate") return;
  const option = args.length > 2 ? args.word(2) : "";
  if (row.fullName === "ft.drop" ? option !== "keepdocs" : option === "dd") {
    throw new CommandError(
      "NOPERM in a strict database, deleting the documents of an index needs write permission for all keys; nothing was run. Use FT.DROPINDEX without DD, and delete the keys separately",
    );
  }
}

const MINUS = 45;
