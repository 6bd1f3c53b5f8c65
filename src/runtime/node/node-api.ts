/** The public type of a node on Node.js, Deno and Bun. */

import type { RingletError } from "../../base/errors.ts";
import type { CommandMethods } from "../../client/command-client.ts";
import type { FollowingClient } from "../../client/following-client.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import type { CapabilityEvent, MemberReference } from "../../cluster/peers/member-capabilities.ts";
import type { MemberEvent } from "../../cluster/peers/peers.ts";
import type { MemberView } from "../../cluster/report/view.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { GroupChoice } from "../../group/definition.ts";
import type { MachineHost } from "../../group/state/hosted.ts";
import type { ClusterHealth } from "../../health/status.ts";
import type { NodeMap } from "../../node-lifecycle/node-map.ts";
import type { LeaveOptions } from "./cluster/leave.ts";
import type { ListenAddress } from "./node-options.ts";
import type { NodeReadyOptions } from "./until-ready.ts";

/**
 * A running node, as returned by createNode(). Use its methods to run commands in-process, or
 * connect any Redis client to `url`. Both take the same path through the node. `F` is the
 * option `as` that the node was created with.
 */
export interface Node<F extends AnyFormat = "bytes">
  extends CommandMethods<F>,
    Pick<FollowingClient, "changes" | "subscribe"> {
  /**
   * The address for Redis clients, or for memcached clients if the backend is memcached. Without a
   * client port, reading `address` or `url` throws RingletError NOT_LISTENING.
   */
  readonly address: ListenAddress;
  /**
   * The URL for clients on this machine, such as "redis://127.0.0.1:8102". The scheme is "rediss:"
   * with TLS. The URL does not include the password.
   */
  readonly url: string;
  /** The address that answers as a Redis Sentinel. Undefined without a Sentinel port. */
  readonly sentinelAddress?: ListenAddress | undefined;
  /** The address for memcached clients. Undefined if that listener is disabled. */
  readonly memcachedAddress: ListenAddress | undefined;
  /** The address for gossip JSON peers. Undefined if that listener is disabled. */
  readonly gossipJsonAddress: ListenAddress | undefined;
  /** The address for HTTP and WebSocket clients. Undefined if that listener is disabled. */
  readonly webAddress: ListenAddress | undefined;
  /** The address of the HTTP endpoints for operators. Undefined if that listener is disabled. */
  readonly statsAddress: ListenAddress | undefined;
  /** The address for other cluster members. Undefined on a standalone node. */
  readonly peerAddress: ListenAddress | undefined;
  /** The address for incoming snapshots. Undefined if that listener is disabled. */
  readonly entropyAddress: ListenAddress | undefined;
  /**
   * The node's internals. This property is not part of the stable API, and may change in any
   * release.
   */
  readonly served: ServedNode;
  /** The cluster-wide map: a small last-write-wins map that is replicated to every member. */
  readonly map: NodeMap;
  /** The default Raft group, on which you open collections. The group starts on first use. */
  readonly group: MachineHost;
  /**
   * Returns a named Raft group on which you can open collections. The group starts on first use.
   * Throws GroupError, or RingletError GROUP_BAD_NAME or BAD_SETTING.
   */
  groupOf(choice: GroupChoice): MachineHost;
  /**
   * Resolves when the node is ready to serve requests. A standalone node is ready immediately. A
   * member is ready when it has reached a majority of its datacenter and copied its ranges. A node
   * whose home is a bucket is ready while it is the bucket's writer. A new strict cluster with a
   * bucket is ready once it has found the bucket empty, or has imported the restored data in it.
   *
   * After 5 s of waiting, the node logs the reason, or emits a process warning if it has no logger.
   * Rejects with the reason of `signal` if it is aborted, and with RingletError NOT_READY after
   * `timeoutMs`. If waiting cannot help, rejects with STRICT_NO_MAJORITY, STRICT_FAILED,
   * LEFT_CLUSTER, BUCKET_* or CLOSED, and the message says what to do.
   */
  ready(options?: NodeReadyOptions): Promise<void>;
  /**
   * Resolves to the verdict of `ringlet status`, and to the number of members and machines that can
   * fail without a loss of availability or data. Rejects with RingletError CLOSED after close().
   */
  health(): Promise<ClusterHealth>;
  /** Returns the cluster members as this node sees them. The list is empty on a standalone node. */
  members(): readonly MemberView[];
  /**
   * Calls `listener` when the state of a member changes. Returns a function that removes the
   * listener.
   *
   * For every member, including this node, events report that it is up or down, must copy its
   * ranges before serving reads ("fenced"), or has copied them ("caught-up"). For other members,
   * events also report that it is unresponsive ("suspect", then "dead"), responsive again
   * ("alive"), or has announced its departure ("left").
   */
  onMember(listener: (event: MemberEvent) => void): () => void;
  /**
   * Returns the value of a capability that was last negotiated with a member. Returns the
   * capability's floor if there has been no negotiation yet or the member does not know the
   * capability, and undefined if this node does not know it. Throws RingletError BAD_ARGUMENT for
   * an unknown member.
   */
  capability(member: MemberReference, name: string): unknown;
  /**
   * Calls `listener` when the negotiated value of a capability changes. Returns a function that
   * removes the listener.
   */
  onCapability(listener: (event: CapabilityEvent) => void): () => void;
  /**
   * Reloads the TLS certificates and keys. Only new connections use them. If a file is unusable,
   * throws RingletError TLS_* and keeps the old certificates. Does nothing without TLS.
   */
  reloadCertificates(): void;
  /**
   * Reloads the files of `--ticket-keys` and `--group-ticket-keys`, if they are set. Clients whose
   * ticket was signed with a removed key are disconnected, and members with such a ticket receive
   * no more data from their groups. If a file is unusable, rejects with RingletError TICKET_KEYS_*
   * and keeps its old keys.
   */
  reloadTicketKeys(): Promise<void>;
  /**
   * Hands a member's leadership over, stops accepting clients, replies to the commands already
   * received, and closes the connections.
   * Resolves to the number of connections that were still open after `drainTimeoutMs`.
   */
  drain(): Promise<number>;
  /**
   * Hands this member's data and votes over to the other members, leaves the cluster, and closes the
   * node. Rejects with RingletError RING_REFUSED or LEAVE_TIMEOUT, and the node then keeps running.
   */
  leave(options?: LeaveOptions): Promise<void>;
  /**
   * Resolves when the node has closed: to undefined after close() or its removal from the cluster,
   * or to a RingletError KERNEL_TRAP if the node closed by itself because its kernel trapped, or to
   * the BUCKET_UNSAVED error of close(). Never rejects.
   */
  readonly closed: Promise<RingletError | undefined>;
  /**
   * Stops the node and closes all connections. The data is lost unless the node has a data
   * directory (`data`) or a bucket. With `leaveOnStop`, a member first leaves its cluster.
   *
   * With a bucket, the node first uploads its last changes. If the bucket is the data's home and
   * does not get them, the node still closes, and the call rejects with RingletError BUCKET_UNSAVED.
   * It likewise rejects with DISK_FAILED if the Raft log cannot be synced.
   * An application that handles SIGTERM or SIGINT must await this call before it exits. If a signal
   * has no handler, a node with a bucket closes by itself before the signal ends the process.
   */
  close(): Promise<void>;
  /** Calls close(), for use with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
