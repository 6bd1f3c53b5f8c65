// Imports a snapshot file or an append-only file over the entropy channel.

import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { ENTROPY } from "../../base/layouts/codec.ts";
import type { Progress } from "../../migration/progress.ts";
import type { ImportSource } from "../../migration/rdb/import-source.ts";
import type { RdbFile } from "../../migration/rdb/rdb-file.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { EntropyError } from "../../snapshot/entropy-error.ts";
import {
  addTaken,
  NOTHING_TAKEN,
  type StreamBytes,
  type StreamSource,
  type TakenStream,
} from "../../snapshot/snapshot.ts";
import { CannotAskError } from "../refusals.ts";
import { membersText, type Parts, streamsText } from "./channel-parts.ts";
import { SnapshotReader } from "./file.ts";
import { FileSurvey } from "./file-survey.ts";
import { askChannels, importStream, streamOfFile } from "./import-channels.ts";
import { type FlushPlan, planFlushes } from "./import-flushes.ts";
import { findMembers, type SnapshotMembers } from "./members.ts";
import { withoutFlushes, withoutMarks } from "./rewritten-streams.ts";
import type { SnapshotOptions } from "./snapshot-options.ts";

/** A file that has been validated. */
interface CheckedFile {
  readonly source: StreamSource;
  /** The size of its streams. */
  readonly bytes: number;
  readonly survey: FileSurvey;
}

/** What one channel has answered to all streams. */
interface Sent {
  readonly streams: number;
  readonly taken: TakenStream;
}

export async function importSnapshot(options: SnapshotOptions, parts: Parts): Promise<string> {
  const { codec, cipher, settings } = parts;
  const source = new SnapshotReader(options.file, codec, {
    ...(cipher === undefined ? {} : { cipher }),
    allowPlain: settings.get("entropyAllowPlain"),
  });
  try {
    // Validate the whole file before sending any of it.
    const survey = new FileSurvey(codec);
    const bytes = await source.check(
      (done, total) => parts.progress.count("checking the file", done, total, "bytes"),
      (stream) => survey.read(stream),
    );
    return await importChecked({ source, bytes, survey }, options, parts);
  } finally {
    source.close();
  }
}

async function importChecked(
  file: CheckedFile,
  options: SnapshotOptions,
  parts: Parts,
): Promise<string> {
  const { source, bytes, survey } = file;
  const cluster = await clusterToImportInto(options, parts);
  const channels = cluster === undefined ? [options.to] : channelsOf(cluster);
  const flushes = await planFlushes(source, survey, channels, options.flush, parts);
  await requireFit(source, bytes, channels, parts);
  // Each member applies the records of its own slots, but runs commands as a client does.
  const receivers = survey.hasRecords ? channels : channels.slice(0, 1);
  const results: Sent[] = [];
  for (const [at, to] of receivers.entries()) {
    const step = cluster ? `importing into member ${at + 1} of ${channels.length}` : "importing";
    const adapted = adaptedFor(to, source, flushes, parts);
    results.push(await sendTo(to, withProgress(adapted, parts.progress, step, bytes), parts));
  }
  await cluster?.requireUnmoved("some keys may not have been imported");
  const all = results.map(({ taken }) => taken).reduce(addTaken);
  const line = cluster
    ? importedText(results[0]!, membersText(cluster), all.applied)
    : lineOfOne(results[0]!, options.to);
  const incomplete =
    survey.incomplete && `; the file is INCOMPLETE: ${printable(survey.incomplete)}`;
  return line + storageNotes(all, flushes) + (incomplete ?? "");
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

const channelsOf = ({ members }: SnapshotMembers): HostPort[] =>
  members.map(({ access, channel }) => {
    if (channel !== undefined) return channel;
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      `the member at ${formatHostPort(access.node)} has no entropy channel; nothing was written. Start all members with --entropy-listen and the key files`,
    );
  });

const adaptedFor = (
  to: HostPort,
  source: StreamSource,
  { skips, older }: FlushPlan,
  { codec }: Parts,
): StreamSource => ({
  async *streams(...args) {
    for await (const stream of source.streams(...args)) {
      const readable = older.has(to) ? await withoutMarks(stream) : stream;
      yield skips ? await withoutFlushes(readable, codec) : readable;
    }
  },
});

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
    return sendCommands(file, options, parts);
  };
  if (replayed === undefined) return sendUnchanged();
  try {
    await requireFit(oneStream(replayed.file), replayed.file.size, [options.to], parts);
    return (await sendCommands(replayed.file, options, parts)) + replayNotes(replayed);
  } catch (error) {
    if (isPlain && error instanceof Error && LACKS_CHUNKS.test(error.message))
      return sendUnchanged();
    throw error;
  } finally {
    replayed.file.close();
  }
}

async function sendCommands(file: RdbFile, { to }: SnapshotOptions, parts: Parts): Promise<string> {
  const counted = withProgress(oneStream(file), parts.progress, "importing", file.size);
  return lineOfOne(await sendTo(to, counted, parts), to);
}

const oneStream = (file: RdbFile): StreamSource => ({
  async *streams(): AsyncGenerator<StreamBytes> {
    yield streamOfFile(file);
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
  await askChannels(channels, pieces, parts);
}

/** Rejects with EntropyError unless the node confirms that it has accepted all records. */
async function sendTo(to: HostPort, source: StreamSource, parts: Parts): Promise<Sent> {
  let [streams, taken] = [0, NOTHING_TAKEN];
  for await (const stream of source.streams(ENTROPY.maxSnapshotBytes)) {
    taken = addTaken(taken, await importStream(to, stream, parts));
    streams++;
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

const importedText = ({ streams, taken }: Sent, into: string, applied: number): string =>
  `imported ${taken.records} records in ${streamsText(streams)} into ${into}: ${applied} were new`;

function lineOfOne(sent: Sent, to: HostPort): string {
  const { applied, elsewhere } = sent.taken;
  const line = importedText(sent, formatHostPort(to), applied);
  if (elsewhere === 0) return line;
  return `${line}; ${elsewhere} belong to other members: import the file into those members too`;
}

function storageNotes({ counts }: TakenStream, flushes: FlushPlan): string {
  const deleted = flushes.deleted + (counts?.deleted ?? 0);
  const keys = deleted === 1 ? "1 key of the target was" : `${deleted} keys of the target were`;
  const minority = counts?.inMinority
    ? "; only a minority of their replicas has some keys, as DC_ONE allows"
    : "";
  return (deleted === 0 ? "" : `; ${keys} deleted`) + flushes.note + minority;
}

const printable = (text: string): string => text.replace(/\p{Cc}/gu, "?");
