/** Assembles an offline page from the browser's APIs. */
import { RingletError } from "../../../base/errors.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../../client/call-options.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { openOfflinePage } from "../../../offline/page.ts";
import type { OfflinePage } from "../../../offline/page-api.ts";
import { type OfflinePageOptions, readPageOptions } from "../../../offline/page-options.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import { loadClientCodec } from "../client-codec.ts";
import { loadKernel } from "../load-kernel.ts";
import { onWake } from "../wake.ts";
import { webRuntime } from "../web-runtime.ts";
import { dialWebSocket } from "../web-socket.ts";
import { openIndexedDb } from "./indexed-db.ts";
import { broadcastChannel, localWitness, webLock } from "./tabs.ts";

/** Opens an offline page whose calls return the format `as` by default. */
export function openPage<F extends AnyFormat = "bytes">(
  options: OfflinePageOptions & As<F>,
): Promise<OfflinePage<DefaultFormat<F>>>;
/**
 * Opens a local copy of the keys under some prefixes, which accepts writes while offline. Resolves
 * as soon as the stored copy is loaded, and connects to the server in the background.
 *
 * Rejects with a RingletError that has one of these codes:
 * - BAD_SETTING, BAD_URL: an option is invalid.
 * - NO_BROWSER, INSECURE_ORIGIN, WASM_BLOCKED: the page cannot run in this environment.
 * - STORE_BLOCKED, STORE_TOO_NEW, STORE_FULL, STORE_FAILED: IndexedDB could not be opened.
 *
 * @example
 * const page = await openPage({ connect: "wss://example.org", prefixes: ["todo:"], name, password });
 * page.onChange(() => render(page.read(["HGETALL", "todo:items"], { as: "text" })));
 * await page.execute(["HSET", "todo:items", crypto.randomUUID(), "Buy milk"]);
 */
export function openPage<F extends AnyFormat = "bytes">(
  options: OfflinePageOptions & AsOrBytes<F>,
): Promise<OfflinePage<DefaultFormat<F>>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function openPage<_F extends AnyFormat = "bytes">(
  options: OfflinePageOptions & AsBytes,
): Promise<OfflinePage>;
export async function openPage(options: OfflinePageOptions): Promise<unknown> {
  const read = readPageOptions(options);
  checkEnvironment();
  const name = `ringlet-offline:${read.name}`;
  const kernel = await loadKernel();
  const codec = loadClientCodec();
  const store = await openIndexedDb(name);
  return openOfflinePage(
    {
      runtime: webRuntime,
      codec,
      kernel,
      store,
      lock: webLock(name),
      channel: broadcastChannel(name),
      witness: localWitness(name),
      dial,
      onWake,
    },
    read,
  );
}

function checkEnvironment(): void {
  if (globalThis.isSecureContext === false) {
    throw new RingletError(
      "INSECURE_ORIGIN",
      `an offline page needs Web Locks, which browsers provide only to secure origins, and ${location.origin} is not one. Serve the page over https://, or from localhost`,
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
      `an offline page needs ${missing[0]}, which this runtime does not have. Call openPage() in a browser, not during server-side rendering. On a server, use createClient() from ringlet/web`,
    );
  }
}

/**
 * Opens a WebSocket that closes when the browser reports that the network is gone. Otherwise the
 * page would appear online until a ping times out. A server on the same machine is still reachable,
 * so the page keeps trying to connect.
 */
function dial(address: string): Promise<ByteStream> {
  class Socket extends WebSocket {
    constructor(url: string) {
      super(url);
      const drop = () => {
        this.close();
        // The browser's own event would wait for the closing handshake, which needs the network.
        this.dispatchEvent(new CloseEvent("close", { code: 1006, reason: "the network is gone" }));
      };
      globalThis.addEventListener("offline", drop);
      this.addEventListener("close", () => globalThis.removeEventListener("offline", drop));
    }
  }
  return dialWebSocket(address, Socket);
}
