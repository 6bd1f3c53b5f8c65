/** The exports of `ringlet/codec` other than `loadCodec`. Each runtime's loader re-exports them. */

export { RingletError } from "../base/errors.ts";
export type { CapabilityEntry } from "./capabilities.ts";
export type { Codec } from "./codec.ts";
export { CodecError } from "./codec-error.ts";
export {
  DNODE_ENCRYPTED,
  DNODE_TYPE,
  type DnodeFrame,
  type DnodeFrameRead,
  type DnodeFrames,
  type DnodeOptions,
  type DnodeResult,
} from "./dnode.ts";
export type { OpenChunkOptions } from "./entropy.ts";
export type { EntropyCipher, EntropyNegotiation, SnapshotHeader } from "./entropy-format.ts";
export type { SnapshotOpener, SnapshotOpenerOptions } from "./entropy-stream.ts";
export type { Hasher, HashName } from "./hash.ts";
export { keyPositions } from "./key-positions.ts";
export type {
  MemcachedLimits,
  MemcachedReplies,
  MemcachedReplyResult,
  MemcachedRequests,
} from "./memcached.ts";
export type {
  MemcachedInvalid,
  MemcachedReply,
  MemcachedRequest,
  MemcachedStatus,
  MemcachedValue,
} from "./memcached-message.ts";
export type { RequestArgument, RequestLimits } from "./request-writer.ts";
export type { RawMessage, RawRequest } from "./resp-ranges.ts";
export type { RespReplies, RespReply } from "./resp-reply.ts";
export type { RespRequests } from "./resp-request.ts";
export type {
  RawReplyReader,
  RawRequestReader,
  ReplyReader,
  RequestReader,
  TextReplies,
} from "./resp-stream.ts";
export type { TextReply } from "./resp-text.ts";
export type { RespEntry, RespValue } from "./resp-value.ts";
export type { ReaderOptions } from "./stream-reader.ts";
export type { Token } from "./token.ts";
