// Checks whether a client may run a command. The checks run in the same order as in Redis.

import type { Backend } from "../backend/backend.ts";
import { flagName } from "../base/advice.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { CommandRow, CommandTable } from "../engine/command-table.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import { transactionTooLong } from "../engine/transaction.ts";
import type { Scripts } from "../scripts/scripts.ts";
import { type Arguments, ListedArguments } from "../store/arguments.ts";
import { CommandError, runsScripts } from "../store/command.ts";
import { type Access, USERS_PENDING } from "./access.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { Clustering } from "./clustering/clustering.ts";
import { isOpenCommand } from "./clustering/open-sentinel.ts";
import type { DatabaseFence } from "./conversion/fence.ts";
import { lastingBytes } from "./lasting-memory.ts";
import { isHidden } from "./own-connections.ts";
import type { RingKeyspace } from "./ring-keyspace.ts";
import type { ServingState } from "./serving-state.ts";
import type { ServerRow } from "./session-command.ts";

/** The state of the node that admission depends on. */
export interface AdmittingNode {
  readonly settings: Settings;
  readonly access: Access;
  readonly clients: Pick<ClientRegistry, "get" | "budget">;
  readonly table: Pick<CommandTable, "get">;
  readonly state: ServingState;
  readonly keyspaces: Keyspaces<ClientState>;
  readonly ring: Pick<RingKeyspace, "commands" | "ring"> | undefined;
  readonly backend: Backend | undefined;
  readonly scripts: Scripts | undefined;
  /** True while EXEC is running its queued commands. */
  readonly isInTransaction: boolean;
  readonly clustering: Pick<Clustering, "redirects" | "slotRedirects" | "ports">;
  readonly fence: DatabaseFence | undefined;
}

/** Throws CommandError or OutOfMemory if the client may not run or queue the command. */
export function requireAdmission(
  node: AdmittingNode,
  session: ClientState,
  row: ServerRow,
  args: Arguments,
): void {
  const { fullName } = row;
  if (!node.clustering.ports.isOpenSentinel(session) || !isOpenCommand(fullName, args)) {
    requireLogin(node, session, row);
    if (session.permissions !== undefined) requirePermission(node, session, row, args);
  }
  requireBudget(node, session, row, args);
  if (isRemembered(fullName)) session.remember(fullName, row, args);
  if (
    session.isSubscribed &&
    !node.isInTransaction &&
    !ALLOWED_WHILE_SUBSCRIBED.has(row.fullName)
  ) {
    throw notWhileSubscribed(row.fullName);
  }
  requireState(node, session, row);
  const { transaction } = session;
  if (transaction !== undefined && row.noMulti) {
    throw new CommandError("ERR Command not allowed inside a transaction");
  }
  if (!node.isInTransaction) {
    node.clustering.redirects?.check(session, row, args);
    node.clustering.slotRedirects?.check(session, row, args);
  }
  node.fence?.require(session, row, args);
  const { keyspaces } = node;
  if (keyspaces.guard.concerns(row.fullName)) {
    keyspaces.guard.check(transaction?.selected.at(-1) ?? session.database, row.fullName, args);
  }
  keyspaces.of(session.database).admit(session, row, args);
  if (transaction === undefined || row.facts.isRunInMulti) return;
  const limit = node.settings.get("maxRequestBytes");
  if (transaction.bytes + args.totalBytes <= limit) return;
  if (isHidden(node.clients.get(session.id)?.role)) return;
  transaction.break();
  throw transactionTooLong(limit);
}

/** Throws CommandError unless the client has a confirmed login, or the command needs none. */
export function requireLogin(
  { access, settings }: { readonly access: Access; readonly settings: Settings },
  session: ClientState,
  row: CommandRow,
): void {
  if (access.isPending && !session.isTrusted) {
    throw new CommandError(
      `LOADING ${USERS_PENDING}; nothing was run. If the others are lost permanently, start this member once with ${flagName(settings.advice, "--accept-data-loss")} yes`,
    );
  }
  if (!session.authenticated && !row.noAuth) {
    throw new CommandError("NOAUTH Authentication required.");
  }
}

function requirePermission(
  { access, backend, ring, table }: AdmittingNode,
  session: ClientState,
  row: ServerRow,
  args: Arguments,
): void {
  const { transaction } = session;
  // Neither a backend nor the member that runs a transaction checks the indexes of a query.
  const isIndexChecked = backend === undefined && transaction === undefined;
  const database = transaction?.selected.at(-1) ?? session.database;
  access.require(session, row, args, database, { isIndexChecked });
  const isBoundScript = runsScripts(row.facts) && session.permissions!.isBound;
  if (isBoundScript && ring?.ring.bindsDatabases === "no") {
    throw new CommandError(
      "NOPERM until all members are upgraded from 0.9.0, a client that is bound to databases cannot run scripts; nothing was run",
    );
  }
  if (row.fullName !== "exec" || session.user === undefined) return;
  // The user's rules may have changed since the commands were queued.
  session.lastCommand = row.fullName;
  if (transaction === undefined) return;
  const databases = transaction.databasesFrom(session.database);
  for (const [index, words] of transaction.commands.entries()) {
    const queued = table.get(transaction.names[index]!)!;
    access.require(session, queued, new ListedArguments(words), databases[index]!);
  }
}

const isRemembered = (name: string) =>
  name === "monitor" || name === "ringlet|changes" || name === "ringlet|sync";

/** The commands that leave their arguments on the connection, and whether their calls add up. */
const LEAVES_STATE: ReadonlyMap<string, boolean> = new Map([
  ["subscribe", true],
  ["psubscribe", true],
  ["ssubscribe", true],
  ["watch", true],
  ["client|tracking", true],
  ["client|setname", false],
  ["client|setinfo", false],
  ["hello", false],
  ["ringlet|changes", false],
  ["ringlet|sync", false],
  ["ringlet|copy", false],
]);
/** The state that any connection may have, and the estimated memory of an argument as state. */
const SMALL_STATE_BYTES = 16 * 1024;
const ARGUMENT_BYTES = 256;

/** Throws CommandError if a command would add to a large state while the budget is exceeded. */
function requireBudget(
  { clients, ring }: AdmittingNode,
  session: ClientState,
  row: CommandRow,
  args: Arguments,
): void {
  const addsUp = row.keyspace === undefined ? LEAVES_STATE.get(row.fullName) : undefined;
  if (addsUp === undefined && !row.facts.flags.includes("blocking")) return;
  const bytes = args.totalBytes + args.length * ARGUMENT_BYTES;
  if (bytes + (addsUp ? session.stateBytes : 0) <= SMALL_STATE_BYTES) return;
  const isLasting = addsUp === undefined || isRemembered(row.fullName);
  if (clients.budget?.admitsState(isLasting ? lastingBytes(row, args) : bytes) !== false) return;
  if (row.fullName === "client|tracking" && args.word(2) === "off") return;
  if (row.fullName === "watch") {
    // The transaction may follow in the same pipeline, and must not run unguarded.
    session.watched.invalidateAll();
    ring?.commands.runs.noteWatching(session.kernelConnection, session.watched);
  }
  throw new CommandError(
    "OOM the subscriptions, watched keys and cursors of all clients fill their budget (in-flight-budget); nothing was run. Try again later, or raise the budget",
  );
}

/** The commands that a RESP2 client may send while it is subscribed. */
const ALLOWED_WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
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

const notWhileSubscribed = (name: string): CommandError =>
  new CommandError(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );

/** Throws CommandError if a busy script or the node's serving state forbids the command. */
function requireState(
  { state, scripts }: AdmittingNode,
  { transaction, facts }: ClientState,
  row: CommandRow,
): void {
  const busyText = scripts?.busyText;
  if (busyText !== undefined && !row.facts.flags.includes("allow_busy")) {
    throw new CommandError(busyText);
  }
  const { loading } = state;
  if (loading !== undefined) {
    if (loading.clientId === facts.id || !loading.blocks(row)) return;
    throw new CommandError(`LOADING ${loading.replyText}`);
  }
  const isExec = row.fullName === "exec" && transaction !== undefined;
  const { primary, migration } = state;
  if (migration?.admits(facts.id) === false && (isExec ? transaction.writes : row.write)) {
    throw new CommandError(migration.refusal);
  }
  if (primary !== undefined && (row.keyspace !== undefined || row.write || isExec)) {
    if (primary.clientId === facts.id) return;
    // The commands of a script or a transaction are checked one by one.
    const asReplica = primary.refusal(row.write && row.keyspace?.group !== "scripting");
    if (asReplica !== undefined) throw new CommandError(asReplica);
    if (state.name === "normal") return;
  }
  if (row.keyspace === undefined && !isExec) return;
  const refusal = state.refusalForAll(isExec ? transaction.writes : row.write);
  if (refusal !== undefined) throw new CommandError(`ERR ${refusal}`);
}
