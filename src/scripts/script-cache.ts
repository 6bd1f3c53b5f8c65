/** The script cache, which maps SHA-1 digests to scripts. */

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { CommandError } from "../store/command.ts";
import type { CacheLimits } from "./isolate-limits.ts";
import type { ScriptFlags } from "./script-code.ts";

export interface KnownScript {
  /** The SHA-1 digest of the code, as 40 hexadecimal digits. */
  readonly digest: string;
  readonly code: Uint8Array;
  /** The flags from the shebang line. Undefined if there is no such line. */
  readonly flags: ScriptFlags | undefined;
  /**
   * The reference to the compiled function, and the ID of the Lua instance in which it is valid.
   */
  reference: number;
  instance: number;
  /** True if the script was added with SCRIPT LOAD, which exempts it from eviction. */
  isLoaded: boolean;
}

/** Receives the changes to a cache. Using a cached script is not a change. */
export interface CacheObserver {
  /** Also called when a cached script becomes exempt from eviction. */
  added(script: KnownScript): void;
  evicted(script: KnownScript): void;
  cleared(): void;
}

/** The maximum number of cached scripts that came from EVAL. The oldest are evicted first. */
const MAX_EVALUATED = 500;
export const MAX_CACHED_BYTES = 64 * 1024 * 1024;
const USUAL_LIMITS: CacheLimits = { scripts: Number.POSITIVE_INFINITY, bytes: MAX_CACHED_BYTES };

const DIGEST_LETTERS = 40;
const HASHED_LETTERS = 8;
const LOWER_CASE = 0x20;

/** The operations that the scripting engine needs from its cache. */
export type CachedScripts = Pick<
  ScriptCache,
  "size" | "bytes" | "evicted" | "observer" | "get" | "find" | "add" | "refresh" | "keep" | "clear"
> &
  Iterable<KnownScript>;

export class ScriptCache {
  readonly #scripts = new Map<string, KnownScript>();
  /**
   * Speeds up EVALSHA: scripts that were looked up before, by a hash of the start of their digest.
   */
  readonly #found = new Map<
    number,
    { readonly letters: Uint8Array; readonly script: KnownScript }
  >();
  readonly #forget: (script: KnownScript) => void;
  readonly #limits: CacheLimits;
  readonly #maxEvaluated: number;
  /** The last script of #scripts, if it is known. */
  #newest: KnownScript | undefined;
  #evaluated = 0;
  #bytes = 0;
  observer: CacheObserver | undefined;
  /** The number of scripts that have been evicted. */
  evicted = 0;

  /** `forget` releases a script's compiled function in Lua. */
  constructor(
    forget: (script: KnownScript) => void,
    limits = USUAL_LIMITS,
    maxEvaluated = MAX_EVALUATED,
  ) {
    this.#maxEvaluated = maxEvaluated;
    this.#forget = forget;
    this.#limits = limits;
  }

  get size(): number {
    return this.#scripts.size;
  }

  /** The total size of the cached scripts, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  get isHalfFull(): boolean {
    return this.#evaluated >= this.#maxEvaluated / 2 || this.#bytes >= this.#limits.bytes / 2;
  }

  [Symbol.iterator](): IterableIterator<KnownScript> {
    return this.#scripts.values();
  }

  get(digest: string): KnownScript | undefined {
    return this.#scripts.get(digest);
  }

  /** Looks up the script whose digest is in `bytes` at `start`. The digest is case-insensitive. */
  find(bytes: Uint8Array, start: number, length: number): KnownScript | undefined {
    if (length !== DIGEST_LETTERS) return undefined;
    const found = this.findAgain(bytes, start, length);
    if (found !== undefined) return found;
    const script = this.#scripts.get(latin1(bytes, start, length).toLowerCase());
    if (script !== undefined) {
      this.#found.set(hashAt(bytes, start), { letters: fromLatin1(script.digest), script });
    }
    return script;
  }

  /** The fast path of find(). It may miss a cached script. */
  findAgain(bytes: Uint8Array, start: number, length: number): KnownScript | undefined {
    const found = length === DIGEST_LETTERS ? this.#found.get(hashAt(bytes, start)) : undefined;
    return found !== undefined && isSame(found.letters, bytes, start) ? found.script : undefined;
  }

  /** Adds a script, evicting older ones if necessary. Throws CommandError if it does not fit. */
  add(script: KnownScript): void {
    const { length } = script.code;
    const { scripts, bytes } = this.#limits;
    const isFull = () => this.#bytes + length > bytes || this.size >= scripts;
    while (isFull() && this.#evaluated > 0) this.#dropOldest();
    if (isFull()) this.refuse(script);
    this.#scripts.set(script.digest, script);
    this.#newest = script;
    this.#bytes += length;
    this.observer?.added(script);
    if (script.isLoaded) return;
    this.#evaluated++;
    if (this.#evaluated > this.#maxEvaluated) this.#dropOldest();
  }

  /** Releases a script that does not fit, and throws CommandError. */
  refuse(script: KnownScript): never {
    const { scripts, bytes } = this.#limits;
    this.#forget(script);
    const isTooLong = this.#bytes + script.code.length > bytes;
    throw new CommandError(
      `ERR the node remembers ${isTooLong ? `scripts of ${bytes} bytes` : `${scripts} scripts`} at most, and this one does not fit; it was not run. SCRIPT FLUSH forgets all`,
    );
  }

  /** Marks a script as recently used by EVAL. */
  refresh(script: KnownScript): void {
    if (!script.isLoaded && this.#evaluated >= this.#maxEvaluated / 2) this.moveToEnd(script);
  }

  /** Makes a cached script the last one to be evicted. */
  moveToEnd(script: KnownScript): void {
    if (script === this.#newest) return;
    this.#scripts.delete(script.digest);
    this.#scripts.set(script.digest, script);
    this.#newest = script;
  }

  /** Removes a script that is not exempt from eviction, and keeps its compiled function. */
  remove(script: KnownScript): void {
    this.#scripts.delete(script.digest);
    this.#found.clear();
    this.#newest = undefined;
    this.#bytes -= script.code.length;
    this.#evaluated--;
  }

  /** Exempts a cached script from eviction, for SCRIPT LOAD. */
  keep(script: KnownScript): void {
    if (script.isLoaded) return;
    script.isLoaded = true;
    this.#evaluated--;
    this.observer?.added(script);
  }

  clear(): void {
    for (const script of this.#scripts.values()) this.#forget(script);
    this.#scripts.clear();
    this.#found.clear();
    this.#newest = undefined;
    this.#evaluated = 0;
    this.#bytes = 0;
    this.observer?.cleared();
  }

  #dropOldest(): void {
    for (const script of this.#scripts.values()) {
      if (script.isLoaded) continue;
      this.remove(script);
      this.#forget(script);
      this.evicted++;
      this.observer?.evicted(script);
      return;
    }
  }
}

function hashAt(bytes: Uint8Array, start: number): number {
  let hash = 0;
  for (let i = 0; i < HASHED_LETTERS; i++) {
    hash = (Math.imul(hash, 31) + (bytes[start + i]! | LOWER_CASE)) | 0;
  }
  return hash;
}

function isSame(letters: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < DIGEST_LETTERS; i++) {
    if ((bytes[start + i]! | LOWER_CASE) !== letters[i]) return false;
  }
  return true;
}
