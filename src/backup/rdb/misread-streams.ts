// Finds the streams that Redis 8.8 and Valkey 9.1 cannot read. They store the length of a listpack
// element of certain sizes in one byte less than earlier versions, and no encoding suits both.

import { shownKey } from "../../base/shown-key.ts";
import { concat } from "../../codec/concat.ts";
import { hasPaddedLength, MIN_MISREAD_BYTES } from "../../rdb/packed.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { isStreamType } from "../../rdb/value-types.ts";

const MAX_NAMED_KEYS = 20;

export class MisreadStreams {
  readonly #names: string[] = [];
  #count = 0;

  /** Names the streams, or is empty. */
  get warning(): string {
    if (this.#count === 0) return "";
    const more = this.#count - this.#names.length;
    const names = this.#names.join(", ") + (more > 0 ? ` and ${more} more` : "");
    return `Redis 8.8 and Valkey 9.1 abort when they read the ${this.#count === 1 ? "stream" : "streams"} ${names} from this file, because a field or value has exactly 16378, 2097146 or 268435450 bytes. Ringlet and Redis 7 read it correctly. For the other servers, delete such entries with XDEL and export again`;
  }

  /** Notes a key if its value, which starts with its RDB type, is such a stream. */
  check(database: number, key: Uint8Array, body: Uint8Array): void {
    if (!isStreamType(body[0]!)) return;
    const input = RdbInput.of(body.subarray(1));
    for (let strings = 2 * input.count(); strings > 0; strings--) {
      const { length, pieces } = input.longString();
      if (length <= MIN_MISREAD_BYTES) continue;
      if (!hasPaddedLength(concat(Array.from(pieces(), (piece) => piece.slice())))) continue;
      this.add(database, key);
      return;
    }
  }

  add(database: number, key: Uint8Array): void {
    if (++this.#count > MAX_NAMED_KEYS) return;
    this.#names.push(shownKey(key) + (database === 0 ? "" : ` in database ${database}`));
  }
}
