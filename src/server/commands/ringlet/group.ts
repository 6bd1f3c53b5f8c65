// RINGLET GROUP: shows the status of a Raft group, and lets operators change its voters and leader.

import { RingletError } from "../../../base/errors.ts";
import type { GroupView } from "../../../engine/group-view.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { DEFAULT_GROUP, STRICT_GROUP } from "../../../group/default-group.ts";
import type { Management } from "../../../group/membership/operator.ts";
import type { GroupMember, GroupRole, Votes } from "../../../group/status/status.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import type { ClientState } from "../../client-state.ts";
import { type CommandHost, type SessionCommand, subcommand } from "../../session-command.ts";
import { afterGroupsLoad, RINGLET } from "./family.ts";

type Agreeing = Pick<GroupView, "status" | "unavailableReason" | "manage" | "recover">;

const ACTIONS: readonly string[] = ["add", "remove", "lead"] satisfies readonly Management[];

export const group: SessionCommand = subcommand(
  RINGLET,
  {
    name: "group",
    arity: -3,
    syntax:
      "<STATUS [group] | RECOVER [group [ACCEPT-DATA-LOSS]] | ADD member [group] | REMOVE member [group] | LEAD member [group]>",
    since: "1.0.0",
    flags: ["admin", "noscript", "loading", "stale"],
    summary:
      "Manages a Raft group. STATUS shows the voters and the leader. ADD, REMOVE and LEAD change them. RECOVER makes this node the only voter.",
  },
  (call) => {
    const { host, args, reply, inTransaction } = call;
    if (inTransaction) {
      throw new CommandError("ERR RINGLET GROUP is not possible in a transaction");
    }
    const later = afterGroupsLoad(call);
    if (later !== undefined) return later;
    const action = args.word(2);
    const isChange = ACTIONS.includes(action);
    const nameAt = isChange ? 4 : 3;
    const most = nameAt + (action === "recover" ? 2 : 1);
    if (args.length > most || args.length < nameAt) throw syntaxError();
    const name = args.length > nameAt ? args.text(nameAt) : DEFAULT_GROUP;
    // The name is reserved if there are strict databases, so no application group can have it.
    const strict = name === STRICT_GROUP ? host.strict?.group : undefined;
    const found = strict ?? host.groups?.all.get(name);
    if (found === undefined) {
      throw new CommandError(
        `ERR there is no group ${name} on this node: a group is created when an application first uses it`,
      );
    }
    if (isChange) return manage(found, action as Management, args.text(3));
    if (action === "recover") {
      if (strict !== undefined) requireChosenShard(host, call.session);
      const objection = found.own.objectionToRecovery;
      if (objection !== undefined) throw new CommandError(`ERR ${objection}`);
      if (strict === undefined) found.recover();
      else host.strict?.recover(args.length === most ? args.word(most - 1) : undefined);
      reply.simple("OK");
      return undefined;
    }
    if (action !== "status") throw syntaxError();
    const lines = [...linesOf(found), ...(strict === undefined ? [] : logLines(host))];
    reply.array(lines.length);
    for (const line of lines) reply.bulk(line);
    return undefined;
  },
);

/** Throws on the shared port of --members, where a connection reaches an arbitrary shard. */
function requireChosenShard(
  { strict, clustering, state: { machine } }: CommandHost,
  session: ClientState,
): void {
  const count = strict?.shards?.map.all.length ?? 1;
  if (machine === undefined || count === 1 || clustering.ports.isOwnPort(session)) return;
  throw new CommandError(
    `ERR this port is shared by the members of ${count} shards; nothing was changed. To recover all shards after a permanent loss of machines, run ringlet recover --lost <hosts>. To recover one shard, give --node the port of its member, as shown by ringlet shard status`,
  );
}

/** Returns the additional status lines for strict databases. */
function logLines(host: CommandHost): readonly string[] {
  const view = host.strict?.describe(host);
  if (view === undefined) return [];
  const { logEntries, logBytes, staleMs, copiedStates, differences } = view;
  return [
    `log: ${logEntries} entries, ${logBytes} bytes`,
    `snapshots installed: ${copiedStates}`,
    `differences found: ${differences}`,
    `local reads: ${staleMs === null ? "staleness unknown" : `up to ${Math.ceil(staleMs)} ms stale`}`,
  ];
}

function linesOf({ status, unavailableReason }: Agreeing): readonly string[] {
  if (status === undefined) return [unavailableReason ?? "the group has not started"];
  const { leader, term, committed, applied, members, votes, knowsVoters } = status;
  return [
    `leader: ${leader ?? "none"}`,
    ...(unavailableReason === undefined ? [] : [`unavailable: ${unavailableReason}`]),
    `term: ${term}`,
    `committed: ${committed}`,
    `applied: ${applied}`,
    ...members.map(({ node, role, matches }) => {
      const lag = matches === undefined ? "" : `, lag ${Math.max(0, committed - matches)}`;
      return `${node}: ${ROLES[role]}${lag}`;
    }),
    `restart: ${knowsVoters ? restartOf(votes, members) : "ask another member: this one does not have the current log"}`,
  ];
}

const ROLES: Readonly<Record<GroupRole, string>> = {
  votes: "votes",
  learns: "learns",
  returns: "lost its log, votes again after catching up",
};

/** Returns advice on whether it is safe to restart a node now. Operators' scripts match it. */
function restartOf({ all, present, needed }: Votes, members: readonly GroupMember[]): string {
  if (present > needed) return "one node, then wait until this line says so again";
  const there = `${present} of ${all} voters are connected, ${needed} are needed`;
  if (present === needed) {
    return `none now: ${there}; without --data, another restart would leave the group without a majority`;
  }
  const returned = members.filter(({ role }) => role === "returns").length;
  return present + returned < all ? `those that are down: ${there}` : `none: ${there}`;
}

async function manage(found: Agreeing, action: Management, member: string): LaterReply {
  try {
    await found.manage(action, member);
    return (reply) => reply.simple("OK");
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    const { code, message } = error;
    return (reply) => reply.error(`${code} ${message}`);
  }
}
