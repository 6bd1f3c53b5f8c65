/** A copy of the strings under some keys that a program follows: read here, at once, and kept as they are at the member. */
import { callEach } from "../base/call-each.ts";
import { areEqualBytes } from "../base/compare-bytes.ts";
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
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
import type { Reply } from "../client/plain-reply.ts";
import { isPermanent } from "../client/stream-client.ts";

/** Which keys are followed: all that begin with a prefix or one of several, keys by name, or both. */
export interface FollowOptions {
  readonly prefix?: string | readonly string[];
  readonly keys?: readonly string[];
  /** 0 to 15; 0 by default. */
  readonly database?: number;
  /** Ends the following. */
  readonly signal?: AbortSignal;
  /** Bytes that keys and values may take here; 16 MiB by default. */
  readonly maxBytes?: number;
}

/** What a key holds from now on; `value` is undefined where it is gone, or holds no string. */
export interface FollowedChange {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

export interface FollowedKeysParts {
  readonly client: Pick<NodeClient, "execute">;
  readonly openChanges: (options: ChangesOptions) => ChangeSource;
  readonly runtime: Pick<Runtime, "after">;
  readonly isOnline: () => boolean;
}

const MAX_BYTES = 16 * 1024 * 1024;
/** Keys that are looked for, and read, with one command. */
const PAGE_KEYS = 1000;
/** Before keys are read again that could not be read, in ms. */
const RETRY_MS = 1000;

export class FollowedKeys implements Disposable {
  /**
   * Resolves when all that the keys hold is here. Rejects with RingletError when they cannot be followed: NOPERM, FOLLOWED_TOO_MUCH, CLOSED
   * when it has ended before, and the codes of other error replies.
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
    const { prefix, keys, database = 0, signal } = followed;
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
    // Who does not wait for it reads `error`.
    this.ready.catch(() => {});
  }

  /** The string that a key holds; undefined where there is none. */
  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  /** Keys that hold a string. */
  get size(): number {
    return this.#values.size;
  }

  /** Keys and what they hold, in no order. */
  entries(): IterableIterator<[string, Uint8Array]> {
    return this.#values.entries();
  }

  /** Whether this is what the member holds, but for what is on its way: not before it is ready, nor while the node is offline. */
  get isFresh(): boolean {
    return this.#isWhole && this.#changes.isConnected && this.#parts.isOnline();
  }

  /** Why it is followed no more; undefined: it is, or it was closed. */
  get error(): RingletError | undefined {
    return this.#error;
  }

  /** Calls `listener` with each change, those that were missed while the node was offline too; returns what ends that. */
  onChange(listener: (change: FollowedChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Follows no more. What is here stays as it is. */
  close(): void {
    this.#ending.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  get #signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Takes one change after the other: those that come while keys are read are newer than what was read, or tell the same again. */
  async #follow(ready: () => void): Promise<void> {
    for await (const change of this.#changes) {
      if (change.kind === "resync" || change.kind === "flushed") {
        this.#isWhole = false;
        const held = await this.#patiently(() => this.#readAll());
        for (const key of [...this.#values.keys()]) if (!held.has(key)) this.#put(key, undefined);
        for (const [key, value] of held) this.#put(key, value);
        this.#isWhole = true;
        ready();
      } else {
        const key = UTF8.decode(change.key);
        const value =
          change.kind === "set" ? (change.value ?? (await this.#readOne(key))) : undefined;
        this.#put(key, value);
      }
    }
    this.close();
    throw new RingletError("CLOSED", "the keys are no longer followed");
  }

  async #readAll(): Promise<Map<string, Uint8Array>> {
    const { prefix = [], keys = [] } = this.#options;
    const names = new Set(keys);
    for (const each of typeof prefix === "string" ? [prefix] : prefix) {
      const pattern = `${each.replace(/[\\*?[\]]/g, "\\$&")}*`;
      let cursor: Reply = "0";
      do {
        const page = await this.#execute(
          "SCAN",
          textOf(cursor),
          "MATCH",
          pattern,
          "COUNT",
          PAGE_KEYS,
        );
        const [next, found] = page as readonly [Reply, readonly Reply[]];
        for (const key of found) names.add(textOf(key));
        cursor = next;
      } while (textOf(cursor) !== "0");
    }
    const held = new Map<string, Uint8Array>();
    const all = [...names];
    for (let at = 0; at < all.length; at += PAGE_KEYS) {
      const some = all.slice(at, at + PAGE_KEYS);
      const values = (await this.#execute("MGET", ...some)) as readonly Reply[];
      for (const [i, value] of values.entries()) {
        if (value instanceof Uint8Array) held.set(some[i]!, value);
      }
    }
    return held;
  }

  /** What a key holds whose change came without it. */
  async #readOne(key: string): Promise<Uint8Array | undefined> {
    const [value] = (await this.#patiently(() => this.#execute("MGET", key))) as readonly Reply[];
    return value instanceof Uint8Array ? value : undefined;
  }

  #execute(...command: readonly (string | number)[]): Promise<Reply> {
    const { database = 0 } = this.#options;
    return this.#parts.client.execute(command, { database, signal: this.#signal });
  }

  /** Tries again as long as the member may be able to answer soon. */
  async #patiently<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        const isLasting = !(error instanceof RingletError) || isPermanent(error);
        if (isLasting || this.#signal.aborted) throw error;
        await new Promise<void>((resolve) => this.#parts.runtime.after(RETRY_MS, resolve));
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
      const { maxBytes = MAX_BYTES } = this.#options;
      if (this.#bytes > maxBytes) throw tooMuch(maxBytes);
    }
    callEach(this.#listeners, { key, value });
  }
}

function readTexts(given: unknown, name: string): readonly string[] {
  const texts: readonly unknown[] = Array.isArray(given) ? [...given] : [given];
  const at = texts.findIndex((text) => typeof text !== "string");
  if (at === -1) return texts as readonly string[];
  throw badArgument(`${name} is text, or an array of it, and this is ${typeName(texts[at])}`);
}

const READERS: OptionReaders<FollowOptions> = {
  prefix: readTexts,
  keys: readTexts,
  maxBytes: readNumber,
  database: readDatabase,
  signal: readSignal,
};

const UTF8 = new TextDecoder();

const textOf = (reply: Reply): string =>
  reply instanceof Uint8Array ? UTF8.decode(reply) : String(reply);

const tooMuch = (maxBytes: number): RingletError =>
  new RingletError(
    "FOLLOWED_TOO_MUCH",
    `the keys and their values take more than ${maxBytes} bytes, and are no longer followed: follow fewer, or give maxBytes`,
  );
