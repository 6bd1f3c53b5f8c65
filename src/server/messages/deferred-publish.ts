// Decides which commands of a cluster's pipeline may start before an earlier PUBLISH has run, and
// runs that PUBLISH afterwards. See doors/resp/deferred-messages.ts.

import { fromLatin1 } from "../../base/latin1.ts";
import { requestWords } from "../../codec/resp-lengths.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import { ListedArguments } from "../../store/arguments.ts";
import { CommandError, runsScripts } from "../../store/command.ts";
import { requireLogin } from "../admission.ts";
import type { ClientState } from "../client-state.ts";
import type { Dispatcher } from "../dispatcher.ts";
import { listedWords } from "../latency/logged-words.ts";
import { wantedEvents, wantsCommands } from "./event-classes.ts";
import { publishMessage } from "./publish-message.ts";

export type PublishingNode = Pick<
  Dispatcher,
  | "access"
  | "channels"
  | "ring"
  | "runtime"
  | "settings"
  | "statistics"
  | "store"
  | "strict"
  | "table"
  | "timings"
  | "untilLinked"
>;

/**
 * - keys: a command on keys, or SELECT, that has exactly one reply, and neither blocks nor publishes.
 * - plain: like "keys", but it only reads, overwrites or deletes keys, as GET, SET and DEL do. A ring
 *   may run consecutive plain commands in parallel if their keys have different owners.
 * - other: a command that must wait for every earlier PUBLISH.
 */
export type PipelineRole = "message" | "keys" | "plain" | "multi" | "exec" | "other";

/** Returns the role of the command with this lower-case name. */
export function pipelineRole(
  node: PublishingNode,
  session: ClientState,
  name: string,
): PipelineRole {
  const row = node.table.get(name);
  if (row === undefined || session.disabled?.has(row)) return "other";
  if (name === "publish" || name === "spublish") return "message";
  if (name === "multi" || name === "exec") return name;
  // The commands after a SELECT take the same path as before if all databases are strict.
  if (name === "select") return node.strict?.databaseWait === undefined ? "other" : "keys";
  const { keyspace, findKeys, facts } = row;
  if (keyspace === undefined || runsScripts(facts) || facts.flags.includes("blocking"))
    return "other";
  if (facts.keys.first === 0 && findKeys === undefined) return "other";
  return row.write && keyspace.ring?.leaves === undefined ? "keys" : "plain";
}

/** Returns false if the notification of a later write could overtake a message, or a link is asleep. */
export function allowsDeferring(node: PublishingNode): boolean {
  const events = node.settings.get("keyspaceEvents");
  if (events !== "" && wantsCommands(wantedEvents(events))) return false;
  return node.untilLinked?.("publish") === undefined;
}

/**
 * Runs a PUBLISH or SPUBLISH request, and returns its reply. It bypasses the dispatcher, which would
 * queue it in a transaction that the client has opened since.
 */
export function publishDeferred(
  node: PublishingNode,
  session: ClientState,
  request: Uint8Array,
): Uint8Array {
  const { runtime, statistics } = node;
  const words = requestWords(request);
  const isSharded = words[0]!.length === "spublish".length;
  const row = node.table.get(isSharded ? "spublish" : "publish")!;
  let errors = row.counters.rejected;
  try {
    requireLogin(node, session, row);
    if (session.permissions !== undefined)
      node.access.require(session, row, new ListedArguments(words), session.database);
    errors = row.counters.failed;
    row.counters.calls.total++;
    statistics.hostCommands.total++;
    session.lastCommand = row.fullName;
    session.lastCommandAt = node.store.now;
    const start = runtime.monotonic();
    const count = publishMessage(
      node.channels,
      isSharded ? "shard" : "channel",
      words[1]!,
      words[2]!,
    );
    const reply = fromLatin1(`:${count}\r\n`);
    const ms = runtime.monotonic() - start;
    node.timings.record(session, row.fullName, listedWords(words), ms, reply.length);
    return reply;
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const reply = errorReply(error.message);
    errors.total++;
    statistics.countError(reply);
    return reply;
  }
}
