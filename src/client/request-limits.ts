/** What the commands of clients may be: a node closes the connection on what is more, which many callers may share. */
import type { Settings } from "../base/settings/settings.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { plainReply, type Reply } from "./plain-reply.ts";

/** Arguments of a command that a node takes, its name being one. */
const MAX_ARGUMENTS = 1024 * 1024;
/** Longest argument that proto-max-bulk-len can allow, here and in a Redis server, in bytes. */
const MAX_BULK_BYTES = 512 * 1024 * 1024;

/** What any node may take. */
export const ANY_NODE: RequestLimits = {
  maxArguments: MAX_ARGUMENTS,
  maxArgumentBytes: MAX_BULK_BYTES,
  maxRequestBytes: Number.MAX_SAFE_INTEGER,
};

/** Bytes of a command that every node takes: no setting can say less. */
export const SURE_BYTES = 1024 * 1024;

/** What the settings of a node say, at every use. `isBehind`: a Redis server runs the commands. */
export const limitsOf = (settings: Settings, isBehind: boolean): RequestLimits => ({
  maxArguments: MAX_ARGUMENTS,
  get maxArgumentBytes() {
    return isBehind ? MAX_BULK_BYTES : settings.get("maxBulkBytes");
  },
  get maxRequestBytes() {
    return settings.get("maxRequestBytes");
  },
});

/** The parameters that say it, and what they are where a node does not tell. */
const PARAMETERS = {
  "proto-max-bulk-len": 64 * 1024 * 1024,
  "client-query-buffer-limit": 512 * 1024 * 1024,
} as const;

/** Asks a node elsewhere. */
export const ASK_LIMITS: readonly string[] = ["CONFIG", "GET", ...Object.keys(PARAMETERS)];

/** What it has answered. */
export function readLimits(answer: RespValue): RequestLimits {
  const told =
    answer.type === "map" ? (plainReply(answer) as ReadonlyMap<string, Reply>) : undefined;
  const bytes = (name: keyof typeof PARAMETERS): number => {
    const value = told?.get(name);
    const number = value instanceof Uint8Array ? Number(UTF8.decode(value)) : 0;
    return number > 0 ? number : PARAMETERS[name];
  };
  return {
    maxArguments: MAX_ARGUMENTS,
    maxArgumentBytes: bytes("proto-max-bulk-len"),
    maxRequestBytes: bytes("client-query-buffer-limit"),
  };
}

const UTF8 = new TextDecoder();
