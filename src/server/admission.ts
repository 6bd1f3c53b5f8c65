// Whether a client may run a command now, checked in the order of Redis.

import type { Settings } from "../base/settings/settings.ts";
import type { CommandRow } from "../engine/command-table.ts";
import { transactionTooLong } from "../engine/transaction.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, runsScripts } from "../store/commands/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientState } from "./client-state.ts";
import type { Clustering } from "./clustering/clustering.ts";
import { requirePermission } from "./permission.ts";
import type { RingClients } from "./ring-clients.ts";
import type { ServingState } from "./serving-state.ts";
import type { StrictDoor } from "./strict-door.ts";
import { isOfAllKeys } from "./tickets/grant.ts";

/** What it depends on beside the client. */
export interface AdmittingNode {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly state: ServingState;
  readonly ring: RingClients | undefined;
  readonly scripts: Scripts | undefined;
  /** Whether the command was queued, and runs with others. */
  readonly isInTransaction: boolean;
  readonly strict: StrictDoor | undefined;
  readonly clustering: Pick<Clustering, "redirects">;
}

/** Bytes that a write needs beside its arguments: the header of a record. */
const RECORD_BYTES = 64;

/** Throws CommandError or OutOfMemory where a client may not run a command, or queue it. */
export function requireAdmission(
  node: AdmittingNode,
  session: ClientState,
  row: CommandRow,
  args: Arguments,
): void {
  if (!session.authenticated && !row.noAuth) {
    throw new CommandError("NOAUTH Authentication required.");
  }
  if (session.ticket !== undefined) requirePermission(session.ticket.grant, row, args);
  if (session.isListener && !node.isInTransaction && !OF_LISTENERS.has(row.fullName)) {
    throw onlyListens(row.fullName);
  }
  requireState(node, session, row);
  const { transaction } = session;
  if (transaction !== undefined && row.noMulti) {
    throw new CommandError("ERR Command not allowed inside a transaction");
  }
  if (!node.isInTransaction) node.clustering.redirects?.check(session, row, args);
  node.strict?.check(session, row, args);
  requireScriptOf(node, session, row);
  const isStrict = node.strict?.covers(session.database) === true;
  if (!isStrict) {
    requireDisk(node, session, row);
    requireRoom(node, session, row, args);
  }
  if (transaction === undefined || row.facts.isRunInMulti) return;
  if (!isStrict) node.ring?.join(session, transaction, row.fullName, args);
  const limit = node.settings.get("maxRequestBytes");
  if (transaction.bytes + sizeOf(args) <= limit) return;
  transaction.break();
  throw transactionTooLong(limit);
}

/** Throws where a script would run at a member that does not know what its client may do. */
function requireScriptOf(
  { ring, store }: AdmittingNode,
  { ticket }: ClientState,
  { facts }: CommandRow,
): void {
  if (ticket === undefined || ring === undefined || !runsScripts(facts)) return;
  if (!store.replicated || isOfAllKeys(ticket.grant)) return;
  throw new CommandError(
    "NOPERM scripts in a ring need a ticket for all keys and commands; nothing was run",
  );
}

/** What a client may send that has subscribed in protocol 2. */
const OF_LISTENERS: ReadonlySet<string> = new Set([
  "subscribe",
  "psubscribe",
  "ssubscribe",
  "unsubscribe",
  "punsubscribe",
  "sunsubscribe",
  "ping",
  "quit",
  "reset",
]);

const onlyListens = (name: string): CommandError =>
  new CommandError(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );

/** Throws where the node's state allows no such command. */
function requireState(
  { state, scripts }: AdmittingNode,
  { transaction }: ClientState,
  row: CommandRow,
): void {
  const busyText = scripts?.busyText;
  if (busyText !== undefined && !row.facts.flags.includes("allow_busy")) {
    throw new CommandError(busyText);
  }
  const isExec = row.fullName === "exec" && transaction !== undefined;
  if (row.keyspace === undefined && !isExec) return;
  const refusal = state.refusal(isExec ? transaction.writes : row.write);
  if (refusal !== undefined) throw new CommandError(`ERR ${refusal}`);
}

/** Throws where nothing may be written because it could not be kept. */
function requireDisk(
  { store }: AdmittingNode,
  { transaction }: ClientState,
  row: CommandRow,
): void {
  const { refusal } = store;
  if (refusal === undefined) return;
  const writes = row.fullName === "exec" ? transaction?.writes : row.write;
  if (writes === true) throw new CommandError(refusal);
}

function requireRoom(
  { store, ring }: AdmittingNode,
  { transaction }: ClientState,
  row: CommandRow,
  args: Arguments,
): void {
  // In a ring, the executor looks whether it has room.
  if (ring !== undefined) return;
  let bytes: number;
  if (row.fullName === "exec") {
    if (!transaction?.denyOom) return;
    bytes = transaction.bytes;
  } else if (row.denyOom) bytes = sizeOf(args) + RECORD_BYTES;
  else if (transaction !== undefined && !row.facts.isRunInMulti) bytes = 0;
  else return;
  if (!store.makeRoom(bytes)) throw store.outOfMemory();
}

/** Bytes of all arguments of a command. */
export function sizeOf(args: Arguments): number {
  let bytes = 0;
  for (let i = 0; i < args.length; i++) bytes += args.size(i);
  return bytes;
}
