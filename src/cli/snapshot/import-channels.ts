// Sends the streams and the questions of an import to entropy channels.

import { writeFile } from "node:fs/promises";
import { PIECE_BYTES, type RdbFile, temporaryFile } from "../../backup/rdb/rdb-file.ts";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { EntropyError } from "../../native-snapshot/entropy-error.ts";
import { isUnsupportedQuestion, sendOneStream } from "../../native-snapshot/send-snapshot.ts";
import type { ImportCounts, StreamBytes, TakenStream } from "../../native-snapshot/snapshot.ts";
import { tcpTransport } from "../../runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import type { Parts } from "./channel-parts.ts";

/**
 * Sends a stream that changes nothing to each channel, and resolves to the answers. An
 * application's sink has none. Rejects with EntropyError, also if a node says that the snapshot does not fit.
 */
export async function askChannels(
  channels: readonly HostPort[],
  question: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  parts: Parts,
): Promise<(ImportCounts | undefined)[]> {
  const file = await temporaryFile((path) => writeFile(path, question, { mode: 0o600 }));
  try {
    const answers: (ImportCounts | undefined)[] = [];
    for (const to of channels) {
      const taken = await sendOne(to, streamOfFile(file), parts).catch((error: unknown) => {
        if (!isUnsupportedQuestion(error)) throw error;
      });
      answers.push(taken?.counts);
    }
    return answers;
  } finally {
    file.close();
  }
}

/** Rejects with EntropyError unless the node confirms the stream. */
export async function importStream(
  to: HostPort,
  stream: StreamBytes,
  parts: Parts,
): Promise<TakenStream> {
  const taken = await sendOne(to, stream, parts);
  if (taken !== undefined) return taken;
  throw new EntropyError(
    "ENTROPY_CUT",
    `${formatHostPort(to)} closed the connection without an answer, so it is unknown whether it applied the snapshot. Check its log. It is safe to import again`,
  );
}

const sendOne = (to: HostPort, stream: StreamBytes, parts: Parts) =>
  sendOneStream(to, stream, { ...parts, runtime: nodeRuntime, transport: tcpTransport() });

export const streamOfFile = (file: RdbFile): StreamBytes => ({
  size: file.size,
  async *pieces() {
    const input = file.input();
    while (input.left > 0) yield input.take(Math.min(input.left, PIECE_BYTES));
  },
});
