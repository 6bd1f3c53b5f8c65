// Imports a snapshot file or an append-only file over the entropy channel.

import { writeFile } from "node:fs/promises";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { ENTROPY } from "../../base/layouts/codec.ts";
import type { Progress } from "../../migration/progress.ts";
import type { ImportSource } from "../../migration/rdb/import-source.ts";
import { PIECE_BYTES, type RdbFile, temporaryFile } from "../../migration/rdb/rdb-file.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { tcpTransport } from "../../runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { kindOf } from "../../snapshot/any-snapshot.ts";
import { EntropyError } from "../../snapshot/entropy-error.ts";
import { sendSnapshot } from "../../snapshot/send-snapshot.ts";
import { beginningOf, type StreamSource, type TakenStream } from "../../snapshot/snapshot.ts";
import { CannotAskError } from "../refusals.ts";
import { membersText, type Parts, streamsText } from "./channel-parts.ts";
import { SnapshotReader } from "./file.ts";
import { findMembers, type SnapshotMembers } from "./members.ts";
import type { SnapshotOptions } from "./snapshot-options.ts";

export async function importSnapshot(options: SnapshotOptions, parts: Parts): Promise<string> {
  const { codec, cipher, settings } = parts;
  const source = new SnapshotReader(options.file, codec, {
    ...(cipher === undefined ? {} : { cipher }),
    allowPlain: settings.get("entropyAllowPlain"),
  });
  try {
    // Validate the whole file before sending any of it.
    const bytes = await source.check((done, total) =>
      parts.progress.count("checking the file", done, total, "bytes"),
    );
    const cluster = await clusterToImportInto(options, parts);
    if (cluster !== undefined) return await sendToMembers(source, bytes, cluster, parts);
    await requireFit(source, bytes, [options.to], parts);
    return await send(source, bytes, options, parts);
  } finally {
    source.close();
  }
}

async function clusterToImportInto(
  options: SnapshotOptions,
  parts: Parts,
): Promise<SnapshotMembers | undefined> {
  if (options.hasTo) return undefined;
  return findMembers(options, parts).catch((error: unknown) => {
    // The default channel may work without --node, and reports the keys of other members.
    if (error instanceof CannotAskError) return undefined;
    throw error;
  });
}

/** Sends the whole snapshot to each member, which applies the records of its own slots. */
async function sendToMembers(
  source: StreamSource,
  bytes: number,
  cluster: SnapshotMembers,
  parts: Parts,
): Promise<string> {
  const channels = cluster.members.map(({ access, channel }) => {
    if (channel !== undefined) return channel;
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      `the member at ${formatHostPort(access.node)} has no entropy channel; nothing was written. Start all members with --entropy-listen and the key files`,
    );
  });
  await requireFit(source, bytes, channels, parts);
  let [line, applied] = ["", 0];
  for (const [at, to] of channels.entries()) {
    const step = `importing into member ${at + 1} of ${channels.length}`;
    const { streams, taken } = await sendTo(
      to,
      withProgress(source, parts.progress, step, bytes),
      parts,
    );
    line = `imported ${taken.records} records in ${streamsText(streams)}`;
    applied += taken.applied;
    // A member runs a command snapshot as a client does, so it has reached all members.
    if (taken.elsewhere === 0 && (await hasOnlyCommands(source))) break;
  }
  await cluster.requireUnmoved("some keys may not have been imported");
  return `${line} into ${membersText(cluster)}: ${applied} were new`;
}

async function hasOnlyCommands(source: StreamSource): Promise<boolean> {
  for await (const stream of source.streams(ENTROPY.maxSnapshotBytes)) {
    if (kindOf(await beginningOf(stream)) === "records") return false;
  }
  return true;
}

/** The refusal of a backend without BF.LOADCHUNK, such as Valkey, which may still have BF.ADD. */
const LACKS_CHUNKS = /bf\.loadchunk.*nothing of (it|the stream) was applied/is;

/** Imports an append-only file over the entropy channel. */
export async function importAof(
  source: ImportSource,
  options: SnapshotOptions,
  parts: Parts,
): Promise<string> {
  const { replayAsCommands } = await import("../../migration/aof/as-commands.ts");
  const { replayNotes } = await import("../../migration/rdb/import-rdb.ts");
  const isPlain = source.parts.length === 1 && !source.parts[0]!.file.isRdb;
  const replayed = await replayAsCommands(source, parts.codec, parts.progress).catch(
    (error: unknown) => {
      if (isPlain && error instanceof RdbError && error.code === "AOF_UNKNOWN_COMMAND")
        return undefined;
      throw error;
    },
  );
  // A backend may have commands that Ringlet does not. The node checks that before it runs any.
  const sendUnchanged = async () => {
    const { requireSafeUnchanged } = await import("../../migration/aof/unchanged-file.ts");
    const { file } = source.parts[0]!;
    requireSafeUnchanged(file, Date.now());
    return send(oneStream(file), file.size, options, parts);
  };
  if (replayed === undefined) return sendUnchanged();
  try {
    const commands = oneStream(replayed.file);
    const { size } = replayed.file;
    await requireFit(commands, size, [options.to], parts);
    return (await send(commands, size, options, parts)) + replayNotes(replayed);
  } catch (error) {
    if (isPlain && error instanceof Error && LACKS_CHUNKS.test(error.message))
      return sendUnchanged();
    throw error;
  } finally {
    replayed.file.close();
  }
}

const oneStream = (file: RdbFile): StreamSource => ({
  async *streams() {
    yield {
      size: file.size,
      async *pieces() {
        const input = file.input();
        while (input.left > 0) yield input.take(Math.min(input.left, PIECE_BYTES));
      },
    };
  },
});

/** Reports how much of the streams has been read. `total` is the sum of their sizes. */
const withProgress = (
  source: StreamSource,
  progress: Progress,
  step: string,
  total: number,
): StreamSource => ({
  async *streams(...args) {
    let earlier = 0;
    for await (const stream of source.streams(...args)) {
      const start = earlier;
      earlier += stream.size;
      yield {
        size: stream.size,
        async *pieces() {
          let done = start;
          for await (const piece of stream.pieces()) {
            done += piece.length;
            progress.count(step, done, total, "bytes");
            yield piece;
          }
        },
      };
    }
  },
});

/** Asks each node whether it can store all streams. Rejects with EntropyError if one cannot. */
async function requireFit(
  source: StreamSource,
  bytes: number,
  channels: readonly HostPort[],
  parts: Parts,
): Promise<void> {
  const { sizeList } = await import("./size-list.ts");
  const measured = withProgress(source, parts.progress, "measuring the memory needed", bytes);
  const pieces = sizeList(measured.streams(ENTROPY.maxSnapshotBytes), parts.codec);
  const list = await temporaryFile((path) => writeFile(path, pieces, { mode: 0o600 }));
  try {
    const transport = tcpTransport();
    for (const to of channels) {
      await sendSnapshot(to, {
        ...parts,
        runtime: nodeRuntime,
        transport,
        source: oneStream(list),
      });
    }
  } catch (error) {
    // An older node does not support size lists, and another node may refuse a stream this long.
    // Both still check each stream of the snapshot.
    const isRefused = error instanceof EntropyError && error.code === "ENTROPY_REFUSED";
    if (!isRefused || error.message.includes("says ENTROPY_DOES_NOT_FIT")) throw error;
  } finally {
    list.close();
  }
}

async function send(
  source: StreamSource,
  bytes: number,
  { to }: SnapshotOptions,
  parts: Parts,
): Promise<string> {
  const counted = withProgress(source, parts.progress, "importing", bytes);
  const { streams, taken } = await sendTo(to, counted, parts);
  const { records, applied, elsewhere } = taken;
  const others =
    elsewhere === 0
      ? ""
      : `; ${elsewhere} belong to other members: import the file into those members too`;
  return `imported ${records} records in ${streamsText(streams)} into ${formatHostPort(to)}: ${applied} were new${others}`;
}

/** Rejects with EntropyError unless the node confirms that it has accepted all records. */
async function sendTo(
  to: HostPort,
  source: StreamSource,
  parts: Parts,
): Promise<{ readonly streams: number; readonly taken: TakenStream }> {
  const transport = tcpTransport();
  const { streams, taken } = await sendSnapshot(to, {
    ...parts,
    runtime: nodeRuntime,
    transport,
    source,
  });
  if (taken === undefined) {
    throw new EntropyError(
      "ENTROPY_CUT",
      `${formatHostPort(to)} closed the connection without an answer, so it is unknown whether it applied the snapshot. Check its log. It is safe to import again`,
    );
  }
  const { records, applied, refused } = taken;
  if (refused > 0) {
    throw new EntropyError(
      "ENTROPY_NOT_APPLIED",
      `${formatHostPort(to)} refused ${refused} of ${records} records, which are stamped too far ahead of its clock, and applied ${applied}. Correct the clock. It is safe to import again`,
    );
  }
  return { streams, taken };
}
