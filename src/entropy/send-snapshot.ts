// Sends a snapshot, stream by stream, each over a connection of its own.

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
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSource,
  type TakenStream,
} from "./snapshot.ts";

export interface SendSnapshotParts {
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly settings: Settings;
  readonly codec: EntropyFace;
  /** Undefined: the streams are plain. */
  readonly cipher: EntropyCipher | undefined;
  readonly source: StreamSource;
  /** Whether the next stream is to be sent; always, where it is left out. */
  goesOn?(): boolean;
  /** A stream of so many plain bytes has been sent. */
  sent?(bytes: number): void;
}

/** A snapshot that was sent: its streams and their plain bytes, and what its receiver has said of them together. */
export interface SentSnapshot {
  readonly streams: number;
  readonly bytes: number;
  /** Undefined where the receiver has not spoken of each stream: those of other engines never do. */
  readonly taken: TakenStream | undefined;
}

/**
 * Sends all streams of a snapshot. Rejects with the errors of its source, of Transport.dial(), CodecError, EntropyError
 * (ENTROPY_TIMEOUT, ENTROPY_CUT, ENTROPY_REFUSED), or RingletError CLOSED; the streams before that one have been taken.
 */
export async function sendSnapshot(to: HostPort, parts: SendSnapshotParts): Promise<SentSnapshot> {
  const { settings, source } = parts;
  let [streams, bytes] = [0, 0];
  let taken: TakenStream | undefined = NOTHING_TAKEN;
  for await (const stream of source.streams(settings.get("entropyStreamBytes"))) {
    if (parts.goesOn?.() === false) throw new RingletError("CLOSED", "the node is closing");
    const outcome = await send(to, stream, parts);
    parts.sent?.(stream.size);
    streams++;
    bytes += stream.size;
    taken = taken === undefined || outcome === undefined ? undefined : added(taken, outcome);
  }
  return { streams, bytes, taken };
}

async function send(
  to: HostPort,
  stream: StreamBytes,
  { runtime, transport, settings, codec, cipher }: SendSnapshotParts,
): Promise<TakenStream | undefined> {
  const timeoutMs = settings.get("entropyTimeoutMs");
  const headerBytes = settings.get("entropyHeaderBytes");
  // What is too long is told before anybody is bothered.
  checkTotal(stream.size);
  const connection = await transport.dial(to, timeoutMs);
  const bytes = sealStream(codec, stream, {
    cipher,
    headerBytes,
    bufferBytes: settings.get("entropyBufferBytes"),
  });
  return await sendStream(connection, bytes, { runtime, timeoutMs });
}

function added(before: TakenStream, more: TakenStream): TakenStream {
  return {
    records: before.records + more.records,
    applied: before.applied + more.applied,
    refused: before.refused + more.refused,
    elsewhere: before.elsewhere + more.elsewhere,
  };
}
