/** Types for the requests and replies of the memcached text protocol, both classic and meta. */
import type { CodecError } from "./codec-error.ts";

/**
 * A memcached request.
 *
 * Times are in seconds and follow memcached's rules: 0 means never, a value up to 30 days is
 * relative to now, a larger value is a Unix time, and a negative value means immediately. `tokens`
 * holds the flags of a meta command or the arguments of stats, one character per byte.
 */
export type MemcachedRequest =
  | { readonly command: "get" | "gets"; readonly keys: readonly Uint8Array[] }
  | {
      readonly command: "gat" | "gats";
      readonly exptime: number;
      readonly keys: readonly Uint8Array[];
    }
  | {
      readonly command: "set" | "add" | "replace" | "append" | "prepend";
      readonly key: Uint8Array;
      /** 32 bits of opaque client data. */
      readonly flags: number;
      readonly exptime: number;
      readonly value: Uint8Array;
      readonly noreply: boolean;
    }
  | {
      readonly command: "cas";
      readonly key: Uint8Array;
      readonly flags: number;
      readonly exptime: number;
      readonly value: Uint8Array;
      /** The 64-bit CAS value. */
      readonly cas: bigint;
      readonly noreply: boolean;
    }
  | {
      readonly command: "incr" | "decr";
      readonly key: Uint8Array;
      /** An unsigned 64-bit integer. */
      readonly delta: bigint;
      readonly noreply: boolean;
    }
  | {
      readonly command: "touch";
      readonly key: Uint8Array;
      readonly exptime: number;
      readonly noreply: boolean;
    }
  | { readonly command: "delete"; readonly key: Uint8Array; readonly noreply: boolean }
  | { readonly command: "flush_all"; readonly delay: number; readonly noreply: boolean }
  | { readonly command: "verbosity"; readonly level: number; readonly noreply: boolean }
  | { readonly command: "stats"; readonly tokens: readonly string[] }
  | { readonly command: "version" | "quit" | "mn" }
  | {
      readonly command: "mg" | "md" | "ma" | "me";
      readonly key: Uint8Array;
      readonly tokens: readonly string[];
    }
  | {
      readonly command: "ms";
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly tokens: readonly string[];
    };

/**
 * A line that is not a valid request. `reply` is memcached's response to it, without the line
 * ending. Parsing continues with the next request.
 */
export interface MemcachedInvalid {
  readonly command: "invalid";
  readonly error: CodecError;
  readonly reply: string;
  /** The original line, including its line ending but not any data block. */
  readonly line: Uint8Array;
}

/** The replies that consist of a single word. */
export const MEMCACHED_STATUSES = [
  "STORED",
  "NOT_STORED",
  "EXISTS",
  "NOT_FOUND",
  "DELETED",
  "TOUCHED",
  "OK",
  "RESET",
  "MN",
] as const;

export type MemcachedStatus = (typeof MEMCACHED_STATUSES)[number];

/** One item in the reply to get, gets, gat or gats. */
export interface MemcachedValue {
  readonly key: Uint8Array;
  readonly flags: number;
  readonly value: Uint8Array;
  /** The CAS value. Present only in replies to gets and gats. */
  readonly cas: bigint | null;
}

/** A memcached reply. Texts and tokens hold one character per byte. */
export type MemcachedReply =
  | { readonly type: "status"; readonly status: MemcachedStatus }
  /**
   * The items found by a retrieval command. A bare END, which stats can also return, is parsed as
   * an empty list.
   */
  | { readonly type: "values"; readonly values: readonly MemcachedValue[] }
  | { readonly type: "stats"; readonly stats: readonly (readonly [name: string, value: string])[] }
  /** The new value of a counter, an unsigned 64-bit integer. */
  | { readonly type: "number"; readonly value: bigint }
  | { readonly type: "version"; readonly version: string }
  | {
      readonly type: "error";
      readonly kind: "ERROR" | "CLIENT_ERROR" | "SERVER_ERROR";
      readonly text: string;
    }
  /** A reply to a meta command that carries no value. */
  | {
      readonly type: "meta";
      readonly code: "HD" | "EN" | "NF" | "NS" | "EX";
      readonly tokens: readonly string[];
    }
  /** A VA reply, which carries a value. */
  | { readonly type: "meta-value"; readonly value: Uint8Array; readonly tokens: readonly string[] }
  /** An ME reply: the key and its debug information. */
  | { readonly type: "meta-debug"; readonly tokens: readonly string[] };
