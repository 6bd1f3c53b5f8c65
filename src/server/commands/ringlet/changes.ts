// RINGLET CHANGES: streams changes of keys to the connection as RESP3 pushes.

import { RingletError } from "../../../base/errors.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import type { Cover } from "../../../ring/changes/relay.ts";
import { CommandError } from "../../../store/command.ts";
import {
  type ChangesRequest,
  endsFollowing,
  readChangesRequest,
} from "../../pushes/changes-request.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const changes: SessionCommand = subcommand(
  RINGLET,
  {
    name: "changes",
    ofConnection: true,
    needs: (args) => {
      if (endsFollowing(args)) return [];
      const { keys, prefixes } = readChangesRequest(args, 0).followed;
      return [
        ...keys.map((key) => ({ kind: "read", name: latin1(key) }) as const),
        ...prefixes.map((prefix) => ({ kind: "prefix", name: latin1(prefix) }) as const),
      ];
    },
    arity: -3,
    syntax:
      "<OFF | [FROM position] [VALUES | ELEMENTS] <PREFIX prefix | KEY key> [<PREFIX prefix | KEY key> ...]>",
    since: "1.0.0",
    flags: ["noscript", "loading", "stale"],
    summary:
      "Streams changes of keys to this connection, and returns the stream position. OFF stops the stream.",
  },
  (call) => {
    const { session, args, reply } = call;
    if (endsFollowing(args)) {
      session.follow(undefined);
      reply.ok();
      return undefined;
    }
    requireAbility(call);
    const request = readChangesRequest(args, session.database);
    const keyspace = call.host.keyspaces.of(session.database);
    const fetching = keyspace.fetchChanges?.([request.followed]);
    fetching?.covered.catch(fetching.release);
    // Without shards, every member of a Raft group has all keys.
    const cover = keyspace.group ? fetching?.covered : call.host.changes.cover(request);
    if (cover !== undefined) return beginWhenCovered(call, request, cover);
    reply.bulk(begin(call, request));
    return undefined;
  },
);

type Asking = Pick<SessionCall, "host" | "session">;

/** Starts the change stream and returns its position. The client receives all later changes. */
function begin({ host, session }: Asking, request: ChangesRequest, cover?: Cover): string {
  const { changes } = host.keyspaces.of(session.database);
  const client = host.clients.get(session.facts.id)!;
  const following = host.changes.begin(client, request, changes, cover);
  session.follow(following);
  // Send the first changes only after this reply.
  host.runtime.endOfTurn(() => following.goOn());
  return following.position;
}

/** Starts the change stream once other members have agreed to relay changes of their keys. */
async function beginWhenCovered(
  { host, session }: Asking,
  request: ChangesRequest,
  covered: Promise<Cover>,
): LaterReply {
  let cover: Cover;
  try {
    cover = await covered;
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    return (reply) => reply.error(`TRYAGAIN the change stream was not started: ${error.message}`);
  }
  if (host.clients.get(session.facts.id) === undefined) {
    cover.release();
    return () => {};
  }
  return (reply) => {
    // The client's user may have changed in the meantime.
    if (session.mayContinue("ringlet|changes"))
      return reply.bulk(begin({ host, session }, request, cover));
    cover.release();
    reply.error("NOPERM the permissions have changed; the change stream was not started");
  };
}

/** Throws CommandError if this connection or this node cannot stream changes. */
function requireAbility({ host, session, inTransaction }: SessionCall): void {
  if (inTransaction) {
    throw new CommandError("ERR RINGLET CHANGES is not possible in a transaction");
  }
  if (host.backend !== undefined) {
    throw new CommandError(
      "NOCHANGES changes cannot be streamed in proxy mode, because the backend does not report them to the node",
    );
  }
  if (session.protocol !== 3) {
    throw new CommandError(
      "NOPROTO changes are sent as RESP3 pushes: send HELLO 3 first; the change stream was not started",
    );
  }
}
