// Decides, across the terms of one process, which other writers of a home it may replace.
import type { RecordHeader, WriterInfo } from "./format.ts";
import type { WriterEnd } from "./log-writer.ts";

export class Precedence {
  readonly #hasTakeoverOption: boolean;
  #firstTerm: number | undefined;
  #hasHandedOver = false;
  /** The first slot that the process has seen. The writer of any later record was alive since. */
  #firstSlot: number | undefined;
  #ownerWithSecret: WriterInfo | undefined;

  constructor(hasTakeoverOption: boolean) {
    this.#hasTakeoverOption = hasTakeoverOption;
  }

  noteEnd(term: number, end: WriterEnd): void {
    this.#firstTerm ??= term;
    this.#firstSlot ??= term;
    this.#hasHandedOver ||= end === "handed over";
  }

  /** Returns the WriterInfo for the process's next term. */
  identify(writer: WriterInfo): WriterInfo {
    return this.#firstTerm === undefined ? writer : { ...writer, firstTerm: this.#firstTerm };
  }

  /**
   * Returns true if an earlier writer has taken the home back while this process was paused or cut
   * off. Only the later of two writers asks for a handover again, so they cannot take turns for ever.
   */
  reclaims({ writer, term }: RecordHeader): boolean {
    if (!this.#hasTakeoverOption || this.#hasHandedOver) return false;
    return this.#firstTerm !== undefined && (writer.firstTerm ?? term) < this.#firstTerm;
  }

  /**
   * Call this with every last record in a process without a secret. Once the process has seen a live
   * owner with a secret, returns that owner: taking the home would lock its instances out.
   */
  yieldsTo({ slot, writer }: RecordHeader): WriterInfo | undefined {
    // In a deployment with the option, either side may replace the other.
    if (this.#hasTakeoverOption || this.#hasHandedOver) return undefined;
    this.#firstSlot ??= slot;
    if (slot > this.#firstSlot && writer.proof !== undefined) this.#ownerWithSecret ??= writer;
    return this.#ownerWithSecret;
  }
}
