// Keeps keys from expiring on the target of a migration.
//
// The target runs behind the source. If it expired a key by its own clock, it would lose the key
// that a later command in the stream extends or modifies. A Redis replica therefore leaves expiry
// to its primary, which sends a DEL. To get the same behaviour from any cluster, every expiry time
// is moved into the far future during the migration, and moved back at the cut-over. The
// shift keeps the order of times, so options such as GT and KEEPTTL have their usual effect.

import type { ExpiryShift } from "../../backup/rdb/key-reader.ts";
import type { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { latin1 } from "../../base/latin1.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { NEAR_MS } from "../../store/far-expiry.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { ExpiringHashes } from "./cutover/expiring-hashes.ts";
import { convertFieldTimes, mayHaveExpiringFields } from "./cutover/field-times.ts";
import { positionOfTime, SHIFT_MS, shifted, unshifted } from "./expiry-shift.ts";

const SCAN_COUNT = 1000;

export class DeferredExpiry implements ExpiryShift {
  readonly byMs = SHIFT_MS;
  readonly belowMs = NEAR_MS - SHIFT_MS;
  /** The hashes whose fields get their times back before the pause. */
  readonly largeHashes = new ExpiringHashes();
  #hasKeys = false;
  #hasFields = false;
  /** The restored times that still look shifted. SCAN may return their keys a second time. */
  readonly #restored = new Set<string>();

  get hasShifted(): boolean {
    return this.#hasKeys || this.#hasFields;
  }

  get hasShiftedFields(): boolean {
    return this.#hasFields;
  }

  shifted(): void {
    this.#hasKeys = true;
  }

  /**
   * Returns the command with its expiry time shifted. `name` is in lower case. The commands of a
   * snapshot have no `database`.
   */
  defer(name: string, command: Command, database?: number): Command {
    if (database !== undefined && this.largeHashes.noteWrite(database, name, command))
      return command;
    const at = positionOfTime(name, command);
    if (at === undefined) return command;
    const time = Number(latin1(command[at] ?? new Uint8Array(0)));
    const isOfField = name.startsWith("h");
    const later = shifted(time, isOfField);
    if (!(later > time)) return command;
    if (isOfField) this.#hasFields = true;
    else this.#hasKeys = true;
    return command.with(at, word(String(later)));
  }

  /**
   * Moves all expiry times on the target back. `step` is called after each batch with the number of
   * keys that have been checked.
   */
  async restore(
    node: NodeConnection,
    isRing: (database: number) => boolean,
    step: (keys: number) => Promise<void>,
  ): Promise<void> {
    if (!this.hasShifted) return;
    let keys = 0;
    for (
      let database = 0;
      database < MAX_DATABASES && (await node.trySelect(database));
      database++
    ) {
      // A ring lists the keys of one replica, which may not have the latest writes yet. The scan is
      // therefore repeated until it finds nothing to change.
      let changed: number;
      do {
        changed = 0;
        let cursor = "0";
        do {
          const [next, found] = itemsOf(await node.require("SCAN", cursor, "COUNT", SCAN_COUNT));
          cursor = stringOf(next);
          const batch = itemsOf(found).map(bytesOf);
          changed += await this.#restoreBatch(node, database, batch);
          keys += batch.length;
          await step(keys);
        } while (cursor !== "0");
      } while (changed > 0 && isRing(database));
    }
  }

  /** Resolves to the number of times that were changed. */
  async #restoreBatch(node: NodeConnection, database: number, keys: Uint8Array[]): Promise<number> {
    let changed = 0;
    const restored = (key: Uint8Array, stored: number, field?: Uint8Array) => {
      const time = unshifted(stored, field !== undefined);
      if (time === stored) return stored;
      const name = () => JSON.stringify([database, latin1(key), field && latin1(field)]);
      if (this.#restored.size > 0 && this.#restored.has(name())) return stored;
      if (time > SHIFT_MS) this.#restored.add(name());
      changed++;
      return time;
    };
    const restoreFields = async (key: Uint8Array) => {
      if (this.largeHashes.isRestored(database, key)) return;
      if (stringOf(await node.require("TYPE", key)) !== "hash") return;
      const convert = (time: number, field: Uint8Array) => restored(key, time, field);
      let cursor = await convertFieldTimes(node, key, "0", convert);
      if (cursor === "0" || !(await mayHaveExpiringFields(node, key))) return;
      while (cursor !== "0") cursor = await convertFieldTimes(node, key, cursor, convert);
    };
    const restoreKey = async (key: Uint8Array) => {
      const stored = numberOf(await node.require("PEXPIRETIME", key));
      const time = restored(key, stored);
      if (time !== stored) await node.require("PEXPIREAT", key, time);
    };
    if (this.#hasFields) await Promise.all(keys.map(restoreFields));
    if (this.#hasKeys) await Promise.all(keys.map(restoreKey));
    return changed;
  }

  /** Forgets the target's keys, before a new copy. */
  reset(): void {
    this.#restored.clear();
  }
}
