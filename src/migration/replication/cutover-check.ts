// Compares the target of a migration with its source, while pausing the source only briefly.
//
// All keys are compared while the source still takes writes. The keys that did not match, and those
// that have been written since the comparison began, are *open*. They are compared again, in the end
// with a paused source, where every difference is real.

import type { HostPort } from "../../base/host-port.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { decodeDigest } from "../../digest/key-digest.ts";
import { Verification } from "../../digest/verification.ts";
import { nodeCommands } from "../../runtime/node/all-commands.ts";
import type { Command } from "../../snapshot/commands/read-commands.ts";
import { itemsOf } from "../../snapshot/commands/reply-values.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import { compareSides } from "../compare/comparison.ts";
import { Findings, type Mismatch } from "../compare/findings.ts";
import { type KeyState, mismatchOf } from "../compare/key-state.ts";
import { isMarker, readUnshifted } from "../compare/running-migration.ts";
import { CompareError, type Server } from "../compare/server.ts";
import type { Side } from "../compare/side.ts";
import type { Progress } from "../progress.ts";
import { unshifted } from "./deferred-expiry.ts";
import { UnsafeCutover } from "./errors.ts";

/**
 * Connects to the source and the target, and adds the connections to `opened`. For a Redis Cluster,
 * `primary` has the addresses of a running primary, because the node given with --from may have
 * failed. Rejects with CompareError.
 */
export type OpenSides = (
  opened: Server[],
  primary?: readonly HostPort[],
) => Promise<readonly [source: Side, target: Side]>;

/** If the open keys take more memory than this, all keys are compared again instead. */
const MAX_OPEN_BYTES = 128 * 1024 * 1024;
/** The approximate memory of an open key, without its name. */
const KEY_BYTES = 80;
/** More open keys than this are compared again before the pause, as long as their number falls. */
const FEW_KEYS = 2000;
const BATCH_KEYS = 1000;
/** A key that expires within this time is no failure, because the two sides are read in turn. */
const EXPIRY_SLACK_MS = 2000;
/** The errors of a server on which the migration's user cannot read keys. */
const FORBIDDEN = /: (NOPERM|ERR unknown command)/;
const CHANGES_DATABASES = /^(flushall|flushdb|swapdb)$/;
const WRITES_OTHER_DATABASE = /^(move|copy)$/;
const ALL_DATABASES = Array.from({ length: DATABASES }, (_, database) => database);

/** Collects the keys that a comparison has not found equal. */
class OpenKeys extends Findings {
  readonly byDatabase = ALL_DATABASES.map(() => new Set<string>());
  size = 0;
  /** False if keys are missing from the sets. */
  isWhole = true;
  #bytes = 0;

  constructor() {
    super(0);
  }

  override add(_subject: string, database: number | undefined, key: Uint8Array): void {
    const keys = this.byDatabase[database!];
    if (keys === undefined || this.#bytes > MAX_OPEN_BYTES) this.isWhole = false;
    else if (!isMarker(database!, key) && keys.size < keys.add(latin1(key)).size) {
      this.size++;
      this.#bytes += KEY_BYTES + key.length;
    }
  }

  *batches(): Generator<readonly [database: number, keys: Uint8Array[]]> {
    for (const [database, names] of this.byDatabase.entries()) {
      for (const left = [...names]; left.length > 0; ) {
        yield [database, left.splice(-BATCH_KEYS).map(fromLatin1)];
      }
    }
  }
}

export class CutoverCheck {
  /** True when finish() may be called. */
  isReady = false;
  readonly #progress: Progress;
  readonly #rows = new Map(nodeCommands.keyspace.map((row) => [row.name, row]));
  readonly #opened: Server[] = [];
  readonly #preparing: Promise<void>;
  #sides!: Awaited<ReturnType<OpenSides>>;
  #open = new OpenKeys();
  /** The reason why some keys cannot be compared. */
  #obstacle: string | undefined;
  #isClosed = false;

  /** Starts to compare. No command may be in flight to the target. */
  constructor(openSides: OpenSides, progress: Progress) {
    this.#progress = progress;
    this.#preparing = this.#reading(() => this.#prepare(openSides));
    void this.#preparing
      .catch(() => {})
      .then(() => {
        this.isReady = true;
        if (this.#isClosed) this.close();
      });
  }

  /** A sentence for the summary of the cut-over. */
  get outcome(): string {
    return this.#obstacle === undefined
      ? "The keys were verified against the source"
      : `Not all keys were verified (${this.#obstacle}): check the copy with ringlet compare`;
  }

  /** Notes a command of the source before it is applied. `name` is in lower case. */
  noteWrite(database: number, name: string, command: Command): void {
    const open = this.#open;
    if (CHANGES_DATABASES.test(name)) open.isWhole = false;
    const row = this.#rows.get(name);
    // A command that only the source has is translated into commands on its first argument.
    const positions =
      row === undefined
        ? [1]
        : (row.subcommands ?? [row]).flatMap((one) => keyIndexes(one, command));
    for (const key of positions.flatMap((at) => command[at] ?? [])) {
      for (const each of WRITES_OTHER_DATABASE.test(name) ? ALL_DATABASES : [database]) {
        open.add("key", each, key);
      }
    }
  }

  /** The target must have all writes of the paused source. Rejects with UnsafeCutover. */
  async finish(): Promise<void> {
    await this.#preparing;
    const verification = new Verification();
    await this.#reading(async () => {
      if (!this.#open.isWhole) await this.#compareAll();
      if (!this.#open.isWhole) verification.differs(0, undefined, "different");
      for (const [database, keys] of this.#open.batches()) {
        const [ofSource, ofTarget] = await this.#read(database, keys);
        for (const [at, key] of keys.entries()) {
          const mismatch = await this.#lastingMismatch(key, ofSource[at]!, ofTarget[at]!);
          if (mismatch?.kind === "unreadable") this.#obstacle ??= mismatch.reason;
          else if (mismatch !== undefined) verification.differs(database, key, howOf(mismatch));
        }
      }
    });
    if (!verification.hasFailed) return;
    throw new UnsafeCutover(
      `the target does not equal the source: ${verification.differences}. The source has all its data. To copy it again, restart the migration with --replace. To accept the difference, stop all writes yourself and add --force`,
    );
  }

  /** Compares the expiry of a sample of keys, after the cut-over has restored it. */
  async checkRestoredExpiry(): Promise<void> {
    if (this.#obstacle !== undefined) return;
    const verification = new Verification();
    await this.#reading(async () => {
      const sides = this.#sides;
      for (const database of ALL_DATABASES) {
        await this.#select(database);
        const { value: keys = [] } = await sides[0].scan().next();
        const [a, b] = await Promise.all(sides.map((side) => side.readExpiries(keys)));
        for (const [at, expiry] of a!.entries()) {
          const mismatch = expiry && b![at] && mismatchOf(expiry, b![at], 0);
          if (mismatch) verification.differs(database, keys[at], "different");
        }
      }
    });
    if (!verification.hasFailed) return;
    throw new UnsafeCutover(
      `the restored expiry times do not equal those of the source: ${verification.differences}`,
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const server of this.#opened) server.close("the cut-over has ended");
  }

  /** Runs `work`. A missing permission leaves keys unverified, and other errors are failures. */
  async #reading(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof CompareError)) throw error;
      this.#noteProblem(error.message);
    }
  }

  #noteProblem(problem: string): void {
    if (!FORBIDDEN.test(problem)) throw new UnsafeCutover(`the keys were not compared: ${problem}`);
    this.#obstacle ??= problem;
  }

  async #prepare(openSides: OpenSides): Promise<void> {
    this.#sides = await openSides(this.#opened);
    if (this.#isClosed) return;
    await this.#compareAll();
    let before = Number.POSITIVE_INFINITY;
    while (this.#open.isWhole && this.#open.size > FEW_KEYS && this.#open.size < 0.9 * before) {
      const open = this.#open;
      before = open.size;
      // A write that is in flight now is applied before the keys are read, or causes a mismatch.
      this.#open = new OpenKeys();
      for (const [database, keys] of open.batches()) {
        const [a, b] = await this.#read(database, keys);
        for (const [at, key] of keys.entries()) {
          if (mismatchOf(a[at]!, b[at]!, 0)) this.#open.add("key", database, key);
        }
      }
    }
  }

  async #compareAll(): Promise<void> {
    const [source, target] = this.#sides;
    const open = new OpenKeys();
    this.#open = open;
    const options = { toleranceMs: 0, isKeysOnly: true, progress: this.#progress, looks: 1 };
    await compareSides(source, target, open, { ...options, migrationTarget: target });
    for (const problem of open.problems) this.#noteProblem(problem);
  }

  async #select(database: number): Promise<void> {
    const refusals = await Promise.all(this.#sides.map((side) => side.select(database)));
    const refusal = refusals.find(Boolean);
    if (refusal !== undefined) throw new CompareError(refusal);
  }

  async #read(database: number, keys: readonly Uint8Array[]) {
    const [source, target] = this.#sides;
    await this.#select(database);
    return Promise.all([
      source.read(keys, { needsTypes: true }),
      readUnshifted(target, keys, true),
    ]);
  }

  /** Returns the mismatch of a key, unless the source has a reason not to replicate it. */
  async #lastingMismatch(key: Uint8Array, a: KeyState, b: KeyState) {
    const [source, target] = this.#sides;
    const mismatch = mismatchOf(a, b, 0);
    if (mismatch === undefined || mismatch.kind === "expiry") return mismatch;
    // A paused source hides what has expired, and sends no deletion.
    const times = [a.expiry, b.expiry, b.type === "hash" ? await this.#fieldExpiry(key) : 0];
    const soon = source.servers[0]!.now + EXPIRY_SLACK_MS;
    if (times.some((time) => time !== 0 && time <= soon)) return undefined;
    if (mismatch.kind !== "value" || b.type !== "stream") return mismatch;
    const [one, other] = await Promise.all(
      [source, target].map((side) => side.read([key], { needsTypes: false, isOfReplica: true })),
    );
    return mismatchOf(one![0]!, { ...other![0]!, expiry: b.expiry }, 0);
  }

  /** Resolves to the earliest expiry of a field of the target's hash, or to 0. */
  async #fieldExpiry(key: Uint8Array): Promise<number> {
    const [item] = itemsOf(await this.#sides[1].servers[0]!.ask("MDIGEST", key));
    return item?.type === "bulk" ? unshifted(decodeDigest(item.bytes).fieldExpiry, true) : 0;
  }
}

const howOf = ({ kind }: Mismatch) =>
  kind === "missingInB" ? "missing" : kind === "missingInA" ? "extra" : "different";
