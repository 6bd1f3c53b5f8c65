/** Reports how many keys a node has found in its storage. */
import { resolve } from "node:path";
import type { ServedNode } from "../../doors/served-node.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { StrictMember } from "../../strict/member.ts";

/** The timeout of each request for the leader's commit index, in ms. */
const CATCH_UP_MS = 5000;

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
  else void whenApplied(strict.group).then((isApplied) => isApplied && report());
}

/**
 * Resolves to true when the member has applied its stored log, which can be after it has become
 * ready. Resolves to false if the member closes first.
 */
async function whenApplied(member: StrictMember): Promise<boolean> {
  for (;;) {
    await member.whenReady();
    if (!member.isReady) return false;
    // Only a spare, which has no log, is ready without a leader.
    if (member.leader === undefined) return true;
    try {
      await member.catchUpQuietly(CATCH_UP_MS);
      return true;
    } catch {
      // The leader has not answered in time, or the member is closing.
    }
  }
}

const keysIn = (store: EmbeddedStore): number =>
  store.usedDatabases.reduce((sum, { size }) => sum + size, 0);
