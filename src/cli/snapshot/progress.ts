// Shows the progress of `ringlet snapshot`: one live line on a terminal, or else occasional lines.

import type { ProgressOutput } from "../../backup/progress.ts";

/** Moves the cursor to the start of the line, and erases the line. */
const ERASE_LINE = "\r\x1b[K";

export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export class ProgressLines implements ProgressOutput {
  readonly firstMs: number;
  readonly everyMs: number;
  readonly #stream: ProgressStream;
  readonly #isLive: boolean;
  #hasLiveLine = false;

  constructor(stream: ProgressStream) {
    this.#stream = stream;
    this.#isLive = stream.isTTY === true && process.env.TERM !== "dumb";
    this.firstMs = this.#isLive ? 0 : 1000;
    this.everyMs = this.#isLive ? 100 : 5000;
  }

  show(line: string): void {
    if (!this.#isLive) {
      this.note(line);
      return;
    }
    // A line that wraps could not be erased.
    this.#stream.write(ERASE_LINE + line.slice(0, (this.#stream.columns || 80) - 1));
    this.#hasLiveLine = true;
  }

  note(line: string): void {
    this.clear();
    this.#stream.write(`${line}\n`);
  }

  /** Erases the live line, so that other output can follow. */
  clear(): void {
    if (this.#hasLiveLine) this.#stream.write(ERASE_LINE);
    this.#hasLiveLine = false;
  }
}
