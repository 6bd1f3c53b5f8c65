/// <reference path="../../platform-types.ts" preserve="true" />
/**
 * The `ringlet/offline` entry point: web pages that read and write while offline. Importing it has
 * no effect, so it is safe during server-side rendering.
 */
export { RingletError } from "../../../base/errors.ts";
export type { As, ReadyOptions, SetConditions } from "../../../client/call-options.ts";
export type { LiveQuery, LiveResult } from "../../../client/live/live-api.ts";
export type { CommandArgument } from "../../../client/pipelined-client.ts";
export type { Reply } from "../../../client/plain-reply.ts";
export type { PlainReply, TextReply } from "../../../client/reply-format.ts";
export type { ReplyTo } from "../../../client/reply-types.ts";
export { type ScanKeysOptions, scanKeys } from "../../../client/scan-keys.ts";
export type { Commands } from "../../../client/transaction.ts";
export type {
  OfflinePage,
  PageSetOptions,
  PageState,
  RejectedWrite,
} from "../../../offline/page-api.ts";
export type { OfflinePageOptions } from "../../../offline/page-options.ts";
export { openPage } from "./open-page.ts";
