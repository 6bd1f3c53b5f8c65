/** The interface between a RESP connection and its door. */

import type { Runtime } from "../../base/runtime.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { RequestDriver } from "../../engine/client.ts";
import type { Outcome } from "../../engine/kernel-driver.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { KernelShortcuts } from "../../server/kernel-shortcuts.ts";
import type { Channels } from "../../server/messages/channels.ts";
import type { PublishingNode } from "../../server/messages/deferred-publish.ts";
import type { RingKeyspace } from "../../server/ring-keyspace.ts";
import type { Tracking } from "../../server/tracking/tracking.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { ChangeFeed } from "../../store/changes/feed.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { ConnectionDoor } from "../client-connection.ts";
import type { Pace } from "../pace.ts";
import type { ChunkMeter } from "./chunk-meter.ts";
import type { InputBlocks } from "./input-blocks.ts";
import type { ReplyGate } from "./reply-gate.ts";
import type { ReplySizes } from "./reply-sizes.ts";

/** The services that a connection needs from the RESP door. */
export interface ConnectionOwner<Connection> extends ConnectionDoor<Connection> {
  readonly inputBlocks: InputBlocks;
  readonly replySizes: ReplySizes;
  readonly driver: RequestDriver;
  /** Maximum size of a command, in bytes. */
  readonly maxRequestBytes: number;
  /** Runs the commands that the kernel hands over to the host. */
  readonly dispatcher: PublishingNode &
    Pick<Dispatcher, "backend" | "clustering" | "monitors" | "statistics" | "strict" | "table"> & {
      readonly unstoredScriptChanges?: ChangeFeed | undefined;
      execute(session: ClientState, args: Arguments, reply: RespWriter): Outcome;
      mayReplyMuch(args: Arguments): boolean;
      readonly isInTransaction?: boolean;
      readonly shortcuts?: KernelShortcuts | undefined;
      readonly store: Pick<EmbeddedStore, "search" | "types" | "isSmall" | "estimatedWorkMs">;
      readonly runtime: Pick<Runtime, "after" | "monotonic" | "nextTurn">;
      readonly channels: Pick<Channels, "sendBuffered">;
      /** In a ring, forwards commands to the executor of their keys. */
      readonly tracking: Tracking;
      readonly ring?: Pick<RingKeyspace, "forward" | "openPipeline"> | undefined;
    };
  /**
   * Holds back the replies of ring databases until other nodes have acknowledged them. Undefined if a
   * new connection cannot use such a database.
   */
  readonly gate: ReplyGate | undefined;
  /** Measures the commands on the fast paths. */
  readonly meter: ChunkMeter;
  /** The rate limiter. */
  readonly pace: Pace;
  /** Total number of commands that have been run or refused, across all clients. */
  readonly commandCount: number;
  /**
   * Returns a promise if a command must wait. A client waits until an acknowledged REPLICAOF has
   * taken effect. An internal connection (`isHidden`), such as that of replication, waits while a
   * script is busy, instead of getting the BUSY error.
   */
  untilServed(isHidden: boolean): Promise<void> | undefined;
  /** Calls `run` without the limit that the output limit of clients puts on a single reply. */
  withoutReplyLimit<T>(run: () => T): T;
  /** Registers a throttled client. The door calls its keepPace() until reading resumes. */
  noteThrottled(connection: Connection): void;
  /**
   * Returns how many bytes of a long, incomplete command the kernel has read, or 0 if there is no
   * such command.
   */
  readBytes(kernelConnection: number): number;
  /** Cancels the blocking command of a client that is closing. Returns true if there was one. */
  giveUpWait(connection: Connection): boolean;
  /** Ends a blocking command as if it had timed out. Returns true if there was one. */
  releaseWait(connection: Connection): boolean;
  /** Calls `write` to encode an asynchronous reply, and sends the reply. */
  writeLate(connection: Connection, write: (reply: RespWriter) => void): void;
}
