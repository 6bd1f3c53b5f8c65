// FUNCTION: manages libraries of Lua functions.

import { RespWriter } from "../../../codec/resp-writer.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { FUNCTION_ACTIONS, FUNCTION_READS } from "../../../scripts/function-actions.ts";
import { CommandError } from "../../../store/commands/command.ts";
import {
  container,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../../session-command.ts";
import { scriptLogOf, scriptLogToKill, scriptsOf } from "../script/family.ts";

const READS = { group: "scripting", flags: ["noscript"] } as const;
const WRITES = { group: "scripting", flags: ["write", "noscript"] } as const;
const ADDS = { group: "scripting", flags: ["write", "denyoom", "noscript"] } as const;

/** Runs a subcommand, either on this node's libraries or through the Raft log. */
const on =
  (name: keyof typeof FUNCTION_ACTIONS): SessionCommand["run"] =>
  (call) => {
    const { host, session, args, reply, inTransaction } = call;
    const scriptLog = scriptLogOf(call);
    if (scriptLog !== undefined) {
      if (!inTransaction) return scriptLog.manage(session, args);
      throw new CommandError(
        `ERR FUNCTION ${name.toUpperCase()} works in transactions of strict databases only; nothing was done`,
      );
    }
    const scripts = scriptsOf(call);
    const { store } = host;
    const { libraries } = scripts;
    const before = libraries.persisted;
    if (inTransaction || FUNCTION_READS.has(name)) {
      FUNCTION_ACTIONS[name]({ scripts, store, args, reply });
      return undefined;
    }
    const answer = new RespWriter();
    answer.protocol = reply.protocol;
    FUNCTION_ACTIONS[name]({ scripts, store, args, reply: answer });
    if (libraries.persisted !== before) return whenKept(libraries.persisted!, answer.view());
    reply.raw(answer.view());
    return undefined;
  };

async function whenKept(persisted: Promise<void>, answer: Uint8Array): LaterReply {
  try {
    await persisted;
    return (reply) => reply.raw(answer);
  } catch {
    return (reply) =>
      reply.error(
        "ERR it was done, but the disk does not take it: after a restart, the functions are as they were before",
      );
  }
}

const load = subcommand(
  ADDS,
  {
    name: "load",
    arity: -3,
    syntax: "[REPLACE] function-code",
    since: "7.0.0",
    complexity: "O(N) where N is the length of the code.",
    summary: "Loads a library of functions.",
  },
  on("load"),
);

const deleteLibrary = subcommand(
  WRITES,
  {
    name: "delete",
    arity: 3,
    syntax: "library-name",
    since: "7.0.0",
    summary: "Removes a library with its functions.",
  },
  on("delete"),
);

const flush = subcommand(
  WRITES,
  {
    name: "flush",
    arity: -2,
    syntax: "[ASYNC | SYNC]",
    since: "7.0.0",
    complexity: "O(N) where N is the number of functions.",
    summary: "Removes all libraries.",
  },
  on("flush"),
);

const dump = subcommand(
  READS,
  {
    name: "dump",
    arity: 2,
    since: "7.0.0",
    complexity: "O(N) where N is the number of functions.",
    summary: "Returns all libraries in Redis's own format, for FUNCTION RESTORE.",
  },
  on("dump"),
);

const restore = subcommand(
  ADDS,
  {
    name: "restore",
    arity: -3,
    syntax: "serialized-value [FLUSH | APPEND | REPLACE]",
    since: "7.0.0",
    complexity: "O(N) where N is the number of functions in the payload.",
    summary: "Loads the libraries that FUNCTION DUMP has returned, here or on a Redis server.",
  },
  on("restore"),
);

const list = subcommand(
  READS,
  {
    name: "list",
    arity: -2,
    syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
    since: "7.0.0",
    complexity: "O(N) where N is the number of functions.",
    summary: "Returns the libraries with their functions.",
  },
  on("list"),
);

const stats = subcommand(
  { group: "scripting", flags: ["noscript", "allow_busy"] },
  {
    name: "stats",
    arity: 2,
    since: "7.0.0",
    summary: "Returns what takes long now, and how many libraries and functions there are.",
  },
  on("stats"),
);

const kill = subcommand(
  { group: "scripting", flags: ["noscript", "allow_busy"] },
  {
    name: "kill",
    arity: 2,
    since: "7.0.0",
    summary: "Ends the function that takes long, unless it has written.",
  },
  (call: SessionCall) => {
    const scriptLog = scriptLogToKill(call);
    if (scriptLog !== undefined) return scriptLog.kill(true);
    scriptsOf(call).kill(true);
    call.reply.ok();
    return undefined;
  },
);

export const functionCommand: SessionCommand = container(
  {
    name: "function",
    group: "scripting",
    since: "7.0.0",
    summary: "Manages libraries of functions in Lua.",
  },
  [deleteLibrary, dump, flush, kill, list, load, restore, stats],
);
