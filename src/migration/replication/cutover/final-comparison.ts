// Compares the open keys while the source is paused, and copies the few that differ again. No client
// can write meanwhile, so only expiry explains a difference.

import { UnsafeCutover } from "../../../backup/migration-errors.ts";
import type { Difference } from "../../../digest/verification.ts";
import {
  clearTimeout,
  performance,
  type RealTimer,
  setTimeout,
} from "../../../runtime/node/real-time.ts";
import type { Mismatch } from "../../compare/findings.ts";
import { mismatchOf, type Reading, verdictOf } from "../../compare/key-state.ts";
import { readBoth, type Sides } from "../../compare/read-both.ts";
import { CompareError } from "../../compare/server.ts";
import type { DeferredExpiry } from "../deferred-expiry.ts";
import { copyKey, type Defer } from "./copy-key.ts";
import type { LargeKeyChecks } from "./large-key-checks.ts";
import { findLarge } from "./large-keys.ts";
import type { OpenReason } from "./open-keys.ts";
import { type CutoverOutcome, countedKeys, type NamedKey } from "./outcome.ts";

/**
 * How large busy keys are verified: "short" by their outline, "complete" within MAX_PAUSE_MS, and
 * "full" however long it takes. Only "full" copies large keys again.
 */
export type Depth = "short" | "complete" | "full";

export interface FinalOptions {
  readonly depth: Depth;
  readonly large: LargeKeyChecks;
  /** The time of performance.now() at which the source was paused. */
  readonly pausedAt: number;
  /** True if the target has refused the writes of other clients throughout the migration. */
  readonly isExclusive: boolean;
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

/** The longest pause that large keys may cause, unless the user has chosen --full-check. */
export const MAX_PAUSE_MS = 5000;
/** More differences than this are a fault of the copy, and cancel the cut-over. */
const MAX_REPAIRS = 100;
/** Streams that differ only in what a source does not replicate are copied for this long. */
const UNREPLICATED_MS = 500;
/** A large key gets at least this long, because other work may have taken up the pause. */
const MIN_KEY_MS = 500;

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
  /** The keys whose repair could destroy a write that the target has acknowledged. */
  readonly #foreign: NamedKey[] = [];
  readonly #unreplicated: DifferingKey[] = [];

  constructor(sides: Sides, outcome: CutoverOutcome, options: FinalOptions) {
    this.#sides = sides;
    this.#outcome = outcome;
    this.#options = options;
  }

  /** True if the cut-over will be cancelled, so that further keys need not be compared. */
  get hasTooMany(): boolean {
    return this.#damaged.length + this.#evicted.length + this.#foreign.length > MAX_REPAIRS;
  }

  /** Both sides must have selected the database. */
  async compare(database: number, keys: readonly Uint8Array[]): Promise<void> {
    const { depth, reasonOf } = this.#options;
    const [inSource = [], inTarget = []] = await Promise.all(
      this.#sides.map((side) => findLarge(side, keys)),
    );
    const small = keys.filter((_, at) => !inSource[at] && !inTarget[at]);
    for (const reading of await readBoth(this.#sides, small, { needsTypes: true })) {
      await this.#compareWhole(database, reading);
    }
    for (const [at, key] of keys.entries()) {
      if (!inSource[at] && !inTarget[at]) continue;
      if (depth === "full") await this.#compareBusy(database, key, false);
      else if (depth === "complete" && reasonOf(database, key) === "busy") {
        await this.#inTime({ database, key }, this.#compareBusy(database, key, inSource[at]!));
      } else await this.#compareOutline(database, key, inSource[at]!);
    }
  }

  /** Copies the keys that differ again, and verifies them. */
  async repair(): Promise<void> {
    const damaged = this.#damaged;
    if (this.#foreign.length > 0) throw foreignWrites(this.#foreign, this.hasTooMany);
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
      const hasTime = this.#options.depth === "full" || performance.now() < end;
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

  /** Rejects if a key takes longer than its trial run has shown, or has only just become busy. */
  async #inTime(key: NamedKey, comparing: Promise<void>): Promise<void> {
    const leftMs = this.#options.pausedAt + MAX_PAUSE_MS - performance.now();
    let timer!: RealTimer;
    const late = new Promise<never>((_, reject) => {
      const finding = `the pause has exceeded ${MAX_PAUSE_MS / 1000} s`;
      timer = setTimeout(() => reject(pauseTooLong(finding, [key])), Math.max(leftMs, MIN_KEY_MS));
    });
    await Promise.race([comparing, late]).finally(() => clearTimeout(timer));
  }

  async #compareBusy(database: number, key: Uint8Array, isTooLarge: boolean): Promise<void> {
    const { large, depth } = this.#options;
    const verdict = await large.finish(this.#sides, database, key);
    if (verdict === "equal") return;
    if (verdict === "unreplicated" && depth !== "full") {
      return this.#outcome.add(verdict, { database, key });
    }
    const [reading] = await readBoth(this.#sides, [key], { needsTypes: true });
    await this.#compareWhole(database, reading!, isTooLarge);
  }

  async #compareWhole(database: number, reading: Reading, isTooLarge = false): Promise<void> {
    const { key, a, b } = reading;
    const mismatch = mismatchOf(a, b, 0);
    if (!this.#isDamaged(database, reading, mismatch)) return;
    const mayBeUnreplicated = mismatch.kind === "value" && a.type === "stream" && !this.hasTooMany;
    const isHarmless = mayBeUnreplicated && (await isUnreplicated(this.#sides, key));
    const differing = { database, key, how: howOf(mismatch), isTooLarge };
    if (!isHarmless) this.#noteDifference(differing);
    else if (isTooLarge) this.#outcome.add("unreplicated", { database, key });
    else this.#unreplicated.push(differing);
  }

  #noteDifference(key: DifferingKey): void {
    const isForeign = key.how === "extra" || (key.how !== "missing" && !this.#options.isExclusive);
    (isForeign ? this.#foreign : this.#damaged).push(key);
  }

  async #compareOutline(database: number, key: Uint8Array, isTooLarge: boolean): Promise<void> {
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
      this.#noteDifference({ database, key, how: howOf(mismatch), isTooLarge });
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

export const pauseTooLong = (finding: string, keys: readonly NamedKey[]): UnsafeCutover =>
  new UnsafeCutover(
    `${finding}, because ${countedKeys(keys.length, keys, ["is large and busy", "are large and busy"])}. Stop the writes to such keys, and cut over again. Or add --full-check to accept the long pause, or --short-check to compare them only by length, last ID and expiry`,
  );

const foreignWrites = (keys: readonly NamedKey[], hasMore: boolean): UnsafeCutover =>
  new UnsafeCutover(
    `a client may have written to the target: ${hasMore ? "at least " : ""}${countedKeys(keys.length, keys, ["differs", "differ"])}. The cut-over has changed none of them. Stop that client, and write what you need of these keys to the source. Then delete them on the target (a Ringlet target allows that after RINGLET MIGRATION JOIN), and cut over again. To discard all such writes, restart the migration with --replace`,
  );

const refusal = (keys: readonly NamedKey[], reason: string, bound = ""): UnsafeCutover =>
  new UnsafeCutover(
    `the target does not equal the source: ${bound}${countedKeys(keys.length, keys, ["differs", "differ"])}. ${reason}. The source has all its data. To copy everything again, restart the migration with --replace. To accept the difference, stop all writes yourself and add --force`,
  );
