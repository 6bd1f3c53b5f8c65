// Runs DUMPPART, whose reply is described in commands/generic/dumppart.ts. A value stays frozen until
// its last part has been read, or its reader has been silent for a while.

import type { Runtime, Timer } from "../base/runtime.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { concat } from "../codec/concat.ts";
import { readInteger } from "../commands/parse.ts";
import { type Call, CommandError, syntaxError } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import { expiryTime } from "../store/far-expiry.ts";
import { LostValue } from "./frozen-elements.ts";
import { type FreezeOptions, FrozenValue } from "./frozen-value.ts";
import { positionOfValue } from "./value-position.ts";

/** A part fits into the smallest frame between members. */
const PART_BYTES = 256 * 1024;
/** A part ends after this time, however short it is. */
const PART_MS = 5;
export const IDLE_READER_MS = 30_000;
/** Beyond this number of values, the one whose reader has been silent for longest is released. */
export const MAX_FROZEN_VALUES = 16;

/** After an error with this code, the export of any release can read the key with DUMP instead. */
const NO_BUDGET =
  "ERR the cursors and other state of all clients fill their budget (in-flight-budget); nothing was read. Read open cursors to the end, or use DUMP";

export type PartsRuntime = Pick<Runtime, "after" | "monotonic" | "randomBytes">;

export class ValueParts {
  readonly #runtime: PartsRuntime;
  readonly #admits: (bytes: number) => boolean;
  /** By the position in their cursors, the least recently read first. */
  readonly #readings = new Map<number, { readonly reading: Reading; readonly timer: Timer }>();
  #lastPlace: number;

  /** `admits` returns true if the budget of the clients has space for a copy of that size. */
  constructor(runtime: PartsRuntime, admits: (bytes: number) => boolean) {
    this.#admits = admits;
    this.#runtime = runtime;
    // A cursor of another member, or of an earlier run, must not name a value here.
    this.#lastPlace = new DataView(runtime.randomBytes(4).slice().buffer).getUint32(0);
  }

  /** The memory that the values hold outside the kernel. */
  get bytes(): number {
    let bytes = 0;
    for (const { reading } of this.#readings.values()) bytes += reading.heldBytes;
    return bytes;
  }

  get #holdsLargeCopy(): boolean {
    return [...this.#readings.values()].some(({ reading }) => reading.copyBytes > PART_BYTES);
  }

  run(call: Call, batch: FreezeOptions["batch"]): void {
    const { args, database, reply, store } = call;
    const isForRedis = args.length > 4 && args.word(4) === "redis";
    const hasPosition = args.length > 4 && args.word(args.length - 1) === "position";
    if (args.length !== 4 + Number(isForRedis) + Number(hasPosition)) throw syntaxError();
    const cursor = BigInt(readInteger(args, 2));
    const index = Number(readInteger(args, 3));
    const key = args.bytes(1);
    let place = store.walker.placeOf(cursor);
    let reading = this.#readings.get(place)?.reading;
    if (cursor === 0n) {
      if (index !== 0) throw wrongIndex(0);
      const options = {
        batch,
        hasDigest: true,
        isForRedis,
        isAtOnce: this.#wasLost(database, key),
        beforeCopy: (bytes: number) => {
          // One copy may exceed the budget, so that an export works whatever other clients hold.
          if (bytes > PART_BYTES && this.#holdsLargeCopy && !this.#admits(bytes))
            throw new CommandError(NO_BUDGET);
        },
      };
      const value = FrozenValue.of(store, database, key, options);
      if (value === undefined) {
        reply.null();
        return;
      }
      reading = new Reading(database, key, value);
      if (hasPosition) reading.position = positionOfValue(store, database, key);
      this.#lastPlace = (this.#lastPlace % (2 ** 32 - 1)) + 1;
      place = this.#lastPlace;
    } else if (reading?.isOf(database, key) !== true) {
      throw new CommandError("LOST this node holds no value for the cursor. Read the value again");
    }
    this.#keep(place, reading);
    const part = reading.partAt(index, this.#runtime);
    if (part.isLast && index === 0) this.#drop(place);
    reply.array(5);
    reply.latin1(part.isLast ? "0" : String(store.walker.cursor(place)));
    reply.integer(index);
    reply.bulk(part.bytes);
    reading.writeMarks(reply, index === 0, part.isLast);
  }

  /** Returns true if writes have needed the memory of this key, which would then happen again. */
  #wasLost(database: Database, key: Uint8Array): boolean {
    for (const [place, { reading }] of this.#readings) {
      if (!reading.isLost || !reading.isOf(database, key)) continue;
      this.#drop(place);
      return true;
    }
    return false;
  }

  #keep(place: number, reading: Reading): void {
    this.#readings.get(place)?.timer.cancel();
    this.#readings.delete(place);
    if (this.#readings.size >= MAX_FROZEN_VALUES) {
      const all = [...this.#readings];
      this.#drop((all.find(([, other]) => other.reading.isComplete) ?? all[0]!)[0]);
    }
    const timer = this.#runtime.after(IDLE_READER_MS, () => this.#drop(place));
    this.#readings.set(place, { reading, timer });
  }

  #drop(place: number): void {
    const { reading, timer } = this.#readings.get(place)!;
    this.#readings.delete(place);
    timer.cancel();
    reading.release();
  }
}

interface Part {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

class Reading {
  isLost = false;
  /** The further items of the first mark. */
  position: readonly string[] = [];
  readonly #database: Database;
  readonly #key: Uint8Array;
  readonly #value: FrozenValue;
  /** The latest part. A ring may run a read twice, and a client repeats it after a timeout. */
  #part: Part | undefined;
  #parts = 0;
  #bytes = 0;
  /** The serialized bytes that did not fit into the latest part. */
  #rest: Uint8Array | undefined;

  constructor(database: Database, key: Uint8Array, value: FrozenValue) {
    this.#database = database;
    this.#key = key;
    this.#value = value;
  }

  get isComplete(): boolean {
    return this.#part?.isLast === true;
  }

  get copyBytes(): number {
    return this.isComplete || this.isLost ? 0 : this.#value.heldBytes;
  }

  get heldBytes(): number {
    return this.copyBytes + this.#key.length + (this.#part?.bytes.length ?? 0);
  }

  isOf(database: Database, key: Uint8Array): boolean {
    return database === this.#database && sameBytes(key, this.#key);
  }

  /** Throws CommandError. */
  partAt(index: number, runtime: PartsRuntime): Part {
    if (this.isLost) throw new LostValue();
    if (this.#part !== undefined && index === this.#parts - 1) return this.#part;
    if (index !== this.#parts || this.isComplete) throw wrongIndex(this.#parts);
    try {
      this.#part = this.#nextPart(runtime);
    } catch (error) {
      // The steps cannot continue after any error.
      this.isLost = true;
      this.release();
      throw error;
    }
    this.#parts++;
    this.#bytes += this.#part.bytes.length;
    return this.#part;
  }

  writeMarks(reply: Call["reply"], isFirst: boolean, isLast: boolean): void {
    const value = this.#value;
    if (isFirst) {
      reply.array(2 + this.position.length);
      reply.latin1(String(expiryTime(value.expiry)));
      reply.integer(value.version);
      for (const item of this.position) reply.latin1(item);
    } else reply.null();
    if (isLast) {
      reply.array(4);
      reply.integer(this.#parts);
      reply.integer(this.#bytes);
      reply.latin1(String(value.digest));
      reply.integer(Number(value.isMisread));
    } else reply.null();
  }

  release(): void {
    this.#value.release();
  }

  #nextPart(runtime: PartsRuntime): Part {
    const endAt = runtime.monotonic() + PART_MS;
    const pieces: Uint8Array[] = [];
    let free = PART_BYTES;
    do {
      const bytes = this.#rest ?? this.#value.next();
      if (bytes === undefined) return { bytes: concat(pieces), isLast: true };
      pieces.push(bytes.subarray(0, free));
      this.#rest = bytes.length > free ? bytes.subarray(free) : undefined;
      free -= pieces.at(-1)!.length;
    } while (free > 0 && runtime.monotonic() < endAt);
    return { bytes: concat(pieces), isLast: false };
  }
}

const wrongIndex = (next: number) =>
  new CommandError(`ERR the parts must be read in order, and ${next} have been read`);
