// Appends a key whose value arrives in parts to an RDB file, and removes it if the parts break off.

import { type ExportTarget, requireLoadable } from "./for-server.ts";
import type { KeyTally } from "./key-tally.ts";
import type { PartOfKey } from "./part-reader.ts";
import type { RdbWriter } from "./rdb-writer.ts";

export class PartWriter {
  readonly #writer: RdbWriter;
  readonly #target: ExportTarget | undefined;
  /** Removes the incomplete key. */
  #rewind: (() => void) | undefined;
  #expiry = 0n;

  /** The parts must have an encoding of `target`. */
  constructor(writer: RdbWriter, target: ExportTarget | undefined) {
    this.#writer = writer;
    this.#target = target;
  }

  /** Returns true if the key is complete, and counts it then. Throws like requireLoadable(). */
  add(database: number, { key, part }: PartOfKey, tally: KeyTally): boolean {
    const writer = this.#writer;
    if (part === "cancelled") {
      this.#rewind!();
      return false;
    }
    const { bytes, first, last } = part;
    if (first === undefined) writer.parts(bytes, last?.version ?? 0);
    else {
      if (this.#target !== undefined) requireLoadable(this.#target, key, bytes);
      this.#expiry = first.expiry;
      this.#rewind = last === undefined ? writer.mark() : undefined;
      writer.beginKey(database, key, first.expiry, { body: bytes, version: first.version });
    }
    if (last === undefined) return false;
    writer.digest(database, key, this.#expiry, last.digest);
    tally.addKey(database, key, this.#expiry);
    if (last.isMisread) writer.misread.add(database, key);
    return true;
  }
}
