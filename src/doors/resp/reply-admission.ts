// Decides whether a client's input waits for the budget because of the size of its replies, and
// reserves the memory for a large reply that arrives later.

import type { ClientState } from "../../server/client-state.ts";
import type { Arguments } from "../../store/arguments.ts";
import { LARGE_REPLY_BYTES } from "../flight-budget.ts";
import type { LargeReplies } from "./large-replies.ts";
import type { Forecast, ReplySizes, RequestKey } from "./reply-sizes.ts";

/** The services that are needed from the door. */
export interface AdmissionOwner {
  readonly replySizes: ReplySizes;
  /** True if unread replies exceed the budget. */
  readonly delaysReplies: boolean;
  readonly largeReplies: LargeReplies;
  now(): number;
}

/** A reply that takes longer waits for something else, so its memory is reserved no longer. */
const MAX_RESERVATION_MS = 5000;

export class ReplyAdmission {
  /** The expected size of a reply that has not arrived. */
  reservedBytes = 0;
  readonly #door: AdmissionOwner;
  readonly #session: ClientState;
  /** The reason why the input waits: a large reply, or the probes of an equal request. */
  #wantsLarge = false;
  #awaitedProbe: RequestKey | undefined;
  /** The forecast for the running input, and the total size of the replies before it. */
  #forecast: Forecast | undefined;
  #bytesBefore = 0;
  #probe: RequestKey | undefined;
  #startedAt = 0;
  /** The bytes that wait to be encoded, without and with the remainder of their reply. */
  #queuedBytes = 0;
  #unencodedBytes = 0;

  constructor(door: AdmissionOwner, session: ClientState) {
    this.#door = door;
    this.#session = session;
  }

  /** True until the input that was deferred may run. */
  get mustWait(): boolean {
    if (this.#wantsLarge) return this.#door.largeReplies.mustWait;
    const request = this.#awaitedProbe;
    return request !== undefined && this.#door.replySizes.hasEnoughProbes(request);
  }

  /** Returns true if a reply of this size must wait. */
  defers(bytes: number): boolean {
    this.#wantsLarge = bytes >= LARGE_REPLY_BYTES && this.#door.largeReplies.mustWait;
    return this.#wantsLarge;
  }

  /**
   * Returns true if input must wait. Call it before each feed. `replyBytes` is the total size of the
   * client's replies so far.
   */
  defersInput(parts: readonly Uint8Array[], total: number, replyBytes: number): boolean {
    this.#beginInput();
    const forecast = this.#door.replySizes.forecast(this.#session, parts, total);
    return this.#defersForecast(forecast, replyBytes);
  }

  /** Like defersInput(), for input that a proxy passes on to its backend. */
  defersRelayed(input: Uint8Array, replyBytes: number): boolean {
    this.#beginInput();
    return this.#defersForecast(this.#door.replySizes.ofRelayed(input), replyBytes);
  }

  #beginInput(): void {
    this.#wantsLarge = false;
    this.#awaitedProbe = undefined;
    // In a ring or a proxy, replies to the earlier input may still be missing.
    if (this.#forecast !== undefined) this.#end();
  }

  #defersForecast(forecast: Forecast | undefined, replyBytes: number): boolean {
    if (forecast === undefined) return false;
    if (forecast.isProbe) {
      this.#awaitedProbe = forecast.request;
      this.#door.replySizes.noteProbe(forecast.request!);
    }
    if (this.defers(forecast.bytes) || this.mustWait) return true;
    this.#awaitedProbe = undefined;
    this.#forecast = forecast;
    this.#bytesBefore = replyBytes;
    return false;
  }

  /** Returns true if a command that the host is about to run must wait. */
  defersCommand(args: Arguments): boolean {
    const door = this.#door;
    return door.delaysReplies && this.defers(door.replySizes.ofCommand(this.#session, args));
  }

  /** Call it after defersInput() if earlier replies are missing, which would count as this reply. */
  ignoreSize(): void {
    this.#forecast &&= { bytes: this.#forecast.bytes, request: undefined, isProbe: false };
  }

  /** True if awaitReply() or answered() must be called after the feed. */
  get hasForecast(): boolean {
    return this.#forecast !== undefined;
  }

  /** Records that the feed has ended without all of its replies. */
  awaitReply(replyBytes: number): void {
    const { bytes, request, isProbe } = this.#forecast!;
    const leftBytes = bytes - (replyBytes - this.#bytesBefore);
    if (leftBytes >= LARGE_REPLY_BYTES) {
      this.#reserve(leftBytes);
      this.#startedAt = this.#door.now();
    }
    if (!isProbe) return;
    this.#probe = request;
    this.#door.replySizes.beginProbe(request!);
  }

  /** Records that the reply has arrived. `replyBytes` includes the parts that are not sent yet. */
  answered(replyBytes: number): void {
    const request = this.#forecast?.request;
    const bytes = replyBytes - this.#bytesBefore;
    if (bytes >= LARGE_REPLY_BYTES) this.#door.largeReplies.produced(bytes);
    if (request !== undefined && bytes > 0) this.#door.replySizes.learn(request, bytes);
    this.#end();
  }

  /**
   * Records a change of the bytes that wait to be encoded for HTTP. The remainder of their reply
   * counts with them, or many replies would be in memory in both forms at once.
   */
  countUnencoded(changeBytes: number, restBytes: number): void {
    this.#queuedBytes += changeBytes;
    const bytes = this.#queuedBytes === 0 ? 0 : this.#queuedBytes + restBytes;
    this.#door.largeReplies.expect(bytes - this.#unencodedBytes);
    this.#unencodedBytes = bytes;
  }

  /** Ends a reservation that is too old. `now` is in ms since the epoch. */
  expire(now: number): void {
    if (now - this.#startedAt > MAX_RESERVATION_MS) this.#reserve(0);
  }

  #reserve(bytes: number): void {
    this.#door.largeReplies.expect(bytes - this.reservedBytes);
    this.reservedBytes = bytes;
  }

  #end(): void {
    const { replySizes, largeReplies } = this.#door;
    const probe = this.#probe;
    this.#forecast = this.#probe = undefined;
    this.#reserve(0);
    if (probe !== undefined && replySizes.endProbe(probe)) largeReplies.resumeSoon();
  }
}
