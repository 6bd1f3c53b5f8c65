/**
 * The exports of `ringlet/web` that are the same on every runtime: everything except createNode()
 * and createClient().
 */
export { RingletError } from "../../base/errors.ts";
export type {
  As,
  SetConditions,
  SetGetOptions,
  TransactionOptions,
} from "../../client/call-options.ts";
export type { Change, ChangesOptions } from "../../client/changes.ts";
export type { Message, SubscribeOptions } from "../../client/messages.ts";
export type { ExecuteOptions, SetOptions } from "../../client/node-client.ts";
export type { CommandArgument } from "../../client/pipelined-client.ts";
export type { Reply } from "../../client/plain-reply.ts";
export type { PlainReply, ReplyFormat, TextReply } from "../../client/reply-format.ts";
export type { ReplyTo } from "../../client/reply-types.ts";
export { type ScanKeysOptions, scanKeys } from "../../client/scan-keys.ts";
export type { Subscription } from "../../client/subscription.ts";
export type { Commands, TransactionCommands } from "../../client/transaction.ts";
export type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
export type { EdgeNode, EdgeState, EdgeStateListener } from "../../edge/edge-node.ts";
export type { FollowedChange, FollowedKeys, FollowOptions } from "../../edge/followed-keys.ts";
export type { EdgeMemberEvent, EdgeMemberView } from "../../edge/members-view.ts";
export type { RemoteClient as NodeClient } from "../../edge/remote-client.ts";
export type { CreateClient, CreateClientOptions } from "./client.ts";
export type { CreateEdgeNode, CreateEdgeNodeOptions } from "./create-node.ts";
