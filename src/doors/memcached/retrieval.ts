// Implements get, gets, gat and gats, whose keys may be stored on other nodes.

import type { ItemOperation, ItemOutcome } from "../../store/items.ts";
import { copyOfOutcome } from "./copies.ts";
import type { Items } from "./items.ts";
import type { Ran, Requester } from "./requester.ts";
import type { MemcachedStatistics } from "./statistics.ts";

/** Maximum number of keys of one request that are fetched from other nodes concurrently. */
const KEYS_AT_ONCE = 64;

/** Looks up the keys of get, gets, gat and gats. */
export class Retrieval {
  readonly #items: Items;
  readonly #statistics: MemcachedStatistics;

  constructor({ items, statistics }: { items: Items; statistics: MemcachedStatistics }) {
    this.#items = items;
    this.#statistics = statistics;
  }

  /** Answers the keys of a request until it is complete or the client's output is full. */
  run(
    keys: readonly Uint8Array[],
    operation: ItemOperation,
    cas: boolean,
    client: Requester,
  ): Ran | Promise<Ran> {
    while (client.keysDone < keys.length) {
      if (client.mustWait?.()) return "held";
      const key = keys[client.keysDone]!;
      const outcome = this.#runItem(key, operation, cas, client);
      if (outcome instanceof Promise) {
        // One more key than a batch shows whether the request continues after the batch.
        const next = keys.slice(client.keysDone, client.keysDone + KEYS_AT_ONCE + 1);
        const copies = next.map((each) => each.slice());
        return this.#getElsewhere(copies, outcome, operation, cas, client);
      }
      if (client.mustWait?.(outcome.item?.value.length)) return "held";
      this.#value(key, outcome, operation, cas, client);
    }
    client.keysDone = 0;
    client.replies.line("END");
    return "answered";
  }

  /** A gat changes the expiry time, so it is dropped like other writes if its client has gone. */
  #runItem(
    key: Uint8Array,
    operation: ItemOperation,
    cas: boolean,
    { origin }: Requester,
  ): ItemOutcome | Promise<ItemOutcome> {
    return this.#items.run(key, operation, cas, operation.do === "read" ? undefined : origin);
  }

  /** Fetches a batch of keys concurrently. `first` is the pending outcome of the first key. */
  async #getElsewhere(
    keys: readonly Uint8Array[],
    first: Promise<ItemOutcome>,
    operation: ItemOperation,
    cas: boolean,
    client: Requester,
  ): Promise<Ran> {
    const asked: (ItemOutcome | Promise<ItemOutcome>)[] = [first];
    for (const key of keys.slice(1, KEYS_AT_ONCE)) {
      const outcome = this.#runItem(key, operation, cas, client);
      asked.push(outcome instanceof Promise ? outcome : copyOfOutcome(outcome));
    }
    try {
      for (const [i, outcome] of (await Promise.all(asked)).entries()) {
        this.#value(keys[i]!, outcome, operation, cas, client);
      }
    } catch (error) {
      client.keysDone = 0;
      throw error;
    }
    if (keys.length > asked.length) return "held";
    client.keysDone = 0;
    client.replies.line("END");
    return "answered";
  }

  #value(
    key: Uint8Array,
    { item }: ItemOutcome,
    operation: ItemOperation,
    cas: boolean,
    client: Requester,
  ): void {
    const statistics = this.#statistics;
    client.keysDone++;
    statistics.count("cmd_get");
    if (operation.do === "touch") {
      statistics.count("cmd_touch");
      statistics.count(item === undefined ? "touch_misses" : "touch_hits");
    }
    statistics.count(item === undefined ? "get_misses" : "get_hits");
    if (item !== undefined) client.replies.value(key, item, cas);
  }
}
