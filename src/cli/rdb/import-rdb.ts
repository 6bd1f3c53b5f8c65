// `ringlet snapshot import dump.rdb`: imports an RDB file or an append-only file with the commands
// of a client, which works for every kind of node.

import type { HostPort } from "../../base/host-port.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Codec } from "../../codec/codec.ts";
import { CommandRunner } from "../../entropy/commands/command-runner.ts";
import { errorOf } from "../../entropy/commands/reply-values.ts";
import { dumpFunctions } from "../../store/rdb/functions.ts";
import { broken, RdbError } from "../../store/rdb/rdb-error.ts";
import type { RdbInput } from "../../store/rdb/rdb-input.ts";
import { readFile } from "../../store/rdb/read-file.ts";
import { replay } from "../aof/replay.ts";
import { StagingNode } from "../aof/staging-node.ts";
import { commandsOf, weightOf } from "./commands-of.ts";
import { misfit, newestStreamType, requireFit } from "./fit.ts";
import { requireMemory } from "./fit-memory.ts";
import type { ImportSource } from "./import-source.ts";
import { lookThrough, type RdbContents } from "./look-through.ts";
import { NodeConnection } from "./node-connection.ts";
import type { RdbFile } from "./rdb-file.ts";

export interface ImportTarget {
  readonly node: HostPort;
  readonly password: string | undefined;
  readonly codec: Codec;
  /** Whether to import the keys without the function libraries. */
  readonly skipsFunctions: boolean;
}

/** An RDB file that has been checked from start to end. */
export interface CheckedFile {
  readonly file: RdbFile;
  readonly contents: RdbContents;
  /** The time at which keys count as expired, in ms since the epoch. */
  readonly now: number;
}

/** Maximum bytes of commands in flight. */
const AHEAD_BYTES = 1024 * 1024;
/**
 * The bytes that may follow an RDB file: padding, or the marker that ends a transfer to a replica.
 */
const PADDING = /^([\0\s]*|[0-9a-f]{40})$/;
const MAX_PADDING_BYTES = 1024 * 1024;

/** Checks a source that consists of one RDB file. Returns undefined if it has commands. */
export function checkRdb({ parts }: ImportSource): CheckedFile | undefined {
  const [first, ...others] = parts;
  const { file } = first!;
  if (!file.isRdb || others.some((part) => part.file.size > 0)) return undefined;
  const input = file.input();
  const now = Date.now();
  const contents = lookThrough(input, now);
  return hasCommands(input) ? undefined : { file, contents, now };
}

function hasCommands(input: RdbInput): boolean {
  const end = input.position;
  const rest = latin1(input.take(Math.min(input.left, MAX_PADDING_BYTES)));
  if (/^[*#]/.test(rest)) return true;
  if (input.left === 0 && PADDING.test(rest)) return false;
  throw broken(`something that is not a command follows the RDB data, at byte ${end}`);
}

/**
 * Imports `checked`, or else the result of replaying `source`. Resolves to a summary line. Rejects
 * with CannotAskError or RdbError. Only after RDB_BROKE_OFF has a key been written.
 */
export async function importRdb(
  source: ImportSource,
  checked: CheckedFile | undefined,
  target: ImportTarget,
): Promise<string> {
  const node = await NodeConnection.open(target.node, target.codec, target.password);
  try {
    if (checked !== undefined) {
      const line = await importChecked(source.path, checked, node, target);
      if (!checked.contents.isOfAof || source.hasManifest) return line;
      return `${line}; the file is the start of an append-only file, and has none of its later commands`;
    }
    const staging = new StagingNode(target.codec, await newestStreamType(node));
    const replayed = await replay(source.parts, staging).finally(() => staging.close());
    try {
      const { file } = replayed;
      const now = Date.now();
      const contents = lookThrough(file.input(), now);
      for (const module of replayed.modules) contents.modules.set(module, 0);
      const line = await importChecked(source.path, { file, contents, now }, node, target);
      return line + truncationNote(replayed.truncatedBytes);
    } finally {
      replayed.file.close();
    }
  } finally {
    node.close();
  }
}

export const truncationNote = (bytes: number): string =>
  bytes === 0
    ? ""
    : `; the file is truncated: its last ${bytes} bytes are an incomplete command or transaction, and were ignored as a server ignores them`;

async function importChecked(
  path: string,
  checked: CheckedFile,
  node: NodeConnection,
  { skipsFunctions }: ImportTarget,
): Promise<string> {
  const { file, contents, now } = checked;
  await requireFit(node, contents);
  await requireMemory(node, file, contents, now);
  await node.require("SELECT", 0);
  const evictedBefore = await evictedKeys(node);
  if (!skipsFunctions) await loadFunctions(node, contents.functions);
  await writeKeys(checked, node);
  const evicted = (await evictedKeys(node).catch(uncheckedImport)) - evictedBefore;
  if (evicted > 0) {
    throw new RdbError(
      "RDB_BROKE_OFF",
      `the node reached its memory limit during the import and evicted ${evicted} keys, so some keys of the file may be missing. Give it a higher --maxmemory, and import the file again`,
    );
  }
  return summaryOf(contents, path, node.at, skipsFunctions);
}

const evictedKeys = async (node: NodeConnection): Promise<number> =>
  Number((await node.info("stats")).get("evicted_keys") ?? 0);

function uncheckedImport(cause: unknown): never {
  throw new RdbError(
    "RDB_BROKE_OFF",
    "all keys were written, but the node then became unavailable, so it is unknown whether it evicted any. It is safe to import the file again",
    { cause },
  );
}

/** Loads all libraries or none. */
async function loadFunctions(node: NodeConnection, codes: readonly Uint8Array[]): Promise<void> {
  if (codes.length === 0) return;
  const refusal = errorOf(await node.probe("FUNCTION", "RESTORE", dumpFunctions(codes), "REPLACE"));
  if (refusal === undefined) return;
  throw misfit(
    `it has functions, and the node says: ${refusal.replace(/\.$/, "")}. To import only the keys, add --skip-functions`,
  );
}

async function writeKeys({ file, contents, now }: CheckedFile, node: NodeConnection) {
  const runner = new CommandRunner(node.client);
  let database = 0;
  let waitingBytes = 0;
  let keys = 0;
  const settle = async () => {
    await runner.settled();
    waitingBytes = 0;
    const failure = runner.failure ?? runner.refusal;
    if (failure === undefined) return;
    throw new RdbError(
      "RDB_BROKE_OFF",
      `the import was aborted: ${failure.name}: ${failure.reason.replace(/\.$/, "")}. At most ${Math.min(keys + 1, contents.keys)} of ${contents.keys} keys were imported. It is safe to import the file again when the cause is fixed`,
    );
  };
  const input = file.input();
  for (const part of readFile(input)) {
    if (part.is !== "key") continue;
    // A database that is not listed has only expired keys, and the node may not have it.
    const isListed = contents.databases.has(part.database);
    for (const command of commandsOf(file, input, part, now)) {
      if (!isListed) continue;
      if (part.database !== database) runner.run(["SELECT", part.database]);
      database = part.database;
      runner.run(command);
      waitingBytes += weightOf(command);
      if (waitingBytes >= AHEAD_BYTES) await settle();
    }
    keys++;
  }
  await settle();
}

function summaryOf(
  { keys, expired, functions, modules }: RdbContents,
  path: string,
  at: string,
  skipsFunctions: boolean,
): string {
  const libraries = `${functions.length} function ${functions.length === 1 ? "library" : "libraries"}`;
  let line = `imported ${keys} ${keys === 1 ? "key" : "keys"}`;
  if (functions.length > 0 && !skipsFunctions) line += ` and ${libraries}`;
  line += ` from ${path} into ${at}`;
  if (expired > 0) line += `; ${expired} had expired`;
  if (functions.length > 0 && skipsFunctions) line += `; skipped ${libraries}`;
  if (modules.size === 0) return line;
  return `${line}; skipped the auxiliary data of these modules: ${[...modules.keys()].join(", ")}`;
}
