// Handles the keys that an export finds on a shard that does not own them. They come from
// shard(key), or from a change of shardBy. A file can hold each key only once.

import { shownKey } from "../../base/shown-key.ts";
import { numberOf } from "../../native-snapshot/commands/reply-values.ts";
import type { Shards } from "./node-connection.ts";
import { ownersOf } from "./placement.ts";

export class StrayKeys {
  readonly #shards: Shards;
  #count = 0;
  #example = "";

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** The part of a summary that reports these keys. */
  get note(): string {
    if (this.#count === 0) return "";
    return `; ${this.#count} ${this.#count === 1 ? "key was" : "keys were"} on the wrong shard, such as ${this.#example}: the file has one value for each name, from the right shard if that has one`;
  }

  /** Returns the `keys` of a shard without those that also exist on the shard that owns them. */
  async filter(shard: number, database: number, keys: Uint8Array[]): Promise<Uint8Array[]> {
    const owners = await ownersOf(this.#shards, keys);
    const isShadowed = await Promise.all(
      keys.map(async (key, at) => {
        if (owners[at] === shard) return false;
        if (this.#count++ === 0) this.#example = shownKey(key);
        const owner = this.#shards.nodes[owners[at]!]!;
        const asked = [owner.require("SELECT", database), owner.require("EXISTS", key)];
        return numberOf((await Promise.all(asked))[1]) > 0;
      }),
    );
    return keys.filter((_, at) => !isShadowed[at]);
  }
}
