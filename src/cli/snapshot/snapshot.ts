// `ringlet snapshot export` and `import`: snapshots of nodes go over the entropy channel, and files
// of Redis and Valkey over a client connection.

import { readFileSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { RingletError } from "../../base/errors.ts";
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import { ENTROPY } from "../../base/layouts/codec.ts";
import { Settings } from "../../base/settings/settings.ts";
import type { Codec } from "../../codec/codec.ts";
import type { EntropyCipher } from "../../codec/entropy-format.ts";
import { Progress } from "../../migration/progress.ts";
import { type ImportSource, openSource } from "../../migration/rdb/import-source.ts";
import { NoAnswerError, type NodeConnection } from "../../migration/rdb/node-connection.ts";
import { PIECE_BYTES, type RdbFile, temporaryFile } from "../../migration/rdb/rdb-file.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { scratchFiles } from "../../runtime/node/disk/scratch-file.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { tcpTransport } from "../../runtime/node/net/tcp-transport.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { loadEntropyCipher } from "../../runtime/node/snapshot/entropy-cipher.ts";
import { looksLikeTicket } from "../../server/tickets/tickets.ts";
import { kindOf } from "../../snapshot/any-snapshot.ts";
import { EntropyError } from "../../snapshot/entropy-error.ts";
import { InTurn } from "../../snapshot/in-turn.ts";
import { EntropyReceiver } from "../../snapshot/receiver.ts";
import { sendSnapshot } from "../../snapshot/send-snapshot.ts";
import { beginningOf, type StreamSource, type TakenStream } from "../../snapshot/snapshot.ts";
import { UsageError } from "../arguments/given.ts";
import { askNode, replyText } from "../connect/node-session.ts";
import { CannotAskError, CannotSnapshotError } from "../refusals.ts";
import { enableFailover, withConnection } from "./connection.ts";
import { SnapshotReader, SnapshotWriter } from "./file.ts";
import { findMembers, type SnapshotMembers } from "./members.ts";
import { MigrationCheck } from "./migration-check.ts";
import { ProgressLines, type ProgressStream } from "./progress.ts";
import type { SnapshotOptions } from "./snapshot-options.ts";

/**
 * Runs the command and resolves to a summary line. Rejects with CannotSnapshotError,
 * CannotAskError, or UsageError if the file cannot be used.
 */
export async function snapshot(
  options: SnapshotOptions,
  progressStream: ProgressStream = process.stderr,
): Promise<string> {
  const run = options.action === "export" ? runExport : runImport;
  const lines = new ProgressLines(progressStream);
  try {
    return await withCliErrors(options, () => run(options, new Progress(lines)));
  } finally {
    lines.clear();
  }
}

async function runExport(options: SnapshotOptions, progress: Progress): Promise<string> {
  const migration = new MigrationCheck();
  const summary = await writeExport(options, progress, migration);
  return summary + (options.web ? LEFT_OUT : await usersNote(options)) + migration.note;
}

const LEFT_OUT =
  "; an RDB file has no ACL users, CONFIG SET changes, cached scripts or replicated collections";

/** Returns true for a ticket or an ACL user, which may also be given as "user:password". */
const mayBeRestricted = ({ user = "default", password = "" }: SnapshotOptions): boolean =>
  user !== "default" || looksLikeTicket(password) || password.includes(":");

/** Returns a warning if the node has ACL users, because no kind of export includes them. */
async function usersNote(options: SnapshotOptions): Promise<string> {
  // A user may lack the permission to list the others.
  const isNamedUser = (options.user ?? "default") !== "default";
  const users = isNamedUser ? [] : await askNode(options, ["ACL", "USERS"]).catch(() => []);
  const hasUsers = isNamedUser || (Array.isArray(users) && users.length > 1);
  return hasUsers ? "; ACL users are not included: save the output of ACL LIST" : "";
}

async function writeExport(
  options: SnapshotOptions,
  progress: Progress,
  migration: MigrationCheck,
): Promise<string> {
  const { file, target, writesRdb, skipsFunctions } = options;
  if (!writesRdb) return exportTo(file, options, channelOf(options, progress), migration);
  const { exportRdb } = await import("../../migration/rdb/export-rdb.ts");
  const { ExportFile } = await import("../../migration/rdb/export-file.ts");
  const { loadRdbModule } = await import("../../runtime/node/wasm/rdb.ts");
  const needsDefinitions = options.web !== undefined || mayBeRestricted(options);
  return withConnection(options, { codec: loadCodec(), progress }, async (node) => {
    const line = await exportRdb(node, new ExportFile(file), target, {
      module: loadRdbModule(),
      skipsFunctions,
      needsDefinitions,
      check: migration.run,
    });
    if (options.web === undefined) return line;
    const { restoreNote } = await import("../../migration/rdb/fit-memory.ts");
    // The file is complete by now, so the export succeeds even if the node does not answer.
    return line + (await restoreNote(node.shards?.nodes ?? [node]).catch(() => ""));
  });
}

async function runImport(options: SnapshotOptions, progress: Progress): Promise<string> {
  const codec = loadCodec();
  // A wrong key file is reported first, whatever the file to import is.
  if (options.prefersChannel) cipherOf(options);
  const source = await openSource(options.file, codec);
  if (source === undefined) {
    const stats = statSync(options.file);
    if (stats.isFile() && stats.size === 0 && !options.prefersChannel) {
      throw new RdbError("RDB_BROKEN", `${options.file} is empty; copy it again`);
    }
    // This throws the error of the file system, which says that a file is needed.
    if (stats.isDirectory()) readFileSync(options.file);
    if (options.web !== undefined) {
      throw new RdbError(
        "RDB_UNKNOWN",
        `${options.file} was not imported: it is not an RDB file or an append-only file, which are the formats that a URL accepts. If it is a native snapshot, export an RDB file instead`,
      );
    }
    return importSnapshot(
      options,
      channelOf(
        options,
        progress,
        `${options.file} is not an RDB file. For a snapshot of a node, `,
      ),
    );
  }
  const { checkRdb, importRdb, withAdvice } = await import("../../migration/rdb/import-rdb.ts");
  try {
    const checked = await checkRdb(source, progress);
    const isRdb = checked !== undefined && !source.hasManifest;
    if (options.prefersChannel && !isRdb)
      return await importAof(source, options, channelOf(options, progress));
    return await withConnection(options, { codec, progress }, async (node) => {
      await enableFailover(node, options, codec);
      const functions = options.skipsFunctions ? "skipped" : "optional";
      const how = { codec, functions, skipsUnsupported: options.skipsUnsupported } as const;
      if (options.web === undefined) return importRdb(source, checked, node, how);
      await requireMemoryReport(node);
      return (await importRdb(source, checked, node, how)) + LEFT_OUT;
    });
  } catch (error) {
    throw withAdvice(error, source.path, options.prefersChannel ? undefined : "--skip-unsupported");
  } finally {
    for (const { file } of source.parts) file.close();
  }
}

/** Without these fields of INFO, an import could not tell whether the data fits. */
async function requireMemoryReport(first: NodeConnection): Promise<void> {
  for (const node of first.shards?.nodes ?? [first]) {
    if ((await node.info("memory")).has("used_memory")) continue;
    throw new RdbError(
      "RDB_REFUSED",
      `${node.at} does not report its free memory to this ticket or user. Use the password, a ticket with "admin": true, or a user that may run INFO`,
    );
  }
}

function cipherOf({ settings }: SnapshotOptions, progress?: Progress): EntropyCipher | undefined {
  const { reconKeyFile = "", reconIvFile = "" } = settings;
  const log = { warn: (message: string) => progress?.note(message) };
  return withUsageErrors(() => loadEntropyCipher(reconKeyFile, reconIvFile, log));
}

/** Returns what the entropy channel needs. `context` starts the message if there is no key. */
function channelOf(options: SnapshotOptions, progress: Progress, context = ""): Parts {
  const cipher = cipherOf(options, progress);
  const settings = new Settings(options.settings);
  if (cipher === undefined && !settings.get("entropyAllowPlain")) {
    throw new EntropyError(
      "ENTROPY_NO_KEY",
      `${context}give the files of the node's key, --recon-key-file and --recon-iv-file, or --entropy-allow-plain yes if it has none`,
    );
  }
  return { codec: loadCodec(), cipher, settings, progress };
}

/** Runs `work`, and converts its errors into CLI errors. */
async function withCliErrors<T>({ file }: SnapshotOptions, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof NoAnswerError) throw new CannotAskError(error.message, { cause: error });
    if (error instanceof RingletError) {
      throw new CannotSnapshotError(`${error.code}: ${error.message}`, { cause: error });
    }
    if (!(error instanceof Error && "syscall" in error)) throw error;
    throw new UsageError(`--file cannot be used: ${whyNot(file, error)}`, { cause: error });
  }
}

/** Runs `read`, and reports a problem with the key files as a UsageError. */
function withUsageErrors<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new UsageError(`${error.code}: ${error.message}`, { cause: error });
  }
}

interface Parts {
  readonly codec: Codec;
  readonly cipher: EntropyCipher | undefined;
  readonly settings: Settings;
  readonly progress: Progress;
}

/** Maximum concurrent connections during an export. A node sends its streams one at a time. */
const EXPORT_CONNECTIONS = 4;

async function exportTo(
  file: string,
  options: SnapshotOptions,
  { codec, cipher, settings, progress }: Parts,
  migration: MigrationCheck,
): Promise<string> {
  const writer = new SnapshotWriter(file, codec, {
    cipher,
    headerBytes: settings.get("entropyHeaderBytes"),
    bufferBytes: settings.get("entropyBufferBytes"),
  });
  const countWritten = (bytes: number) => progress.count("exporting", bytes, undefined, "bytes");
  let refusal: RingletError | undefined;
  const receiver = new EntropyReceiver({
    runtime: nodeRuntime,
    codec,
    cipher,
    sink: new InTurn().sink({ take: (stream) => writer.append(stream, countWritten) }),
    openScratch: scratchFiles(""),
    allowPlain: settings.get("entropyAllowPlain"),
    limits: {
      maxConnections: EXPORT_CONNECTIONS,
      maxStreamBytes: ENTROPY.maxSnapshotBytes,
      maxStagedBytes: EXPORT_CONNECTIONS * ENTROPY.maxSnapshotBytes,
      timeoutMs: settings.get("entropyTimeoutMs"),
    },
    taken: () => {},
    refused: (_from, error) => {
      refusal = error;
    },
  });
  try {
    const cluster = await findMembers(options, { codec, progress });
    await withConnection(options, { codec, progress }, migration.run);
    const listener = await tcpTransport().listen(options.receiveAt, (stream) =>
      receiver.accept(stream),
    );
    try {
      const { host, port } = listener;
      const command = ["RINGLET", "SNAPSHOT", "SEND", formatHostPort({ host, port })];
      const sent = { streams: 0, records: 0, bytes: 0 };
      for (const access of cluster?.members.map((member) => member.access) ?? [options]) {
        const reply = await askNode(access, command);
        if (reply instanceof RingletError) throw refusal ?? reply;
        const numbers = numbersOf(reply);
        if (numbers.divided && cluster === undefined) {
          throw new EntropyError(
            "ENTROPY_INCOMPLETE",
            "the node has only a part of the keys, and does not name the other members; nothing was written. Allow this user to run RINGLET MEMBERS",
          );
        }
        for (const name of ["streams", "records", "bytes"] as const) sent[name] += numbers[name]!;
      }
      await cluster?.requireUnmoved("nothing was written");
      await withConnection(options, { codec, progress }, migration.run);
      if (sent.streams !== writer.streams) {
        throw new EntropyError(
          "ENTROPY_SOURCE",
          `the node reported ${sent.streams} streams, but ${writer.streams} arrived; nothing was written`,
        );
      }
      writer.finish();
      const from = cluster === undefined ? "" : ` from ${membersText(cluster)}`;
      return `exported ${sent.records} records in ${streamsText(sent.streams)} (${sent.bytes} bytes)${from} to ${file}${await indexesNote(options)}${cluster ? "" : await shareNote(options)}`;
    } finally {
      receiver.close();
      await listener.close();
    }
  } catch (error) {
    writer.abandon();
    throw error;
  }
}

/** Returns a warning if the node is a ring member that stores only a part of the keys. */
async function shareNote(options: SnapshotOptions): Promise<string> {
  const reply = await askNode(options, ["RINGLET", "MEMBERS"]).catch(() => undefined);
  const racks = (Array.isArray(reply) ? reply : []).map((member) => {
    const fields = (member as unknown[]).map(replyText);
    return ["datacenter", "rack"].map((name) => fields[fields.indexOf(name) + 1]).join("/");
  });
  if (new Set(racks).size === racks.length) return "";
  const strict = await askNode(options, ["CONFIG", "GET", "strict"]).catch(() => undefined);
  if (Array.isArray(strict) && /all/i.test(replyText(strict[1]))) return "";
  return "; the file has only the keys of this member: also export the other members of its rack, or export an RDB file";
}

/** Returns a warning if the node has search indexes, because a native snapshot has only keys. */
async function indexesNote(options: SnapshotOptions): Promise<string> {
  // The file is complete by now, so the export succeeds even if the node does not answer.
  const info = await askNode(options, ["INFO", "search"]).catch(() => undefined);
  if (info === undefined || info instanceof RingletError) return "";
  if (!/^search_number_of_indexes:[1-9]/m.test(replyText(info))) return "";
  return "; a native snapshot does not include the definitions of search indexes: export an RDB file to save them";
}

async function importSnapshot(options: SnapshotOptions, parts: Parts): Promise<string> {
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
async function importAof(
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

const membersText = ({ members: { length } }: SnapshotMembers): string =>
  `${length} ${length === 1 ? "member" : "members"}`;

const streamsText = (count: number): string => `${count} ${count === 1 ? "stream" : "streams"}`;

/** Converts a reply of alternating names and integers into an object. */
function numbersOf(reply: unknown): Record<string, number> {
  const numbers: Record<string, number> = {};
  if (!Array.isArray(reply)) return numbers;
  for (let at = 0; at + 1 < reply.length; at += 2) {
    numbers[Buffer.from(reply[at] as Uint8Array).toString()] = Number(reply[at + 1]);
  }
  return numbers;
}
