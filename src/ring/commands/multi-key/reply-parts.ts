// Combines the replies to the parts of a command that was split by owner.

import { RingletError } from "../../../base/errors.ts";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { MAY_HAVE_CHANGED, UNKNOWN } from "../../../base/outcome-texts.ts";
import type { Merge, Part } from "../../../cluster/command-keys.ts";
import {
  arrayOf,
  errorReply,
  integerOf,
  isError,
  itemsOf,
} from "../../../engine/encoded-replies.ts";

/** Returns true for the error of a write that may have taken effect. */
function isUnsure(reply: Uint8Array): boolean {
  if (!isError(reply)) return false;
  const text = latin1(reply);
  return text.includes(UNKNOWN) || text.includes(MAY_HAVE_CHANGED);
}

/**
 * Combines the replies to the parts of a command. If any part failed, the result is an error. An
 * error with an unknown outcome takes precedence, so that the client does not assume that nothing
 * was written.
 */
export function mergeReplies(
  merge: Merge,
  parts: readonly Pick<Part, "positions">[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const failed = replies.find(isUnsure) ?? replies.find(isError);
  if (failed !== undefined) return failed;
  switch (merge) {
    case "sum":
      return fromLatin1(`:${replies.reduce((sum, reply) => sum + integerOf(reply), 0)}\r\n`);
    case "ok":
      return replies[0]!;
    case "items":
      return mergeItems(parts, replies);
  }
}

/** Merges the array replies of the parts, in the order of the original keys. */
function mergeItems(
  parts: readonly Pick<Part, "positions">[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const items: Uint8Array[] = [];
  for (const [i, part] of parts.entries()) {
    const found = itemsOf(replies[i]!);
    for (const [j, position] of part.positions.entries()) items[position] = found[j]!;
  }
  return arrayOf(items);
}

/**
 * Returns the reply for a command that the backend did not run: the backend's own error, or else
 * Dynomite's error text.
 */
export function storageRefused(error: unknown): Uint8Array {
  if (!(error instanceof RingletError)) throw error;
  if (error.code === "SERVER_TROUBLE") return errorReply(error.message);
  return errorReply(`ERR Storage: Datastore refused connection (${error.message})`);
}
