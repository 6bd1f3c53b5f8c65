// Restores the expiry times of the fields of large hashes before the pause of a cut-over, while the
// migration follows the source. After a cancelled cut-over, it defers them again.
//
// During a migration, the target stores each expiry time *shifted* into the far future (see
// expiry-shift.ts). Once a field has its real time again, the target deletes it by its own clock,
// possibly just before a write arrives that the source applied in time. That matters only for a write
// that depends on the old field. Such fields are *doubted*, and the cut-over copies them again in its
// pause.

import { keyword } from "../../../backup/aof/rewrite.ts";
import { UnknownOutcome } from "../../../backup/migration-errors.ts";
import type { NodeConnection } from "../../../backup/rdb/node-connection.ts";
import { readClocks } from "../../../backup/rdb/target-clock.ts";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { stringOf } from "../../../codec/resp-value.ts";
import { CLOCK_SLACK_MS } from "../../../digest/difference-rules.ts";
import type { Command } from "../../../native-snapshot/commands/read-commands.ts";
import { bytesOf, itemsOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import { performance } from "../../../runtime/node/real-time.ts";
import { MAX_DATABASES } from "../../../store/kernel/kernel.ts";
import { positionOfTime, SHIFT_MS, shifted, unshifted } from "../expiry-shift.ts";
import {
  convertFieldTimes,
  GONE,
  mayHaveExpiringFields,
  PAGE_FIELDS,
  readFieldTimes,
} from "./field-times.ts";
import { type FieldEffect, fieldWriteOf } from "./field-writes.ts";
import type { NamedKey } from "./outcome.ts";
import { noteWrite } from "./written-keys.ts";

/** The times of a hash with at most this many fields are restored in the pause. */
const FEW_FIELDS = 5000;
/** The time limit of one call of advance(), which holds up the replication stream, in ms. */
const STEP_MS = 300;
const SCAN_COUNT = 1000;
const MOVES: ReadonlySet<string> = new Set(["rename", "renamenx", "copy", "move", "swapdb"]);

interface Hash extends NamedKey {
  /** The cursor of HSCAN. Undefined when all times have been converted. */
  cursor: string | undefined;
  /** A lower bound of the real expiry times that fields have on the target. Infinity if none has one. */
  earliest: number;
  /**
   * True if a field expires at SHIFT_MS (in the year 2248) or later. Its real time could be mistaken
   * for a shifted time and be converted twice, so it is restored only in the pause.
   */
  hasFarTimes: boolean;
  /** The fields that were written since the last review(), if the write depends on the old field. */
  readonly recent: Map<string, FieldEffect>;
  /** The fields that may differ from the source. repair() copies them again. */
  readonly doubted: Set<string>;
}

const idOf = (database: number, key: Uint8Array) => `${database} ${latin1(key)}`;

/**
 * Tracks the large hashes with expiring fields on the target. A connection that is passed to a method
 * must have database 0 selected, and no command of the replication stream in flight.
 */
export class ExpiringHashes {
  /** True from startRestoring() to stopRestoring(). */
  isRestoring = false;
  readonly #hashes = new Map<string, Hash>();
  /** The position of the search for large hashes, until it has finished. */
  #search: { database: number; cursor: string } | undefined;

  /** True if advance() has work to do after a cancelled cut-over. */
  get isDeferringAgain(): boolean {
    return !this.isRestoring && [...this.#hashes.values()].some((one) => one.cursor !== undefined);
  }

  get doubtedKeys(): NamedKey[] {
    return [...this.#hashes.values()].filter(({ doubted }) => doubted.size > 0);
  }

  startRestoring(): void {
    this.#turn(true);
  }

  stopRestoring(): void {
    this.#turn(false);
  }

  /** Returns true if no field of a hash has a shifted time. */
  isRestored(database: number, key: Uint8Array): boolean {
    const hash = this.isRestoring ? this.#find(database, key) : undefined;
    return hash !== undefined && hash.cursor === undefined && !hash.hasFarTimes;
  }

  /** Returns true if a field of a hash may have expired on the target, whose time is `now`. */
  mayHaveLostFields(database: number, key: Uint8Array, now: number): boolean {
    const hash = this.#find(database, key);
    return hash !== undefined && hash.earliest <= now + CLOCK_SLACK_MS;
  }

  /** Notes a command for the target. Returns true if it has a time that must not be shifted. */
  noteWrite(database: number, name: string, command: Command): boolean {
    const hash = name.startsWith("h") ? this.#find(database, command[1]!) : undefined;
    const write = hash && fieldWriteOf(name, command);
    if (hash === undefined || write === undefined) return false;
    const { recent, doubted } = hash;
    for (const field of write.fields) {
      if (write.effect === "replaces") {
        recent.delete(field);
        doubted.delete(field);
      } else if (write.comparesTimes && hash.cursor !== undefined) doubted.add(field);
      else if (recent.get(field) !== "modifies" && hash.earliest < SHIFT_MS)
        recent.set(field, write.effect);
    }
    const at = positionOfTime(name, command);
    return at !== undefined && this.isRestoring && this.#admits(hash, Number(keyword(command, at)));
  }

  /** Notes a command of the stream. Throws UnknownOutcome if it moves one of the hashes. */
  noteMove(database: number, name: string, command: Command): void {
    if (this.#hashes.size === 0 || !MOVES.has(name)) return;
    const isMoved = name === "swapdb" || this.#find(database, command[1]!) !== undefined;
    const forget = {
      noteKey: (where: number, key: Uint8Array) => void this.#hashes.delete(idOf(where, key)),
      noteDatabase: () => this.#hashes.clear(),
    };
    noteWrite(forget, database, name, command);
    if (!isMoved) return;
    throw new UnknownOutcome("a large hash was moved after its expiry times had been restored");
  }

  /** Converts expiry times for about STEP_MS. Resolves to true if all have been converted. */
  async advance(node: NodeConnection): Promise<boolean> {
    const end = performance.now() + STEP_MS;
    const hasTime = () => performance.now() < end;
    await this.review(node);
    try {
      while (this.#search !== undefined && hasTime()) await this.#searchPage(node, this.#search);
      for (const [id, hash] of this.#hashes) {
        if (hash.cursor === undefined) continue;
        await node.require("SELECT", hash.database);
        while (hash.cursor !== undefined && hasTime()) await this.#convertPage(node, hash);
        if (hash.cursor !== undefined) return false;
        if (this.isRestoring) continue;
        hash.earliest = Number.POSITIVE_INFINITY;
        if (hash.doubted.size === 0) this.#hashes.delete(id);
      }
      return this.#search === undefined;
    } finally {
      await node.require("SELECT", 0);
    }
  }

  /** Decides which of the recently written fields are doubted. */
  async review(node: NodeConnection): Promise<void> {
    const hashes = [...this.#hashes.values()].filter(({ recent }) => recent.size > 0);
    if (hashes.length === 0) return;
    const now = (await readClocks(node)).copy;
    try {
      for (const hash of hashes) {
        if (this.mayHaveLostFields(hash.database, hash.key, now)) await doubtRecent(node, hash);
        hash.recent.clear();
      }
    } finally {
      await node.require("SELECT", 0);
    }
  }

  /** Calls `copy` for the fields that may be wrong. The source must be paused. */
  async repair(
    copy: (database: number, key: Uint8Array, fields: Uint8Array[]) => Promise<void>,
  ): Promise<void> {
    for (const { database, key, recent, doubted } of this.#hashes.values()) {
      const fields = [...new Set([...doubted, ...recent.keys()])];
      if (fields.length === 0) continue;
      try {
        await copy(database, key, fields.map(fromLatin1));
      } catch (error) {
        // noteWrite() has seen the commands of the failed copy, and may have cleared these fields.
        for (const field of fields) doubted.add(field);
        throw error;
      }
      recent.clear();
      doubted.clear();
    }
  }

  #find(database: number, key: Uint8Array): Hash | undefined {
    return this.#hashes.size === 0 ? undefined : this.#hashes.get(idOf(database, key));
  }

  #turn(isRestoring: boolean): void {
    if (isRestoring === this.isRestoring) return;
    this.isRestoring = isRestoring;
    this.#search = isRestoring ? { database: 0, cursor: "0" } : undefined;
    for (const hash of this.#hashes.values()) hash.cursor = "0";
  }

  /** Records the real expiry time of a field. Returns false if it must stay shifted: see hasFarTimes. */
  #admits(hash: Hash, time: number): boolean {
    if (time < SHIFT_MS) hash.earliest = Math.min(hash.earliest, time);
    else hash.hasFarTimes = true;
    return time < SHIFT_MS;
  }

  async #convertPage(node: NodeConnection, hash: Hash): Promise<void> {
    const restore = (stored: number) => {
      const time = unshifted(stored, true);
      return this.#admits(hash, time) ? time : stored;
    };
    const defer = (stored: number) => (stored < SHIFT_MS ? shifted(stored, true) : stored);
    const convert = this.isRestoring ? restore : defer;
    const next = await convertFieldTimes(node, hash.key, hash.cursor!, convert);
    hash.cursor = next === "0" ? undefined : next;
  }

  async #searchPage(node: NodeConnection, at: { database: number; cursor: string }): Promise<void> {
    const { database, cursor } = at;
    if (database === MAX_DATABASES || !(await node.trySelect(database))) {
      this.#search = undefined;
      return;
    }
    const page = await node.require("SCAN", cursor, "COUNT", SCAN_COUNT, "TYPE", "hash");
    const [next, found] = itemsOf(page);
    const examine = async (key: Uint8Array) => {
      if (this.#find(database, key) !== undefined) return;
      if (numberOf(await node.probe("HLEN", key)) <= FEW_FIELDS) return;
      if (!(await mayHaveExpiringFields(node, key))) return;
      this.#hashes.set(idOf(database, key), {
        database,
        key: Uint8Array.from(key),
        cursor: "0",
        earliest: Number.POSITIVE_INFINITY,
        hasFarTimes: false,
        recent: new Map(),
        doubted: new Set(),
      });
    };
    await Promise.all(itemsOf(found).map(bytesOf).map(examine));
    at.cursor = stringOf(next);
    if (at.cursor === "0") at.database++;
  }
}

/** A field that still exists after a change of its expiry cannot have expired before that change. */
async function doubtRecent(node: NodeConnection, { database, key, recent, doubted }: Hash) {
  const renewed: string[] = [];
  for (const [field, effect] of recent) {
    if (effect === "renews") renewed.push(field);
    else doubted.add(field);
  }
  await node.require("SELECT", database);
  while (renewed.length > 0) {
    const fields = renewed.splice(-PAGE_FIELDS);
    const times = await readFieldTimes(node, key, fields.map(fromLatin1));
    for (const [at, time] of times.entries()) if (time === GONE) doubted.add(fields[at]!);
  }
}
