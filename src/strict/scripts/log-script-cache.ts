/**
 * The script cache of the strict databases. It is part of the replicated state, including its order,
 * so only entries of the log change it. Scripts from SCRIPT LOAD and from EVAL have separate limits,
 * and each kind displaces only the least recently used scripts of the same kind. Before log version 9,
 * all scripts count as sent with EVAL.
 */
import {
  type CachedScripts,
  type CacheObserver,
  type KnownScript,
  MAX_CACHED_BYTES,
  ScriptCache,
} from "../../scripts/script-cache.ts";

/** The maximum number of scripts from SCRIPT LOAD. It must be the same on all members. */
export const MAX_LOADED = 10_000;

export class LogScriptCache implements CachedScripts {
  observer: CacheObserver | undefined;
  /** False while the log has a version before 9. */
  isDivided = false;
  readonly #evaluated: ScriptCache;
  readonly #loaded: ScriptCache;
  /** The scripts that local reads have used since their last refresh through the log. */
  readonly #read = new Set<string>();
  /** The scripts that takeRead() has returned since a script was last added. */
  readonly #reported = new Set<string>();

  /** `forget` releases a script's compiled function in Lua. */
  constructor(forget: (script: KnownScript) => void) {
    const evict = (script: KnownScript) => {
      this.#read.delete(script.digest);
      forget(script);
    };
    this.#evaluated = new ScriptCache(evict);
    this.#loaded = new ScriptCache(evict, undefined, MAX_LOADED);
  }

  get size(): number {
    return this.#loaded.size + this.#evaluated.size;
  }

  get loadedSize(): number {
    return this.#loaded.size;
  }

  get bytes(): number {
    return this.#loaded.bytes + this.#evaluated.bytes;
  }

  get evicted(): number {
    return this.#loaded.evicted + this.#evaluated.evicted;
  }

  /** Yields the loaded scripts and then the others, each with the least recently used first. */
  *[Symbol.iterator](): IterableIterator<KnownScript> {
    yield* this.#loaded;
    yield* this.#evaluated;
  }

  get(digest: string): KnownScript | undefined {
    return this.#loaded.get(digest) ?? this.#evaluated.get(digest);
  }

  find(bytes: Uint8Array, start: number, length: number): KnownScript | undefined {
    // Ask both for the scripts that were found before, because a miss decodes the digest.
    return (
      this.#evaluated.findAgain(bytes, start, length) ??
      this.#loaded.find(bytes, start, length) ??
      this.#evaluated.find(bytes, start, length)
    );
  }

  add(script: KnownScript): void {
    // A script that can never fit is refused without displacing any other.
    const isTooLong = this.isDivided && script.code.length > MAX_CACHED_BYTES;
    if (isTooLong) this.#evaluated.refuse(script);
    const cache = script.isLoaded ? this.#loaded : this.#evaluated;
    // A ScriptCache never evicts a script that has this mark.
    script.isLoaded = false;
    cache.add(script);
    this.#reported.clear();
  }

  refresh(script: KnownScript): void {
    if (!this.isDivided) this.#evaluated.refresh(script);
    else this.#cacheOf(script.digest).moveToEnd(script);
  }

  keep(script: KnownScript): void {
    if (this.#evaluated.get(script.digest) === undefined) return void this.refresh(script);
    this.#evaluated.remove(script);
    script.isLoaded = true;
    this.add(script);
  }

  /** Switches to the rules of log version 9. Any cached script may have come from SCRIPT LOAD. */
  divide(): void {
    this.isDivided = true;
    for (const script of [...this.#evaluated]) this.keep(script);
  }

  clear(): void {
    this.#loaded.clear();
    this.#evaluated.clear();
    this.#reported.clear();
  }

  /** Notes a use that only this member sees. */
  noteRead({ digest }: KnownScript): void {
    if (this.isDivided) this.#read.add(digest);
  }

  /**
   * Returns the digests of the scripts that local reads have used, and that need a refresh through
   * the log. A script needs none while its part of the cache is less than half full, and only one
   * until another script is added.
   */
  takeRead(): string[] {
    if (!this.#loaded.isHalfFull && !this.#evaluated.isHalfFull) return [];
    const due = [...this.#read].filter(
      (digest) => !this.#reported.has(digest) && this.#cacheOf(digest).isHalfFull,
    );
    for (const digest of due) {
      this.#read.delete(digest);
      this.#reported.add(digest);
    }
    return due;
  }

  /** Takes back the digests of takeRead() whose refresh has failed. */
  putBack(digests: readonly string[]): void {
    for (const digest of digests) {
      this.#reported.delete(digest);
      if (this.get(digest) !== undefined) this.#read.add(digest);
    }
  }

  #cacheOf(digest: string): ScriptCache {
    return this.#loaded.get(digest) === undefined ? this.#evaluated : this.#loaded;
  }
}
