// Compares the open keys while the source is paused, and copies the few that differ again. No client
// can write meanwhile, so only expiry explains a difference.

import { UnsafeCutover } from "../../../backup/migration-errors.ts";
import type { Difference } from "../../../digest/verification.ts";
import { performance } from "../../../runtime/node/real-time.ts";
import type { Mismatch } from "../../compare/findings.ts";
import { mismatchOf, type Reading, verdictOf } from "../../compare/key-state.ts";
import { readBoth, type Sides } from "../../compare/read-both.ts";
import { CompareError } from "../../compare/server.ts";
import type { DeferredExpiry } from "../deferred-expiry.ts";
import { copyKey, type Defer } from "./copy-key.ts";
import { findLarge } from "./large-keys.ts";
import type { OpenReason } from "./open-keys.ts";
import { type CutoverOutcome, countedKeys, type NamedKey } from "./outcome.ts";

export interface FinalOptions {
  /** Treats large keys like all others. */
  readonly isFull: boolean;
  readonly shift: DeferredExpiry | undefined;
  /** True if eviction may explain a key that the target lacks. */
  readonly mayHaveEvicted: boolean;
  reasonOf(database: number, key: Uint8Array): OpenReason;
}

interface DifferingKey extends NamedKey {
  readonly how: Difference;
  /** True if it takes too long to copy the key. */
  readonly isTooLarge: boolean;
}

/** More differences than this are a fault of the copy, and cancel the cut-over. */
const MAX_REPAIRS = 100;
/** Streams that differ only in what a source does not replicate are copied for this long. */
const UNREPLICATED_MS = 500;

/** Rejects with CompareError. */
export async function selectBoth(sides: Sides, database: number): Promise<void> {
  const refusal = (await Promise.all(sides.map((side) => side.select(database)))).find(Boolean);
  if (refusal !== undefined) throw new CompareError(refusal);
}

/**
 * Resolves to true for a stream that differs only in idle consumers and delivery counts. Redis and
 * Valkey do not always replicate those.
 */
export async function isUnreplicated(sides: Sides, key: Uint8Array): Promise<boolean> {
  const [{ a, b }] = (await readBoth(sides, [key], { needsTypes: false, isOfReplica: true })) as [
    Reading,
  ];
  return mismatchOf(a, b, 0) === undefined;
}

/** All methods reject with CompareError or UnsafeCutover. */
export class FinalComparison {
  readonly #sides: Sides;
  readonly #outcome: CutoverOutcome;
  readonly #options: FinalOptions;
  readonly #damaged: DifferingKey[] = [];
  readonly #evicted: NamedKey[] = [];
  readonly #unreplicated: DifferingKey[] = [];

  constructor(sides: Sides, outcome: CutoverOutcome, options: FinalOptions) {
    this.#sides = sides;
    this.#outcome = outcome;
    this.#options = options;
  }

  /** True if the cut-over will be cancelled, so that further keys need not be compared. */
  get hasTooMany(): boolean {
    return this.#damaged.length + this.#evicted.length > MAX_REPAIRS;
  }

  /** Both sides must have selected the database. */
  async compare(database: number, keys: readonly Uint8Array[]): Promise<void> {
    const [inSource = [], inTarget = []] = this.#options.isFull
      ? []
      : await Promise.all(this.#sides.map((side) => findLarge(side, keys)));
    const small = keys.filter((_, at) => !inSource[at] && !inTarget[at]);
    for (const reading of await readBoth(this.#sides, small, { needsTypes: true })) {
      await this.#compareWhole(database, reading);
    }
    for (const [at, key] of keys.entries()) {
      if (inSource[at] || inTarget[at]) await this.#compareLarge(database, key, inSource[at]!);
    }
  }

  /** Copies the keys that differ again, and verifies them. */
  async repair(): Promise<void> {
    const damaged = this.#damaged;
    if (this.#evicted.length > 0) {
      const reason = "The target may have evicted keys, and a repair would evict others";
      throw refusal(this.#evicted, `${reason}. Give it a higher maxmemory`);
    }
    if (this.hasTooMany) {
      throw refusal(damaged, `A cut-over copies at most ${MAX_REPAIRS} keys again`, "at least ");
    }
    const tooLarge = damaged.filter(({ isTooLarge }) => isTooLarge);
    if (tooLarge.length > 0) {
      throw refusal(
        tooLarge,
        "Such large keys are copied again only with --full-check, which pauses the source for longer",
      );
    }
    for (const key of damaged) await this.#copyAgain(key);
    const end = performance.now() + UNREPLICATED_MS;
    for (const key of this.#unreplicated) {
      const hasTime = this.#options.isFull || performance.now() < end;
      if (!(hasTime && (await this.#tryToCopy(key)))) this.#outcome.add("unreplicated", key);
    }
  }

  /** Resolves to false if a stream cannot be copied, and its difference is still harmless. */
  async #tryToCopy(stream: DifferingKey): Promise<boolean> {
    try {
      await this.#copyAgain(stream);
      return true;
    } catch (error) {
      if (error instanceof UnsafeCutover && (await isUnreplicated(this.#sides, stream.key)))
        return false;
      throw error;
    }
  }

  async #compareWhole(database: number, reading: Reading): Promise<void> {
    const { key, a, b } = reading;
    const mismatch = mismatchOf(a, b, 0);
    if (!this.#isDamaged(database, reading, mismatch)) return;
    const mayBeUnreplicated = mismatch.kind === "value" && a.type === "stream" && !this.hasTooMany;
    const isHarmless = mayBeUnreplicated && (await isUnreplicated(this.#sides, key));
    const list = isHarmless ? this.#unreplicated : this.#damaged;
    list.push({ database, key, how: howOf(mismatch), isTooLarge: false });
  }

  async #compareLarge(database: number, key: Uint8Array, isTooLarge: boolean): Promise<void> {
    const isOfReplica = this.#options.shift !== undefined;
    const outline = { needsTypes: true, isOutline: true, isOfReplica };
    const [reading] = (await readBoth(this.#sides, [key], outline)) as [Reading];
    const reason = this.#options.reasonOf(database, key);
    let mismatch = mismatchOf(reading.a, reading.b, 0);
    if (mismatch?.kind === "value" && (await this.#mayLoseFields(database, reading)))
      mismatch = undefined;
    // The comparison before the pause has read the whole value, and no client has written it since.
    if (reason === "differs" && reading.a.type !== "none") mismatch ??= { kind: "value" };
    if (mismatch === undefined) {
      this.#outcome.add(reason === "unreplicated" ? reason : "large", { database, key });
    } else if (this.#isDamaged(database, reading, mismatch)) {
      this.#damaged.push({ database, key, how: howOf(mismatch), isTooLarge });
    }
  }

  /** Resolves to true for a hash whose fields expire on each side by that side's clock. */
  async #mayLoseFields(database: number, { key, a, clocks }: Reading): Promise<boolean> {
    const { shift } = this.#options;
    if (a.type !== "hash") return false;
    if (shift !== undefined) return shift.largeHashes.mayHaveLostFields(database, key, clocks.copy);
    const [state] = await this.#sides[0].read([key], { needsTypes: false });
    return Boolean(state!.fieldExpiry);
  }

  /** Returns true if a repair can help. Notes a key that is evicted or cannot be verified. */
  #isDamaged(database: number, reading: Reading, mismatch?: Mismatch): mismatch is Mismatch {
    if (mismatch === undefined) return false;
    const verdict = verdictOf(reading, mismatch, "none", this.#options.mayHaveEvicted);
    const named = { database, key: reading.key };
    if (verdict === "damaged") return true;
    if (verdict === "evicted") this.#evicted.push({ ...named, how: "missing" });
    else if (verdict === "unreadable") this.#outcome.obstacle ??= mismatch.reason;
    else if (verdict !== "expired")
      this.#outcome.add(verdict === "clock" ? verdict : "undecided", named);
    return false;
  }

  async #copyAgain(differing: DifferingKey): Promise<void> {
    const { database, key } = differing;
    await selectBoth(this.#sides, database);
    const defer: Defer = (name, one) => this.#options.shift?.defer(name, one, database) ?? one;
    await copyKey(this.#sides, key, defer).catch((error: unknown) => {
      if (!(error instanceof CompareError)) throw error;
      throw refusal([differing], `It could not be copied again: ${error.message}`);
    });
    const [reading] = (await readBoth(this.#sides, [key], { needsTypes: true })) as [Reading];
    const mismatch = mismatchOf(reading.a, reading.b, 0);
    if (mismatch !== undefined && verdictOf(reading, mismatch, "none") !== "expired") {
      throw refusal([differing], "It still differs after it was copied again");
    }
    this.#outcome.add("repaired", differing);
  }
}

const howOf = ({ kind }: Mismatch): Difference =>
  kind === "missingInB" ? "missing" : kind === "missingInA" ? "extra" : "different";

const refusal = (keys: readonly NamedKey[], reason: string, bound = ""): UnsafeCutover =>
  new UnsafeCutover(
    `the target does not equal the source: ${bound}${countedKeys(keys.length, keys, ["differs", "differ"])}. ${reason}. The source has all its data. To copy everything again, restart the migration with --replace. To accept the difference, stop all writes yourself and add --force`,
  );
