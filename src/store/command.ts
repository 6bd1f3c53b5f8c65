// The definition of a command on keys: its metadata, the context that it runs in, and common
// errors.

import type { KeyRange } from "../base/find-keys.ts";
import type { RingFormatName } from "../base/ring-format.ts";
import type { ArgumentReader, Arguments } from "./arguments.ts";
import type { Database, Key } from "./database.ts";
import type { EmbeddedStore } from "./embedded-store.ts";
import type { Need } from "./needs.ts";
import type { DynomiteFacts, RedisServerFacts } from "./other-engines.ts";
import type { LongReply, LongWork } from "./slices/steps.ts";
import type { WaitRequest } from "./waits/wait-request.ts";

/** Is notified before each command without the `write` flag that a script calls. */
export interface ScriptReads {
  beforeScriptRead(fullName: string, args: Arguments): void;
}

/** The context of a running command. A command writes exactly one reply, or throws CommandError. */
export interface Call {
  readonly store: EmbeddedStore;
  /**
   * The client that sent the command, if any. A script passes it on to the commands that it calls.
   */
  readonly client?: unknown;
  /** The selected database. */
  readonly database: Database;
  readonly args: Arguments;
  readonly reply: LongReply;
  /** True if a script called the command. The reply must then be deterministic. */
  readonly isOfScript?: boolean;
  /** Set if the client caches what its scripts read. */
  readonly scriptReads?: ScriptReads | undefined;
  /** False if goOn() would run its steps without interruption, as in a transaction. */
  readonly mayYield?: boolean;
  /** Returns an argument as a key. */
  key(index: number): Key;
  /**
   * Runs the rest of the command, including its reply, in steps. In a transaction, all steps run
   * without interruption.
   */
  goOn(work: LongWork): void;
  /**
   * Blocks the client until one of the keys has data, and then runs the command again. In a
   * transaction or a script, the reply is the same as after a timeout.
   */
  waitFor(request: WaitRequest): void;
  /**
   * Runs another command on the same database as a part of this one. It neither yields nor blocks.
   */
  runInner(command: Pick<Command, "run">, args: Arguments, reply: LongReply): void;
}

/** The Redis flags of a command, as COMMAND INFO reports them. */
export type CommandFlag =
  | "write"
  | "readonly"
  | "denyoom"
  | "admin"
  | "noscript"
  | "random"
  | "loading"
  | "stale"
  | "fast"
  | "no_auth"
  | "movablekeys"
  | "no_mandatory_keys"
  | "no_async_loading"
  | "allow_busy"
  | "no_multi"
  | "blocking"
  | "pubsub"
  | "skip_monitor"
  | "skip_slowlog";

/** Returns true if a command runs a script, so that its effects depend on the script. */
export const runsScripts = ({ flags }: Pick<Command, "flags">): boolean =>
  flags.includes("no_mandatory_keys");

/** Returns the flags that COMMAND reports. Redis does not flag scripts as writes. */
export const toldFlags = ({ flags }: Pick<Command, "flags">): CommandFlag[] =>
  flags.filter((flag) => flag !== "write" || !runsScripts({ flags }));

/** The Redis flags of a key, which describe how a command accesses and changes its value. */
export type KeyFlag = "RO" | "RW" | "OW" | "RM" | "access" | "update" | "insert" | "delete";

export type { KeyRange };

/**
 * The kernel's implementation of a command. The kernel runs the command whenever it can, and the
 * host runs it otherwise.
 */
export interface KernelPath {
  /**
   * The file in assembly/kernel/commands/ that exports the function. For GET, the function is named
   * commandGet.
   */
  readonly file: string;
  /**
   * In a ring, the command has no quorum path of its own. It runs at the executor, or locally at
   * DC_ONE.
   */
  readonly atExecutor?: true;
  /**
   * The kernel runs only the common cases, with the same effect as `run`. A ring routes the command
   * like a host command, and only its executor tries the kernel.
   */
  readonly isShortcut?: true;
  /** Only types.wasm has the shortcut, so it needs none of the few numbers that a ring has for them. */
  readonly outsideRing?: true;
  /** The maximum number of arguments, including the name. The host runs longer commands. */
  readonly most?: number;
}

/** How a ring treats a command, beyond what follows from its flags and keys. */
export interface RingFacts {
  /**
   * Set if the write replaces or removes the key regardless of its old value. Any replica may then
   * run it.
   */
  readonly leaves?: "replaced" | "removed";
  /**
   * Set if such a write nevertheless depends on the old value: always, or with one of these
   * lower-case options.
   */
  readonly looks?: true | readonly string[];
  /**
   * The command is split if its keys have several owners. The replies of the parts are added up
   * ("sum"), put in the order of the keys ("items", "streams"), or all equal ("ok"). With "first",
   * the keys are tried in order until a reply is not null.
   */
  readonly merge?: "sum" | "items" | "ok" | "first" | "streams";
  /** A ring refuses the command until it has switched to this format. */
  readonly format?: RingFormatName;
  /** The command has no key arguments, and works on the keys of all owners. */
  readonly overAll?: true;
}

/**
 * Where sharded Durable Objects run a command without keys.
 * - "first": on the first shard only.
 * - "cursor": on one shard after another, as the cursor in the first argument selects.
 * - "refused": nowhere, because the command could write keys to the wrong shard.
 *
 * With the other rules, every shard runs the command, and the client receives:
 * - "all": the reply of the first shard.
 * - "sum", "max": the total or the largest of the numbers.
 * - "list", "union": the items of all replies, with or without duplicates.
 * - "every": for each position, 1 if every shard replied 1 there.
 * - "random": one of the replies that are not null.
 */
export type ShardRule =
  | ("first" | "cursor" | "refused")
  | ("all" | "sum" | "max" | "list" | "union" | "every" | "random");

/**
 * Which members run a command without keys that arrives at the shared port of `--members`.
 * - "any": the client's member. The command concerns the connection, or state that members share.
 * - "owner": the member that has the client or cursor that the command names.
 *
 * With the other scopes, every member of the machine runs the command, and the client receives:
 * - "all": the reply of the first member.
 * - "sum", "max": the total or the largest of the numbers.
 * - "lines", "reports": the texts of all members, without or with a heading for each.
 * - otherwise: a combination that is specific to the command (src/server/whole-server/).
 */
export type MemberScope =
  | ("any" | "owner" | "all" | "sum" | "max" | "lines" | "reports")
  | ("info" | "monitor" | "logEntries" | "logLength" | "denials" | "memoryStats")
  | ("latestSpikes" | "spikeHistory" | "histograms" | "redirect");

/** The metadata of any command. COMMAND reports most of it. */
export interface CommandFacts {
  /** The lower-case name. For a subcommand, it does not include the parent's name. */
  readonly name: string;
  /** The number of arguments, including the name. A negative value is a minimum. */
  readonly arity: number;
  /** The syntax of the arguments, as syntax.ts parses it. Omitted if there are no arguments. */
  readonly syntax?: string;
  readonly flags: readonly CommandFlag[];
  readonly keys: KeyRange;
  /**
   * This field and the next three are for COMMAND DOCS. `since` is the Redis version that
   * introduced the command.
   */
  readonly group:
    | "string"
    | "bitmap"
    | "generic"
    | "hash"
    | "set"
    | "sorted-set"
    | "list"
    | "geo"
    | "hyperloglog"
    | "stream"
    | "json"
    | "bf"
    | "search"
    | "pubsub"
    | "connection"
    | "server"
    | "transactions"
    | "scripting";
  readonly since: string;
  readonly complexity: string;
  readonly summary: string;
  /** Omitted if only the host runs the command. */
  readonly kernel?: KernelPath;
  readonly ring?: RingFacts;
  /**
   * The rule for a command without keys, or a function that finds the rule in the lower-case
   * arguments. The default is "all" with the `write` or `admin` flag, and otherwise "first".
   */
  readonly shards?: ShardRule | ((words: readonly string[]) => ShardRule);
  /** The scope, or a function that finds it in the lower-case arguments. The default is "any". */
  readonly scope?: MemberScope | ((words: readonly string[]) => MemberScope);
  /**
   * The flags of each key, as in Redis's key specifications. The last entry applies to all
   * remaining keys. By default, a write updates its keys, and any other command reads them.
   */
  readonly keyFlags?: readonly (readonly KeyFlag[])[];
  /**
   * The command is a read that may cache its result in the value, as PFCOUNT does. Strict databases
   * and rings of Redis backends replicate it as a write, so that all copies stay equal.
   */
  readonly changesValue?: true;
  /**
   * The read-only variant of a command that writes only if its arguments name a destination.
   * Without a destination, strict databases run the command as a read, and a ring of Redis backends
   * sends the variant.
   */
  readonly withoutStore?: string;
  /** Special handling in proxy mode with Redis backends. */
  readonly redisServer?: RedisServerFacts;
  readonly dynomite?: DynomiteFacts;
  /**
   * The first log version in which strict databases have the command. By default, all versions have
   * it.
   */
  readonly logVersion?: number;
  /** The command is read-only, and its reply depends on the time even if no key expires. */
  readonly readsClock?: true;
  /**
   * The reason why an offline page cannot queue the command, or a function that finds the reason in
   * the lower-case arguments. Not needed if the flags give a reason (replayable.ts).
   */
  readonly notReplayable?:
    | string
    | ((word: (index: number) => string | undefined) => string | undefined);
  /**
   * Puts the command into Redis's @dangerous category, which also has all commands with the `admin`
   * flag. Such commands can slow a node down or expose much data.
   */
  readonly dangerous?: true;
  /**
   * The command changes the state of the connection, so callers that share a connection must not
   * send it.
   */
  readonly ofConnection?: true;
  /**
   * Any ticket allows the command, because it affects only the client's connection or returns
   * public information.
   */
  readonly isForAnyTicket?: true;
  /** Any authenticated ACL user may run the command, whatever the user's rules are. */
  readonly isForAnyUser?: true;
  /**
   * Returns what the command accesses, if that does not follow from its keys and flags. Any ticket
   * that meets these needs allows the command.
   */
  needs?(args: ArgumentReader): readonly Need[];
  /** MULTI does not queue the command. */
  readonly isRunInMulti?: true;
}

/**
 * A command on keys. Each is defined in its own file. `_Reply` optionally declares the RESP3 reply,
 * in the notation of tools/reply-types.mjs. It is a type argument so that no bundle contains it.
 */
export interface Command<_Reply extends string = string> extends CommandFacts {
  /**
   * Returns the indexes of the key arguments, if a KeyRange cannot describe them. It must come from
   * src/base/find-keys.ts, so that the codec can use it too.
   */
  findKeys?(args: readonly string[]): number[];
  /**
   * The arguments that name the hash fields that the command reads or changes, if it uses no other
   * fields. By default, the command may use any field.
   */
  readonly elements?: KeyRange;
  /** The index of the cursor argument, for commands such as HSCAN that iterate over one key. */
  readonly cursor?: number;
  /** Returns the glob pattern of the keys that the command lists, if it has no key arguments. */
  pattern?(args: ArgumentReader): string;
  /** Returns glob patterns for the keys that the command reads in addition to its key arguments. */
  patterns?(args: ArgumentReader): readonly string[];
  /** The command reads one search index. The engine checks its prefixes against the permissions. */
  readonly readsIndex?: true;
  /** The command alters or drops one search index, whose prefixes the engine checks likewise. */
  readonly changesIndex?: true;
  /** The subcommands, one of which the first argument must name. */
  readonly subcommands?: readonly Command[];
  run(call: Call): void;
}

/** No argument is a key. */
export const NO_KEYS: KeyRange = { first: 0, last: 0, step: 0 };
/** The first argument is the only key. */
export const ONE_KEY: KeyRange = { first: 1, last: 1, step: 1 };
/**
 * Field positions for `elements`: the second argument, all arguments from the second on, or every
 * other argument from the second on.
 */
export const ONE_FIELD: KeyRange = { first: 2, last: 2, step: 1 };
export const ALL_FIELDS: KeyRange = { first: 2, last: -1, step: 1 };
export const FIELDS_WITH_VALUES: KeyRange = { first: 2, last: -1, step: 2 };
/** Every argument is a key. */
export const ALL_KEYS: KeyRange = { first: 1, last: -1, step: 1 };
/** Every argument except the last is a key. */
export const ALL_BUT_LAST: KeyRange = { first: 1, last: -2, step: 1 };

/** An error reply. The message starts with a Redis error code. The command has changed nothing. */
export class CommandError extends Error {}

/**
 * The error of a valid command that a cluster cannot run. Applications that were written for Redis do
 * not expect it, so a script that ends with it is undone.
 */
export class RingRefusal extends CommandError {}

export const syntaxError = (): CommandError => new CommandError("ERR syntax error");
export const notAnInteger = (): CommandError =>
  new CommandError("ERR value is not an integer or out of range");
export const wrongType = (): CommandError =>
  new CommandError("WRONGTYPE Operation against a key holding the wrong kind of value");
/** `parent` is the lower-case name of the command. */
export const unknownSubcommand = (parent: string, name: string): CommandError =>
  new CommandError(`ERR unknown subcommand '${name}'. Try ${parent.toUpperCase()} HELP.`);
/** `name` is the lower-case name of the command. */
export const wrongArity = (name: string): CommandError =>
  new CommandError(`ERR wrong number of arguments for '${name}' command`);
