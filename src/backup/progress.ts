// Reports how far an import or export has come, at a limited rate.

import type { Logger } from "../base/logger.ts";

/** The interval between progress messages in a node's log, in ms. */
const LOG_MS = 5000;

export interface ProgressOutput {
  /** The delay before the first progress line, and between later lines, in ms. */
  readonly firstMs: number;
  readonly everyMs: number;
  /** Shows a progress line, which supersedes the previous one. */
  show(line: string): void;
  /** Shows an event, such as a wait for a new leader. */
  note(line: string): void;
}

export class Progress {
  /** The numbers in the last call of count(). An unknown total is 0. */
  done = 0;
  total = 0;
  readonly #output: ProgressOutput;
  #dueAt: number | undefined;

  constructor(output: ProgressOutput) {
    this.#output = output;
  }

  /** Reports a step as "importing: 5 of 20 keys (25%)". Cheap enough to call for every key. */
  count(step: string, done: number, total: number | undefined, unit: "keys" | "bytes"): void {
    this.done = done;
    this.total = total ?? 0;
    if (!this.#isDue()) return;
    const amount = (count: number) => (unit === "keys" ? count : (count / 2 ** 20).toFixed(1));
    const name = unit === "keys" ? unit : "MiB";
    this.#output.show(
      total === undefined || total < done || total === 0
        ? `${step}: ${amount(done)} ${name}`
        : `${step}: ${amount(done)} of ${amount(total)} ${name} (${Math.floor((100 * done) / total)}%)`,
    );
  }

  /** Reports any other state. `line` is called only if a line is due. */
  show(line: () => string): void {
    if (this.#isDue()) this.#output.show(line());
  }

  note(line: string): void {
    this.#output.note(line);
  }

  #isDue(): boolean {
    const now = performance.now();
    this.#dueAt ??= now + this.#output.firstMs;
    if (now < this.#dueAt) return false;
    this.#dueAt = now + this.#output.everyMs;
    return true;
  }
}

/** Reports progress in a node's log. Each message starts with `subject`. */
export function progressIn(log: Logger, subject: string): Progress {
  const write = (line: string) => log.info(`${subject}, ${line}.`);
  return new Progress({ firstMs: LOG_MS, everyMs: LOG_MS, show: write, note: write });
}
