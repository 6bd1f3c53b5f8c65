// The interfaces through which ring commands use the backend of a node in proxy mode.

import type { FlushedServers } from "./all-keys/flush.ts";
import type { KeyTeller } from "./all-keys/gather-server.ts";
import type { CommandTable, KeyspaceCommand } from "./commands/local-commands.ts";
import type { CommandRunner } from "./commands/requests/execute-server.ts";
import type { OwnCopy } from "./commands/requests/own-copy.ts";

/** The items in a memcached backend. */
export interface ServedItems {
  readonly commands: CommandTable;
  readonly runner: CommandRunner;
}

/** The keys in a Redis backend. */
export interface ServerKeys {
  readonly copy: OwnCopy;
  readonly commands: CommandTable;
  /** Lists the existing keys. */
  readonly keys: KeyTeller;
  /**
   * Runs a command unchanged and resolves to its RESP2 reply. Changes to the keys in `written` are
   * stamped but not replicated. Rejects with RingletError.
   */
  runUnmodified(args: readonly Uint8Array[], written: readonly Uint8Array[]): Promise<Uint8Array>;
  /** Implements FLUSHALL for the backends. */
  readonly flush: FlushedServers;
  /** Returns true if a command applies to the backends as a whole and names no keys. */
  isWide(command: KeyspaceCommand, args: readonly Uint8Array[]): boolean;
  /** Runs a command for which isWide() is true. `deadline` is in ms of Runtime.monotonic(). */
  runWide(
    name: string,
    args: readonly Uint8Array[],
    options: { readonly protocol: 2 | 3; readonly deadline: number },
  ): Promise<Uint8Array>;
}
