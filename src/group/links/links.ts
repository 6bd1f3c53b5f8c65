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

/**
 * Connects a group to other nodes by name, with one link per node. Packets arrive in order or not
 * at all.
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
  /** Returns a collision-resistant hash that is the same on all nodes. */
  hash(bytes: Uint8Array): Uint8Array;
  /**
   * Queues a packet, which is sent by the next flush() at the latest. The packet is dropped if the
   * link is down. The caller may reuse the buffer after the call.
   */
  send(to: string, group: string, packet: Uint8Array): void;
  /**
   * Like send(), but encodes the packet directly into the link's output buffer. Omitted if there is
   * no such buffer.
   */
  readonly write?:
    | (<Packet>(to: string, group: string, packet: Packet, write: WritePacket<Packet>) => void)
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
