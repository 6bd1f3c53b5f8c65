// `ringlet snapshot export` and `import`: snapshots of nodes go over the entropy channel, and files
// of Redis and Valkey over a client connection.

import { readFileSync, statSync } from "node:fs";
import { Progress } from "../../backup/progress.ts";
import { openSource } from "../../backup/rdb/import-source.ts";
import { NoAnswerError, type NodeConnection } from "../../backup/rdb/node-connection.ts";
import { clocksFrom } from "../../backup/rdb/target-clock.ts";
import type { ReadableCopy } from "../../backup/rdb/unreadable-keys.ts";
import { RingletError } from "../../base/errors.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { whyNot } from "../../runtime/node/files/named-file.ts";
import { looksLikeTicket } from "../../server/tickets/ticket-shape.ts";
import { UsageError } from "../arguments/given.ts";
import { askNode } from "../connect/node-session.ts";
import { CannotAskError, CannotSnapshotError } from "../refusals.ts";
import { channelOf, cipherOf } from "./channel-parts.ts";
import { enableFailover, withConnection } from "./connection.ts";
import { MigrationCheck } from "./migration-check.ts";
import { exportTo, withSalvageAdvice } from "./native-export.ts";
import { importAof, importSnapshot } from "./native-import.ts";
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
  const summary = await writeExport(options, progress, migration).catch((error: unknown) => {
    throw withSalvageAdvice(error, options);
  });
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
  const { exportRdb } = await import("../../backup/rdb/export-rdb.ts");
  const { ExportFile } = await import("../../backup/rdb/export-file.ts");
  const { loadRdbModule } = await import("../../runtime/node/wasm/rdb.ts");
  const needsDefinitions = options.web !== undefined || mayBeRestricted(options);
  return withConnection(options, { codec: loadCodec(), progress }, async (node) => {
    const line = await exportRdb(node, () => new ExportFile(file), target, {
      module: loadRdbModule(),
      skipsFunctions,
      needsDefinitions,
      check: migration.run,
    });
    const { restoreNote } = await import("../../backup/rdb/fit-memory.ts");
    // The file is complete by now, so the export succeeds even if the node does not answer.
    return line + (await restoreNote(node.shards?.nodes ?? [node]).catch(() => ""));
  });
}

/** Returns a warning if the target's clock differs from this machine's. */
async function clockNote(options: SnapshotOptions): Promise<string> {
  // The channel of --to may belong to another node than the client address.
  if (options.hasTo) return "";
  const { note } = await clocksFrom(async () => {
    const time = await askNode(options, ["TIME"]).catch(() => []);
    return Array.isArray(time) ? time : [];
  });
  return note;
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
    const context = `${options.file} is not an RDB file. For a snapshot of a node, `;
    const summary = await importSnapshot(options, channelOf(options, progress, context));
    return summary + (await clockNote(options));
  }
  const { checkRdb, importRdb, withAdvice } = await import("../../backup/rdb/import-rdb.ts");
  let copy: ReadableCopy | undefined;
  try {
    if (options.flush !== undefined) {
      throw new UsageError(
        `--flush is for native and command snapshots. ${options.file} is a file of Redis, whose import never flushes the target`,
      );
    }
    const unreadable = () => import("../../backup/rdb/unreadable-keys.ts");
    if (options.skipsUnreadable) copy = await (await unreadable()).withoutUnreadable(source);
    const checked = await checkRdb(copy?.source ?? source, progress).catch(async (error) => {
      if (options.skipsUnreadable) throw error;
      throw await (await unreadable()).withSkipAdvice(error, source);
    });
    const isRdb = checked !== undefined && !source.hasManifest;
    if (options.prefersChannel && !isRdb)
      return await importAof(source, options, channelOf(options, progress));
    return await withConnection(options, { codec, progress }, async (node) => {
      await enableFailover(node, options, codec);
      const functions = options.skipsFunctions ? "skipped" : "optional";
      const { skipsUnsupported, web } = options;
      const how = { codec, functions, skipsUnsupported } as const;
      if (web !== undefined) await requireMemoryReport(node);
      const summary = await importRdb(source, checked, node, how);
      return summary + (copy?.note ?? "") + (web === undefined ? "" : LEFT_OUT);
    });
  } catch (error) {
    throw withAdvice(error, source.path, options.prefersChannel ? undefined : "--skip-unsupported");
  } finally {
    for (const { file } of [...source.parts, ...(copy?.source.parts ?? [])]) file.close();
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

/** Runs `work`, and converts its errors into CLI errors. */
async function withCliErrors<T>({ file }: SnapshotOptions, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof NoAnswerError) throw new CannotAskError(error.message, { cause: error });
    if (error instanceof RingletError) {
      // A node's error reply already begins with its code.
      const { code, message } = error;
      const reason = message.startsWith(`${code} `) ? message.slice(code.length + 1) : message;
      throw new CannotSnapshotError(`${code}: ${reason}`, { cause: error });
    }
    if (!(error instanceof Error && "syscall" in error)) throw error;
    throw new UsageError(`--file cannot be used: ${whyNot(file, error)}`, { cause: error });
  }
}
