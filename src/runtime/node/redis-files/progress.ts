// Reports how far an import or export has come, at a limited rate.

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
  readonly #output: ProgressOutput;
  #dueAt: number | undefined;

  constructor(output: ProgressOutput) {
    this.#output = output;
  }

  /** Reports a step as "importing: 5 of 20 keys (25%)". Cheap enough to call for every key. */
  count(step: string, done: number, total: number | undefined, unit: "keys" | "bytes"): void {
    const now = performance.now();
    this.#dueAt ??= now + this.#output.firstMs;
    if (now < this.#dueAt) return;
    this.#dueAt = now + this.#output.everyMs;
    const amount = (count: number) => (unit === "keys" ? count : (count / 2 ** 20).toFixed(1));
    const name = unit === "keys" ? unit : "MiB";
    this.#output.show(
      total === undefined || total < done || total === 0
        ? `${step}: ${amount(done)} ${name}`
        : `${step}: ${amount(done)} of ${amount(total)} ${name} (${Math.floor((100 * done) / total)}%)`,
    );
  }

  note(line: string): void {
    this.#output.note(line);
  }
}
