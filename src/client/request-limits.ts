/**
 * Size limits of commands. The client checks them before sending, because a node closes the
 * connection on an oversized command, and many callers may share that connection.
 */
import { RESP } from "../base/layouts/codec.ts";
import type { Settings } from "../base/settings/settings.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { plainReply, type Reply } from "./plain-reply.ts";

/** The largest value of proto-max-bulk-len in Ringlet and Redis, in bytes. */
const MAX_BULK_BYTES = 512 * 1024 * 1024;

/** The highest limits that any node can have. */
export const ANY_NODE: RequestLimits = {
  maxArguments: RESP.maxArguments,
  maxArgumentBytes: MAX_BULK_BYTES,
  maxRequestBytes: Number.MAX_SAFE_INTEGER,
};

/** A command size that every node accepts, because no setting can be lower. */
export const SURE_BYTES = 1024 * 1024;

/**
 * Returns limits that track the node's current settings. `hasRedisBackend` is true if a Redis
 * backend runs the commands.
 */
export const limitsOf = (settings: Settings, hasRedisBackend: boolean): RequestLimits => ({
  maxArguments: RESP.maxArguments,
  get maxArgumentBytes() {
    return hasRedisBackend ? MAX_BULK_BYTES : settings.get("maxBulkBytes");
  },
  get maxRequestBytes() {
    return settings.get("maxRequestBytes");
  },
});

/**
 * The CONFIG parameters that hold the limits, with the defaults to use if a node does not report
 * them.
 */
const PARAMETERS = {
  "proto-max-bulk-len": 64 * 1024 * 1024,
  "client-query-buffer-limit": 512 * 1024 * 1024,
} as const;

/** The command that asks a remote node for its limits. */
export const ASK_LIMITS: readonly string[] = ["CONFIG", "GET", ...Object.keys(PARAMETERS)];

/** Parses the reply to ASK_LIMITS. */
export function readLimits(answer: RespValue): RequestLimits {
  const received =
    answer.type === "map" ? (plainReply(answer) as ReadonlyMap<string, Reply>) : undefined;
  const bytes = (name: keyof typeof PARAMETERS): number => {
    const value = received?.get(name);
    const number = value instanceof Uint8Array ? Number(decodeUtf8(value)) : 0;
    return number > 0 ? number : PARAMETERS[name];
  };
  return {
    maxArguments: RESP.maxArguments,
    maxArgumentBytes: bytes("proto-max-bulk-len"),
    maxRequestBytes: bytes("client-query-buffer-limit"),
  };
}
