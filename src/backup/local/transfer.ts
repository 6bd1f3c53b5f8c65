/** Exports and imports the RDB files of a local database, with the code that the CLI uses. */

import { RingletError } from "../../base/errors.ts";
import { readOptions } from "../../base/options/options.ts";
import { choice } from "../../base/options/readers.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { FREEZE_MS } from "../../local/freeze.ts";
import type {
  ConnectForTransfer,
  ImportReport,
  RdbSource,
  Transfer,
} from "../../local/transfer-api.ts";
import { itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { mebibytes } from "../../native-snapshot/free-memory.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { loadKernel } from "../../runtime/web/load-kernel.ts";
import { rdbText } from "../../runtime/web/local/rdb-text.ts";
import { bytesOf } from "../../runtime/web/module-text.ts";
import { Progress } from "../progress.ts";
import { saveKeys } from "../rdb/export-rdb.ts";
import { misfit } from "../rdb/fit.ts";
import type { ExportTarget } from "../rdb/for-server.ts";
import { hasCommands, importChecked } from "../rdb/import-checked.ts";
import { hasWrittenKeys } from "../rdb/import-error.ts";
import { lookThrough } from "../rdb/look-through.ts";
import { NoAnswerError, NodeConnection } from "../rdb/node-connection.ts";
import { BlobFile, readSource } from "./memory-files.ts";

/** An export starts again if writes were resumed while it ran. */
const MAX_ATTEMPTS = 3;
const EXPORT_READERS = { target: choice<ExportTarget>(["redis", "valkey"]) } as const;
const NO_PROGRESS = { firstMs: Infinity, everyMs: Infinity, show() {}, note() {} };

/** `isStored` is true if the database is in IndexedDB. */
export const rdbTransfer = (isStored: boolean): Transfer => ({
  async exportRdb(connect, options) {
    const { target = "redis" } = readOptions(EXPORT_READERS, options);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const blob = await connected(connect, (control) =>
        connected(connect, (node) => exportFrozen(control, node, target)),
      );
      if (blob !== undefined) return blob;
    }
    throw new RdbError(
      "RDB_REFUSED",
      "the export could not pause writes for long enough; nothing was written. Do not run CLIENT UNPAUSE, keep the tab visible, and export again",
    );
  },
  importRdb: (connect, source) =>
    connected(connect, (node) => importInto(node, source, isStored)).catch((error: unknown) => {
      throw error instanceof RdbError ? forImport(error) : error;
    }),
});

/** Runs `work` on a new connection. If it is lost, rejects with the reason. */
async function connected<Result>(
  connect: ConnectForTransfer,
  work: (node: NodeConnection) => Promise<Result>,
): Promise<Result> {
  let end: RingletError | undefined;
  const client = connect((error) => {
    end = error;
  });
  try {
    return await work(new NodeConnection(client, "the local database", new Progress(NO_PROGRESS)));
  } catch (error) {
    throw error instanceof NoAnswerError
      ? (end ?? new RingletError("CLOSED", error.message))
      : error;
  } finally {
    client.hangUp();
  }
}

/** Resolves to undefined if the pause of writes was interrupted. `control` renews the pause. */
async function exportFrozen(
  control: NodeConnection,
  node: NodeConnection,
  target: ExportTarget,
): Promise<Blob | undefined> {
  const freeze = async () => itemsOf(await control.require("RINGLET", "FREEZE"));
  const [pause, hasFunctions, hasIndexes] = await freeze();
  const renewal = setInterval(() => freeze().catch(() => {}), FREEZE_MS / 5);
  try {
    const file = new BlobFile();
    await saveKeys([node], file, target, "exporting", {
      module: await WebAssembly.compile(bytesOf(rdbText)),
      skipsFunctions: numberOf(hasFunctions) === 0,
      skipsIndexes: numberOf(hasIndexes) === 0,
    });
    return stringOf((await freeze())[0]) === stringOf(pause) ? file.blob : undefined;
  } finally {
    clearInterval(renewal);
    await control.ask("RINGLET", "UNFREEZE").catch(() => {});
  }
}

async function importInto(
  node: NodeConnection,
  source: RdbSource,
  isStored: boolean,
): Promise<ImportReport> {
  const file = await readSource(source);
  const module = await WebAssembly.compile(bytesOf(rdbText));
  const checked = await lookThrough({ file, now: Date.now(), module }, node.progress);
  if (hasCommands(checked)) {
    throw misfit("it is an append-only file. Run SAVE on the server, and import its dump.rdb");
  }
  if (isStored) await requireStorage(file.size);
  const kernel = await loadKernel();
  const summary = await importChecked("the file", checked, node, {
    functions: "required",
    loadKernel: () => kernel,
  });
  const { keys, expired, functions } = checked.contents;
  return { keys, expired, functions: functions.length, summary };
}

/** Checks the origin's quota. The stored data is at least about as large as its RDB file. */
async function requireStorage(neededBytes: number): Promise<void> {
  const estimate = await navigator.storage?.estimate?.().catch(() => undefined);
  const freeBytes = Math.max(0, (estimate?.quota ?? Infinity) - (estimate?.usage ?? 0));
  if (neededBytes <= freeBytes) return;
  throw misfit(
    `it needs at least ${mebibytes(neededBytes)} of storage, and the browser allows this site ${mebibytes(freeBytes)} more: free disk space, or delete keys`,
  );
}

/** Says what happened to the data, and replaces the flags of a server in the advice. */
function forImport(error: RdbError): RdbError {
  const reason = error.message
    .replace(/ive it a higher --maxmemory/, "ive openLocal() a higher maxmemory")
    .replace("give it a higher --memory-ceiling, or ", "")
    .replace(/give it a higher --([\w-]+)$/, "raise $1 with CONFIG SET");
  if (hasWrittenKeys(error)) return new RdbError(error.code, reason, { cause: error });
  const advice =
    error.code === "RDB_BROKEN" ? ". Pass an RDB file as binary data, not as text" : "";
  return new RdbError(error.code, `the file was not imported: ${reason}${advice}`, {
    cause: error,
  });
}
