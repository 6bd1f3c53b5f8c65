// What a server behind a node, which keeps its keys or items, is to the commands of the ring.

import type { FlushedServers } from "./all-keys/flush.ts";
import type { KeyTeller } from "./all-keys/gather-server.ts";
import type { CommandRunner } from "./commands/execute-server.ts";
import type { CommandTable, KeyspaceCommand } from "./commands/local-commands.ts";
import type { OwnCopy } from "./commands/own-copy.ts";

/** The items in a memcached server behind the node. */
export interface ServedItems {
  readonly commands: CommandTable;
  readonly runner: CommandRunner;
}

/** The keys in a server behind the node. */
export interface ServerKeys {
  readonly copy: OwnCopy;
  readonly commands: CommandTable;
  /** Tells which keys there are. */
  readonly keys: KeyTeller;
  /**
   * Runs a command as it came; what it changes of `written` gets a stamp, and goes to nobody. Its
   * reply as protocol 2 has it. Rejects with RingletError.
   */
  runUnmodified(args: readonly Uint8Array[], written: readonly Uint8Array[]): Promise<Uint8Array>;
  /** What FLUSHALL is for the servers. */
  readonly flush: FlushedServers;
  /** Whether a command is about the servers, and names no keys. */
  isWide(command: KeyspaceCommand, args: readonly Uint8Array[]): boolean;
  /** Runs one of these; `deadline` in ms of Runtime.monotonic(). */
  runWide(
    name: string,
    args: readonly Uint8Array[],
    options: { readonly protocol: 2 | 3; readonly deadline: number },
  ): Promise<Uint8Array>;
}
