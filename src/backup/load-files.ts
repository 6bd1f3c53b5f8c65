// Imports Redis's files into a starting standalone node, over an in-process connection.

import { RingletError } from "../base/errors.ts";
import { ClientConnections } from "../client/client-connections.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { broken, RdbError } from "../rdb/rdb-error.ts";
import type { ImportRecord } from "../runtime/node/disk/import-record.ts";
import { loadCodec } from "../runtime/node/wasm/whole-codec.ts";
import { syncWithOthers } from "../server/sync-disks.ts";
import { type FoundFiles, unreadable } from "./find.ts";
import { progressIn } from "./progress.ts";
import { checkRdb, type ImportOptions, importRdb, withAdvice } from "./rdb/import-rdb.ts";
import { openSource } from "./rdb/import-source.ts";
import { NodeConnection } from "./rdb/node-connection.ts";
import { clear, hasData } from "./rdb/node-data.ts";

/**
 * Imports the files and syncs the result. Resolves to false, with nothing changed, if the node has
 * data of its own. `record` is undefined without persistence. `begin` is called before the first
 * key is imported. Rejects with RingletError.
 */
export async function loadFiles(
  served: ServedNode,
  found: FoundFiles,
  record: ImportRecord | undefined,
  begin?: () => void,
): Promise<boolean> {
  const { path, warning } = found;
  const { log } = served.node;
  const codec = loadCodec();
  const client = new ClientConnections({ ...served.clientParts(codec), name: "import" }).open({});
  const node = new NodeConnection(client, "the node", progressIn(log, "Import progress"));
  try {
    await served.dispatcher.strict?.group.whenReady();
    if (record?.isUnfinished) {
      log.warn("The previous start did not finish. The node discards its import and repeats it.");
      await clear(node);
    } else if (await hasData(node)) return false;
    if (warning !== undefined) log.warn(warning);
    log.info("Importing Redis's data. The node accepts clients when it has finished.", { path });
    begin?.();
    await record?.start(found);
    let summary: string;
    let hasSkipped = false;
    const skipping = {
      skipsUnsupported: served.node.settings.get("skipUnsupported"),
      onSkipped: () => (hasSkipped = true),
    };
    try {
      summary = await importPath(served, path, node, { codec, ...skipping });
      if (record !== undefined) await save(served);
    } catch (error) {
      // If this fails too, the record remains, and the next start discards the partial import.
      if (record !== undefined) await rollBack(served, node, record).catch(() => {});
      throw explained(error, path);
    }
    await record?.finish();
    const afterwards =
      record !== undefined
        ? "Later starts load the node's own data directory instead."
        : served.node.settings.get("bucket") === ""
          ? "Persistence is off, so every start imports these files again."
          : "The node now uploads the data, and later starts load the bucket instead.";
    if (hasSkipped) log.warn(`The import has ended without some keys: ${summary}. ${afterwards}`);
    else log.info(`The import is complete: ${summary}. ${afterwards}`);
    return true;
  } finally {
    node.close();
  }
}

/** Imports an RDB or append-only file, and resolves to a summary. */
export async function importPath(
  { dispatcher }: ServedNode,
  path: string,
  node: NodeConnection,
  options: Pick<ImportOptions, "codec" | "skipsUnsupported" | "onSkipped">,
): Promise<string> {
  const source = await openSource(path, options.codec);
  if (source === undefined) {
    throw withAdvice(broken("it is neither an RDB file nor an append-only file"), path);
  }
  try {
    return await importRdb(source, await checkRdb(source, node.progress), node, {
      ...options,
      functions: "required",
      onWritten: ({ keys, expired }) => {
        dispatcher.statistics.activity.loaded = { keys, expired };
      },
    });
  } catch (error) {
    throw withAdvice(error, source.path, "--skip-unsupported yes");
  } finally {
    for (const { file } of source.parts) file.close();
  }
}

/** Adds what an import error means for the start. */
function explained(cause: unknown, path: string): unknown {
  if (cause instanceof Error && "syscall" in cause) return unreadable(path, cause);
  if (!(cause instanceof RdbError)) return cause;
  return new RingletError(
    cause.code,
    `${cause.message}. The node did not start, and Redis's files are unchanged. The next start tries again; to start empty instead, move the files away`,
    { cause },
  );
}

async function rollBack(
  served: ServedNode,
  node: NodeConnection,
  record: ImportRecord,
): Promise<void> {
  await clear(node);
  await save(served);
  await record.cancel();
}

async function save({ dispatcher }: ServedNode): Promise<void> {
  if ((await syncWithOthers(dispatcher)) === undefined) return;
  throw new RdbError(
    "DISK_FAILED",
    "the imported data could not be written to the data directory. Free space on its disk",
  );
}
