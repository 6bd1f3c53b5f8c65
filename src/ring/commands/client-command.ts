/** Types for the client commands that the ring routes. */

import { type ConsistencyLevel, LEVELS } from "../../cluster/quorum/levels.ts";
import type { ForwardedRun } from "../../engine/kernel-driver.ts";
import type { Origin } from "../../engine/origin.ts";
import { CONNECTION } from "../../store/kernel/kernel.ts";
import type { IndexReader, ReadableKeys } from "../../store/search/index-reader.ts";
import type { EntryQueue } from "./batches/entry-queue.ts";

export type KeyFilter = (key: Uint8Array) => boolean;

/** The connection settings that affect a client's commands. */
export interface ClientOptions {
  readonly database: number;
  readonly protocol: 2 | 3;
  /** CLIENT NO-TOUCH. */
  readonly noTouch: boolean;
  readonly readLevel: ConsistencyLevel;
  readonly writeLevel: ConsistencyLevel;
  /** The encoded permissions of a restricted client, for the commands that its scripts call. */
  readonly permissions?: string | undefined;
}

/** Returns the settings of the client that sent a run. */
export const clientOfRun = ({ database, flags, level }: ForwardedRun): ClientOptions => ({
  database,
  protocol: flags & CONNECTION.resp3 ? 3 : 2,
  noTouch: (flags & CONNECTION.noTouch) !== 0,
  readLevel: LEVELS[level]!,
  writeLevel: LEVELS[level]!,
});

/** Call.client of a command that may wait for other members, unlike one in MULTI or in a script. */
export class WaitingCaller implements IndexReader {
  readonly options: ClientOptions;
  readonly readableKeys: ReadableKeys | undefined;

  constructor(options: ClientOptions, readableKeys: ReadableKeys | undefined) {
    this.options = options;
    this.readableKeys = readableKeys;
  }
}

export interface ClientCommand extends IndexReader {
  /** The name in lower case. A subcommand is written as "object|encoding". */
  readonly name: string;
  /** The arguments, including the name. They are copies, because they outlive the call. */
  readonly args: readonly Uint8Array[];
  readonly client: ClientOptions;
  readonly origin?: Origin | undefined;
  /**
   * Resolves when the client's earlier commands have been answered. This command runs after them
   * and sees their writes.
   */
  readonly after?: Promise<void> | undefined;
  /** The queue of the client's pipeline, which keeps the order instead of `after`. */
  readonly queue?: EntryQueue | undefined;
  /**
   * Returns a filter for the keys that DBSIZE, KEYS, SCAN and RANDOMKEY cover. Undefined means all
   * keys.
   */
  readonly share?: (() => KeyFilter | undefined) | undefined;
}
