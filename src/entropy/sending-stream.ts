// One stream on its way out: writes as fast as the other side takes it, ends its half, and waits for what the receiver says.

import type { Runtime, Timer } from "../base/runtime.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import { EntropyError } from "./entropy-error.ts";
import type { TakenStream } from "./snapshot.ts";
import { nextTurn } from "./turns.ts";
import { decodeVerdict, MAX_VERDICT_BYTES } from "./verdict.ts";

/** Bytes that may wait in the transport before the next chunk is made, and that are written before others have their turn. */
const HIGH_WATER_BYTES = 1024 * 1024;

/** The longest time that a timer can take. */
const LONGEST_MS = 2 ** 31 - 1;

export interface SendingParts {
  readonly runtime: Runtime;
  /** How long the other side may take for each step: what waits to leave, then its verdict; in ms. */
  readonly timeoutMs: number;
}

/**
 * Sends the bytes of a stream. Resolves to what the receiver says of it, or to undefined where it closes without a word, as those of
 * other engines do. Rejects with EntropyError ENTROPY_TIMEOUT, ENTROPY_CUT or ENTROPY_REFUSED, and with what `bytes` throws; whether the
 * stream was taken is unknown after the first two.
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
    // The handler is told nothing before start() has returned.
    parts.runtime.endOfTurn(() => void this.#pump());
  }

  received(bytes: Uint8Array): void {
    if (this.#over) return;
    this.#said = `${this.#said}${new TextDecoder().decode(bytes)}`.trimStart();
    const end = this.#said.indexOf("\n");
    if (end >= 0) this.#judge(this.#said.slice(0, end));
    else if (this.#said.length > MAX_VERDICT_BYTES) this.#judge("");
    // A receiver that applies a long stream says now and then that it is there.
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
    // How long the source takes is no matter of the other side.
    this.#timer?.cancel();
    try {
      let written = 0;
      while (this.#stream.bufferedBytes < HIGH_WATER_BYTES) {
        const { done, value } = await this.#bytes.next();
        if (this.#over) return;
        if (done === true) {
          this.#allSent = true;
          // It stays half open for as long as the receiver gives a sign now and then.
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

  /** Takes what the receiver has said; "" for nothing that could be read. */
  #judge(line: string): void {
    try {
      const taken = decodeVerdict(line);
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
    // What it reads from is let go of.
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
