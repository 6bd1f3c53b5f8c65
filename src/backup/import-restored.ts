/**
 * Imports a restored prefix into a new strict cluster, which admits no client meanwhile.
 *
 * Only the leader imports, and none of its commands may reach another leader. Raft therefore orders
 * them before everything that a successor does, however long this process is paused. The marker
 * tells a successor what to repeat:
 *
 *     mark ─> delete all keys ─> import ─> mark as complete ─> adopt the prefix ─> remove the marker
 */
import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import { adoptRestored } from "../bucket/adopt.ts";
import type { RecordHeader } from "../bucket/format.ts";
import { loadAt, requireMatch } from "../bucket/restore.ts";
import type { ServerValues } from "../bucket/table/server-values.ts";
import { ClientConnections } from "../client/client-connections.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { errorOf, numberOf } from "../native-snapshot/commands/reply-values.ts";
import type { BucketLink } from "../runtime/node/bucket/bucket-link.ts";
import { loadKernelOf } from "../runtime/node/wasm/kernel.ts";
import { loadRdbModule } from "../runtime/node/wasm/rdb.ts";
import { loadCodec } from "../runtime/node/wasm/whole-codec.ts";
import { commandsFor } from "../server/archived-values.ts";
import { OutOfMemory } from "../store/embedded-store.ts";
import {
  currentBeginning,
  markerCode,
  markerName,
  markUsed,
} from "../strict/machine/import-marker.ts";
import { progressIn } from "./progress.ts";
import { importChecked } from "./rdb/import-checked.ts";
import { ImportError, replyCode } from "./rdb/import-error.ts";
import { lookThrough } from "./rdb/look-through.ts";
import { MemoryFile } from "./rdb/memory-file.ts";
import { NodeConnection } from "./rdb/node-connection.ts";
import { countKeys, newLoader, withProgress, writeRdb } from "./staged-data.ts";

export interface RestoredImport {
  readonly link: BucketLink;
  readonly served: ServedNode;
  /** The id of the cluster's data. */
  readonly dataset: string;
  /** The last record of the prefix: the release of the restore, or the cluster's own adoption. */
  readonly head: RecordHeader;
  readonly signal: AbortSignal;
  /** Keeps the converted data for this member's next attempt. */
  readonly cache: ImportCache;
  /** Lets one connection use the data, or none. */
  admit(clientId: number | undefined): void;
}

export type ImportCache = Map<string, Awaited<ReturnType<typeof stage>>>;

/**
 * Resolves when the import is done, or another member must do it. Rejects if it has failed, with an
 * error that quotes none of the data.
 */
export async function importRestored(parts: RestoredImport): Promise<void> {
  const { link, served, admit } = parts;
  const { group } = served.dispatcher.strict!;
  if (!group.leads || parts.signal.aborted) return;
  const connections = new ClientConnections({ ...served.clientParts(loadCodec()), name: "import" });
  const progress = progressIn(link.log, "Import progress");
  const node = new NodeConnection(connections.open({}), "the cluster", progress);
  let isCancelled = false;
  const disconnect = () => {
    admit(undefined);
    node.close();
  };
  const cancel = () => {
    isCancelled = true;
    disconnect();
    group.cancelWaiting("this member no longer imports the restored data");
  };
  const unsubscribe = group.onLeader(cancel);
  parts.signal.addEventListener("abort", cancel);
  group.isImporting = true;
  try {
    admit(numberOf(await node.require("CLIENT", "ID")));
    await runSteps(parts, node);
  } catch (error) {
    if (!isCancelled) throw new RingletError("BUCKET_IMPORT", withoutData(error));
  } finally {
    group.isImporting = false;
    parts.signal.removeEventListener("abort", cancel);
    unsubscribe();
    disconnect();
  }
}

/** Uses only messages that are known to quote no key, value or error reply. */
function withoutData(error: unknown): string {
  if (error instanceof ImportError && error.withoutData !== undefined) return error.withoutData;
  const isOwn = error instanceof RingletError;
  if (isOwn && (error.code.startsWith("BUCKET_") || error instanceof OutOfMemory)) {
    return error.message;
  }
  const name = isOwn ? error.code : error instanceof Error ? error.name : "an error";
  const reply = isOwn && typeof error.cause === "string" ? ` (${replyCode(error.cause)})` : "";
  return `it has failed with ${name}${reply}. Check that all members are up, run this release, and have enough memory`;
}

async function runSteps(parts: RestoredImport, node: NodeConnection): Promise<void> {
  const { link, served, dataset, head, signal } = parts;
  const strict = served.dispatcher.strict!;
  const found = await currentBeginning(strict, dataset);
  if (found === "used") return;
  const { source, isComplete } =
    found === "new" ? { source: head.dataset, isComplete: false } : found;
  if (head.dataset !== source && head.dataset !== dataset) return;
  const mark = (isComplete: boolean) =>
    node.require("FUNCTION", "LOAD", "REPLACE", markerCode(dataset, { source, isComplete }));
  const unmark = () => node.probe("FUNCTION", "DELETE", markerName(dataset));
  if (found === "new") {
    await mark(false);
    // A member with other options has admitted a client, whose data must stay.
    if (strict.store!.newestStamp !== 0n) return void (await unmark());
  }
  if (!isComplete) {
    link.log.info(
      found === "new"
        ? "The bucket holds restored data. The cluster imports it before it serves clients."
        : "The import of the restored data was interrupted, and is repeated.",
    );
    const summary = await importData(parts, node);
    await markUsed(strict, dataset);
    await mark(true);
    link.log.info(`The import is complete: ${summary}.`);
  }
  if (head.dataset !== dataset) {
    await adoptRestored(link.bucket, head, { dataset, writer: link.writer }, signal);
  }
  await unmark();
}

/** Resolves to a summary. */
async function importData(parts: RestoredImport, node: NodeConnection): Promise<string> {
  const { link, head, cache } = parts;
  if (!cache.has(head.id)) cache.set(head.id, await stage(parts, node));
  const { file, values } = cache.get(head.id)!;
  await node.require("FLUSHALL", "SYNC");
  // These come first, so that every member has them long before it admits a client.
  await importValues(values, node, link);
  const source = { file, now: timeOf(parts), module: loadRdbModule() };
  return importChecked(link.url, await lookThrough(source, node.progress), node, {
    functions: "required",
    needsDefinitions: true,
    loadKernel: loadKernelOf,
  });
}

/** Returns the time of the strict databases. A fast clock on this member would drop live keys. */
const timeOf = ({ served }: RestoredImport): number => served.dispatcher.strict!.store!.now;

/** Converts the data into an RDB file. The table that it was loaded into is freed afterwards. */
async function stage(parts: RestoredImport, { progress }: NodeConnection) {
  const { link, head, signal } = parts;
  const now = timeOf(parts);
  const job = { progress, signal, now: () => now };
  const loader = newLoader();
  const loaded = await loadAt(link.bucket, withProgress(loader, job, "loading"), { signal });
  requireMatch(link.url, loaded);
  if (loaded.record.dataset !== head.dataset) {
    throw new RingletError("BUCKET_IMPORT", `another node has begun to write to ${link.url}`);
  }
  const data = loader.finish();
  const { withFlags } = await countKeys(data.store, now);
  if (withFlags > 0) {
    link.log.warn("A cluster imports keys without their memcached flags.", { keys: withFlags });
  }
  if (data.store.devices?.isUsed) {
    link.log.warn("A cluster does not import the records of offline devices.");
  }
  const file = new MemoryFile(link.url);
  await writeRdb(data, file, undefined, job);
  return { file, values: data.values };
}

async function importValues(values: ServerValues, node: NodeConnection, { log }: BucketLink) {
  for (const command of commandsFor(values)) {
    const [name, , subject] = command.map((word) => latin1(word));
    const refusal = errorOf(await node.probe(...command));
    if (refusal === undefined) continue;
    if (name !== "CONFIG") {
      const problem = `the user ${subject} was not created (${replyCode(refusal)})`;
      throw new RingletError("BUCKET_IMPORT", problem);
    }
    log.warn("The cluster has refused a restored setting, and keeps its own value.", {
      setting: subject!,
    });
  }
}
