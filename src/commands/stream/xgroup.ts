// XGROUP CREATE | CREATECONSUMER | DELCONSUMER | DESTROY | SETID: manages the consumer groups of a
// stream.

import { type Call, CommandError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { container, type Subcommand } from "../subcommands.ts";
import { Group } from "./groups.ts";
import { readAnyId, readId, type StreamId, signAt, ZERO_ID } from "./ids.ts";
import { noGroupOf } from "./no-group.ts";
import { StreamValue } from "./stream-value.ts";

const create: Subcommand = {
  ...about("create", -5, "5.0.0", "Creates a consumer group for a stream."),
  syntax: "key groupname <id | $> [MKSTREAM] [ENTRIESREAD entries_read:integer]",
  flags: ["write", "denyoom"],
  help: ["Makes a group that begins behind an ID. MKSTREAM: makes the stream, too."],
  run(call) {
    const { args, reply } = call;
    const { makes, entriesRead } = readOptions(call, true);
    const found = StreamValue.at(call, 2);
    if (found === undefined && !makes) throw noKey();
    const id = signAt(args, 4) === "$" ? (found?.facts.lastId ?? ZERO_ID) : readId(args, 4);
    const name = args.text(3);
    if (found !== undefined && Group.exists(found, name)) {
      throw new CommandError("BUSYGROUP Consumer Group name already exists");
    }
    if (!call.store.makeRoom(args.size(2) + args.size(3) + 1024)) throw call.store.outOfMemory();
    const stream = StreamValue.at(call, 2) ?? StreamValue.make(call, 2);
    Group.create(stream, name, id, entriesRead);
    stream.changed();
    reply.ok();
  },
};

const setId: Subcommand = {
  ...about("setid", -5, "5.0.0", "Sets the ID after which a consumer group continues reading."),
  syntax: "key groupname <id | $> [ENTRIESREAD entries_read:integer]",
  help: ["Has a group go on behind an ID."],
  run(call) {
    const { args, reply } = call;
    const { entriesRead } = readOptions(call, false);
    const { stream, group } = groupAt(call);
    const id: StreamId = signAt(args, 4) === "$" ? stream.facts.lastId : readAnyId(args, 4);
    group.moveTo(id, entriesRead);
    stream.changed();
    reply.ok();
  },
};

const destroy: Subcommand = {
  ...about("destroy", 4, "5.0.0", "Deletes a consumer group."),
  syntax: "key groupname",
  help: ["Removes a group with its consumers and what is pending."],
  run(call) {
    const { args, reply } = call;
    const stream = streamAt(call);
    const isDestroyed = Group.destroy(stream, args.text(3));
    if (isDestroyed) stream.changed();
    reply.integer(isDestroyed ? 1 : 0);
  },
};

const createConsumer: Subcommand = {
  ...about("createconsumer", 5, "6.2.0", "Adds a consumer to a consumer group."),
  syntax: "key groupname consumername",
  flags: ["write", "denyoom"],
  help: ["Makes a consumer in a group."],
  run(call) {
    const { args, reply, store } = call;
    if (!Group.exists(streamAt(call), args.text(3))) throw noGroupOf(args);
    if (!store.makeRoom(args.size(4) + 1024)) throw store.outOfMemory();
    const { stream, group } = groupAt(call);
    const name = args.text(4);
    const isNew = group.findConsumer(name) === undefined;
    if (isNew) {
      group.saveConsumer({ name, seenMs: store.now, activeMs: -1, pending: 0 });
      stream.changed();
    }
    reply.integer(isNew ? 1 : 0);
  },
};

const deleteConsumer: Subcommand = {
  ...about("delconsumer", 5, "5.0.0", "Removes a consumer from a group."),
  syntax: "key groupname consumername",
  help: ["Removes a consumer with all that is pending for it, and answers how much that was."],
  run(call) {
    const { args, reply } = call;
    const { stream, group } = groupAt(call);
    const consumer = group.listedConsumer(args.text(4));
    const pending = consumer === undefined ? 0 : group.removeConsumer(consumer);
    if (consumer !== undefined) stream.changed();
    reply.integer(pending);
  },
};

export const xgroup = container(
  { name: "xgroup", since: "5.0.0", group: "stream", summary: "Manages consumer groups." },
  "5.0.0",
  [create, createConsumer, deleteConsumer, destroy, setId],
);

function about(name: string, arity: number, since: string, summary: string) {
  return {
    name,
    arity,
    since,
    summary,
    flags: ["write"],
    keys: { first: 2, last: 2, step: 1 },
    keyFlags: [
      ["RW", name.startsWith("d") ? "delete" : name.startsWith("c") ? "insert" : "update"],
    ],
    group: "stream",
    complexity: "O(1)",
    ring: { format: "allTypes" },
  } as const;
}

function streamAt(call: Call): StreamValue {
  const stream = StreamValue.at(call, 2);
  if (stream === undefined) throw noKey();
  return stream;
}

function groupAt(call: Call): { readonly stream: StreamValue; readonly group: Group } {
  const stream = streamAt(call);
  const group = Group.find(stream, call.args.text(3));
  if (group === undefined) throw noGroupOf(call.args);
  return { stream, group };
}

const noKey = () =>
  new CommandError(
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.",
  );

function readOptions(
  { args }: Call,
  isCreate: boolean,
): { readonly makes: boolean; readonly entriesRead: number } {
  let makes = false;
  let entriesRead = -1;
  for (let i = 5; i < args.length; i++) {
    const word = args.word(i);
    if (isCreate && word === "mkstream") {
      makes = true;
    } else if (word === "entriesread" && i + 1 < args.length) {
      entriesRead = Number(readInteger(args, ++i));
      if (entriesRead < -1)
        throw new CommandError("ERR value for ENTRIESREAD must be positive or -1");
    } else {
      throw new CommandError(
        `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try XGROUP HELP.`,
      );
    }
  }
  return { makes, entriesRead };
}
