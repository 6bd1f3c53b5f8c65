import type { Arguments } from "../arguments.ts";
import type { Database, Key } from "../database.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { LongReply, LongWork } from "../slices/steps.ts";
import type { WaitRequest } from "../waits/wait-request.ts";
import type { DynomiteFacts, RedisServerFacts } from "./other-engines.ts";

/**
 * What a command of the keyspace gets to work with. It writes exactly one reply, or throws
 * CommandError.
 */
export interface Call {
  readonly store: EmbeddedStore;
  /**
   * Who has sent the command, for what the command runs in turn; left out: nobody in particular.
   */
  readonly client?: unknown;
  /** The selected database. */
  readonly database: Database;
  readonly args: Arguments;
  readonly reply: LongReply;
  /** A script has called it, and what it is told must not depend on chance. */
  readonly isOfScript?: boolean;
  /** A key among the arguments. */
  key(index: number): Key;
  /**
   * Leaves the rest of the command, its reply included, to be done in steps; within MULTI they are
   * all done at once.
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

/** Redis's flags of a command, as COMMAND INFO shows them. */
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

/** Whether a command runs scripts: what it does depends on these. */
export const runsScripts = ({ flags }: Pick<Command, "flags">): boolean =>
  flags.includes("no_mandatory_keys");

/** The flags that COMMAND tells. Of a script Redis does not say that it writes. */
export const toldFlags = ({ flags }: Pick<Command, "flags">): CommandFlag[] =>
  flags.filter((flag) => flag !== "write" || !runsScripts({ flags }));

/** Redis's flags of a key: how its value is accessed, and what becomes of it. */
export type KeyFlag = "RO" | "RW" | "OW" | "RM" | "access" | "update" | "insert" | "delete";

/**
 * Which arguments are keys: every `step`-th from `first` to `last` (negative: from the end). No
 * keys: all 0.
 */
export interface KeyRange {
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

/**
 * Where the kernel has a command: then it runs there wherever it may, and in the host's words
 * elsewhere.
 */
export interface KernelPath {
  /**
   * The file in assembly/kernel/commands/ with its function: `command` and the name, as commandGet.
   */
  readonly file: string;
  /** In a ring, it has no quorum path of its own: it runs at the executor, or locally at DC_ONE. */
  readonly atExecutor?: true;
  /** With more arguments than this, its name included, the host runs it. */
  readonly most?: number;
}

/** How a ring treats a command, where its flags and keys do not say it. */
export interface RingFacts {
  /**
   * What a write leaves, whatever was there: a value of its own, or nothing. Any replica may run it
   * then.
   */
  readonly leaves?: "replaced" | "removed";
  /**
   * It does so and yet looks at what was there: always, or with one of these options, in lower
   * case.
   */
  readonly looks?: true | readonly string[];
  /**
   * The command is split if its keys have several owners. The replies of the parts are added up
   * ("sum"), put in the order of the keys ("items", "streams"), or all equal ("ok"). With "first",
   * the keys are tried in order until a reply is not null.
   */
  readonly merge?: "sum" | "items" | "ok" | "first" | "streams";
  /** A ring has the command only after it has switched to all types (kernel-command.ts). */
  readonly needsAllTypes?: true;
  /** It has no keys and works on those of all owners. */
  readonly overAll?: true;
}

/** What COMMAND tells about a command, for every kind of it. */
export interface CommandFacts {
  /** In lower case; of a subcommand without its parent's name. */
  readonly name: string;
  /** Arguments with the name; negative: at least so many. */
  readonly arity: number;
  /** Its arguments, as src/store/commands/syntax.ts reads them; left out where it takes none. */
  readonly syntax?: string;
  readonly flags: readonly CommandFlag[];
  readonly keys: KeyRange;
  /**
   * Of COMMAND DOCS: group, version of Redis that has it first, what it costs, what it does (our
   * words).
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
    | "pubsub"
    | "connection"
    | "server"
    | "transactions"
    | "scripting";
  readonly since: string;
  readonly complexity: string;
  readonly summary: string;
  /** Left out where only the host runs it. */
  readonly kernel?: KernelPath;
  readonly ring?: RingFacts;
  /**
   * What the command does with each key, in Redis's words (key specifications); the last entry is
   * for all keys that follow. Left out: a write updates its keys, any other command reads them.
   */
  readonly keyFlags?: readonly (readonly KeyFlag[])[];
  /**
   * How nodes with Redis servers behind them treat it, where that differs from any other command.
   */
  readonly redisServer?: RedisServerFacts;
  readonly dynomite?: DynomiteFacts;
  /** The log version from which on strict databases have it; left out: all have. */
  readonly logVersion?: number;
  /** It only reads, and its reply changes with the time alone, also where no key expires. */
  readonly readsClock?: true;
  /**
   * It is in the category @dangerous of Redis beside all with the flag `admin`: it can make a node
   * slow, or tells much.
   */
  readonly dangerous?: true;
  /** It changes what the connection is, so that callers who share one must not send it. */
  readonly ofConnection?: true;
  /**
   * Clients with any ticket may send it: it works on their own connection, or tells what everybody
   * may know.
   */
  readonly isForAnyTicket?: true;
  /** MULTI does not queue it. */
  readonly isRunInMulti?: true;
}

/** A command of the keyspace: one small file each. */
export interface Command extends CommandFacts {
  /** Where the keys are, when a KeyRange cannot say: indexes of the arguments. */
  findKeys?(args: readonly string[]): number[];
  /**
   * Which arguments name the fields of the hash at its key that it reads or changes, where it looks
   * at no others; left out: it may look at all of them.
   */
  readonly elements?: KeyRange;
  /**
   * Which argument is the cursor of a walk through what is at its key; left out: it is no such
   * walk.
   */
  readonly cursor?: number;
  /** The glob pattern of the keys that it tells of, where it names none. */
  pattern?(args: Arguments): string;
  /** The glob patterns of keys that it looks at beside those that it names. */
  patterns?(args: Arguments): readonly string[];
  /** The second argument must name one of these. */
  readonly subcommands?: readonly Command[];
  run(call: Call): void;
}

/** No argument is a key. */
export const NO_KEYS: KeyRange = { first: 0, last: 0, step: 0 };
/** The first argument is the only key. */
export const ONE_KEY: KeyRange = { first: 1, last: 1, step: 1 };
/**
 * The second argument is the only field, each one from the second on is one, or each one that a
 * value follows.
 */
export const ONE_FIELD: KeyRange = { first: 2, last: 2, step: 1 };
export const ALL_FIELDS: KeyRange = { first: 2, last: -1, step: 1 };
export const FIELDS_WITH_VALUES: KeyRange = { first: 2, last: -1, step: 2 };
/** Every argument is a key. */
export const ALL_KEYS: KeyRange = { first: 1, last: -1, step: 1 };
/** All but the last one. */
export const ALL_BUT_LAST: KeyRange = { first: 1, last: -2, step: 1 };

/** An error reply: the message begins with Redis's code word. The command has changed nothing. */
export class CommandError extends Error {}

export const syntaxError = (): CommandError => new CommandError("ERR syntax error");
export const notAnInteger = (): CommandError =>
  new CommandError("ERR value is not an integer or out of range");
export const wrongType = (): CommandError =>
  new CommandError("WRONGTYPE Operation against a key holding the wrong kind of value");
/** `parent`: the name of the command, in lower case. */
export const unknownSubcommand = (parent: string, name: string): CommandError =>
  new CommandError(`ERR unknown subcommand '${name}'. Try ${parent.toUpperCase()} HELP.`);
/** `name`: the command's, in lower case. */
export const wrongArity = (name: string): CommandError =>
  new CommandError(`ERR wrong number of arguments for '${name}' command`);
