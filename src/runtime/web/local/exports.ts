/// <reference path="../../platform-types.ts" preserve="true" />
/**
 * The `ringlet/local` entry point: a database in a page or a web worker, without a server. Importing
 * it has no effect, so it is safe during server-side rendering.
 */
export { RingletError } from "../../../base/errors.ts";
export type {
  As,
  ExecuteOptions,
  SetConditions,
  SetGetOptions,
  SetOptions,
  TransactionOptions,
} from "../../../client/call-options.ts";
export type { Change, ChangesOptions } from "../../../client/changes.ts";
export type { LiveQuery, LiveResult, LocalLiveOptions } from "../../../client/live/live-api.ts";
export type { Message, SubscribeOptions } from "../../../client/messages.ts";
export type { CommandArgument } from "../../../client/pipelined-client.ts";
export type { Reply } from "../../../client/plain-reply.ts";
export type { PlainReply, ReplyFormat, TextReply } from "../../../client/reply-format.ts";
export type { ReplyTo } from "../../../client/reply-types.ts";
export { type ScanKeysOptions, scanKeys } from "../../../client/scan-keys.ts";
export type { Subscription } from "../../../client/subscription.ts";
export type { Commands, TransactionCommands } from "../../../client/transaction.ts";
export type { LocalDatabase } from "../../../local/local-database.ts";
export type { LocalOptions } from "../../../local/local-options.ts";
export type { ExportRdbOptions, ImportReport, RdbSource } from "../../../local/transfer-api.ts";
export { deleteLocal, openLocal } from "./open-local.ts";
