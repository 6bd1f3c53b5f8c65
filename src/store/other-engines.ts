// Metadata for commands that a node does not run itself, but passes to its Redis backend or to a
// Dynomite node in the ring.

/**
 * How a node with a Redis backend handles a command.
 *
 * - local: the node replies, because the command concerns the client's connection or the node.
 * - multi, watch, end, unwatch, select: the command changes connection state in the backend. The
 *   client has a dedicated connection until that state is back to its initial value.
 * - blocking: the command may block indefinitely, on a dedicated connection.
 * - read: like blocking, if the command has the BLOCK option.
 * - wait: like blocking. The command refers to the connection's writes, so the node first sends
 *   something on the connection.
 * - stream: the backend pushes messages from then on. The client keeps a dedicated connection until
 *   it disconnects.
 * - kill: the KILL subcommand must get through while another command occupies the connection. DEBUG
 *   is refused.
 * - client: CLIENT. The node replies, except to subcommands whose way is "stream".
 * - info: INFO. The node replies if the backend has none of the requested sections.
 * - refused: the command would make the backend unavailable to other clients, or is for use between
 *   servers.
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

/** How nodes with Redis backends treat a command, beyond what its arity, flags and keys imply. */
export interface RedisServerFacts {
  /** If omitted, the command is forwarded unchanged over a shared connection. */
  readonly way?: CommandWay;
  /** In a ring, the node replies itself, although a standalone node forwards the command. */
  readonly isLocalInRing?: true;
  /**
   * The end of the error message that says why a ring refuses the command and what to do instead.
   * If `option` is set, the command is refused only with that option.
   */
  readonly notInRing?: { readonly because: string; readonly option?: string };
  /**
   * The subcommands that a ring knows: true to run one, or the reason for refusing it. All others
   * are refused.
   */
  readonly subcommands?: Readonly<Record<string, true | string>>;
  /**
   * The backend sends more than one reply, or none. Used for commands whose way is not "stream".
   */
  readonly isEndless?: true;
  /** The non-blocking command that a ring polls in place of this blocking command. */
  readonly tries?: {
    readonly name: string;
    /** The command is tried on each key separately. */
    readonly eachKey?: true;
    /** The position of the timeout. By default, it is the last argument. */
    readonly timeout?: "first";
  };
  /** The read-only variant of the command. A ring sends it if the arguments name no keys. */
  readonly withoutKeys?: string;
  /** In a ring, every server runs the command, and the client gets the sum of the replies. */
  readonly runsOnAll?: true;
}

/** The metadata that a ring with Dynomite nodes needs for a command. */
export interface DynomiteFacts {
  /**
   * The number of arguments that Dynomite nodes accept, including the name: `true` to follow
   * `arity`, or the minimum, the maximum and the step. If omitted, Dynomite nodes close the
   * connection when they receive the command.
   */
  readonly takes?: true | readonly [fewest: number, most: number, step?: number];
  /** Backends return the items in arbitrary order, in groups of this size. */
  readonly unordered?: 1 | 2;
  /** Two replicas reply differently even if they hold the same data. */
  readonly isRandom?: true;
  /** With these options, the reply has nested arrays, which Dynomite nodes cannot parse. */
  readonly unreadableWith?: readonly string[];
  /**
   * The read repair commands: `set` writes the value that most replicas returned, and `unset`
   * removes the value. `key`, `arg` (the read's second argument) and `value` are placeholders. A
   * part in brackets applies only to keys that expire, in `ttl` ms.
   */
  readonly repair?: { readonly set: string; readonly unset: string };
  /** If a Dynomite node sends the command, this node's backend runs it unchanged. */
  readonly isPassedOn?: true;
  /** The name under which Dynomite's /info counts the command. */
  readonly countedAs?: string;
}

export const ONE_DATABASE = {
  because: "a ring has only database 0. Give the keys of each purpose a prefix of their own",
} as const;

/** The end of the error message for a command that only works directly on the backends. */
export const OF_SERVERS = "Send it to the servers themselves";
