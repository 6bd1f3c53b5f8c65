// Imports an RDB file that has been checked from start to end: its functions, keys and indexes.

import { hasCode } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { CLOCK_SLACK_MS } from "../../digest/difference-rules.ts";
import { Verification } from "../../digest/verification.ts";
import { errorOf } from "../../native-snapshot/commands/reply-values.ts";
import { dumpFunctions } from "../../rdb/functions.ts";
import { broken, RdbError } from "../../rdb/rdb-error.ts";
import type { LoadKernel } from "../scale.ts";
import { misfit, requireFit } from "./fit.ts";
import { requireMemory, ringDatabasesOf } from "./fit-memory.ts";
import { ImportCheck } from "./import-check.ts";
import { ImportError, replyCode } from "./import-error.ts";
import { type CheckedFile, lookThrough, type RdbContents } from "./look-through.ts";
import { NoAnswerError, type NodeConnection } from "./node-connection.ts";
import { type Placement, placeKeys } from "./placement.ts";
import { type FileDigests, SealCheck } from "./seal-check.ts";
import { createIndexes } from "./search-indexes.ts";
import { readClocks } from "./target-clock.ts";
import { writeKeys } from "./write-keys.ts";

export interface CheckedOptions {
  /** Whether to import function libraries. With "optional", an error suggests skipping them. */
  readonly functions: "required" | "optional" | "skipped";
  /** If true, a refused search definition is an error instead of a note in the summary. */
  readonly needsDefinitions?: boolean;
  /** If true, keys of types that Ringlet does not have are left out instead of refusing the file. */
  readonly skipsUnsupported?: boolean | undefined;
  readonly loadKernel: LoadKernel;
  /** Called if the summary reports skipped keys. */
  readonly onSkipped?: (() => void) | undefined;
  /** Called when all keys have been written. */
  readonly onWritten?: (counts: { readonly keys: number; readonly expired: number }) => void;
  /** Called with a noun phrase for each part of the source that the summary reports as left out. */
  readonly onOmission?: (what: string) => void;
}

/**
 * The bytes that may follow an RDB file: padding, or the marker that ends a transfer to a replica.
 */
const PADDING = /^([\0\s]*|[0-9a-f]{40})$/;
const MAX_PADDING_BYTES = 1024 * 1024;
/** The names under which RediSearch and valkey-search store the definitions of their indexes. */
const SEARCH_MODULES: ReadonlySet<string> = new Set(["ft_index0", "Vk-Search"]);

/** Returns true if commands follow the RDB data, as in an append-only file. Throws RdbError. */
export function hasCommands({ file, end }: Pick<CheckedFile, "file" | "end">): boolean {
  const input = file.input(end);
  const rest = latin1(input.take(Math.min(input.left, MAX_PADDING_BYTES)));
  if (/^[*#]/.test(rest)) return true;
  if (input.left === 0 && PADDING.test(rest)) return false;
  throw broken(`something that is not a command follows the RDB data, at byte ${end}`);
}

/**
 * Checks that the node can store the file, and imports it. Resolves to a summary line. Rejects with
 * NoAnswerError or RdbError. Only after RDB_BROKE_OFF or VERIFICATION_FAILED has a key been written.
 */
export async function importChecked(
  path: string,
  file: CheckedFile,
  node: NodeConnection,
  options: CheckedOptions,
): Promise<string> {
  const clocks = await readClocks(node);
  // Keys that are alive on the target must not be left out because this machine's clock is ahead.
  const checked =
    clocks.note !== "" && clocks.copy < file.now - CLOCK_SLACK_MS
      ? await lookThrough({ file: file.file, module: file.module, now: clocks.copy }, node.progress)
      : file;
  const { functions, needsDefinitions, loadKernel, onWritten, onOmission } = options;
  const { contents } = checked;
  const { unsupported } = contents;
  if (!options.skipsUnsupported) unsupported.refuse();
  const placement = await placeKeys(checked, node);
  const { nodes } = placement;
  await Promise.all(nodes.map((each) => requireFit(each, contents)));
  await requireMemory(node, checked, loadKernel, placement);
  // In a ring database, a member that fails may take acknowledged writes with it.
  if (
    node.failOver !== undefined &&
    [...contents.databases.keys()].some(await ringDatabasesOf(node))
  ) {
    node.failOver = undefined;
  }
  await Promise.all(nodes.map((each) => each.require("SELECT", 0)));
  const { at } = node.shards ?? node;
  const watches = await Promise.all(nodes.map(watchEvictions));
  if (functions !== "skipped") await loadInEach(nodes, contents.functions, functions);
  const verification = new Verification();
  const sealSum = await writeVerified(checked, node, placement, verification);
  const fileDifferences = await differencesOfFile(checked, sealSum);
  for (const difference of fileDifferences) verification.differs(...difference);
  onWritten?.(contents);
  const counts = await Promise.all(watches.map((count) => count())).catch(uncheckedImport);
  const evicted = counts.reduce((sum, count) => sum + Math.max(0, count), 0);
  if (evicted > 0) {
    const isObject = await node.isObject().catch(() => false);
    const raise = (await node.canHaveShards().catch(() => false))
      ? "Use more shards or raise"
      : "Raise";
    const advice = isObject ? `${raise} the option maxMemoryBytes` : "Give it a higher --maxmemory";
    const problem = `the node reached its memory limit during the import and evicted ${evicted} keys`;
    throw new ImportError(
      "RDB_BROKE_OFF",
      `${problem}, so some keys of the file may be missing. ${advice}, and import the file again`,
      `${problem}. ${advice}`,
    );
  }
  const creating = createIndexes(node, contents.searchCommands, needsDefinitions, onOmission);
  const indexes = await creating.catch((cause: unknown) => {
    throw brokeOff("all keys were imported, but not all search indexes were created", cause);
  });
  if (verification.hasFailed) throw notVerified(verification, fileDifferences.length > 0);
  if (contents.modules.size > 0) onOmission?.(modulesData([...contents.modules]));
  if (unsupported.total > 0) options.onSkipped?.();
  const summary = summaryOf(contents, path, at, functions === "skipped");
  return summary + indexes + unsupported.note + verification.note + clocks.note;
}

/** Writes the keys, and reads them back. Resolves like writeKeys(). */
async function writeVerified(
  checked: CheckedFile,
  first: NodeConnection,
  placement: Placement,
  verification: Verification,
): Promise<bigint> {
  const { digests } = checked;
  verification.isAgainstFile = digests.unsealed === digests.listed && checked.contents.keys > 0;
  const checks = await Promise.all(
    placement.nodes.map((node) =>
      ImportCheck.begin(checked, node, verification, (trial) => writeKeys(trial, node)),
    ),
  );
  const sealSum = await writeKeys(checked, first, placement, checks).catch((cause: unknown) => {
    if (hasCode(cause, "RDB_BROKE_OFF")) throw cause;
    throw brokeOff("the import was aborted while it examined keys that differ", cause);
  });
  if (verification.isAgainstFile) return sealSum;
  // These keys equal the file, but nothing says that the file equals its source.
  const unsealed = Math.min(digests.unsealed, verification.verified);
  verification.verified -= unsealed;
  verification.skip("no digest", unsealed);
  return sealSum;
}

/** Compares the keys with their seals one by one, unless the totals show that all are equal. */
async function differencesOfFile(
  { file, module, contents, digests }: CheckedFile,
  sealSum: bigint,
): Promise<FileDigests["differences"]> {
  const keys = contents.keys + contents.expired + contents.unsupported.total;
  if (!digests.isPresent || digests.describe(keys, sealSum)) return [];
  const check = new SealCheck(file, module);
  while ((await check.step()) === undefined);
  return (await check.finish())!.differences;
}

function notVerified(verification: Verification, isFileDamaged: boolean): ImportError {
  const advice = isFileDamaged
    ? "The file does not match its own digests, so it was changed or written wrongly. All of its keys were imported as they are in the file: export again, or restore these keys from another backup"
    : "The other keys were imported. It is safe to import the file again. If the same keys differ again, report the fault";
  const what = `the imported data does not equal ${verification.isAgainstFile ? "the file" : "its source"}`;
  const { code, message } = verification.error(what, advice);
  return new ImportError(code, message, `${what}: ${verification.differenceCount}`);
}

/** Loads the libraries into each node. A failure after the first node leaves the shards different. */
async function loadInEach(
  nodes: readonly NodeConnection[],
  codes: readonly Uint8Array[],
  need: "required" | "optional",
): Promise<void> {
  for (const [index, node] of nodes.entries()) {
    await loadFunctions(node, codes, need).catch((cause: unknown) => {
      if (index === 0) throw cause;
      const done = `the functions were loaded into ${index} of ${nodes.length} shards, and no key was imported`;
      throw brokeOff(done, cause);
    });
  }
}

/** Converts an expected failure that follows a write. `done` says what has been imported. */
function brokeOff(done: string, cause: unknown): unknown {
  if (!(cause instanceof RdbError || cause instanceof NoAnswerError)) return cause;
  const [reason] = cause.message.split("; nothing was written");
  const message = `${done}: ${reason}. It is safe to import the file again`;
  const withoutData = cause instanceof ImportError ? cause.withoutData : undefined;
  return new ImportError("RDB_BROKE_OFF", message, withoutData ?? done, { cause });
}

/** Returns a function that counts the keys that the node has evicted since this call. */
export async function watchEvictions(node: NodeConnection): Promise<() => Promise<number>> {
  const read = async () => Number((await node.info("stats")).get("evicted_keys") ?? 0);
  let before = await read();
  // Each member has its own counter.
  node.onReconnect = async () => {
    before = await read();
  };
  return async () => (await read()) - before;
}

function uncheckedImport(cause: unknown): never {
  throw new RdbError(
    "RDB_BROKE_OFF",
    "all keys were written, but the node then became unavailable, so it is unknown whether it evicted any. It is safe to import the file again",
    { cause },
  );
}

/** Loads all libraries or none. */
export async function loadFunctions(
  node: NodeConnection,
  codes: readonly Uint8Array[],
  need: "required" | "optional",
  policy: "REPLACE" | "FLUSH" = "REPLACE",
): Promise<void> {
  if (codes.length === 0) return;
  const refusal = errorOf(await node.probe("FUNCTION", "RESTORE", dumpFunctions(codes), policy));
  if (refusal === undefined) return;
  const advice =
    need === "optional"
      ? "To import only the keys, add --skip-functions"
      : "Delete the library on the server, and save again";
  throw misfit(
    `it has functions, and the node says: ${refusal.replace(/\.$/, "")}. ${advice}`,
    `a function library was refused (${replyCode(refusal)})`,
  );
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
  return line + modulesNote([...modules]);
}

export const modulesData = (modules: readonly string[]): string =>
  `the auxiliary data of these modules: ${modules.join(", ")}`;

/** Returns the part of a summary that names the modules whose auxiliary data was left out. */
export function modulesNote(modules: readonly string[]): string {
  if (modules.length === 0) return "";
  const note = `; skipped ${modulesData(modules)}`;
  if (!modules.some((name) => SEARCH_MODULES.has(name))) return note;
  return `${note}; that data has the definitions of the server's search indexes, so run FT.CREATE again for each index`;
}
