// Imports an RDB file or an append-only file with the commands of a client, which works for every
// kind of node.

import type { Codec } from "../../codec/codec.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { loadKernelOf } from "../../runtime/node/wasm/kernel.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import { type Replayed, replay } from "../aof/replay.ts";
import { StagingNode } from "../aof/staging-node.ts";
import type { Progress } from "../progress.ts";
import type { ReadableFile } from "./files.ts";
import { newestStreamType } from "./fit.ts";
import {
  type CheckedOptions,
  hasCommands,
  importChecked,
  modulesData,
  modulesNote,
} from "./import-checked.ts";
import { hasWrittenKeys } from "./import-error.ts";
import type { ImportSource } from "./import-source.ts";
import { type CheckedFile, lookThrough } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import { UnsupportedKeysError } from "./unsupported-keys.ts";

export interface ImportOptions extends Omit<CheckedOptions, "loadKernel" | "needsDefinitions"> {
  readonly codec: Codec;
}

/** Each attempt to replay an append-only file uses this many times as many staging nodes. */
const STAGING_FACTOR = 4;
const MAX_STAGING_NODES = 16;

/** Checks a source that consists of one RDB file. Returns undefined if it has commands. */
export async function checkRdb(
  { parts }: ImportSource,
  progress: Progress,
): Promise<CheckedFile | undefined> {
  const [first, ...others] = parts;
  const { file } = first!;
  if (!file.isRdb || others.some((part) => part.file.size > 0)) return undefined;
  const checked = await checkNow(file, progress);
  return hasCommands(checked) ? undefined : checked;
}

const checkNow = (file: ReadableFile, progress: Progress): Promise<CheckedFile> =>
  lookThrough({ file, now: Date.now(), module: loadRdbModule() }, progress);

/**
 * Imports `checked`, or else the result of replaying `source`. Resolves to a summary line. Rejects
 * with NoAnswerError or RdbError. See hasWrittenKeys().
 */
export async function importRdb(
  source: ImportSource,
  checked: CheckedFile | undefined,
  node: NodeConnection,
  options: ImportOptions,
): Promise<string> {
  const forChecked = { ...options, loadKernel: loadKernelOf };
  if (checked !== undefined) {
    const line = await importChecked(source.path, checked, node, forChecked);
    if (!checked.contents.isOfAof || source.hasManifest) return line;
    options.onOmission?.("any later commands of the append-only file that it is the start of");
    return `${line}; the file is the start of an append-only file, and has none of its later commands`;
  }
  const replayed = await replayFor(node, source, options);
  try {
    const result = await checkNow(replayed.file, node.progress);
    const line = await importChecked(source.path, result, node, forChecked);
    for (const what of omissionsOf(replayed)) options.onOmission?.(what);
    if (replayed.unsupported.total > 0) options.onSkipped?.();
    return line + replayNotes(replayed) + replayed.unsupported.note;
  } finally {
    replayed.file.close();
  }
}

/** Replays in one staging node if the data fits, and otherwise in several if `node` is a member. */
async function replayFor(
  node: NodeConnection,
  source: ImportSource,
  { codec, skipsUnsupported }: ImportOptions,
): Promise<Replayed> {
  const streamType = await newestStreamType(node);
  const isMember = (await node.info("ring")).get("ring_enabled") === "1";
  for (let count = 1; ; count *= STAGING_FACTOR) {
    const stagings = Array.from(
      { length: count },
      () => new StagingNode(codec, streamType, node.progress),
    );
    try {
      return await replay(source.parts, stagings, { skipsUnsupported });
    } catch (error) {
      const isTooLarge = error instanceof RdbError && error.code === "AOF_TOO_LARGE";
      if (!isTooLarge || !isMember || count >= MAX_STAGING_NODES) throw error;
      node.progress.note(`the data needs more than ${4 * count} GiB, so the replay starts again`);
    } finally {
      await Promise.all(stagings.map((staging) => staging.close()));
    }
  }
}

/**
 * Adds the path, and advice for a damaged file, to an error that left the node unchanged. `skipOption`
 * is how the caller's user skips unsupported keys, if that is possible.
 */
export function withAdvice(error: unknown, path: string, skipOption?: string): unknown {
  if (!(error instanceof RdbError) || hasWrittenKeys(error)) return error;
  const advice =
    error.code === "RDB_BROKEN"
      ? ". Copy it again as a binary file, or have the server write a new one"
      : error instanceof UnsupportedKeysError && skipOption !== undefined
        ? `. To import the other keys, add ${skipOption}`
        : "";
  const message = `${path} was not imported: ${error.message}${advice}`;
  return new RdbError(error.code, message, { cause: error });
}

/** Returns the part of a summary that says what the replay of an append-only file has left out. */
export function replayNotes({
  modules,
  skippedIndexChanges: skipped,
  truncatedBytes,
}: Replayed): string {
  const indexes =
    skipped.length === 0
      ? ""
      : `; skipped ${skipped.length} of the changes to search indexes (${skipped[0]}): check the indexes with FT._LIST`;
  return modulesNote([...modules]) + indexes + truncationNote(truncatedBytes);
}

/** Names the same parts as replayNotes(), for `onOmission`. */
function* omissionsOf({ modules, skippedIndexChanges: skipped, truncatedBytes }: Replayed) {
  if (modules.size > 0) yield modulesData([...modules]);
  if (skipped.length > 0)
    yield `${skipped.length} of the changes to search indexes (${skipped[0]})`;
  if (truncatedBytes > 0) {
    yield `its last ${truncatedBytes} bytes and all that followed them, because it is truncated in a command or transaction`;
  }
}

const truncationNote = (bytes: number): string =>
  bytes === 0
    ? ""
    : `; the file is truncated: its last ${bytes} bytes are an incomplete command or transaction, and were ignored as a server ignores them`;
