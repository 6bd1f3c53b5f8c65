// What is known of a command that a node does not run itself: a Redis server behind the node runs
// it, or a Dynomite node of the ring.

/**
 * What a node with a Redis server behind it does with a command.
 *
 * - local: the node answers, because the command is about the client's connection to the node, or
 *   about the node.
 * - multi, watch, end, unwatch, select: they change what the server knows of a connection. The
 *   client has a connection of its own until the server knows as much of it as at the beginning.
 * - blocking: the command may take as long as it likes, on a connection of the client's own.
 * - read: as blocking, if the command says BLOCK.
 * - wait: as blocking. The command asks about the writes of the connection, so the node sends
 *   something on it first.
 * - stream: from then on the server sends without being asked. The client keeps a connection of its
 *   own to the end.
 * - kill: with KILL the command must get through while another one keeps the connection busy. DEBUG
 *   is refused.
 * - client: CLIENT. The node answers, except for subcommands whose way is "stream".
 * - info: INFO. The node answers if only sections are asked for that the server does not have.
 * - refused: the command would take the server from the other clients, or is for servers among
 *   themselves.
 */
export type CommandWay =
  | "local"
  | "multi"
  | "watch"
  | "end"
  | "unwatch"
  | "select"
  | "blocking"
  | "read"
  | "wait"
  | "stream"
  | "kill"
  | "client"
  | "info"
  | "refused";

/**
 * How nodes with Redis servers behind them treat a command, where arity, flags and keys do not say
 * it.
 */
export interface RedisServerFacts {
  /** Left out: the server gets the command as it came, over a connection that clients share. */
  readonly way?: CommandWay;
  /** In a ring the node answers, although a node that is alone passes the command on. */
  readonly isLocalInRing?: true;
  /**
   * Why a ring does not run the command, and what to do instead: the end of an error message.
   * `option`: only with this one.
   */
  readonly notInRing?: { readonly because: string; readonly option?: string };
  /** The subcommands that a ring knows: it runs them, or says why not. It refuses all others. */
  readonly subcommands?: Readonly<Record<string, true | string>>;
  /** The server sends more than one answer, or none. Said of commands whose way is not "stream". */
  readonly isEndless?: true;
  /** The command that a ring tries again and again in the place of one that blocks. */
  readonly tries?: {
    readonly name: string;
    /** For each key by itself. */
    readonly eachKey?: true;
    /** Where the timeout stands; left out: behind all other arguments. */
    readonly timeout?: "first";
  };
  /**
   * The command that does the same and only reads. A ring sends it where the arguments name no
   * keys.
   */
  readonly withoutKeys?: string;
  /**
   * The command that does the same and stores nothing. A ring sends it where the arguments do not
   * say where to store.
   */
  readonly withoutStore?: string;
  /** It reads, and yet the server may change how it keeps the value: a ring sends it as a write. */
  readonly changesValue?: true;
  /** In a ring, every server runs the command, and the client gets the sum of the replies. */
  readonly runsOnAll?: true;
}

/** What nodes need to know of a command in a ring with Dynomite nodes. */
export interface DynomiteFacts {
  /**
   * How many arguments Dynomite nodes take, the name included: `true` for what `arity` says, or the
   * fewest, the most and the step. Left out: they close the connection at the command.
   */
  readonly takes?: true | readonly [fewest: number, most: number, step?: number];
  /** Servers return the items in any order; so many belong together. */
  readonly unordered?: 1 | 2;
  /** Two replicas answer differently even if they hold the same. */
  readonly isRandom?: true;
  /** With these options the reply has arrays within arrays, which Dynomite nodes cannot read. */
  readonly unreadableWith?: readonly string[];
  /**
   * What gives a replica the value that this read has found at most others, and what takes the
   * value away there. `key`, `arg` (the read's second argument) and `value` stand for these; what
   * is in brackets is only for keys that expire, in `ttl` ms.
   */
  readonly repair?: { readonly set: string; readonly unset: string };
  /** If a Dynomite node sends the command, the server behind this node runs it as it came. */
  readonly isPassedOn?: true;
  /** The name under which /info of Dynomite counts the command. */
  readonly countedAs?: string;
}

export const ONE_DATABASE = {
  because: "a ring has only database 0. Give the keys of each purpose a prefix of their own",
} as const;

/** The end of a refusal: what the command is for can only be done at the servers. */
export const OF_SERVERS = "Send it to the servers themselves";
