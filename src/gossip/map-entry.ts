/** The entries of the cluster-wide map: their fields, ordering and limits. */
import { RingletError } from "../base/errors.ts";

/** The latest write or deletion of a key. */
export interface MapEntry {
  readonly key: string;
  /** An integer from 0 to 2^64 - 1. It is 0 if the key is deleted. */
  readonly value: bigint;
  /** The Lamport timestamp of the write, starting at 1. */
  readonly version: bigint;
  /** The name of the writer, which breaks ties between equal versions. */
  readonly writer: string;
  readonly isDeleted: boolean;
}

/** The maximum lengths of a key and of a writer's name, in UTF-8 bytes. */
export const MAX_MAP_KEY_BYTES = 1024;
export const MAX_MAP_WRITER_BYTES = 255;
/** The largest value and version. */
export const MAX_U64 = 0xffff_ffff_ffff_ffffn;

/**
 * Returns true if `one` wins over `other`, comparing by version and then by writer. Only an
 * external peer can use one version for two writes, but even then all nodes must pick the same
 * entry.
 */
export function isNewer(one: MapEntry, other: MapEntry): boolean {
  if (one.version !== other.version) return one.version > other.version;
  if (one.writer !== other.writer) return one.writer > other.writer;
  if (one.isDeleted !== other.isDeleted) return one.isDeleted;
  return one.value > other.value;
}

/** Returns true if `text` is well-formed Unicode of at most `maxBytes` bytes in UTF-8. */
export function fitsMap(text: string, maxBytes: number): boolean {
  if (text.length > maxBytes || /\p{Surrogate}/u.test(text)) return false;
  return ENCODER.encode(text).length <= maxBytes;
}

/** Validates a value or version from an application. Throws BAD_MAP_VALUE or BAD_MAP_VERSION. */
export function readU64(given: number | bigint, what: "value" | "version"): bigint {
  const isWhole = typeof given === "bigint" || Number.isSafeInteger(given);
  const least = what === "value" ? 0n : 1n;
  if (!isWhole || BigInt(given) < least || BigInt(given) > MAX_U64) {
    throw new RingletError(
      what === "value" ? "BAD_MAP_VALUE" : "BAD_MAP_VERSION",
      `a ${what} of the map must be a whole number from ${least} to 2^64 - 1 (above 2^53 - 1 as a bigint), not ${given}; nothing was written`,
    );
  }
  return BigInt(given);
}

const ENCODER = new TextEncoder();
