// Limits the writes of transactions and scripts. A large change is sent in parts, but each string
// and each element must fit into a frame, and other writes wait until all parts have been sent.

import { type Advice, flagName } from "../../base/advice.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ReplicaSet } from "../../cluster/placement/topology.ts";

/** More than the headers of a frame, a record and an element need together. */
const HEADERS_BYTES = 1024;

/** The commands whose string can be much longer than their arguments. */
export const EXTENDS_STRING: ReadonlySet<string> = new Set(["append", "setbit", "setrange"]);

/** Returns true if the writes to a replica set are sent to other members. */
export const isReplicated = (set: ReplicaSet | undefined): boolean =>
  set !== undefined && (set.local.length > 1 || set.remote.length > 0);

export const maxRecordBytes = (maxFrameBytes: number): number => maxFrameBytes - HEADERS_BYTES;

/** Small frames and queues do not lower the limit below this. */
const MIN_CHANGE_LIMIT_BYTES = 96 * 1024 * 1024;
/** The kernel takes the limit as a 32-bit number. */
const MAX_CHANGE_LIMIT_BYTES = 2 ** 32 - 1;

/**
 * Returns the limit for all writes of a transaction or a script. A link takes that much at once: a
 * full queue, its allowance of one frame, and the frame that is being added.
 */
export function maxChangeBytes(settings: Pick<Settings, "get">): number {
  const bytes = settings.get("maxLinkQueueBytes") + 2 * settings.get("maxFrameBytes");
  return Math.min(Math.max(bytes, MIN_CHANGE_LIMIT_BYTES), MAX_CHANGE_LIMIT_BYTES);
}

/** Returns the error reply if a write is too long. `length` is that of the key's string, if known. */
export function refusalOfRecord(
  name: string,
  words: readonly Uint8Array[],
  limitBytes: number,
  length = 0,
  advice?: Advice,
): string | undefined {
  const bytes = recordBytesOf(name, words, length);
  if (!(bytes > limitBytes)) return undefined;
  return `ERR '${name}' would store a value of ${bytes} bytes, but at most ${limitBytes} can be sent to another member (${flagName(advice, "--max-frame")}); this command was not run. Store smaller values, or raise ${flagName(advice, "--max-frame")} on all members`;
}

/** Estimates the size of the longest record or element. Returns NaN for an invalid offset. */
function recordBytesOf(name: string, words: readonly Uint8Array[], length: number): number {
  if (name === "xadd") return words.reduce((sum, word) => sum + word.length, 0);
  const [, key, second, third] = words;
  if (key === undefined) return 0;
  if (name === "append") return key.length + length + second!.length;
  if (name === "setbit") return key.length + Math.floor(Number(latin1(second!)) / 8);
  if (name === "setrange" && third!.length > 0) {
    return key.length + Number(latin1(second!)) + third!.length;
  }
  return key.length + words.slice(2).reduce((most, word) => Math.max(most, word.length), 0);
}
