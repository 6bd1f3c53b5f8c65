// Runs memcached item operations on the local table, on the replicas of a ring, or through the Raft
// log of a strict database.

import { RingletError } from "../../base/errors.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { RespReplyFace } from "../../codec/resp-reply.ts";
import {
  encodeOperation,
  ITEM_COMMANDS,
  itemCommandOf,
  readOutcome,
} from "../../commands/memcached/item-message.ts";
import type { Origin } from "../../engine/origin.ts";
import type { RingCommands } from "../../ring/ring-commands.ts";
import type { SessionLevels } from "../../server/client-state.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { bytesNeeded, type ItemOperation, type ItemOutcome, runItem } from "../../store/items.ts";
import { countLoosely } from "./loose-numbers.ts";

/** An operation failed, or its outcome is unknown. The message is the ring's error text. */
export class ItemError extends Error {}

/** The parts of a ring that the memcached door uses. */
export interface ItemsRing {
  readonly port: RingPort;
  readonly commands: Pick<RingCommands, "run">;
  readonly defaultLevels: SessionLevels;
  /** Flushes the backends, if memcached backends store the items. */
  readonly server: { flush(): Promise<void> } | undefined;
  /** Returns true if the database is being made strict, or has become strict. */
  hasEnded?(): boolean;
}

/** The parts of a strict database that the memcached door uses. */
export interface StrictItems {
  readonly store: EmbeddedStore | undefined;
  /** Runs a command. A failure is returned as an error reply. */
  run(words: readonly Uint8Array[], isRead: boolean, origin?: Origin): Promise<Uint8Array>;
}

/** The database that memcached clients see. */
const DATABASE = 0;

export class Items {
  readonly #store: EmbeddedStore;
  readonly #ring: ItemsRing | undefined;
  readonly #codec: Pick<RespReplyFace, "parseReply">;
  readonly #strict: () => StrictItems | undefined;

  constructor(
    store: EmbeddedStore,
    ring: ItemsRing | undefined,
    codec: Pick<RespReplyFace, "parseReply">,
    strict: () => StrictItems | undefined = () => undefined,
  ) {
    this.#strict = strict;
    this.#store = store;
    this.#ring = ring;
    this.#codec = codec;
  }

  /**
   * Runs an operation, synchronously if no other node is involved. `versions` is true if the client
   * will see the item's CAS value. The item in a synchronous outcome is valid only until the next
   * operation. Throws, or rejects with, OutOfMemory (nothing was changed) or ItemError.
   */
  run(
    key: Uint8Array,
    operation: ItemOperation,
    versions = false,
    origin?: Origin,
  ): ItemOutcome | Promise<ItemOutcome> {
    // A memcached backend parses the number itself.
    if (operation.do !== "count" || this.#ring?.server !== undefined) {
      return this.#runOnce(key, operation, versions, origin);
    }
    const copy = key.slice();
    return countLoosely(operation, (step) => this.#runOnce(copy, step, versions, origin));
  }

  #runOnce(
    key: Uint8Array,
    operation: ItemOperation,
    versions: boolean,
    origin: Origin | undefined,
  ): ItemOutcome | Promise<ItemOutcome> {
    const ring = this.#ring;
    const strict = this.#strict();
    if (strict !== undefined) return this.#runInLog(strict, key, operation, origin);
    const [limit, bytes] = [this.#store.containerLimit, bytesNeeded(operation)];
    if (bytes !== 0 && limit?.admits(this.#store, bytes) === false)
      throw this.#errorOf(limit.error);
    if (ring?.server !== undefined)
      return this.#runAtServer(ring, key, operation, versions, origin);
    if (ring === undefined || (operation.do === "read" && this.#readsHere(ring, key))) {
      return this.#runHere(key, operation);
    }
    return this.#runInRing(ring, key, operation, origin);
  }

  /** Removes all items. */
  flush(origin?: Origin): Promise<void> | undefined {
    const strict = this.#strict();
    if (strict !== undefined) return this.#flushed(strict.run(FLUSH, false, origin));
    if (this.#ring?.server !== undefined) return flushServers(this.#ring.server);
    if (this.#ring !== undefined) return this.#flushed(this.#command(this.#ring, "flushdb", FLUSH));
    const database = this.#store.databases[DATABASE]!;
    this.#store.beforeFlush?.([database], false);
    database.flush();
    this.#store.afterCommand();
    return undefined;
  }

  /** The number of items, including expired items that have not been removed yet. */
  get count(): number {
    return (this.#strict()?.store ?? this.#store).databases[DATABASE]!.size;
  }

  /** Returns true if this node's own copy is enough to answer a read. */
  #readsHere({ port, defaultLevels, hasEnded }: ItemsRing, key: Uint8Array): boolean {
    if (port.isFenced || port.refusal !== undefined || hasEnded?.()) return false;
    const { self } = port.topology;
    const set = port.replicasOf(key);
    if (!set.local.includes(self) || port.incomplete?.avoids(self, set)) return false;
    return defaultLevels.read === "DC_ONE" || set.local.length === 1;
  }

  #runHere(key: Uint8Array, operation: ItemOperation): ItemOutcome {
    const store = this.#store;
    const bytes = bytesNeeded(operation);
    if (bytes !== 0 && !store.makeRoom(bytes)) throw store.outOfMemory();
    store.countsAccesses = true;
    store.countsHits = operation.do === "read";
    try {
      return runItem(store, store.databases[DATABASE]!, store.place(key), operation);
    } finally {
      store.countsHits = false;
      if (operation.do !== "read") store.afterCommand();
    }
  }

  /**
   * Runs an operation on memcached backends. A CAS value is valid only on the backend of the key's
   * executor, so a read that returns one is routed like a write.
   */
  #runAtServer(
    ring: ItemsRing,
    key: Uint8Array,
    operation: ItemOperation,
    versions: boolean,
    origin: Origin | undefined,
  ): Promise<ItemOutcome> {
    const isRead = operation.do === "read";
    const name = isRead && !versions ? ITEM_COMMANDS.read : ITEM_COMMANDS.write;
    const { read, write } = ring.defaultLevels;
    return this.#runInRing(ring, key, operation, origin, name, {
      read,
      write: isRead ? read : write,
    });
  }

  async #runInRing(
    ring: ItemsRing,
    key: Uint8Array,
    operation: ItemOperation,
    origin: Origin | undefined,
    name: string = itemCommandOf(operation),
    levels = ring.defaultLevels,
  ): Promise<ItemOutcome> {
    const args = encodeOperation(key, operation, name);
    return this.#outcomeIn(await this.#command(ring, name, args, levels, origin));
  }

  async #runInLog(
    strict: StrictItems,
    key: Uint8Array,
    operation: ItemOperation,
    origin: Origin | undefined,
  ): Promise<ItemOutcome> {
    const words = encodeOperation(key, operation);
    return this.#outcomeIn(await strict.run(words, operation.do === "read", origin));
  }

  #outcomeIn(reply: Uint8Array): ItemOutcome {
    const parsed = this.#codec.parseReply(reply);
    if (parsed.status === "complete") {
      if (parsed.value.type === "error") throw this.#errorOf(parsed.value.text);
      const outcome = readOutcome(parsed.value);
      if (outcome !== undefined) return outcome;
    }
    throw new ItemError("internal error: a reply of the ring cannot be read");
  }

  async #flushed(reply: Promise<Uint8Array>): Promise<void> {
    const parsed = this.#codec.parseReply(await reply);
    if (parsed.status !== "complete" || parsed.value.type !== "error") return;
    throw this.#errorOf(parsed.value.text);
  }

  async #command(
    ring: ItemsRing,
    name: string,
    args: readonly Uint8Array[],
    { read, write } = ring.defaultLevels,
    origin?: Origin,
  ): Promise<Uint8Array> {
    const client = {
      ...({ database: DATABASE, protocol: 3, noTouch: false } as const),
      readLevel: read,
      writeLevel: write,
    };
    if (ring.hasEnded?.()) throw new ItemError(`${CONVERTING}; nothing was done. Try again`);
    const reply = await ring.commands.run({ name, args, client, origin })!;
    // The members may have found the database empty before this write arrived.
    if (ring.hasEnded?.()) throw new ItemError(`${CONVERTING}; the outcome is unknown. Try again`);
    return reply;
  }

  #errorOf(text: string): Error {
    if (text.startsWith("OOM ")) return this.#store.outOfMemory();
    return new ItemError(text.replace(/^ERR /, ""));
  }
}

const CONVERTING = "the database is being made strict";
const FLUSH = [new TextEncoder().encode("flushdb")];

async function flushServers(server: { flush(): Promise<void> }): Promise<void> {
  try {
    await server.flush();
  } catch (error) {
    throw error instanceof RingletError ? new ItemError(error.message) : error;
  }
}
