// Prints the replies and notes of `ringlet cli`. Bytes from the server reach a terminal only with
// their control characters escaped. A pipe or file gets raw replies unchanged.

import { once } from "node:events";
import { quotedAsAscii } from "../../base/redis-quoting.ts";
import { bytesOf, withoutControls } from "../../client/text/bytes.ts";
import { formatInStyle, formatRaw } from "../../client/text/format-reply.ts";
import type { Reply } from "../../client/text/replies.ts";
import { type Args, firstWords } from "./client-state.ts";

/** Matches the commands whose reply is a report, which redis-cli prints as it is. */
const REPORT =
  /^(?:(?:info|lolwut) .*|client (?:list|info)|cluster (?:nodes|info)|latency (?:graph|doctor)|memory (?:doctor|malloc-stats)|debug (?:htstats|htstats-key|client-eviction)|ringlet (?:status|ring))$/;

const STYLE = { bulk: quotedAsAscii, maxElements: Number.POSITIVE_INFINITY };

export class Output {
  /** Runs each write. The shell replaces it, to keep its prompt below the output. */
  around: (write: () => void) => void = (write) => write();
  readonly #isTerminal = process.stdout.isTTY === true;
  readonly #isRaw: boolean;
  #drained: Promise<unknown> | undefined;

  constructor(isRaw: boolean | undefined) {
    this.#isRaw = isRaw ?? !this.#isTerminal;
  }

  /** Prints the reply to `args`, and resolves when the output can take more. */
  async print(reply: Reply, args: Args): Promise<void> {
    const text = this.#format(reply, args);
    this.around(() => process.stdout.write(text));
    if (!process.stdout.writableNeedDrain) return;
    // A failed write is handled by the listener for errors.
    this.#drained ??= once(process.stdout, "drain").catch(() => {});
    await this.#drained;
    this.#drained = undefined;
  }

  /** Prints one line about a problem on standard error. */
  note(text: string): void {
    const line = withoutControls(bytesOf(text)).replace(/\s*\n\s*/g, " ");
    this.around(() => process.stderr.write(`ringlet: ${line}\n`));
  }

  /** Prints a line that only a person needs. */
  progress(text: string): void {
    if (this.#isTerminal) process.stdout.write(`${withoutControls(bytesOf(text))}\n`);
  }

  #format(reply: Reply, args: Args): string | Uint8Array {
    const isText = typeof reply === "string" || Object(reply).kind === "verbatim";
    const isReport = isText && REPORT.test(firstWords(args));
    if (!isReport && !this.#isRaw) return `${formatInStyle(reply, STYLE)}\n`;
    const raw = formatRaw(reply);
    const bytes = isReport && raw.endsWith("\n") ? raw : `${raw}\n`;
    return this.#isRaw && !this.#isTerminal ? Buffer.from(bytes, "latin1") : withoutControls(bytes);
  }
}
