// The interfaces through which commands save and download RDB files. src/backup/save/ implements
// them.

import type { LaterReply } from "../engine/kernel-driver.ts";
import type { ClientState } from "./client-state.ts";

/** Times are in ms since the epoch. */
export interface SaveStatus {
  /** When the file was written. If there is no file yet, this is the start of the server. */
  readonly savedAt: number;
  /** The start of the running save, if there is one. */
  readonly startedAt: number | undefined;
  readonly lastDurationMs: number | undefined;
  readonly hasFailed: boolean;
  /** The number of successful saves since the start of the server. */
  readonly saves: number;
  /** The `save` rules, as pairs of seconds and changes. Empty if there are none. */
  readonly rules: string;
  /** True if CONFIG SET has set the rules. */
  readonly areRulesSet?: boolean;
}

/**
 * "start" fails if a save is running, whereas "schedule" adds another save after it. "finish" is like
 * "schedule", but waits for the result. "last" is like "finish", for a server that is about to stop.
 */
export type SaveRequest = "start" | "schedule" | "finish" | "last";

/** The file that SAVE and BGSAVE write. */
export interface RdbFile {
  readonly dir: string;
  readonly dbfilename: string;
  readonly status: SaveStatus;
  /** The node's count of changes when the last successful save started, or -1 if it is unknown. */
  readonly savedChanges: number;
  /** Set by SHUTDOWN NOSAVE, for a server that writes the file when it stops. */
  isSaveDeclined?: boolean;
  /** Resolves to the error reply, if there is one. Never rejects. */
  request(kind: SaveRequest): Promise<string | undefined>;
  /** Replaces the `save` rules. */
  setRules(rules: string): void;
  /**
   * Disconnects the clients and writes the file once, if there are `save` rules or `isForced` is true.
   * Resolves to false if that failed. Undefined if a supervisor decides about saves.
   */
  saveAtStop?(isForced?: boolean): Promise<boolean>;
  /** Logs a warning if `dir` has append-only files, which the node never updates. */
  warnOfAppendOnly(): void;
}

/** Serves `redis-cli --rdb`. */
export interface RdbDownloads {
  /** The clients that have sent REPLCONF RDB-ONLY 1. */
  readonly clients: WeakSet<ClientState>;
  /** The clients that have sent REPLCONF CAPA EOF. Created on first use. */
  readersOfMarks?: WeakSet<ClientState>;
  /** The clients that have asked to replicate. Created on first use. */
  replicas?: WeakSet<ClientState>;
  /** The number of downloads in progress. */
  running: number;
  send(session: ClientState): LaterReply;
}
