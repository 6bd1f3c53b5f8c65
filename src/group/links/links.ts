// The network interface that Raft groups use.

import type { FieldWriter } from "../../base/fields.ts";

/** Appends a packet to a writer. */
export type WritePacket<Packet> = (writer: FieldWriter, packet: Packet) => void;

/** The part of a cluster member that detects a data directory which has gone back in time. */
export interface DirectoryWatch {
  /** Reports that the log has grown or, with `isUrgent`, that the term has changed. */
  noteStored(isUrgent: boolean): void;
  /** See RollbackGuard.markVote(). */
  markVote(): Promise<void> | undefined;
  /** Reports that the log lacks entries that this node has acknowledged. */
  noteShortLog(): void;
  /** Reports that the leader lacks entries that this node has committed. */
  noteConflictingLog(): void;
  /** True while this node must not start an election, because another member has a newer log. */
  readonly defersElections: boolean;
}

/** The large transfers and long commands of this node and others. Times are Runtime.monotonic(). */
export interface LinkLoad {
  /** The latest time at which this node was running a long command, and its duration in ms. */
  readonly own: { readonly workedAt: number; readonly workedMs: number };
  /** Returns when a node last showed that it is alive, although its packets may be delayed. */
  busyAt(name: string): number;
  /** Returns true if a node's long command, or a large transfer with it, has lasted beyond `since`. */
  isDelaying(name: string, since: number): boolean;
  /** Returns true if a large packet for a node is waiting for the link. */
  isSending(name: string): boolean;
  /** Announces a silence to the other nodes, if copying this many bytes may take long. */
  beforeCopy(bytes: number): void;
  /**
   * Keep-alive frames can be sent only on empty links. If too few links are empty for work that may
   * be long, this method stops large transfers, calls `task` within a moment, and returns true.
   * Otherwise it returns false. With `isLarge`, all links should be empty.
   */
  clearFor(task: () => void, isLarge: boolean): boolean;
}

/**
 * Connects a group to other nodes by name, with one link per node. Packets arrive in order or not
 * at all, except that urgent packets may overtake others.
 */
export interface GroupLinks {
  /** The name of this node. */
  readonly self: string;
  /** All nodes that can be members of the group, running or not, including this node. */
  readonly members: readonly string[];
  /** The other nodes that are currently connected. */
  readonly up: readonly string[];
  /** Undefined on a standalone node. */
  readonly directory?: DirectoryWatch | undefined;
  /** Undefined if the links do not report their load. */
  readonly load?: LinkLoad | undefined;
  /** Returns a collision-resistant hash that is the same on all nodes. */
  hash(bytes: Uint8Array): Uint8Array;
  /**
   * Queues a packet, which is sent by the next flush() at the latest. The packet is dropped if the
   * link is down. The caller may reuse the buffer after the call.
   */
  send(to: string, group: string, packet: Uint8Array): void;
  /**
   * Like send(), but encodes the packet directly into the link's output buffer. Omitted if there is
   * no such buffer. An urgent packet does not wait for large packets.
   */
  readonly write?:
    | (<Packet>(
        to: string,
        group: string,
        packet: Packet,
        write: WritePacket<Packet>,
        isUrgent?: boolean,
      ) => void)
    | undefined;
  /** Sends all queued packets. */
  flush(): void;
  /**
   * Sets the listener for a group's packets. If `isBrief` is true, a packet is valid only during
   * the call. Otherwise the listener may retain it.
   */
  onPacket(
    group: string,
    listener: (from: string, packet: Uint8Array) => void,
    isBrief?: boolean,
  ): void;
  /** Sets the listener that is called when a packet arrives for a group without a listener. */
  onUnknown(listener: (group: string) => void): void;
  /** Calls `listener` when a link goes up or down. Packets in flight are lost when it goes down. */
  onLink(listener: (name: string, isUp: boolean) => void): void;
}
