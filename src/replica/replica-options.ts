/** The options of replica(). */
import { readOptions } from "../base/options/options.ts";
import { type SizeOption, size, texts, wholeNumber } from "../base/options/readers.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { checkPrefixes } from "../client/prefixes.ts";

export interface ReplicaOptions {
  /** The copy has all keys that start with one of these. "" selects the whole database. */
  readonly prefixes: string | readonly string[];
  /**
   * A local read includes every write that was acknowledged this many ms earlier. It must be well
   * above the round-trip time to the server. Default: 1000.
   */
  readonly maxStaleMs?: number | undefined;
  /** The limit for the memory of the keys, up to 256 MiB. Default: 32 MiB. */
  readonly maxBytes?: SizeOption | undefined;
}

export interface ReplicaSettings {
  readonly prefixes: readonly string[];
  readonly maxStaleMs: number;
  readonly maxBytes: number;
}

/** Throws RingletError BAD_SETTING. */
export function readReplicaOptions(options: unknown): ReplicaSettings {
  const read = readOptions(READERS, options, { alsoCalled: { prefix: "prefixes" } });
  const prefixes = checkPrefixes(read.prefixes);
  if (prefixes.some((prefix) => /\p{Surrogate}/u.test(prefix))) {
    throw new SettingError("prefixes", "a prefix must not have half of a surrogate pair");
  }
  return { prefixes, maxStaleMs: read.maxStaleMs ?? 1000, maxBytes: read.maxBytes ?? 32 * MIB };
}

const MIB = 1024 * 1024;

const READERS = {
  prefixes: texts,
  maxStaleMs: wholeNumber(100, 60_000),
  maxBytes: size(1024, 256 * MIB),
} as const;
