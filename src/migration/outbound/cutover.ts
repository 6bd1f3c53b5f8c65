// The cut-over of an outbound migration. It compares all keys while clients write, and then pauses
// the source, copies the last changes, and compares those.

import { MigrationError, UnsafeCutover } from "../../backup/migration-errors.ts";
import type { Progress } from "../../backup/progress.ts";
import { type Words, words } from "../../native-snapshot/commands/command-words.ts";
import { nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { performance } from "../../runtime/node/real-time.ts";
import type { Depth } from "../replication/cutover/final-comparison.ts";
import { countedKeys } from "../replication/cutover/outcome.ts";
import { CutoverCheck, type OpenSides } from "../replication/cutover-check.ts";
import { FINAL_PAUSE_HOURS } from "../replication/source-pause.ts";
import type { TargetLease } from "../target-lease.ts";
import type { LargeCopy } from "./changed-keys.ts";
import { MembersPause } from "./members-pause.ts";
import type { RingletSource } from "./source.ts";

export interface CutoverParts {
  readonly source: RingletSource;
  readonly progress: Progress;
  readonly openSides: OpenSides;
  readonly depth: Depth;
  readonly lease: TargetLease;
  /** Copies all changed keys and the definitions. Resolves to false if that needs a long scan. */
  copyAll(): Promise<boolean>;
  /** Rejects if the target cannot be declared complete. */
  checkTarget(): Promise<void>;
}

/** The source is paused after a round of copying that took at most this long, so that the pause is short. */
const SHORT_ROUND_MS = 250;
/** It is also paused after this many rounds, because the writes may never be fewer. */
const MAX_ROUNDS = 5;
/** A longer reading of large keys in the pause is announced. */
const LONG_COPY_MS = 500;
const FORCE_ADVICE = "If you have stopped all writes yourself, add --force";

/** All methods reject with UnsafeCutover, Unavailable or MigrationError. */
export class Cutover {
  isPaused = false;
  readonly #parts: CutoverParts;
  readonly #check: CutoverCheck;
  #rounds = 0;

  private constructor(parts: CutoverParts) {
    this.#parts = parts;
    this.#check = new CutoverCheck(parts);
  }

  /** Starts the comparison, unless a member cannot be reached. */
  static async prepare(parts: CutoverParts): Promise<Cutover> {
    await parts.source.refresh();
    (await MembersPause.open(parts.source)).close();
    parts.progress.note("cut-over: comparing the target with the source");
    return new Cutover(parts);
  }

  get isComparing(): boolean {
    return !this.#check.isReady;
  }

  /** Notes a key that has been replaced, or else patched with `commands`. */
  noteKey(database: number, key: Uint8Array, commands?: readonly Words[]): void {
    if (commands === undefined) {
      this.#check.noteKey(database, key);
      return;
    }
    // A patch without commands must be verified too.
    for (const command of [["PERSIST", key], ...commands].map(words)) {
      this.#check.noteKey(database, key, nameOf(command), command);
    }
  }

  /** Called after each round of copying. Resolves to the summary if the cut-over is complete. */
  async advance(depth: Depth): Promise<string | undefined> {
    const { source } = this.#parts;
    if (this.isComparing) return undefined;
    if (this.#rounds < MAX_ROUNDS && !(await this.#catchUp())) return undefined;
    const copies = source.changed.flatMap(({ largeCopies }) => largeCopies);
    this.#check.requireShortPause(depth, costOf(copies));
    await source.refresh();
    const pause = await MembersPause.open(source);
    try {
      const summary = await this.#whilePaused(pause, depth);
      pause.close();
      return summary;
    } catch (error) {
      await pause.cancel();
      throw error;
    }
  }

  close(): void {
    this.#check.close();
  }

  /** Does the work of the pause ahead of it. Resolves to true if that was quick. */
  async #catchUp(): Promise<boolean> {
    const { source, progress, copyAll } = this.#parts;
    const startedAt = performance.now();
    await Promise.all(source.streams.map((stream) => stream.check()));
    if (!(await copyAll())) return false;
    if (performance.now() - startedAt <= SHORT_ROUND_MS) return true;
    if (++this.#rounds < MAX_ROUNDS) return false;
    const copies = source.changed.flatMap(({ largeCopies }) => largeCopies);
    if (costOf(copies) > LONG_COPY_MS) {
      progress.note(`cut-over: warning: ${describeCopies(copies)}`);
    }
    return false;
  }

  async #whilePaused(pause: MembersPause, depth: Depth): Promise<string> {
    const { source, progress, copyAll, checkTarget } = this.#parts;
    const startedAt = performance.now();
    this.isPaused = true;
    await this.#hold(pause);
    const writes = this.#countWrites();
    progress.note("cut-over: writes on the source are paused");
    if (!(await copyAll())) {
      throw new UnsafeCutover("a database of the source has to be copied again. Cut over again");
    }
    await this.#check.finish(depth, startedAt);
    await Promise.all([checkTarget(), source.refresh()]);
    // The change streams show whether the source has stayed paused in the meantime.
    await this.#hold(pause, FINAL_PAUSE_HOURS * 3_600_000);
    if (this.#countWrites() !== writes || !pause.covers(source.cluster)) {
      throw new UnsafeCutover(
        "the source has accepted a write, or has changed its members, during the pause. Cut over again",
      );
    }
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    const each = pause.size === 1 ? "" : " on every member";
    return `the cut-over is complete after ${seconds} s: the target has every write of ${source.route.endpoint.at}. ${this.#check.outcome}. Point your clients at the target, and stop the source. Writes on the source stay paused for ${FINAL_PAUSE_HOURS} hours, or until a restart or CLIENT UNPAUSE${each}`;
  }

  /** Pauses the source, and waits for the events of all its writes. */
  async #hold(pause: MembersPause, ms?: number): Promise<void> {
    await pause.hold(ms).catch((error: unknown) => {
      if (!(error instanceof MigrationError)) throw error;
      throw new UnsafeCutover(`${error.message}. ${FORCE_ADVICE}`);
    });
    if (await this.#parts.source.catchUp()) return;
    throw new UnsafeCutover("the source keeps changing, although it is paused. Cut over again");
  }

  #countWrites(): number {
    return this.#parts.source.changed.reduce((sum, { writes }) => sum + writes, 0);
  }
}

const costOf = (copies: readonly LargeCopy[]): number =>
  copies.reduce((sum, { costMs }) => sum + costMs, 0);

/** Returns a clause that names the large keys which a pause has to read. */
export function describeCopies(copies: readonly LargeCopy[]): string {
  const rest = `read whole in the pause, in about ${(costOf(copies) / 1000).toFixed(1)} s`;
  const slowestFirst = copies.toSorted((one, other) => other.costMs - one.costMs);
  return countedKeys(copies.length, slowestFirst, [`would be ${rest}`, `would be ${rest}`]);
}
