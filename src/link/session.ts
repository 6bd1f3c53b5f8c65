/** An open session on one stream. Handles sending, receiving, pings, timeouts and closing. */
import { RingletError } from "../base/errors.ts";
import { GrowingBytes } from "../base/growing-bytes.ts";
import { FRAME_AT } from "../base/layouts/frames.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { ByteStream } from "../transport/stream.ts";
import { type Beat, beatOf } from "./beat.ts";
import type { AgreedCapabilities } from "./capability.ts";
import { CONTROL, KEEP_ALIVE, pingFrame, readPing, readText, textFrame } from "./control-frame.ts";
import type { LinkCounters } from "./counters.ts";
import { FRAME, FRAME_BYTES, frameHead, view } from "./frame.ts";
import type { Hello } from "./hello.ts";
import type { LinkLimits } from "./limits.ts";
import type { HelloFacts, KeepAlive, LinkSession } from "./link.ts";
import type { RecordOpener, RecordSealer } from "./records.ts";
import { RoundTrip } from "./round-trip.ts";

/** Shorter writes are taken from an outbox, and are too small to fill a send queue. */
const MIN_PART_BYTES = 256 * 1024;

/** Copying more bytes than this costs more than a second write. */
const MAX_JOINED_BYTES = 64 * 1024;

export interface SessionOptions {
  readonly link: number;
  readonly hello: Hello;
  readonly agreed: AgreedCapabilities;
  readonly stream: ByteStream;
  /** The side that dialled. `attempt` is that side's sequence number for the dial. */
  readonly dialledBy: "self" | "peer";
  readonly attempt: number;
  /** The peer's wall clock minus this node's wall clock according to the hello, in ms. */
  readonly helloOffsetMs: number;
  /** `sealer` and `opener` are either both set or both undefined. */
  readonly sealer: RecordSealer | undefined;
  readonly opener: RecordOpener | undefined;
  readonly runtime: Runtime;
  readonly limits: LinkLimits;
  readonly log: Logger;
  readonly counters: LinkCounters;
  /** Called with received frame data, after decryption. */
  received(session: OpenLinkSession, bytes: Uint8Array): void;
  /** Called once, when the session has closed. */
  closed(session: OpenLinkSession, reason: string): void;
}

export class OpenLinkSession implements LinkSession {
  readonly link: number;
  readonly peer: HelloFacts;
  readonly hello: Hello;
  readonly dialledBy: "self" | "peer";
  readonly attempt: number;
  /** The Runtime.monotonic() time at which the session opened. */
  readonly openedAt: number;
  readonly #options: SessionOptions;
  readonly #stream: ByteStream;
  readonly #roundTrip: RoundTrip;
  readonly #take = (plain: Uint8Array) => this.#deliver(plain);
  readonly #beat: Beat;
  /** Beats since the session opened, and beats since data was last received. */
  #beats = 0;
  #silentBeats = 0;
  #chunksIn = 0;
  /** Number of unanswered pings. */
  #pingsOut = 0;
  /** The latest round-trip time, and the time of the first ping since it was measured. */
  #latestRttMs = 0;
  #pingedAt: number | undefined;
  /** The time at which the most recently answered ping was sent. */
  #reachedAt = Number.NEGATIVE_INFINITY;
  /** The time until which the peer has announced to be silent. Any further data resets it. */
  #busyUntil = 0;
  #keptAliveAt = Number.NEGATIVE_INFINITY;
  #workedAt = Number.NEGATIVE_INFINITY;
  #isOpen = true;
  #isPaused = false;
  /** Length of the longest write or change since the send queue was last empty. */
  #longestBytes = 0;
  /** The stamp of the last long BATCH frame, and the total size of the frames with that stamp. */
  #lastChange: { readonly stamp: bigint; readonly bytes: number } | undefined;
  #onDrained: (() => void)[] = [];
  #probe: Timer | undefined;
  #grace: Timer | undefined;
  /** The frames that inOneWrite() has collected. */
  readonly #joined = new GrowingBytes();
  #isJoining = false;
  /** Frames that did not fit into `#joined`, while the joined frames are being written. */
  #next: Uint8Array | undefined;
  /** The number of running writes. Their records may be encrypted but not yet queued. */
  #writes = 0;

  constructor(options: SessionOptions) {
    const { link, hello, stream, dialledBy, attempt, runtime, limits } = options;
    this.#options = options;
    this.#stream = stream;
    this.link = link;
    this.hello = hello;
    this.peer = hello.facts;
    this.dialledBy = dialledBy;
    this.attempt = attempt;
    this.openedAt = runtime.monotonic();
    const helloWallMs = runtime.now() + options.helloOffsetMs;
    this.#roundTrip = new RoundTrip(helloWallMs, this.openedAt);
    this.#beat = beatOf(limits);
  }

  get remoteAddress(): string {
    return this.#stream.remoteAddress;
  }
  get isDialled(): boolean {
    return this.dialledBy === "self";
  }
  get isEncrypted(): boolean {
    return this.#options.sealer !== undefined || this.#stream.isEncrypted === true;
  }
  get isOpen(): boolean {
    return this.#isOpen;
  }
  get rttMs(): number | undefined {
    return this.#roundTrip.rttMs;
  }
  get lagMs(): number {
    return Math.max(0, this.#pingsOut - 1) * this.#beat.perPing * this.#beat.ms;
  }
  get delayMs(): number | undefined {
    const now = this.#options.runtime.monotonic();
    const isKeptAlive = this.#busyUntil !== 0 && now < this.#busyUntil + this.#beat.ms;
    if (isKeptAlive || this.#isPaused) return undefined;
    return Math.max(this.#latestRttMs, now - (this.#pingedAt ?? now));
  }
  get chunksIn(): number {
    return this.#chunksIn;
  }
  get isPeerBusy(): boolean {
    return this.#busyUntil > this.#options.runtime.monotonic();
  }
  get keptAliveAt(): number {
    return this.#keptAliveAt;
  }
  get workedAt(): number {
    const isAnnounced =
      this.#busyUntil !== 0 && this.#workedAt === this.#keptAliveAt && this.isPeerBusy;
    return isAnnounced ? this.#options.runtime.monotonic() : this.#workedAt;
  }
  get reachedAt(): number {
    return this.#reachedAt;
  }
  get clockOffsetMs(): number {
    const { runtime } = this.#options;
    return this.#roundTrip.clockOffsetMs(runtime.now(), runtime.monotonic());
  }
  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }
  get queuedBytes(): number {
    return Math.max(0, this.#stream.bufferedBytes - this.#longestBytes);
  }

  get agreed(): AgreedCapabilities {
    return this.#options.agreed;
  }

  capability(name: string): unknown {
    return this.#options.agreed.value(name);
  }

  send(frames: Uint8Array): void {
    if (this.#next !== undefined) {
      // A listener of the running write sends these frames, so the waiting frames go first.
      const own = frames.slice();
      this.#writeNext();
      this.send(own);
    } else if (!this.#isJoining) this.#write(frames);
    else if (this.#joined.length + frames.length <= MAX_JOINED_BYTES) this.#joined.add(frames);
    else {
      // A write can grow the kernel's memory, of which `frames` may be a view.
      this.#next = this.#joined.length === 0 ? frames : frames.slice();
      this.#endJoining();
      this.#writeNext();
    }
  }

  #writeNext(): void {
    const next = this.#next;
    this.#next = undefined;
    if (next !== undefined) this.#write(next);
  }

  inOneWrite(task: () => void): void {
    this.#isJoining = true;
    try {
      task();
    } finally {
      this.#endJoining();
    }
  }

  #endJoining(): void {
    const { taken } = this.#joined;
    this.#isJoining = false;
    this.#joined.length = 0;
    this.#write(taken);
  }

  #write(frames: Uint8Array): void {
    if (!this.#isOpen || frames.length === 0) return;
    const { counters, runtime, sealer } = this.#options;
    const waiting = this.#stream.bufferedBytes;
    if (waiting === 0) this.#longestBytes = 0;
    // Check only the data already queued, so that an empty queue accepts a frame of any valid size.
    if (waiting > this.#maxQueueBytes()) {
      this.abort("overflow");
      return;
    }
    this.#longestBytes = Math.max(this.#longestBytes, this.#changeBytesWith(frames));
    counters.bytesOut += frames.length;
    this.#writes++;
    try {
      this.#stream.write(sealer === undefined ? frames : sealer.seal(frames, runtime.buffers));
    } finally {
      this.#writes--;
    }
  }

  /**
   * Returns the size of the change that frames belong to. The writes of a script or a transaction may
   * need several BATCH frames, which have the same stamp, and count as one long value.
   */
  #changeBytesWith(frames: Uint8Array): number {
    if (frames.length < MIN_PART_BYTES || frames[FRAME_AT.type] !== FRAME.batch)
      return frames.length;
    const stamp = view(frames).getBigUint64(FRAME_BYTES.header, true);
    const before = this.#lastChange?.stamp === stamp ? this.#lastChange.bytes : 0;
    this.#lastChange = { stamp, bytes: before + frames.length };
    return this.#lastChange.bytes;
  }

  /**
   * Returns the queue limit, plus an allowance for two long values. The allowance is at most the
   * size of one maximum frame, or of one change.
   */
  #maxQueueBytes(): number {
    const { maxLinkQueueBytes, maxFrameBytes } = this.#options.limits;
    const longest = this.#longestBytes;
    return maxLinkQueueBytes + Math.max(longest, Math.min(2 * longest, maxFrameBytes));
  }

  whenDrained(task: () => void): void {
    this.#onDrained.push(task);
  }

  /** Called when the send queue has drained. */
  drained(): void {
    for (const task of this.#onDrained.splice(0)) task();
  }

  control(frame: Uint8Array): void {
    if (!this.#isOpen) return;
    try {
      this.#control(frame);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.reject(error.message);
    }
  }

  #control(frame: Uint8Array): void {
    const { runtime } = this.#options;
    const { type } = frameHead(frame);
    switch (type) {
      case CONTROL.ping: {
        const { opaque } = readPing(frame);
        this.send(pingFrame(CONTROL.pong, { wallMs: runtime.now(), opaque }));
        return;
      }
      case CONTROL.pong: {
        const { wallMs, opaque } = readPing(frame);
        const monotonicMs = runtime.monotonic();
        if (opaque >= KEEP_ALIVE) {
          this.#busyUntil = monotonicMs + Number(opaque - KEEP_ALIVE);
          this.#keptAliveAt = monotonicMs;
          if (wallMs === 0) this.#workedAt = monotonicMs;
          return;
        }
        const rttMs = monotonicMs - Number(opaque) / 1000;
        this.#pingedAt = undefined;
        // Ignore a timestamp that this session cannot have sent.
        if (rttMs >= 0 && Number(opaque) / 1000 >= this.openedAt - 1) {
          this.#pingsOut = Math.max(0, this.#pingsOut - 1);
          this.#latestRttMs = rttMs;
          this.#reachedAt = Math.max(this.#reachedAt, Number(opaque) / 1000 - 1);
          this.#roundTrip.add(rttMs, wallMs, monotonicMs);
        }
        return;
      }
      case CONTROL.bye:
      case CONTROL.refuse:
        this.#finish(`peer: ${readText(frame)}`);
        this.#endStream();
        return;
      default:
        this.reject(`it sent a frame of unknown type ${type}`);
    }
  }

  pause(): void {
    if (!this.#isOpen) return;
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    if (!this.#isOpen) return;
    this.#isPaused = false;
    this.#silentBeats = 0;
    this.#stream.resume();
  }

  reject(what: string): void {
    if (!this.#isOpen) return;
    const { log, counters, link } = this.#options;
    counters.framesRejected++;
    log.warn(`Closed the link to ${this.remoteAddress}: ${what}.`, { link });
    this.close("rejected");
  }

  close(reason: string): void {
    if (!this.#isOpen) return;
    this.#endJoining();
    this.send(textFrame(CONTROL.bye, reason));
    if (!this.#isOpen) return;
    this.#finish(reason);
    this.#endStream();
  }

  /** Closes the session without notifying the peer, and discards queued data. */
  abort(reason: string): void {
    if (!this.#isOpen) return;
    this.#finish(reason);
    this.#stream.destroy();
  }

  /** Advances the session by one beat: checks the timeout and sends a ping if one is due. */
  tick(): void {
    if (!this.#isOpen) return;
    if (this.#isPaused || this.isPeerBusy) this.#silentBeats = 0;
    if (++this.#silentBeats > this.#beat.perTimeout) {
      this.abort("timeout");
      return;
    }
    if (++this.#beats % this.#beat.perPing === 0) this.ping();
  }

  measure(): void {
    if (this.#pingsOut === 0) this.ping();
  }

  ping(): void {
    const { runtime } = this.#options;
    const opaque = BigInt(Math.round(runtime.monotonic() * 1000));
    this.#pingsOut++;
    this.#pingedAt ??= runtime.monotonic();
    this.send(pingFrame(CONTROL.ping, { wallMs: runtime.now(), opaque }));
  }

  /**
   * Sends a sign of life in the middle of a command, so it must not close the session or write to
   * the disk. Does nothing if other data is queued, because the frame would only wait after that data.
   */
  keepAlive({ cause, silentMs, turnMs }: KeepAlive): void {
    const { runtime, counters, sealer } = this.#options;
    const stream = this.#stream;
    // A write can call into the kernel, whose reports of progress lead here.
    if (!this.#isOpen || this.#writes !== 0 || stream.bufferedBytes !== 0) return;
    // TLS sends one write per turn of the event loop, so the first frame must cover the whole time.
    const opaque = KEEP_ALIVE + BigInt(Math.ceil(stream.isEncrypted ? turnMs : silentMs));
    const isCommand = cause === "longCommand" || (cause === "earlyCommand" && stream.isEncrypted);
    const frame = pingFrame(CONTROL.pong, { wallMs: isCommand ? 0 : runtime.now(), opaque });
    const bytes = sealer === undefined ? frame : sealer.seal(frame);
    counters.bytesOut += frame.length;
    if (stream.writeUnheld === undefined) stream.write(bytes);
    else stream.writeUnheld(bytes);
  }

  /**
   * Checks that the session is still alive after the peer has opened a second connection. The
   * session closes unless data arrives within probeTimeoutMs.
   */
  probe(): void {
    const { runtime, limits } = this.#options;
    if (!this.#isOpen || this.#isPaused || this.#probe !== undefined) return;
    this.#probe = runtime.after(limits.probeTimeoutMs, () => this.abort("timeout"));
    this.ping();
  }

  /** Processes bytes received from the stream. */
  receivedBytes(bytes: Uint8Array): void {
    if (!this.#isOpen) return;
    this.#silentBeats = 0;
    this.#busyUntil = 0;
    this.#chunksIn++;
    this.#probe?.cancel();
    this.#probe = undefined;
    const { opener, counters, log, link } = this.#options;
    if (opener === undefined) {
      this.#deliver(bytes);
      return;
    }
    try {
      opener.push(bytes, this.#take);
    } catch (error) {
      if (!(error instanceof RingletError) || error.code !== "UNDECRYPTABLE") throw error;
      counters.decryptFailures++;
      log.warn(`Closed the link to ${this.remoteAddress}: ${error.message}.`, { link });
      this.abort("undecryptable");
    }
  }

  /** Called when the peer has stopped sending or the stream has closed. */
  lost(): void {
    this.abort("lost");
  }

  /** Called when the stream has closed. Cancels the timer that would have destroyed it. */
  streamClosed(): void {
    this.#grace?.cancel();
    this.lost();
  }

  #deliver(bytes: Uint8Array): boolean {
    this.#options.counters.bytesIn += bytes.length;
    this.#options.received(this, bytes);
    return this.#isOpen;
  }

  #finish(reason: string): void {
    this.#isOpen = false;
    this.#probe?.cancel();
    this.#options.closed(this, reason);
  }

  /** Ends the stream gracefully, and destroys it if it has not flushed within closeGraceMs. */
  #endStream(): void {
    const { runtime, limits } = this.#options;
    this.#grace = runtime.after(limits.closeGraceMs, () => this.#stream.destroy());
    this.#stream.end();
  }
}
