/** Stores a local database in IndexedDB, and shares it with Web Locks and BroadcastChannel. */
import { RingletError } from "../../../base/errors.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { FeatureLoaders } from "../../../local/late-features.ts";
import { openSharedTab, type SharedTab } from "../../../local/shared/shared-tab.ts";
import { TabCode } from "../../../local/shared/tab-code.ts";
import { storeError } from "../../../local/stored/errors.ts";
import type { NodeStorage } from "../../../local/stored/stored-node.ts";
import { openIndexedDb } from "../offline/indexed-db.ts";
import { broadcastChannel, localWitness, webLock } from "../offline/tabs.ts";
import { realTimer } from "../real-time.ts";
import { webRuntime } from "../web-runtime.ts";

/** The time for which a deletion waits for tabs that have the database open, in ms. */
const DELETE_TIMEOUT_MS = 10_000;

const storedName = (name: string) => `ringlet-local:${name}`;

/** Returns the URL of this file. Some bundlers replace import.meta.url with a path of the source. */
const ownUrl = (): string => /\w+:\/\/\S+/.exec(new Error().stack ?? "")?.[0] ?? "";

/** Joins the tabs that use the database. Rejects as openLocal() does. */
export async function openShared(
  name: string,
  features: FeatureLoaders,
  startNode: (features: FeatureLoaders, storage: NodeStorage) => Promise<ServedNode>,
): Promise<SharedTab> {
  checkEnvironment();
  const stored = storedName(name);
  const store = await openIndexedDb(stored).catch((error: unknown) => {
    throw storeError(name, error);
  });
  const code = new TabCode(ownUrl(), features);
  return openSharedTab({
    name,
    store,
    code,
    startNode: (storage) => startNode(code.features, storage),
    runtime: webRuntime,
    witness: localWitness(stored),
    lock: (lock) => webLock(`ringlet-local/${lock}/${name}`),
    channel: (channel) => broadcastChannel(`ringlet-local/${channel}/${name}`),
    onSuspend,
  });
}

/** Deletes the IndexedDB database. Rejects as deleteLocal() does. */
export async function deleteStored(name: string): Promise<void> {
  checkEnvironment();
  const stored = storedName(name);
  const subject = `the local database ${JSON.stringify(name)}`;
  localWitness(stored).write(undefined);
  await new Promise<void>((resolve, reject) => {
    const failed = (cause: unknown) => {
      timer.cancel();
      const text = `${subject} was not deleted (${cause}). Check that the browser allows this site to store data, and try again`;
      reject(new RingletError("STORE_FAILED", text, { cause }));
    };
    const timer = realTimer(DELETE_TIMEOUT_MS, () => {
      const text = `another tab has ${subject} open and does not respond. The database will be deleted when that tab runs again or closes`;
      reject(new RingletError("STORE_BLOCKED", text));
    });
    try {
      const request = indexedDB.deleteDatabase(stored);
      request.onerror = () => failed(request.error);
      request.onsuccess = () => {
        timer.cancel();
        resolve();
      };
    } catch (error) {
      failed(error);
    }
  });
}

function checkEnvironment(): void {
  const inMemory = 'omit "name" for a database in memory';
  if (globalThis.isSecureContext === false) {
    throw new RingletError(
      "INSECURE_ORIGIN",
      `a stored local database needs Web Locks, which browsers provide only to secure origins, and ${location.origin} is not one. Serve the page over https:// or from localhost, or ${inMemory}`,
    );
  }
  const missing = [
    ["IndexedDB", "indexedDB" in globalThis],
    ["Web Locks", globalThis.navigator?.locks !== undefined],
    ["BroadcastChannel", "BroadcastChannel" in globalThis],
  ].find(([, isPresent]) => !isPresent);
  if (missing !== undefined) {
    throw new RingletError(
      "NO_BROWSER",
      `a stored local database needs ${missing[0]}, which this runtime does not have. Open it in a browser, not during server-side rendering, or ${inMemory}`,
    );
  }
}

/** A worker has none of these events. Another tab takes over when it stops answering. */
function onSuspend(listener: (isSuspended: boolean) => void): () => void {
  const ended = new AbortController();
  const { signal } = ended;
  const page = globalThis.document as Document | undefined;
  if (page !== undefined) {
    page.addEventListener("freeze", () => listener(true), { signal });
    page.addEventListener("resume", () => listener(false), { signal });
    addEventListener("pagehide", () => listener(true), { signal });
    addEventListener("pageshow", () => listener(false), { signal });
  }
  return () => ended.abort();
}
