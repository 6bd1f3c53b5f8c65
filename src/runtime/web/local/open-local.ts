/** Assembles a local database from standard web APIs. */

import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../../client/call-options.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { loaded } from "../../../local/loaded.ts";
import { LocalDatabase } from "../../../local/local-database.ts";
import { accessTo, type LocalNodeParts, startLocalNode } from "../../../local/local-node.ts";
import { type LocalOptions, readLocalOptions, readName } from "../../../local/local-options.ts";
import { loadClientCodec } from "../client-codec.ts";
import { loadKernel } from "../load-kernel.ts";
import { FEATURES } from "./features.ts";
import { localRuntime } from "./local-runtime.ts";

/** Opens a local database whose calls return the format `as` by default. */
export function openLocal<F extends AnyFormat = "bytes">(
  options: LocalOptions & As<F>,
): Promise<LocalDatabase<DefaultFormat<F>>>;
/**
 * Opens a Redis-compatible database that runs in this page or web worker, without a server.
 *
 * Rejects with RingletError BAD_SETTING for an invalid option, or WASM_BLOCKED. With a `name`, also
 * with INSECURE_ORIGIN, NO_BROWSER, TAB_VERSION, STORE_BLOCKED, STORE_CORRUPT, STORE_DELETED,
 * STORE_FAILED, STORE_FULL or STORE_TOO_NEW.
 *
 * @example
 * const db = await openLocal();
 * await db.execute(["ZADD", "board", 42, "ada"]);
 */
export function openLocal<F extends AnyFormat = "bytes">(
  options?: LocalOptions & AsOrBytes<F>,
): Promise<LocalDatabase<DefaultFormat<F>>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function openLocal<_F extends AnyFormat = "bytes">(
  options?: LocalOptions & AsBytes,
): Promise<LocalDatabase>;
export async function openLocal(options: LocalOptions = {}): Promise<unknown> {
  const { name, log, as, settings } = readLocalOptions(options);
  const runtime = localRuntime();
  const start = async (
    features: LocalNodeParts["features"],
    storage?: Pick<LocalNodeParts, "table" | "persistence" | "defaults">,
  ) => {
    const kernel = await loadKernel();
    return startLocalNode({ runtime, kernel, log, settings, features, ...storage });
  };
  const access =
    name === undefined
      ? accessTo(await start(FEATURES))
      : await (await loadShared()).openShared(name, FEATURES, start);
  const loadTransfer = async () =>
    (await import("../../../backup/local/transfer.ts")).rdbTransfer(name !== undefined);
  return new LocalDatabase({ runtime, codec: loadClientCodec(), access, loadTransfer, as });
}

/**
 * Deletes the stored database `name`, if it exists. In tabs that have it open, all further calls
 * reject with STORE_DELETED.
 *
 * Rejects with RingletError BAD_SETTING, INSECURE_ORIGIN, NO_BROWSER, STORE_BLOCKED or STORE_FAILED.
 */
export async function deleteLocal(name: string): Promise<void> {
  readName(name);
  await (await loadShared()).deleteStored(name);
}

const loadShared = () => loaded("stored databases", import("./shared.ts"));
