/** Tests that the files of a strict member are read in pieces, and that no entry depends on the cuts. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { crc32 } from "../../../../src/base/crc32.ts";
import { writeEntry } from "../../../../src/group/links/packets.ts";
import type { Entry } from "../../../../src/raft/entry.ts";
import { START } from "../../../../src/raft/position.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import type { Disk } from "../../../../src/store/disk/disk.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";
import { readLog, writeBegin } from "../../../../src/strict/disk/found-log.ts";
import { HEAD, RECORD, RecordWriter, writeHardState } from "../../../../src/strict/disk/records.ts";
import { TestRuntime } from "../../server/node-under-test.ts";

const MIB = 1024 * 1024;
const NAME = "strict-log-00000001";
const votersOf = (id: string) => ({ voters: [id], outgoing: [], learners: [] });
const BASE = { at: START, configuration: votersOf("a") };

/** Writes one log file. Its records have no replayable index, like those of release 0.7.0. */
class Log {
  readonly files = new SimDisk(new Random("found log"));
  readonly #disk = this.files.lend(new TestRuntime());
  readonly #file = this.#disk.create(NAME);
  readonly #records = new RecordWriter();
  longestRead = 0;

  constructor() {
    const state = { term: 0, vote: undefined, committed: 0 };
    const who = { id: "a", founders: BASE.configuration, base: BASE, state };
    const rest = { power: this.#disk.power, isSafe: true, previous: 0, before: 0 };
    writeBegin(this.#records.begin(RECORD.begin), { ...who, ...rest });
    this.#file.append(HEAD);
    this.#file.append(this.#records.done());
  }

  write(entries: readonly Entry[], committed: number): void {
    const record = this.#records.begin(RECORD.write);
    writeHardState(record, { term: 1, vote: undefined, committed });
    record.u32(entries.length);
    for (const entry of entries) writeEntry(record, entry);
    this.#file.append(this.#records.done());
  }

  read(maxBytes: number) {
    const read: Disk["read"] = (name, at, into) => {
      this.longestRead = Math.max(this.longestRead, into.length);
      return this.#disk.read(name, at, into);
    };
    const parts = { checksum: crc32, noted: undefined, isLenient: false };
    const disk = { ...this.#disk, read };
    const found = resultOf(readLog({ ...parts, disk, maxLoadedBytes: () => maxBytes }))!;
    const stored = found.stored.entries;
    const old = Array.from({ length: stored.pieces }, (_, piece) => stored.read(piece)).flat();
    return { ...found, old };
  }
}

const commandAt = (index: number, bytes: number, term = 1): Entry => ({
  index,
  term,
  kind: "command",
  command: new Uint8Array(bytes).fill(100 + index),
});

it("finds the same log wherever it is cut, whichever entries were replaced", () => {
  const write = fc.record({
    replaces: fc.nat(4),
    commits: fc.nat(4),
    sizes: fc.array(fc.nat(300), { maxLength: 4 }),
  });
  fc.assert(
    fc.property(fc.array(write, { maxLength: 20 }), fc.nat(2000), (writes, maxBytes) => {
      const log = new Log();
      const expected: Entry[] = [];
      let committed = 0;
      for (const [term, { replaces, commits, sizes }] of writes.entries()) {
        if (sizes.length !== 0) expected.length = Math.max(committed, expected.length - replaces);
        const entries = sizes.map((size, at): Entry => {
          const index = expected.length + 1 + at;
          if (size % 3 !== 0) return commandAt(index, size, term);
          return { index, term, kind: "configuration", configuration: votersOf(`${term} ${at}`) };
        });
        committed = Math.min(committed + commits, expected.push(...entries));
        log.write(entries, committed);
      }
      const { old, entries, snapshot } = log.read(maxBytes);
      expect([...old, ...entries]).toEqual(expected);
      expect(old.length).toBeLessThanOrEqual(committed);
      const { index, term } = old.at(-1) ?? START;
      const { configuration } = old.findLast((entry) => entry.kind === "configuration") ?? BASE;
      expect(snapshot).toEqual({ at: { index, term }, configuration });
    }),
  );
});

it("reads a long file in pieces, also if a record is torn or claims to be very long", () => {
  const log = new Log();
  const first = log.files.usedBytes;
  for (let index = 1; index <= 28; index++) log.write([commandAt(index, 0.75 * MIB)], index);
  log.files.shorten(NAME, log.files.usedBytes - 1);
  const { old, entries } = log.read(4 * MIB);
  expect([old.length, entries.length]).toEqual([22, 5]);
  // The first record now claims 16 MiB more.
  log.files.damage(NAME, first + 3, 1);
  expect(() => log.read(4 * MIB)).toThrow(`${NAME} is damaged from byte ${first} on`);
  expect(log.longestRead).toBeLessThanOrEqual(2 * MIB);
});

it.each([3, 17])("reads a record of %i MiB", (mib) => {
  const log = new Log();
  for (const [at, bytes] of [10, mib * MIB, 10].entries()) log.write([commandAt(at + 1, bytes)], 0);
  const sizes = log
    .read(0)
    .entries.map((entry) => entry.kind === "command" && entry.command.length);
  expect(sizes).toEqual([10, mib * MIB, 10]);
});
