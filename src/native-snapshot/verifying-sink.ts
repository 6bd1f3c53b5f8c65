/**
 * Reads the keys of a stream back after it has been stored, and compares them with its digests.
 *
 * The rules of difference-rules.ts judge a key that differs. The evidence about writes comes from stamps
 * (record-evidence.ts). Commands have no stamps, so their keys are also read as they are written
 * (commands/checked-writes.ts). An excused key must at least be intact in the stream.
 */

import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RespRequestFace } from "../codec/resp-request.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { isDamage, judge, type Writes } from "../digest/difference-rules.ts";
import { decodeDigest, isSameKey } from "../digest/key-digest.ts";
import { Verification } from "../digest/verification.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { kindOf } from "./any-snapshot.ts";
import { checkDigests } from "./check/check-digests.ts";
import type { CheckedStream } from "./commands/checked-writes.ts";
import { CommandRunner } from "./commands/command-runner.ts";
import type { CommandConnection } from "./commands/pipeline.ts";
import { errorOf, itemsOf } from "./commands/reply-values.ts";
import { EntropyError } from "./entropy-error.ts";
import { type DigestsMark, digestsIn } from "./marks.ts";
import { readMarks } from "./read-marks.ts";
import {
  type Cause,
  type EvidenceParts,
  type Mismatch,
  RecordEvidence,
} from "./record-evidence.ts";
import type { RemovalWatch, RemovalWatches } from "./removal-watches.ts";
import {
  addTaken,
  beginningOf,
  type ImportCounts,
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSink,
  someCounts,
} from "./snapshot.ts";
import { hasMarks } from "./snapshot-body.ts";
import { nextTurn } from "./turns.ts";

export interface VerifyingParts {
  readonly runtime: Runtime;
  readonly codec: Pick<RespRequestFace, "parseRequests">;
  /** Opens a client connection to the node. Undefined if the keys are in a backend. */
  readonly connect: (() => CommandConnection) | undefined;
  /** Returns the level at which keys are read back. */
  readLevel(): string;
  storeOf(database: number): EmbeddedStore | undefined;
  /** Returns true if this member applies the records of a key. */
  holds(key: Uint8Array, database: number): boolean;
  readonly refresh: EvidenceParts["refresh"];
  readonly removals: RemovalWatches;
  /** Resolves to a function that says whether a client of any member has been active since. */
  watchClients(): Promise<() => Promise<boolean>>;
}

/** The keys in one MDIGEST. */
const BATCH_KEYS = 2000;
/** The cluster has not switched to the format that has MDIGEST. */
const UNSUPPORTED = /^ERR .*(needs log version|until it has switched to ring format)/;

const WRITES: Readonly<Record<Cause, Writes>> = {
  superseded: "newer",
  belowFloor: "newer",
  merged: "merged",
  changed: "possible",
  lost: "none",
};

/** Rejects with RingletError VERIFICATION_FAILED, or with EntropyError if keys cannot be read. */
export const verifyingSink = (sink: StreamSink, parts: VerifyingParts): StreamSink => ({
  async take(stream, from) {
    const head = await beginningOf(stream);
    const isCommands = stream.size > 0 && kindOf(head) === "commands";
    if (!isCommands && !hasMarks(head)) return sink.take(stream, from);
    const evictions = evictionsOf(parts);
    const wereActive = await parts.watchClients();
    const watches: RemovalWatch[] = [];
    try {
      for (const store of isCommands ? [] : storesOf(parts))
        watches.push(await parts.removals.open(store));
      const { wasMiswritten, ...taken }: CheckedStream = await sink.take(stream, from);
      // The sender reports refused records as a failure of their own.
      if (taken.refused > 0) return taken;
      const hasEvicted = () => evictionsOf(parts) !== evictions;
      const evidence = { watches, wasMiswritten, wereActive, hasEvicted };
      const counts = await new ReadBack(stream, isCommands, { ...parts, ...evidence }).run();
      return addTaken(taken, { ...NOTHING_TAKEN, ...someCounts(counts) });
    } finally {
      for (const watch of watches) parts.removals.close(watch);
    }
  },
});

function storesOf({ storeOf }: VerifyingParts): EmbeddedStore[] {
  const stores = new Set(Array.from({ length: DATABASES }, (_, database) => storeOf(database)));
  return [...stores].filter((store) => store !== undefined);
}

const evictionsOf = (parts: VerifyingParts): number =>
  storesOf(parts).reduce((sum, store) => sum + store.counter("evicted"), 0);

interface ReadBackParts extends VerifyingParts, Pick<CheckedStream, "wasMiswritten"> {
  readonly watches: EvidenceParts["watches"];
  wereActive(): Promise<boolean>;
  hasEvicted(): boolean;
}

class ReadBack {
  readonly #stream: StreamBytes;
  readonly #parts: ReadBackParts;
  /** Undefined for commands, which have no stamps, and reach the keys of all members. */
  readonly #evidence: RecordEvidence | undefined;
  readonly #counts: { -readonly [name in keyof ImportCounts]: number } = {};
  readonly #failures = new Verification();
  #runner: CommandRunner | undefined;
  #wereActive = false;

  constructor(stream: StreamBytes, isCommands: boolean, parts: ReadBackParts) {
    this.#stream = stream;
    this.#parts = parts;
    this.#evidence = isCommands ? undefined : new RecordEvidence(stream, parts);
  }

  async run(): Promise<ImportCounts> {
    const { codec, runtime } = this.#parts;
    try {
      let index = 0;
      for await (const mark of readMarks(codec, this.#stream)) {
        if (mark.type !== "digests") continue;
        await this.#judge(index++, mark.database, await this.#mismatchesIn(mark));
        await nextTurn(runtime);
      }
    } finally {
      this.#runner?.close();
      await this.#evidence?.close();
    }
    const { merged = 0, superseded = 0, belowFloor = 0, partlyExpired = 0 } = this.#counts;
    if (!this.#failures.hasFailed && merged + superseded + belowFloor + partlyExpired > 0)
      await checkDigests(codec, this.#stream, this.#failures, () => nextTurn(runtime));
    if (!this.#failures.hasFailed) return this.#counts;
    const cause = this.#parts.hasEvicted() ? "the node has evicted keys, and " : "";
    const message = `${cause}the stored data does not match the snapshot: ${this.#failures.differences}`;
    throw new RingletError("VERIFICATION_FAILED", message);
  }

  async #mismatchesIn(mark: DigestsMark): Promise<Mismatch[]> {
    const { connect, holds } = this.#parts;
    const { database } = mark;
    const all = [...digestsIn(mark)];
    const own = connect && this.#evidence ? all.filter(({ key }) => holds(key, database)) : all;
    const mismatches: Mismatch[] = [];
    if (connect === undefined) this.#count("backend", own.length);
    for (let at = 0; connect !== undefined && at < own.length; at += BATCH_KEYS) {
      const batch = own.slice(at, at + BATCH_KEYS);
      const items = await this.#read(connect, database, batch);
      if (items === undefined) {
        this.#count("unsupported", batch.length);
        continue;
      }
      const before = mismatches.length;
      for (const [index, expected] of batch.entries()) {
        const item = items[index];
        const stored = item !== undefined && "bytes" in item ? decodeDigest(item.bytes) : undefined;
        if (stored === undefined || !isSameKey(stored, expected))
          mismatches.push({ expected, stored });
      }
      this.#count("verified", batch.length - (mismatches.length - before));
    }
    return mismatches;
  }

  async #read(
    connect: () => CommandConnection,
    database: number,
    keys: readonly { readonly key: Uint8Array }[],
  ): Promise<readonly RespValue[] | undefined> {
    this.#runner ??= new CommandRunner(connect());
    const commands = [
      ["RINGLET", "CONSISTENCY", this.#parts.readLevel()],
      ["SELECT", database],
      ["MDIGEST", ...keys.map(({ key }) => key)],
    ];
    const replies = await Promise.all(commands.map((command) => this.#runner!.ask(command)));
    const error = replies.map(errorOf).find((one) => one !== undefined);
    if (error === undefined) return itemsOf(replies.at(-1));
    if (UNSUPPORTED.test(error)) return undefined;
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      `the stream was applied, but its keys could not be read back: ${error.replace(/\.$/, "")}. Import the snapshot again when the cause is fixed`,
    );
  }

  /** Counts or reports the keys that differ among those of the mark with this index. */
  async #judge(index: number, database: number, mismatches: readonly Mismatch[]): Promise<void> {
    const { runtime, wereActive, hasEvicted, wasMiswritten } = this.#parts;
    const now = runtime.now();
    const evidence = {
      clocks: { original: now, copy: now },
      // The evidence for records tells an eviction from a client's deletion.
      hasEvicted: this.#evidence === undefined && hasEvicted(),
    };
    const verdictOf = ({ expected, stored }: Mismatch, writes: Writes) =>
      judge({ ...evidence, original: expected, copy: stored, writes });
    const unexplained = mismatches.filter((mismatch) => {
      const verdict = verdictOf(mismatch, "none");
      if (!isDamage(verdict)) this.#count(verdict === "expired" ? verdict : "partlyExpired", 1);
      return isDamage(verdict);
    });
    if (unexplained.length === 0) return;
    // A key that has expired was rightly missing after its commands.
    const isMiswritten = (expected: Mismatch["expected"]) =>
      wasMiswritten?.(database, expected.key) &&
      isDamage(verdictOf({ expected, stored: undefined }, "none"));
    const causes =
      (await this.#evidence?.causesOf(index, database, unexplained)) ??
      unexplained.map(({ expected }) => (isMiswritten(expected) ? "lost" : "changed"));
    if (causes.includes("changed")) this.#wereActive ||= await wereActive();
    for (const [at, mismatch] of unexplained.entries()) {
      const cause = causes[at] === "changed" && !this.#wereActive ? "lost" : causes[at]!;
      const verdict = verdictOf(mismatch, WRITES[cause]);
      const how = mismatch.stored ? "different" : "missing";
      if (isDamage(verdict)) this.#failures.differs(database, mismatch.expected.key, how);
      else this.#count(cause === "merged" || cause === "belowFloor" ? cause : "superseded", 1);
    }
  }

  #count(name: keyof ImportCounts, keys: number): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + keys;
  }
}
