// RINGLET COLLECTION: gives access to a replicated collection to a client that runs the state
// machine itself (see remote-group.ts).
//
// - FOLLOW name number kind type [origin index term] [GROUP group]: sends the state and all later
//   commands as ringlet:group pushes, each tagged with `number`.
// - READ name id: sends a push with a log position that covers every write acknowledged so far.
// - PROPOSE name session since first command …: applies each command once, however often it is
//   sent. The results arrive in a push.
// - LEAVE name: stops following the collection.

import { RingletError } from "../../../base/errors.ts";
import { readInteger } from "../../../commands/parse.ts";
import { EVERY_DATABASE } from "../../../engine/permissions/databases-of.ts";
import { GroupDefinition } from "../../../group/definition.ts";
import { GroupError } from "../../../group/error.ts";
import type { Followed } from "../../../group/observers/observer.ts";
import type { Arguments } from "../../../store/arguments.ts";
import { CommandError, notAnInteger, syntaxError } from "../../../store/command.ts";
import { FollowedMachines } from "../../pushes/followed-machines.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { afterGroupsLoad, RINGLET } from "./family.ts";

/** `key` is the collection's name in the form that permissions use for keys. */
type Action = (call: SessionCall, key: string) => void;

const ACTIONS: Readonly<Record<string, Action>> = { follow, read, propose, leave };

export const collection: SessionCommand = subcommand(
  RINGLET,
  {
    name: "collection",
    ofConnection: true,
    // For permissions, a collection is treated as a key with the same name.
    needs: (args) => [{ kind: args.word(2) === "propose" ? "write" : "read", name: args.text(3) }],
    arity: -4,
    syntax:
      "<FOLLOW name number kind type [origin index term] [GROUP group] | READ name id | PROPOSE name session since first command [command ...] | LEAVE name>",
    since: "1.0.0",
    summary: "Follows and changes a collection over this connection. Used by ringlet/web.",
  },
  (call) => {
    const { args, reply, inTransaction } = call;
    if (inTransaction) {
      throw new CommandError("ERR RINGLET COLLECTION is not possible in a transaction");
    }
    const later = afterGroupsLoad(call);
    if (later !== undefined) return later;
    const action = Object.hasOwn(ACTIONS, args.word(2)) ? ACTIONS[args.word(2)] : undefined;
    if (action === undefined) throw syntaxError();
    try {
      action(call, args.text(3));
    } catch (error) {
      if (error instanceof RingletError) throw new CommandError(`${error.code} ${error.message}`);
      throw error;
    }
    reply.ok();
    return undefined;
  },
);

function follow({ host, session, args }: SessionCall, key: string): void {
  const hasGroup = args.length > 8 && args.word(args.length - 2) === "group";
  const length = hasGroup ? args.length - 2 : args.length;
  if (length !== 7 && length !== 10) throw syntaxError();
  if (session.protocol !== 3) {
    throw new CommandError("ERR collections are sent as RESP3 pushes: send HELLO 3 first");
  }
  const client = host.clients.get(session.facts.id);
  if (host.state.bucket?.home !== undefined) {
    throw new CommandError(
      "ERR this node has no collections, because its bucket cannot store them",
    );
  }
  if (host.groups === undefined || host.backend !== undefined || client === undefined) {
    throw new CommandError("ERR this node does not offer collections to clients");
  }
  const number = countAt(args, 4);
  const wanted = { name: textAt(args, 3), kind: textAt(args, 5), type: textAt(args, 6) };
  // A group stores collections permanently, so a read-only client may not create one.
  const mayMake = session.permissions?.meets({ kind: "write", name: key }, EVERY_DATABASE) ?? true;
  const from = length === 7 ? undefined : followedAt(args, 7);
  const group = hasGroup ? groupAt(args, args.length - 1) : undefined;
  if (group !== undefined && !mayMake && host.groups.definitionOf(group.name) === undefined) {
    throw new GroupError(
      "GROUP_OFFLINE",
      "no client with write permission has opened the group yet",
    );
  }
  const observers = host.groups.observersOf(group);
  session.followed ??= new FollowedMachines(client);
  session.followed.follow(key, number, (sink) => observers.join({ wanted, mayMake, from, sink }));
}

function read({ session, args }: SessionCall, key: string): void {
  if (args.length !== 5) throw syntaxError();
  followedBy(session).observerOf(key).read(countAt(args, 4));
}

function propose({ session, args }: SessionCall, key: string): void {
  if (args.length < 8) throw syntaxError();
  const [writes, since, first] = [readInteger(args, 4), countAt(args, 5), countAt(args, 6)];
  if (writes < 0n || first === 0 || first > MAX_FIRST) throw notAnInteger();
  const commands = Array.from({ length: args.length - 7 }, (_, at) => args.bytes(7 + at));
  followedBy(session).observerOf(key).propose(writes, since, first, commands);
}

function leave({ session, args }: SessionCall, key: string): void {
  if (args.length !== 4) throw syntaxError();
  session.followed?.leave(key);
}

/**
 * The highest first command number. The numbers are part of the replicated state, so they must stay
 * exact as they increase.
 */
const MAX_FIRST = 2 ** 52;

const followedBy = ({ followed }: SessionCall["session"]): FollowedMachines => {
  if (followed !== undefined) return followed;
  throw new CommandError(
    "GROUP_CLOSED this client does not follow any collection; nothing was done",
  );
};

const followedAt = (args: Arguments, at: number): Followed => ({
  origin: textAt(args, at),
  at: { index: countAt(args, at + 1), term: countAt(args, at + 2) },
});

/** Parses the full name of a group. */
function groupAt(args: Arguments, at: number): GroupDefinition {
  const group = GroupDefinition.of(textAt(args, at));
  if (group !== undefined) return group;
  throw new CommandError("ERR the argument is not the full name of a group; nothing was opened");
}

/** Parses a non-negative safe integer. */
function countAt(args: Arguments, at: number): number {
  const value = Number(readInteger(args, at));
  if (!Number.isSafeInteger(value) || value < 0) throw notAnInteger();
  return value;
}

/** The maximum length of a name, kind or type, in bytes. */
const MAX_TEXT_BYTES = 1024;

function textAt(args: Arguments, at: number): string {
  if (args.size(at) > MAX_TEXT_BYTES) {
    throw new CommandError(`ERR names and types are limited to ${MAX_TEXT_BYTES} bytes`);
  }
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(args.bytes(at));
  } catch {
    throw new CommandError("ERR names and types must be valid UTF-8");
  }
}
