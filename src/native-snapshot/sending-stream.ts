// Sends one stream. It writes as fast as the receiver reads, half-closes the connection, and waits
// for the receiver's verdict.

import type { Runtime, Timer } from "../base/runtime.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import { EntropyError } from "./entropy-error.ts";
import type { TakenStream } from "./snapshot.ts";
import { nextTurn } from "./turns.ts";
import { decodeVerdict, MAX_VERDICT_BYTES, withCounts } from "./verdict.ts";

/**
 * Maximum bytes buffered in the transport before the next chunk is produced. The sender also yields
 * to the event loop after this many bytes.
 */
const HIGH_WATER_BYTES = 1024 * 1024;

/** The maximum delay of a timer. */
const LONGEST_MS = 2 ** 31 - 1;

export interface SendingParts {
  readonly runtime: Runtime;
  /**
   * Timeout for each step of the receiver (reading the buffered data, then sending its verdict), in
   * ms.
   */
  readonly timeoutMs: number;
  /** True if the sender also waits for the line of counts, or for the end of the connection. */
  readonly wantsCounts?: boolean | undefined;
}

/**
 * Sends an encoded stream. Resolves to the receiver's verdict, or to undefined if it closes without
 * one, as receivers other than Ringlet do.
 *
 * Rejects with EntropyError ENTROPY_TIMEOUT, ENTROPY_CUT or ENTROPY_REFUSED, or with an error from
 * `bytes`. After the first two, it is unknown whether the stream was applied.
 */
export function sendStream(
  stream: ByteStream,
  bytes: AsyncGenerator<Uint8Array>,
  parts: SendingParts,
): Promise<TakenStream | undefined> {
  return new Promise((resolve, reject) => {
    stream.start(new Sending(stream, bytes, parts, resolve, reject));
  }) as Promise<TakenStream | undefined>;
}

class Sending implements StreamHandler {
  readonly #stream: ByteStream;
  readonly #bytes: AsyncGenerator<Uint8Array>;
  readonly #parts: SendingParts;
  readonly #resolve: (taken: TakenStream | undefined) => void;
  readonly #reject: (error: unknown) => void;
  #said = "";
  /** The verdict, while the line of counts may still follow. */
  #taken: TakenStream | undefined;
  #isPumping = false;
  #allSent = false;
  #over = false;
  #timer: Timer | undefined;

  constructor(
    stream: ByteStream,
    bytes: AsyncGenerator<Uint8Array>,
    parts: SendingParts,
    resolve: (taken: TakenStream | undefined) => void,
    reject: (error: unknown) => void,
  ) {
    this.#stream = stream;
    this.#bytes = bytes;
    this.#parts = parts;
    this.#resolve = resolve;
    this.#reject = reject;
    // Start later, because the handler gets no events until start() has returned.
    parts.runtime.endOfTurn(() => void this.#pump());
  }

  received(bytes: Uint8Array): void {
    if (this.#over) return;
    this.#said = `${this.#said}${new TextDecoder().decode(bytes)}`.trimStart();
    const lines = this.#said.split("\n");
    this.#said = lines.pop()!;
    for (const line of lines) if (!this.#over) this.#judge(line);
    if (this.#over) return;
    if (this.#said.length > MAX_VERDICT_BYTES) this.#judge("");
    // A receiver sends keep-alives while it applies a long stream.
    else if (this.#allSent) this.#arm();
  }

  ended(): void {
    if (this.#allSent) this.#judge("");
    else this.#cut("the other side closed it before all was sent");
  }

  drained(): void {
    void this.#pump();
  }

  closed(error?: Error): void {
    if (this.#over) return;
    if (this.#allSent && error === undefined) this.#judge("");
    else this.#cut(error?.message ?? "the other side closed it");
  }

  async #pump(): Promise<void> {
    if (this.#over || this.#allSent || this.#isPumping) return;
    this.#isPumping = true;
    // Time spent in the source does not count toward the receiver's timeout.
    this.#timer?.cancel();
    try {
      let written = 0;
      while (this.#stream.bufferedBytes < HIGH_WATER_BYTES) {
        const { done, value } = await this.#bytes.next();
        if (this.#over) return;
        if (done === true) {
          this.#allSent = true;
          // Stay half-open for as long as the receiver sends keep-alives.
          this.#stream.end(LONGEST_MS);
          break;
        }
        this.#stream.write(value);
        written += value.length;
        if (written < HIGH_WATER_BYTES) continue;
        written = 0;
        await nextTurn(this.#parts.runtime);
        if (this.#over) return;
      }
      this.#arm();
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isPumping = false;
    }
  }

  /** Takes a line of the receiver's verdict. `line` is "" if no further readable line arrived. */
  #judge(line: string): void {
    try {
      const first = this.#taken;
      const taken = first === undefined ? decodeVerdict(line) : withCounts(first, line);
      this.#taken = taken;
      if (this.#parts.wantsCounts && taken !== undefined && first === undefined) return;
      this.#finish();
      this.#resolve(taken);
    } catch (error) {
      this.#fail(error);
    }
  }

  #cut(reason: string): void {
    this.#fail(
      new EntropyError(
        "ENTROPY_CUT",
        `entropy channel: the connection was lost: ${reason}; it is unknown whether the stream was applied: send the snapshot again`,
      ),
    );
  }

  #fail(error: unknown): void {
    if (this.#over) return;
    this.#finish();
    this.#reject(error);
  }

  #finish(): void {
    this.#over = true;
    this.#timer?.cancel();
    this.#stream.destroy();
    // Let the source release its resources.
    void this.#bytes.return(undefined).catch(() => {});
  }

  #arm(): void {
    const { runtime, timeoutMs } = this.#parts;
    this.#timer?.cancel();
    this.#timer = runtime.after(timeoutMs, () => {
      const step = this.#allSent ? "did not acknowledge the stream" : "read nothing";
      this.#fail(
        new EntropyError(
          "ENTROPY_TIMEOUT",
          `entropy channel: the receiver ${step} for ${timeoutMs} ms; it is unknown whether the stream was applied: send the snapshot again`,
        ),
      );
    });
  }
}
