/**
 * A local copy of selected string keys. Reads are synchronous, and a change stream from the member
 * keeps the copy up to date.
 */
import { callEach } from "../base/call-each.ts";
import { areEqualBytes } from "../base/compare-bytes.ts";
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import { sleep } from "../base/sleep.ts";
import { typeName } from "../base/type-name.ts";
import {
  type OptionReaders,
  readDatabase,
  readNumber,
  readOptions,
  readSignal,
} from "../client/call-options.ts";
import type { ChangeSource } from "../client/change-source.ts";
import type { ChangesOptions } from "../client/changes.ts";
import type { NodeClient } from "../client/node-client.ts";
import { badArgument } from "../client/not-sent.ts";
import { plainText, type Reply } from "../client/plain-reply.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import { isPermanent } from "../client/stream-client.ts";

/** Selects the keys to follow, by prefix, by name, or both. */
export interface FollowOptions {
  readonly prefix?: string | readonly string[];
  readonly keys?: readonly string[];
  /** The database number. Defaults to the client's database. */
  readonly database?: number;
  /** Stops following when aborted. */
  readonly signal?: AbortSignal;
  /** The maximum total size of the copied keys and values, in bytes. Default: 16 MiB. */
  readonly maxBytes?: number;
}

/**
 * The new value of a key. `value` is undefined if the key was deleted or does not hold a string.
 */
export interface FollowedChange {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

export interface FollowedKeysParts {
  readonly client: Pick<NodeClient<AnyFormat>, "execute">;
  readonly openChanges: (options: ChangesOptions) => ChangeSource;
  readonly runtime: Pick<Runtime, "after">;
  readonly isOnline: () => boolean;
}

const MAX_BYTES = 16 * 1024 * 1024;
/** The number of keys per SCAN or MGET. */
const PAGE_KEYS = 1000;
/** The delay before a failed read is retried, in ms. */
const RETRY_MS = 1000;

/** A local, continuously updated copy of string keys, as returned by follow(). */
export class FollowedKeys implements Disposable {
  /**
   * Resolves when the initial copy is complete. Rejects with RingletError NOPERM, FOLLOWED_TOO_MUCH
   * (`maxBytes` exceeded), CLOSED (closed before completion), or the code of another error reply.
   */
  readonly ready: Promise<void>;
  readonly #parts: FollowedKeysParts;
  readonly #options: FollowOptions;
  readonly #changes: ChangeSource;
  readonly #values = new Map<string, Uint8Array>();
  readonly #listeners = new Set<(change: FollowedChange) => void>();
  readonly #ending = new AbortController();
  #bytes = 0;
  #isWhole = false;
  #error: RingletError | undefined;

  constructor(parts: FollowedKeysParts, options: FollowOptions) {
    this.#parts = parts;
    const followed = readOptions(options, READERS);
    this.#options = followed;
    const { prefix, keys, database, signal } = followed;
    this.#changes = parts.openChanges({
      ...(prefix === undefined ? {} : { prefix }),
      ...(keys === undefined ? {} : { keys }),
      database,
      values: true,
      signal: signal === undefined ? this.#signal : AbortSignal.any([this.#signal, signal]),
    });
    this.ready = new Promise((resolve, reject) => {
      void this.#follow(resolve).catch((error: RingletError) => {
        if (!this.#signal.aborted) this.#error = error;
        this.close();
        reject(error);
      });
    });
    // Avoid an unhandled rejection. Callers that do not await `ready` can read `error`.
    this.ready.catch(() => {});
  }

  /** Returns the value of a key, or undefined if the copy has no such key. */
  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  /** The number of keys in the copy. */
  get size(): number {
    return this.#values.size;
  }

  /** Returns all keys and values, in no particular order. */
  entries(): IterableIterator<[string, Uint8Array]> {
    return this.#values.entries();
  }

  /**
   * True if the copy matches the member, apart from changes in transit. False before `ready`
   * resolves, while the client is offline, within 5 s after the member has fallen silent, and while
   * the member cannot serve reads.
   */
  get isFresh(): boolean {
    return this.#isWhole && this.#changes.isConnected && this.#parts.isOnline();
  }

  /** The error that stopped the updates. Undefined while following and after close(). */
  get error(): RingletError | undefined {
    return this.#error;
  }

  /**
   * Calls `listener` for each change, including changes made while the node was offline. Returns a
   * function that removes the listener.
   */
  onChange(listener: (change: FollowedChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Stops following. The copy remains readable but is no longer updated. */
  close(): void {
    this.#ending.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  get #signal(): AbortSignal {
    return this.#ending.signal;
  }

  /**
   * Applies changes one at a time. This is safe during a reload: changes that arrive meanwhile are
   * either newer than the loaded values or repeat them.
   */
  async #follow(ready: () => void): Promise<void> {
    for await (const change of this.#changes) {
      if (change.kind === "resync" || change.kind === "flushed") {
        this.#isWhole = false;
        const held = await this.#withRetries(() => this.#readAll());
        for (const key of [...this.#values.keys()]) if (!held.has(key)) this.#put(key, undefined);
        for (const [key, value] of held) this.#put(key, value);
        this.#isWhole = true;
        ready();
      } else {
        const key = plainText(change.key);
        const value =
          change.kind === "set" ? (change.value ?? (await this.#readOne(key))) : undefined;
        this.#isWhole = true;
        this.#put(key, value);
      }
    }
    this.close();
    throw new RingletError("CLOSED", "the keys are no longer followed");
  }

  /** Reads all selected keys. Throws FOLLOWED_TOO_MUCH at the first page that exceeds the limit. */
  async #readAll(): Promise<Map<string, Uint8Array>> {
    const { prefix = [], keys = [] } = this.#options;
    const held = new Map<string, Uint8Array>();
    let bytes = 0;
    const load = async (names: readonly string[]) => {
      const missing = [...new Set(names)].filter((name) => !held.has(name));
      for (let at = 0; at < missing.length; at += PAGE_KEYS) {
        const some = missing.slice(at, at + PAGE_KEYS);
        const values = (await this.#execute("MGET", ...some)) as readonly Reply[];
        for (const [i, value] of values.entries()) {
          if (!(value instanceof Uint8Array)) continue;
          held.set(some[i]!, value);
          bytes += some[i]!.length + value.length;
        }
        this.#checkSize(bytes);
      }
    };
    await load(keys);
    for (const each of typeof prefix === "string" ? [prefix] : prefix) {
      const pattern = `${each.replace(/[\\*?[\]]/g, "\\$&")}*`;
      let cursor: Reply = "0";
      do {
        const page = await this.#execute(
          "SCAN",
          plainText(cursor),
          "MATCH",
          pattern,
          "COUNT",
          PAGE_KEYS,
        );
        const [next, found] = page as readonly [Reply, readonly Reply[]];
        await load(found.map(plainText));
        cursor = next;
      } while (plainText(cursor) !== "0");
    }
    return held;
  }

  #checkSize(bytes: number): void {
    const { maxBytes = MAX_BYTES } = this.#options;
    if (bytes > maxBytes) throw tooMuch(maxBytes);
  }

  /** Reads a key whose change event did not include the value. */
  async #readOne(key: string): Promise<Uint8Array | undefined> {
    const [value] = (await this.#withRetries(() => this.#execute("MGET", key))) as readonly Reply[];
    return value instanceof Uint8Array ? value : undefined;
  }

  #execute(...command: readonly (string | number)[]): Promise<Reply> {
    const { database } = this.#options;
    return this.#parts.client.execute(command, { database, signal: this.#signal, as: "bytes" });
  }

  /** Retries a read until it succeeds or fails with a permanent error. */
  async #withRetries<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        const isFatal = !(error instanceof RingletError) || isPermanent(error);
        if (isFatal || this.#signal.aborted) throw error;
        this.#isWhole = false;
        await sleep(this.#parts.runtime, RETRY_MS);
      }
    }
  }

  #put(key: string, value: Uint8Array | undefined): void {
    const before = this.#values.get(key);
    if (value === before) return;
    if (value !== undefined && before !== undefined && areEqualBytes(value, before)) return;
    if (before !== undefined) this.#bytes -= key.length + before.length;
    this.#values.delete(key);
    if (value !== undefined) {
      this.#bytes += key.length + value.length;
      this.#values.set(key, value);
      // A reload has already checked its total, and old values that remain must not count.
      if (this.#isWhole) this.#checkSize(this.#bytes);
    }
    callEach(this.#listeners, { key, value });
  }
}

function readTexts(given: unknown, name: string): readonly string[] {
  const texts: readonly unknown[] = Array.isArray(given) ? [...given] : [given];
  const at = texts.findIndex((text) => typeof text !== "string");
  if (at === -1) return texts as readonly string[];
  throw badArgument(`${name} must be a string or an array of strings, not ${typeName(texts[at])}`);
}

const READERS: OptionReaders<FollowOptions> = {
  prefix: readTexts,
  keys: readTexts,
  maxBytes: readNumber,
  database: readDatabase,
  signal: readSignal,
};

const tooMuch = (maxBytes: number): RingletError =>
  new RingletError(
    "FOLLOWED_TOO_MUCH",
    `the keys and their values exceed ${maxBytes} bytes and are no longer followed: follow fewer keys, or raise maxBytes`,
  );
