// Formats one client for CLIENT LIST and CLIENT INFO, with the same fields and order as Redis, and
// with the traffic counters of Valkey.
// Fields that do not apply to Ringlet have Redis's empty values: fd=-1, rbs=0.

import type { ClientHandle } from "./clients.ts";
import type { SessionCall } from "./session-command.ts";

/** `call` is the running command, or only the node if the line is not for a reply. */
export function clientLine(
  call: SessionCall | Pick<SessionCall, "host">,
  handle: ClientHandle,
): string {
  const { session } = handle;
  const { facts, transaction } = session;
  const now = call.host.store.now;
  const current = "args" in call && session === call.session ? bytesOfCall(call) : NOT_RUNNING;
  const queued = transaction?.bytes ?? 0;
  const input = handle.pendingInputBytes + current.request;
  const fields: readonly (readonly [string, string | number])[] = [
    ["id", facts.id],
    ["addr", facts.remoteAddress],
    ["laddr", facts.localAddress],
    ["fd", -1],
    ["name", session.name],
    ["age", secondsBetween(facts.connectedAt, now)],
    ["idle", secondsBetween(handle.lastInputAt, now)],
    ["flags", flagsOf(call, handle)],
    ["db", session.database],
    ["sub", session.subscriber?.names.channel.size ?? 0],
    ["psub", session.subscriber?.names.pattern.size ?? 0],
    ["ssub", session.subscriber?.names.shard.size ?? 0],
    ["multi", transaction === undefined ? -1 : transaction.names.length],
    ["qbuf", input],
    ["qbuf-free", 0],
    ["argv-mem", current.args],
    ["multi-mem", queued],
    ["rbs", 0],
    ["rbp", 0],
    ["obl", 0],
    ["oll", 0],
    ["omem", handle.pendingOutputBytes],
    ["tot-mem", input + queued + handle.pendingOutputBytes],
    ["events", "r"],
    // The kernel names a subcommand with a space.
    ["cmd", transaction?.names.at(-1) ?? session.lastCommand.replace(" ", "|")],
    ["user", session.userName],
    ["redir", session.tracker?.pending.redirect ?? -1],
    ["resp", session.protocol],
    ["lib-name", session.library],
    ["lib-ver", session.libraryVersion],
    ["tot-net-in", handle.inputBytes],
    ["tot-net-out", handle.outputBytes],
    ["tot-cmds", handle.commandCount],
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(" ");
}

const NOT_RUNNING = { args: 0, request: 0 };

/** Returns the size in bytes of the running command's arguments, and of its whole request. */
function bytesOfCall({ args }: SessionCall): { readonly args: number; readonly request: number } {
  let bytes = 0;
  let request = `*${args.length}\r\n`.length;
  for (let i = 0; i < args.length; i++) {
    bytes += args.size(i);
    request += `$${args.size(i)}\r\n\r\n`.length + args.size(i);
  }
  return { args: bytes, request };
}

/** Returns a client's flags as letters, or "N" if it has none. */
export function flagsOf({ host }: Pick<SessionCall, "host">, handle: ClientHandle): string {
  const { session } = handle;
  let flags = "";
  if (host.clients.isWaiting(session.facts.id)) flags += "b";
  if (session.subscriber?.isActive) flags += "P";
  if (session.transaction !== undefined) flags += "x";
  if (session.tracker !== undefined) flags += "t";
  if (session.tracker?.pending.isBroken) flags += "R";
  if (session.tracker?.options.mode === "bcast") flags += "B";
  if (session.closing) flags += "c";
  if (session.noEvict) flags += "e";
  if (session.noTouch) flags += "T";
  return flags === "" ? "N" : flags;
}

export function secondsBetween(start: number, end: number): number {
  return Math.max(0, Math.floor((end - start) / 1000));
}
