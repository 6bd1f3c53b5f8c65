// The entropy channel of a node: takes snapshots in, and sends its own to others when it is told to, and every now and then.

import { RingletError } from "../base/errors.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import type { EntropyCipher } from "../codec/entropy-format.ts";
import type { Listener } from "../transport/stream.ts";
import type { Transport } from "../transport/transport.ts";
import { badSetting, readPeers } from "./addresses.ts";
import { EntropyError } from "./entropy-error.ts";
import { EntropyReceiver } from "./receiver.ts";
import { type SentSnapshot, sendSnapshot } from "./send-snapshot.ts";
import type { StreamSink, StreamSource } from "./snapshot.ts";
import type { StagingParts } from "./staged-bytes.ts";

export interface EntropyChannelParts {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  readonly transport: Transport;
  readonly codec: EntropyFace;
  /** Undefined: streams are plain, which the setting entropyAllowPlain must allow. */
  readonly cipher: EntropyCipher | undefined;
  readonly source: StreamSource;
  readonly sink: StreamSink;
  /** Whether only Ringlet nodes can read what is sent now; left out: no. */
  readonly isForNodes?: () => boolean;
  /** Where long streams wait until they are whole; left out: in memory. */
  readonly openScratch?: StagingParts["openScratch"];
  /** Where streams come in; undefined: nowhere. */
  readonly listen: HostPort | undefined;
}

/** What one cycle, or all together, have come to. */
export interface CycleCounts {
  readonly peersAttempted: number;
  readonly peersExchanged: number;
  /** Streams with records that were sent, and those of them that the receiver has taken. */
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
  #listener: Listener | undefined;
  #timer: Timer | undefined;
  #inCycle = false;
  #closed = false;
  /** The last cycle, all cycles together, and how many there were. */
  lastCycle = NO_COUNTS;
  total = NO_COUNTS;
  cycles = 0;
  /** Streams that came in and were taken, or not, and their records. */
  streamsTaken = 0;
  streamsRefused = 0;
  recordsApplied = 0;
  /** Streams that went out, and their plain bytes. */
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
      taken: (from, taken) => {
        this.streamsTaken++;
        this.recordsApplied += taken.applied;
        log.info("A stream of a snapshot was accepted.", { from, ...taken });
      },
      refused: (from, { code, message }) => {
        this.streamsRefused++;
        log.warn("A stream of a snapshot was refused.", { from, code, reason: message });
      },
    });
  }

  /** Where streams come in. */
  get listener(): Listener | undefined {
    return this.#listener;
  }

  /** Connections on which streams come in. */
  get connections(): number {
    return this.#receiver.connections;
  }

  /** Bytes of streams that are not whole yet. */
  get stagedBytes(): number {
    return this.#receiver.stagedBytes;
  }

  /** Listens, and begins the first cycle. Rejects with ListenError. */
  async start(): Promise<void> {
    const { transport, listen } = this.#parts;
    if (listen !== undefined) {
      this.#listener = await transport.listen(listen, (stream) => this.#receiver.accept(stream));
    }
    if (this.#peers.length > 0) this.#beginCycle();
  }

  /** Sends a snapshot of this node, as sendSnapshot(). */
  async send(to: HostPort): Promise<SentSnapshot> {
    const { isForNodes, log } = this.#parts;
    const sent = await sendSnapshot(to, {
      ...this.#parts,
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

  /** Ends all of it; what is being applied is applied to its end. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    this.#receiver.close();
    await this.#listener?.close();
  }

  #beginCycle(): void {
    const { runtime, settings } = this.#parts;
    this.#timer = runtime.after(settings.get("entropyIntervalMs"), () => this.#beginCycle());
    // One that still runs goes on instead.
    if (!this.#inCycle) void this.#cycle();
  }

  async #cycle(): Promise<void> {
    const { log } = this.#parts;
    this.#inCycle = true;
    const counts = { ...NO_COUNTS } as { -readonly [K in keyof CycleCounts]: number };
    for (const peer of this.#peers) {
      if (this.#closed) break;
      counts.peersAttempted++;
      try {
        const { streams, taken } = await this.send(peer);
        counts.peersExchanged++;
        counts.rangesDiverged += streams;
        if (taken === undefined || taken.refused === 0) counts.rangesRepaired += streams;
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        const { code, message } = error;
        log.warn("A snapshot could not be sent.", {
          to: formatHostPort(peer),
          code,
          reason: message,
        });
      }
    }
    this.cycles++;
    this.lastCycle = counts;
    this.total = sumOf(this.total, counts);
    this.#inCycle = false;
    log.info("The snapshots of this cycle have been sent.", { ...counts });
  }
}

/** Bytes of a block of AES. */
const BLOCK_BYTES = 16;

/** What the settings of a node say, at every use. */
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
