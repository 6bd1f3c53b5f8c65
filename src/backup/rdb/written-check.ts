// Reads an exported RDB file back, and compares its keys with their digests. The check follows the
// writer while the export waits for the node, so that little of it remains at the end.

import { Verification } from "../../digest/verification.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import type { FileEnd } from "../../rdb/read-file.ts";
import { FIRST_OF_VALKEY } from "../../rdb/value-types.ts";
import { laterTurn } from "../../runtime/web/turns.ts";
import type { ReadableFile, WritableFile } from "./files.ts";
import { type RdbWriter, WRITE_BYTES } from "./rdb-writer.ts";
import { SealCheck } from "./seal-check.ts";

export class WrittenCheck {
  readonly #writer: RdbWriter;
  readonly #read: WritableFile["read"];
  readonly #module: WebAssembly.Module;
  /** The reading that has begun before the end of the export. */
  #reading: SealCheck | undefined;
  /** The size of the finished file. */
  #size: number | undefined;

  constructor(writer: RdbWriter, file: WritableFile, module: WebAssembly.Module) {
    this.#writer = writer;
    this.#read = file.read?.bind(file);
    this.#module = module;
  }

  /** Checks written keys until `wait` has settled. Rejects with RdbError if they cannot be read. */
  async during(wait: Promise<unknown>): Promise<void> {
    const read = this.#read;
    if (read === undefined || !this.#writer.hasDigests || !this.#hasValidHead) return;
    let isOver = false;
    const end = () => {
      isOver = true;
    };
    wait.then(end, end);
    // A step may read into the next list's keys, so it stays one list behind the writer.
    while (!isOver && (this.#reading?.position ?? 0) < this.#writer.listEnds.previous) {
      this.#reading ??= new SealCheck(this.#growingFile(read), this.#module);
      await this.#reading.step();
      await laterTurn();
    }
  }

  /** Checks the rest of the finished file. Rejects with RdbError if it cannot be read. */
  async finish(file: ReadableFile, onProgress: (position: number) => void): Promise<Verification> {
    this.#size = file.size;
    const begun = this.#hasValidHead ? this.#reading : undefined;
    const reading = begun ?? new SealCheck(file, this.#module);
    for (;;) {
      const end = await reading.step();
      if (end !== undefined) return resultOf(reading, end);
      onProgress(reading.position);
    }
  }

  /** False if the file has Valkey's types, which cannot be read until the header has been replaced. */
  get #hasValidHead(): boolean {
    return this.#writer.version < FIRST_OF_VALKEY;
  }

  /** Returns the part of the file that the writer will not take back. */
  #growingFile(read: ReadableFile["read"]): ReadableFile {
    const sizeNow = () => this.#size ?? this.#writer.listEnds.last;
    const pieceAt = (at: number) => read(at, Math.max(0, Math.min(WRITE_BYTES, sizeNow() - at)));
    return {
      get size() {
        return sizeNow();
      },
      input: (start) => new RdbInput(Number.MAX_SAFE_INTEGER, pieceAt, start),
      read,
    };
  }
}

async function resultOf(check: SealCheck, end: FileEnd): Promise<Verification> {
  await check.verifyChecksum(end);
  const digests = await check.finish();
  const verification = new Verification();
  for (const difference of digests?.differences ?? [[0, undefined, "missing"]]) {
    verification.differs(...difference);
  }
  verification.verified = digests?.sealed ?? 0;
  verification.skip("no digest", digests?.unsealed ?? 0);
  return verification;
}
