// Describes what the main thread and the probe thread exchange.

import type { MessagePort } from "node:worker_threads";
import { PROBE_PATHS } from "./busy.ts";

/** The indexes in ThreadData.shared. `lastAnswers` starts one entry for each of PROBE_PATHS. */
export const SLOT = { heartbeats: 0, isWatched: 1, lastAnswers: 2 } as const;
export const SLOT_COUNT = SLOT.lastAnswers + PROBE_PATHS.length;

export interface ThreadData {
  /** The file descriptor of the main thread's listening socket. */
  readonly fd: number;
  readonly shared: Int32Array;
  /** Above this number of connections, the oldest is closed, preferably a probe. */
  readonly maxConnections: number;
}

/** A connection that the probe thread has accepted, and that the main thread is to serve. */
export interface RelayedConnection {
  readonly port: MessagePort;
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
}

export type ThreadMessage = "listening" | RelayedConnection;
