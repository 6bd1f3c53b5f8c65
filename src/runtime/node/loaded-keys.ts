/** Reports how many keys a node has found in its storage. */
import { resolve } from "node:path";
import type { ServedNode } from "../../doors/served-node.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/**
 * Returns the number of keys that a node holds after its start. Undefined with strict databases,
 * which know their keys only when a majority has confirmed the stored log.
 */
export function loadedKeys({ dispatcher }: ServedNode): number | undefined {
  return dispatcher.strict === undefined ? keysIn(dispatcher.store) : undefined;
}

/** Logs the data directory and the number of keys, as soon as that is known. */
export function logLoadedKeys({ dispatcher }: ServedNode): void {
  const { settings, log, store, strict } = dispatcher;
  const folder = settings.get("dataFolder");
  if (folder === "") return;
  const report = () => {
    const keys = keysIn(store) + (strict?.store ? keysIn(strict.store) : 0);
    log.info("The data directory is loaded.", { data: resolve(folder), keys });
  };
  if (strict === undefined) report();
  else void strict.group.whenReady().then(() => strict.group.isReady && report());
}

const keysIn = (store: EmbeddedStore): number =>
  store.usedDatabases.reduce((sum, { size }) => sum + size, 0);
