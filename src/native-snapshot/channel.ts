// A node's entropy channel. It receives snapshots, and sends the node's own snapshot on request and
// periodically.

import { RingletError } from "../base/errors.ts";
import { formatHostPort, type HostPort, parseHostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { sleep } from "../base/sleep.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import type { EntropyCipher } from "../codec/entropy-format.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { Listener } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import { badSetting, readPeers } from "./addresses.ts";
import { EntropyError } from "./entropy-error.ts";
import { FLUSH_QUESTION_HEAD } from "./flush-question.ts";
import { EntropyReceiver } from "./receiver.ts";
import {
  isUnsupportedQuestion,
  type SendSnapshotParts,
  type SentSnapshot,
  sendOneStream,
  sendSnapshot,
} from "./send-snapshot.ts";
import { type SnapshotRequest, type StreamSink, type StreamSource, streamOf } from "./snapshot.ts";
import type { StagingParts } from "./staged-bytes.ts";

export interface EntropyChannelParts {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  readonly transport: Transport;
  readonly codec: EntropyFace;
  /** If undefined, streams are not encrypted, which `entropyAllowPlain` must allow. */
  readonly cipher: EntropyCipher | undefined;
  readonly source: StreamSource;
  readonly sink: StreamSink;
  /** Returns true if only Ringlet nodes can read the current format. Default: false. */
  readonly isForNodes?: () => boolean;
  /** True if the source can send marks. Default: false. */
  readonly hasMarks?: boolean;
  /** Opens a temporary file for a long, incomplete stream. By default, streams stay in memory. */
  readonly openScratch?: StagingParts["openScratch"];
  /** The listen address. If undefined, the channel only sends. */
  readonly listen: HostPort | undefined;
}

/** The counters of one send cycle, or of all cycles. */
export interface CycleCounts {
  readonly peersAttempted: number;
  readonly peersExchanged: number;
  /** Streams with records that were sent, and (next field) those that the receiver accepted. */
  readonly rangesDiverged: number;
  readonly rangesRepaired: number;
}

const NO_COUNTS: CycleCounts = {
  peersAttempted: 0,
  peersExchanged: 0,
  rangesDiverged: 0,
  rangesRepaired: 0,
};

export class EntropyChannel {
  readonly #parts: EntropyChannelParts;
  readonly #receiver: EntropyReceiver;
  readonly #peers: readonly HostPort[];
  /** The peers that have answered their last snapshot, as only Ringlet does. */
  readonly #answering = new Set<HostPort>();
  #listener: Listener | undefined;
  #timer: Timer | undefined;
  #inCycle = false;
  #closed = false;
  /** The counters of the last cycle, their totals, and the number of cycles. */
  lastCycle = NO_COUNTS;
  total = NO_COUNTS;
  cycles = 0;
  /** Incoming streams that were accepted or refused, and the records applied. */
  streamsTaken = 0;
  streamsRefused = 0;
  recordsApplied = 0;
  /** Outgoing streams, and their size before encryption. */
  streamsSent = 0;
  bytesSent = 0;

  /** Throws EntropyError ENTROPY_NO_KEY or ENTROPY_BAD_SETTING. */
  constructor(parts: EntropyChannelParts) {
    const { runtime, log, settings, codec, sink, cipher, openScratch } = parts;
    this.#parts = parts;
    const allowPlain = settings.get("entropyAllowPlain");
    if (cipher === undefined && !allowPlain) {
      throw new EntropyError(
        "ENTROPY_NO_KEY",
        "the entropy channel has no key: set --recon-key-file and --recon-iv-file (keyFile and ivFile in an application without a node), or --entropy-allow-plain yes (allowPlain) if snapshots may travel unencrypted",
      );
    }
    if (cipher !== undefined && settings.get("entropyBufferBytes") % BLOCK_BYTES !== 0) {
      throw badSetting(
        `entropyBufferBytes is ${settings.get("entropyBufferBytes")}, and must be a multiple of ${BLOCK_BYTES} where chunks are encrypted`,
      );
    }
    this.#peers = readPeers(settings.get("entropyPeers"));
    this.#receiver = new EntropyReceiver({
      runtime,
      codec,
      sink,
      cipher,
      allowPlain,
      openScratch,
      limits: receiverLimits(settings),
      taken: (from, { counts, ...taken }) => {
        // Only the answer to a flush question has this count.
        if (counts?.uncounted !== undefined) return;
        this.streamsTaken++;
        this.recordsApplied += taken.applied;
        log.info("A stream of a snapshot was accepted.", { from, ...taken, ...counts });
      },
      refused: (from, { code, message }) => {
        this.streamsRefused++;
        log.warn("A stream of a snapshot was refused.", { from, code, reason: message });
      },
    });
  }

  /** The listener for incoming streams, if any. */
  get listener(): Listener | undefined {
    return this.#listener;
  }

  /** Number of open incoming connections. */
  get connections(): number {
    return this.#receiver.connections;
  }

  /** Bytes of incomplete incoming streams. */
  get stagedBytes(): number {
    return this.#receiver.stagedBytes;
  }

  /** Starts listening, and starts the first send cycle. Rejects with ListenError. */
  async start(): Promise<void> {
    const { transport, listen } = this.#parts;
    if (listen !== undefined) {
      this.#listener = await transport.listen(listen, (stream) => this.#receiver.accept(stream));
    }
    if (this.#peers.length > 0) this.#beginCycle();
  }

  /** Sends a snapshot of this node. See sendSnapshot(). */
  async send(
    to: HostPort,
    request?: SnapshotRequest,
    tolerates?: SendSnapshotParts["tolerates"],
  ): Promise<SentSnapshot> {
    const { isForNodes, log } = this.#parts;
    const sent = await sendSnapshot(to, {
      ...this.#parts,
      request,
      tolerates,
      goesOn: () => !this.#closed,
      sent: (bytes) => {
        this.streamsSent++;
        this.bytesSent += bytes;
      },
    });
    if (sent.taken === undefined && isForNodes?.()) {
      log.warn(
        "The receiver of a snapshot has not answered, as Ringlet nodes do. Others can only read commands: set --entropy-format commands.",
        { to: formatHostPort(to) },
      );
    }
    return sent;
  }

  /**
   * Runs RINGLET SNAPSHOT SEND, and resolves to a function that writes its reply. `isDivided` is true
   * if other members have the rest of the keys.
   */
  async sendForClient(
    to: string,
    isDivided = false,
    request?: SnapshotRequest,
  ): Promise<(reply: RespWriter) => void> {
    const address = parseHostPort(to);
    if (address === undefined) {
      return (reply) =>
        reply.error("ERR expected the host:port of the entropy channel that receives the snapshot");
    }
    try {
      const { streams, bytes, taken } = await this.send(address, request);
      const { counts: _, ...totals } = taken ?? {};
      const rows = Object.entries({ streams, bytes, ...totals, ...(isDivided && { divided: 1 }) });
      return (reply) => {
        reply.map(rows.length);
        for (const [name, value] of rows) {
          reply.bulk(name);
          reply.integer(value);
        }
      };
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      return (reply) => reply.error(`${error.code} ${error.message}`);
    }
  }

  /** Closes the channel. A stream that is being applied is still applied completely. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#receiver.close();
    await this.#listener?.close();
  }

  #beginCycle(): void {
    const { runtime, settings } = this.#parts;
    this.#timer = runtime.after(settings.get("entropyIntervalMs"), () => this.#beginCycle());
    // Skip this cycle if the previous one is still running.
    if (!this.#inCycle) void this.#cycle();
  }

  async #cycle(): Promise<void> {
    const { log, runtime, settings } = this.#parts;
    this.#inCycle = true;
    const counts = { ...NO_COUNTS } as { -readonly [K in keyof CycleCounts]: number };
    const waitMs = Math.min(MAX_CATCH_UP_MS, settings.get("entropyIntervalMs"));
    const deadline = runtime.monotonic() + waitMs;
    for (const peer of this.#peers) {
      if (this.#closed) break;
      counts.peersAttempted++;
      const sent = await this.#sendToPeer(peer, deadline);
      if (sent === undefined) continue;
      counts.peersExchanged++;
      counts.rangesDiverged += sent.streams;
      counts.rangesRepaired += sent.accepted;
    }
    this.cycles++;
    this.lastCycle = counts;
    this.total = sumOf(this.total, counts);
    this.#inCycle = false;
    log.info("The snapshots of this cycle have been sent.", { ...counts });
  }

  /**
   * Resolves to the numbers of streams, or to undefined after a failure, which it logs. A member that
   * cannot catch up, as at its start, tries again until the monotonic time `deadline`.
   */
  async #sendToPeer(
    peer: HostPort,
    deadline: number,
  ): Promise<{ streams: number; accepted: number } | undefined> {
    const warn = (text: string, { code, message }: RingletError) =>
      this.#parts.log.warn(text, { to: formatHostPort(peer), code, reason: message });
    let unverified = 0;
    // The peer has applied such a stream, and still needs the others.
    const tolerates = (error: RingletError) => {
      if (!UNVERIFIED.test(error.message)) return false;
      warn("A stream of a snapshot was applied, but has failed its verification.", error);
      unverified++;
      return true;
    };
    try {
      const request = { withMarks: await this.#takesMarks(peer) };
      const { streams, taken } = await this.send(peer, request, tolerates);
      if (taken !== undefined) this.#answering.add(peer);
      return { streams, accepted: taken?.refused ? 0 : streams - unverified };
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      const { runtime } = this.#parts;
      if (error.code === "ENTROPY_INCOMPLETE" && runtime.monotonic() + RETRY_MS < deadline) {
        await sleep(runtime, RETRY_MS);
        return this.#closed ? undefined : this.#sendToPeer(peer, deadline);
      }
      warn("A snapshot could not be sent.", error);
      return undefined;
    }
  }

  /**
   * Asks a peer in each cycle whether it reads marks, which decides whether commands get any. The
   * question also tells a node that a snapshot begins. The receiver of commands may be another
   * engine, which would try to run the question.
   */
  async #takesMarks(peer: HostPort): Promise<boolean> {
    const { hasMarks, isForNodes } = this.#parts;
    if (!hasMarks || !(isForNodes?.() || this.#answering.has(peer))) return false;
    try {
      const answer = await sendOneStream(peer, streamOf([FLUSH_QUESTION_HEAD]), this.#parts);
      if (answer === undefined) this.#answering.delete(peer);
      return answer?.counts !== undefined;
    } catch (error) {
      if (isUnsupportedQuestion(error)) return false;
      throw error;
    }
  }
}

/** The longest time that a cycle waits for its member to catch up, and the pause between two attempts. */
const MAX_CATCH_UP_MS = 60_000;
const RETRY_MS = 1000;

/** Matches the refusals of verifying-sink.ts. */
const UNVERIFIED =
  /^the receiver says (VERIFICATION_FAILED:|\w+: the stream was applied, but its keys)/;

/** The AES block size. */
const BLOCK_BYTES = 16;

/** Returns receiver limits that read the current settings on every use. */
export function receiverLimits(settings: Settings) {
  return {
    get maxConnections() {
      return settings.get("entropyMaxConnections");
    },
    get maxStreamBytes() {
      return settings.get("entropyMaxStreamBytes");
    },
    get maxStagedBytes() {
      return settings.get("entropyMaxStagedBytes");
    },
    get timeoutMs() {
      return settings.get("entropyTimeoutMs");
    },
  };
}

function sumOf(before: CycleCounts, more: CycleCounts): CycleCounts {
  return {
    peersAttempted: before.peersAttempted + more.peersAttempted,
    peersExchanged: before.peersExchanged + more.peersExchanged,
    rangesDiverged: before.rangesDiverged + more.rangesDiverged,
    rangesRepaired: before.rangesRepaired + more.rangesRepaired,
  };
}
