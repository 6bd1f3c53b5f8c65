// Follows the reply that was foreseen for a client's input. It reserves the memory for a large reply
// that arrives later, and reports the real size to ReplySizes.

import type { ClientMemory } from "../client-memory.ts";
import { LARGE_REPLY_BYTES } from "../client-output.ts";
import type { Forecast, ReplySizes, RequestKey } from "./reply-sizes.ts";

/** A reply that takes longer waits for something else, so its memory is reserved no longer. */
const MAX_RESERVATION_MS = 5000;

export class ExpectedReply {
  /** The expected size of a reply that has not arrived. */
  reservedBytes = 0;
  /** The forecast for the running input. While it is set, awaitReply() or answered() must follow. */
  forecast: Forecast | undefined;
  readonly #memory: ClientMemory;
  readonly #sizes: ReplySizes;
  /** The total size of the replies before that input. */
  #bytesBefore = 0;
  #probe: RequestKey | undefined;
  #reservedMs = 0;

  constructor(memory: ClientMemory, sizes: ReplySizes) {
    this.#memory = memory;
    this.#sizes = sizes;
  }

  /** `replyBytes` is the total size of the client's replies so far, here and below. */
  begin(forecast: Forecast, replyBytes: number): void {
    this.forecast = forecast;
    this.#bytesBefore = replyBytes;
  }

  /** Records that the input has run without all of its replies. */
  awaitReply(replyBytes: number): void {
    const { bytes, request, isProbe } = this.forecast!;
    const leftBytes = bytes - (replyBytes - this.#bytesBefore);
    if (leftBytes >= LARGE_REPLY_BYTES) this.#reserve(leftBytes);
    if (!isProbe) return;
    this.#probe = request;
    this.#sizes.beginProbe(request!);
  }

  /** Records that the reply has arrived. `replyBytes` includes the parts that are not sent yet. */
  answered(replyBytes: number): void {
    const request = this.forecast?.request;
    const bytes = replyBytes - this.#bytesBefore;
    if (bytes >= LARGE_REPLY_BYTES) this.#memory.produced(bytes);
    if (request !== undefined && bytes > 0) this.#sizes.learn(request, bytes);
    this.end();
  }

  /** Ends a reservation that is too old. */
  tick(elapsedMs: number): void {
    this.#reservedMs += elapsedMs;
    if (this.#reservedMs > MAX_RESERVATION_MS) this.#reserve(0);
  }

  #reserve(bytes: number): void {
    this.#memory.expect(bytes - this.reservedBytes);
    this.reservedBytes = bytes;
    this.#reservedMs = 0;
  }

  end(): void {
    const probe = this.#probe;
    this.forecast = this.#probe = undefined;
    this.#reserve(0);
    if (probe !== undefined && this.#sizes.endProbe(probe)) this.#memory.resumeSoon();
  }
}
