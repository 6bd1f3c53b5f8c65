// Sends a snapshot as a sequence of streams, each over its own connection.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import { checkTotal, type EntropyCipher } from "../codec/entropy-format.ts";
import type { Transport } from "../transport/transport.ts";
import { sealStream } from "./seal-stream.ts";
import { sendStream } from "./sending-stream.ts";
import {
  addTaken,
  NOTHING_TAKEN,
  type SnapshotRequest,
  type StreamBytes,
  type StreamSource,
  type TakenStream,
} from "./snapshot.ts";

export interface SendSnapshotParts {
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly settings: Settings;
  readonly codec: EntropyFace;
  /** Encrypts the streams. If undefined, they are not encrypted. */
  readonly cipher: EntropyCipher | undefined;
  readonly source: StreamSource;
  readonly request?: SnapshotRequest | undefined;
  /**
   * Called before each stream. Returning false aborts with CLOSED. By default, all streams are
   * sent.
   */
  goesOn?(): boolean;
  /** Called after each stream with its size before encryption. */
  sent?(bytes: number): void;
  /** Returns true if the next streams should be sent after this failure. By default, none are. */
  readonly tolerates?: ((error: RingletError) => boolean) | undefined;
}

/**
 * The result of sending a snapshot: the number of streams, their total size in bytes before
 * encryption, and the receiver's totals.
 */
export interface SentSnapshot {
  readonly streams: number;
  readonly bytes: number;
  /**
   * The receiver's totals. Undefined if it did not acknowledge every stream, which receivers other
   * than Ringlet never do.
   */
  readonly taken: TakenStream | undefined;
}

/**
 * Sends all streams of a snapshot. Rejects with an error of the source or of Transport.dial(), with
 * CodecError, with EntropyError (ENTROPY_TIMEOUT, ENTROPY_CUT, ENTROPY_REFUSED), or with
 * RingletError CLOSED. Streams before the failed one have been accepted.
 */
export async function sendSnapshot(to: HostPort, parts: SendSnapshotParts): Promise<SentSnapshot> {
  const { settings, source } = parts;
  let [streams, bytes] = [0, 0];
  let taken: TakenStream | undefined = NOTHING_TAKEN;
  for await (const stream of source.streams(settings.get("entropyStreamBytes"), parts.request)) {
    if (parts.goesOn?.() === false) throw new RingletError("CLOSED", "the node is closing");
    const outcome = await send(to, stream, parts).catch((error: unknown) => {
      if (error instanceof RingletError && parts.tolerates?.(error)) return NOTHING_TAKEN;
      throw error;
    });
    parts.sent?.(stream.size);
    streams++;
    bytes += stream.size;
    taken = taken === undefined || outcome === undefined ? undefined : addTaken(taken, outcome);
  }
  return { streams, bytes, taken };
}

async function send(
  to: HostPort,
  stream: StreamBytes,
  { runtime, transport, settings, codec, cipher }: Omit<SendSnapshotParts, "source">,
  wantsCounts = false,
): Promise<TakenStream | undefined> {
  const timeoutMs = settings.get("entropyTimeoutMs");
  const headerBytes = settings.get("entropyHeaderBytes");
  // Reject an oversized stream before connecting.
  checkTotal(stream.size);
  const connection = await transport.dial(to, timeoutMs);
  const bytes = sealStream(codec, stream, {
    cipher,
    headerBytes,
    bufferBytes: settings.get("entropyBufferBytes"),
  });
  return await sendStream(connection, bytes, { runtime, timeoutMs, wantsCounts });
}

/** Sends a single stream, and resolves to the verdict with its counts. Rejects like sendSnapshot(). */
export const sendOneStream = (
  to: HostPort,
  stream: StreamBytes,
  parts: Omit<SendSnapshotParts, "source">,
): Promise<TakenStream | undefined> => send(to, stream, parts, true);

/**
 * Returns true if a receiver has refused a question as such. An application's sink may not
 * support questions, and a node may refuse a stream this long.
 */
export const isUnsupportedQuestion = (error: unknown): boolean =>
  error instanceof RingletError &&
  error.code === "ENTROPY_REFUSED" &&
  !/says ENTROPY_(DOES_NOT_FIT|BUSY)/.test(error.message);
