/** A command of a client as the ring gets it. */
import type { ConsistencyLevel } from "../quorum/levels.ts";

export type KeyFilter = (key: Uint8Array) => boolean;

/** What a client has chosen that its commands depend on. */
export interface ClientOptions {
  readonly database: number;
  readonly protocol: 2 | 3;
  /** CLIENT NO-TOUCH. */
  readonly noTouch: boolean;
  readonly readLevel: ConsistencyLevel;
  readonly writeLevel: ConsistencyLevel;
}

/** A client's command. */
export interface ClientCommand {
  /** In lower case; of a subcommand behind its parent's: "object|encoding". */
  readonly name: string;
  /** With the name; copies, since they outlive the call. */
  readonly args: readonly Uint8Array[];
  readonly client: ClientOptions;
  /**
   * Resolves when the earlier commands of the client have their replies: it sees what they wrote,
   * and comes after it.
   */
  readonly after?: Promise<void> | undefined;
  /** Returns the keys that DBSIZE, KEYS, SCAN and RANDOMKEY cover; undefined: all keys. */
  readonly share?: (() => KeyFilter | undefined) | undefined;
}
