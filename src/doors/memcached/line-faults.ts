/**
 * Reproduces how memcached handles an invalid request line. It replies unless the line has noreply,
 * and a value that is too large removes the old value.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { MemcachedInvalid, MemcachedRequest } from "../../codec/memcached-message.ts";
import { mayBeQuiet } from "./command-facts.ts";
import { readMeta } from "./meta.ts";

export interface LineFault {
  /** The error reply. Undefined if the client asked for no reply. */
  readonly reply: string | undefined;
  /**
   * The item that "set" or "ms" should have replaced, and the line that deletes it on a backend. It
   * is removed so that no reader mistakes the old value for the new one.
   */
  readonly removes?: { readonly key: Uint8Array; readonly line: string } | undefined;
}

/** The reply to an unknown command, for which noreply has no meaning. */
const UNKNOWN = "ERROR";
const TOO_LARGE = "SERVER_ERROR object too large";

/**
 * Decides how to handle an invalid line. `line` is the raw request, and `reply` is its default
 * error reply.
 */
export function faultOf({ line, reply }: Pick<MemcachedInvalid, "line" | "reply">): LineFault {
  const [command = "", key = "", ...words] = latin1(line)
    .replace(/\r?\n$/, "")
    .split(" ")
    .filter((word) => word !== "");
  const isQuiet = reply !== UNKNOWN && mayBeQuiet(command) && words.at(-1) === "noreply";
  const answer = isQuiet ? undefined : reply;
  if (!reply.startsWith(TOO_LARGE)) return { reply: answer };
  const named = fromLatin1(key);
  if (command === "set") return { reply: answer, removes: { key: named, line: `delete ${key}` } };
  if (command !== "ms") return { reply: answer };
  const [, ...tokens] = words;
  const meta = readMeta({ command, key: named, value: NOTHING, tokens });
  if (typeof meta === "string") return { reply: meta };
  const isEncoded = tokens.some((token) => token.startsWith("b"));
  return { reply, removes: { key: meta.key, line: `md ${key}${isEncoded ? " b" : ""}` } };
}

const NOTHING = new Uint8Array(0);

/**
 * Returns the key to remove when a "set" or "ms" runs out of memory, or undefined for other
 * requests.
 */
export function replacedItem(request: MemcachedRequest | MemcachedInvalid): Uint8Array | undefined {
  if (request.command === "set") return request.key;
  if (request.command !== "ms") return undefined;
  const meta = readMeta(request);
  return typeof meta === "string" ? undefined : meta.key;
}
