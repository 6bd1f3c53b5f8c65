// Counts the keys that an export puts into its file, and notes the expiry of some of them.

import type { Census } from "./census.ts";

export interface FileCounts {
  keys: number;
  expires: number;
  /** The total length of the names. */
  nameBytes: number;
  readonly samples: { readonly key: Uint8Array; readonly expiry: bigint }[];
}

/** The approximate maximum number of samples. */
const MAX_SAMPLES = 2000;

export class KeyTally {
  readonly databases = new Map<number, FileCounts>();
  /** True if keys without an expiry are sampled too, because no count shows a lost expiry. */
  readonly #samplesAll: boolean;
  /** One of this many candidates is a sample. */
  readonly #stride: number;
  #untilSample: number;
  #database = -1;
  #counts!: FileCounts;

  /** Takes no samples without a census. */
  constructor(census?: Census) {
    const all = [...(census?.databases.values() ?? [])];
    this.#samplesAll = all.some(({ size, stored }) => stored?.keys !== size);
    const candidates = all.reduce(
      (sum, { size, stored }) => sum + (this.#samplesAll ? size : stored!.expires),
      0,
    );
    this.#stride =
      candidates === 0 ? Number.POSITIVE_INFINITY : Math.ceil(candidates / MAX_SAMPLES);
    this.#untilSample = candidates === 0 ? this.#stride : Math.floor(Math.random() * this.#stride);
  }

  /** Counts a key. Returns true if the caller must pass it to sample(). */
  add(database: number, nameBytes: number, hasExpiry: boolean): boolean {
    if (database !== this.#database) this.#select(database);
    const counts = this.#counts;
    counts.keys++;
    counts.nameBytes += nameBytes;
    if (hasExpiry) counts.expires++;
    if (!(hasExpiry || this.#samplesAll) || this.#untilSample-- > 0) return false;
    this.#untilSample = this.#stride - 1;
    return counts.samples.length < 2 * MAX_SAMPLES;
  }

  /** Notes the last key. `expiry` is in ms since the epoch, or 0 for none. */
  sample(key: Uint8Array, expiry: bigint): void {
    this.#counts.samples.push({ key: new Uint8Array(key), expiry });
  }

  /** Combines add() and sample(). */
  addKey(database: number, key: Uint8Array, expiry: bigint): void {
    if (this.add(database, key.length, expiry !== 0n)) this.sample(key, expiry);
  }

  #select(database: number): void {
    this.#database = database;
    this.#counts = this.databases.get(database) ?? {
      keys: 0,
      expires: 0,
      nameBytes: 0,
      samples: [],
    };
    this.databases.set(database, this.#counts);
  }
}
