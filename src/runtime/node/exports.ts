/// <reference path="../platform-types.ts" preserve="true" />
/** The `ringlet/node` entry point: the public API on Node.js. */

export type { BackendOptions, UnixSocket } from "../../backend/options.ts";
export { RingletError } from "../../base/errors.ts";
export type { Logger } from "../../base/logger.ts";
export type { SizeOption } from "../../base/options/readers.ts";
export type {
  As,
  SetConditions,
  SetGetOptions,
  TransactionOptions,
} from "../../client/call-options.ts";
export type { Change, ChangesOptions } from "../../client/changes.ts";
export type { Message, SubscribeOptions } from "../../client/messages.ts";
export type { CommandArgument, ExecuteOptions, SetOptions } from "../../client/node-client.ts";
export type { Reply } from "../../client/plain-reply.ts";
export type { PlainReply, ReplyFormat, TextReply } from "../../client/reply-format.ts";
export type { ReplyTo } from "../../client/reply-types.ts";
export { type ScanKeysOptions, scanKeys } from "../../client/scan-keys.ts";
export type { Subscription } from "../../client/subscription.ts";
export type { Commands, TransactionCommands } from "../../client/transaction.ts";
export type { CapabilityEvent, MemberReference } from "../../cluster/peers/member-capabilities.ts";
export type { MemberEvent } from "../../cluster/peers/peers.ts";
export type { ClusterOptions, Distribution } from "../../cluster/placement/cluster-options.ts";
export type { Member } from "../../cluster/placement/member.ts";
export type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
export type { Tolerance } from "../../cluster/report/tolerance.ts";
export type { MemberState, MemberView } from "../../cluster/report/view.ts";
export type { EdgeNode, EdgeState, EdgeStateListener } from "../../edge/edge-node.ts";
export type { FollowedChange, FollowedKeys, FollowOptions } from "../../edge/followed-keys.ts";
export type { EdgeMemberEvent, EdgeMemberView } from "../../edge/members-view.ts";
export type { GossipPeerView } from "../../gossip/gossip-peers.ts";
export type { RefusedEntry } from "../../gossip/gossip-refusals.ts";
export type { MapEntry } from "../../gossip/map-entry.ts";
export type { ClusterHealth } from "../../health/status.ts";
export type {
  AgreedCapabilities,
  AgreedCapability,
  Capability,
  CapabilityFault,
} from "../../link/capability.ts";
export {
  type GivenCapability,
  ProgramCapabilities as CapabilityRegistry,
} from "../../link/given-capabilities.ts";
export type {
  ReceivedSnapshot,
  SizedBytes,
  SnapshotContent,
  SnapshotSink,
  SnapshotSource,
} from "../../native-snapshot/program-snapshots.ts";
export type { SentSnapshot } from "../../native-snapshot/send-snapshot.ts";
export type { NodeMap } from "../../node-lifecycle/node-map.ts";
export type { CreateEdgeNodeOptions } from "../web/create-node.ts";
export type { LeaveOptions } from "./cluster/leave.ts";
export { createNode } from "./create-any-node.ts";
export type { Node } from "./create-node.ts";
export type {
  ClusterInstance,
  HandleSignalsOptions,
  InstanceCloseOptions,
  InstanceHealth,
  InstanceStatus,
  JoinClusterOptions,
} from "./instance/instance-api.ts";
export { joinCluster } from "./instance/join-cluster.ts";
export type {
  ReceiveSnapshotsOptions,
  SendSnapshotOptions,
  SnapshotReceiver,
} from "./native-snapshot/snapshot-channel.ts";
export { receiveSnapshots, sendSnapshot } from "./native-snapshot/snapshots.ts";
export type { CreateNodeOptions, ListenAddress } from "./node-options.ts";
export { sharedNode } from "./shared-node.ts";
export type { NodeReadyOptions } from "./until-ready.ts";
