// Keeps keys from expiring on the target of a migration.
//
// The target runs behind the source. If it expired a key by its own clock, it would lose the key
// that a later command in the stream extends or modifies. A Redis replica therefore leaves expiry
// to its primary, which sends a DEL. To get the same behaviour from any cluster, every expiry time
// is moved into the far future during the migration, and moved back at the cut-over. The
// shift keeps the order of times, so options such as GT and KEEPTTL have their usual effect.

import { latin1 } from "../../base/latin1.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { decodeDigest } from "../../digest/key-digest.ts";
import { word } from "../../snapshot/commands/command-words.ts";
import type { Command } from "../../snapshot/commands/read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "../../snapshot/commands/reply-values.ts";
import { NEAR_MS } from "../../store/far-expiry.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { keyword } from "../aof/rewrite.ts";
import type { ExpiryShift } from "../rdb/key-reader.ts";
import type { NodeConnection } from "../rdb/node-connection.ts";

/** About 279 years. */
const SHIFT_MS = 2 ** 43;
/** From NEAR_MS on, the expiry of a key is stored in steps of this many ms (see far-expiry.ts). */
const FAR_STEP_MS = 16;

/** Pairs of a time and its shifted time. The shift is linear between them, and ends at the last. */
type Shift = readonly (readonly [time: number, shifted: number])[];

/**
 * Times that the shift moves beyond NEAR_MS get a step each, so that they stay exact. Between the
 * years 19,809 and 28,728, the shift falls to zero, so that no time overflows.
 */
const KEY_SHIFT: Shift = [
  [0, SHIFT_MS],
  [NEAR_MS - SHIFT_MS, NEAR_MS],
  [NEAR_MS, NEAR_MS + FAR_STEP_MS * SHIFT_MS],
  [2 ** 49, 2 ** 49 + FAR_STEP_MS * SHIFT_MS],
  [2 ** 49 + 2 * FAR_STEP_MS * SHIFT_MS, 2 ** 49 + 2 * FAR_STEP_MS * SHIFT_MS],
];
/** The times of fields are stored exactly. Their shift falls to zero between the years 6429 and 6987. */
const FIELD_SHIFT: Shift = [
  [0, SHIFT_MS],
  [2 ** 47, 2 ** 47 + SHIFT_MS],
  [2 ** 47 + 2 * SHIFT_MS, 2 ** 47 + 2 * SHIFT_MS],
];

/** Converts a time from one column of a shift to the other. Times outside the shift stay. */
function convert(shift: Shift, time: number, from: 0 | 1, to: 0 | 1): number {
  const next = shift.findIndex((pair) => time < pair[from]);
  if (next <= 0 || time === shift[0]![from]) return time;
  const [start, end] = [shift[next - 1]!, shift[next]!];
  const slope = (end[to] - start[to]) / (end[from] - start[from]);
  return start[to] + Math.floor((time - start[from]) * slope);
}

/** Returns the real expiry of a key or hash field on the target of a running migration, in ms. */
export const unshifted = (time: number, isOfField = false): number =>
  convert(isOfField ? FIELD_SHIFT : KEY_SHIFT, time, 1, 0);

const SCAN_COUNT = 1000;

/** Returns the position of the time after the option PXAT, which comes before any FIELDS. */
function afterPxat(command: Command, from: number): number | undefined {
  for (let at = from; at < command.length && keyword(command, at) !== "fields"; at++) {
    if (keyword(command, at) === "pxat") return at + 1;
  }
  return undefined;
}

/**
 * Returns the position of a command's expiry time. Since Redis 7.0, the stream has only absolute
 * times in ms. MSETEX has already been rewritten to SET.
 */
function positionOfTime(name: string, command: Command): number | undefined {
  switch (name) {
    case "set":
      return afterPxat(command, 3);
    case "hsetex":
    case "hgetex":
      return afterPxat(command, 2);
    case "pexpireat":
    case "hpexpireat":
    case "restore":
      return 2;
    default:
      return undefined;
  }
}

/** Spares the pause of a cut-over the scan of a large hash. */
async function mayHaveExpiringFields(node: NodeConnection, key: Uint8Array): Promise<boolean> {
  const [item] = itemsOf(await node.probe("MDIGEST", key));
  return item?.type !== "bulk" || decodeDigest(item.bytes).fieldExpiry !== 0;
}

export class DeferredExpiry implements ExpiryShift {
  readonly byMs = SHIFT_MS;
  readonly belowMs = NEAR_MS - SHIFT_MS;
  #hasKeys = false;
  #hasFields = false;
  /** The restored times that still look shifted. SCAN may return their keys a second time. */
  readonly #restored = new Set<string>();

  get hasShifted(): boolean {
    return this.#hasKeys || this.#hasFields;
  }

  shifted(): void {
    this.#hasKeys = true;
  }

  /** Returns the command with its expiry time shifted. `name` is in lower case. */
  defer(name: string, command: Command): Command {
    const at = positionOfTime(name, command);
    if (at === undefined) return command;
    const time = Number(latin1(command[at] ?? new Uint8Array(0)));
    const isOfField = name.startsWith("h");
    const shifted = convert(isOfField ? FIELD_SHIFT : KEY_SHIFT, time, 0, 1);
    if (!(shifted > time)) return command;
    if (isOfField) this.#hasFields = true;
    else this.#hasKeys = true;
    return command.with(at, word(String(shifted)));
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
    const writes: Promise<unknown>[] = [];
    const restore = (key: Uint8Array, shifted: number, field?: Uint8Array) => {
      const time = unshifted(shifted, field !== undefined);
      if (time === shifted) return;
      const name = () => JSON.stringify([database, latin1(key), field && latin1(field)]);
      if (this.#restored.size > 0 && this.#restored.has(name())) return;
      if (time > SHIFT_MS) this.#restored.add(name());
      const write =
        field === undefined
          ? node.require("PEXPIREAT", key, time)
          : node.require("HPEXPIREAT", key, time, "FIELDS", 1, field);
      // The caller awaits all writes together, which may be after this one has failed.
      write.catch(() => {});
      writes.push(write);
    };
    const restoreFields = async (key: Uint8Array) => {
      if (stringOf(await node.require("TYPE", key)) !== "hash") return;
      let cursor = "0";
      do {
        const [next, found] = itemsOf(
          await node.require("HSCAN", key, cursor, "COUNT", SCAN_COUNT),
        );
        const isLarge = cursor === "0" && stringOf(next) !== "0";
        if (isLarge && !(await mayHaveExpiringFields(node, key))) return;
        cursor = stringOf(next);
        const fields = itemsOf(found)
          .filter((_, at) => at % 2 === 0)
          .map(bytesOf);
        if (fields.length === 0) continue;
        const times = await node.require("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields);
        for (const [at, time] of itemsOf(times).entries()) restore(key, numberOf(time), fields[at]);
      } while (cursor !== "0");
    };
    const restoreKey = async (key: Uint8Array) =>
      restore(key, numberOf(await node.require("PEXPIRETIME", key)));
    if (this.#hasFields) await Promise.all(keys.map(restoreFields));
    if (this.#hasKeys) await Promise.all(keys.map(restoreKey));
    await Promise.all(writes);
    return writes.length;
  }

  /** Forgets the target's keys, before a new copy. */
  reset(): void {
    this.#restored.clear();
  }
}
