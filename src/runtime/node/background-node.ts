/**
 * Starts a node in an application. A node that only this process can reach keeps the process alive
 * only while the application waits for it. If it stores its data, it closes before the process exits.
 */
import { messageOf, RingletError } from "../../base/errors.ts";
import { holding } from "../../base/holding.ts";
import type { Runtime } from "../../base/runtime.ts";
import { syncAll } from "../../server/sync-disks.ts";
import { backgroundRuntime } from "./background-runtime.ts";
import { IdleExit } from "./idle-exit.ts";
import type { Node } from "./node-api.ts";
import { type NodeOptions, usesBucket } from "./node-options.ts";
import { processWide } from "./process-wide.ts";

export interface SharedNode {
  readonly node: Node;
  /** Resolves when a new node may take this node's place. */
  readonly closed: Promise<unknown>;
}

/** A process that still runs this long after the node has closed for its exit has other work. */
const EXIT_MS = 100;

type Start = (options: NodeOptions) => Promise<Node>;

/** Rejects like `start`. */
export async function startEmbedded(given: NodeOptions, start: Start): Promise<SharedNode> {
  if (isPrivate(given)) return startInBackground(given, start);
  const node = await start(given);
  return { node, closed: node.closed };
}

/** Returns true for a standalone node that only this process can reach. */
function isPrivate(given: NodeOptions): boolean {
  const { cluster, backend, listeners, settings } = given;
  const { memcachedListen, gossipJsonListen, webListen, statsListen, entropyListen } = given;
  const peers = [cluster, backend, settings.gossipJsonPeers, settings.entropyPeers];
  const others = [memcachedListen, gossipJsonListen, webListen, statsListen, entropyListen];
  return ![...peers, ...listeners.ports, listeners.unixSocket, ...others].some(Boolean);
}

async function startInBackground(given: NodeOptions, start: Start): Promise<SharedNode> {
  const exit = processWide("idleExit", () => new IdleExit());
  const runtime = backgroundRuntime(exit.holds);
  const node = await holding(runtime, start({ ...given, runtime }));
  const { closed, ready, drain } = node;
  Object.assign(node, {
    closed: new AwaitedPromise(closed, () => void holding(runtime, closed)),
    ready: (options) => holding(runtime, ready(options)),
    drain: () => holding(runtime, drain()),
  } satisfies Partial<Node>);

  const folder = given.settings.dataFolder;
  if (!folder && !usesBucket(given.settings) && !given.redisFiles?.save) return { node, closed };
  let exiting: Promise<void> | undefined;
  const cancel = exit.add(() => {
    exiting = exitWith(node, folder, runtime);
  });
  return { node, closed: closed.then(cancel).then(() => exiting) };
}

/** Closes the node for the exit. Resolves only if the process goes on nevertheless. */
function exitWith(node: Node, folder: string | undefined, runtime: Runtime): Promise<void> {
  const goesOn = holding(runtime, storeAndClose(node, folder))
    .catch((error: unknown) => {
      // A logger may not flush before an exit.
      console.error(`Ringlet: ${messageOf(error)}`);
      process.exitCode ||= 1;
    })
    .then(() => new Promise<void>((resolve) => runtime.after(EXIT_MS, resolve)));
  // Timers that do not keep the process alive can still fire while the node closes. Their calls wait
  // instead of failing with CLOSED, because an unhandled rejection would abort the last upload.
  for (const name of ["get", "set", "del", "execute", "transaction", "health"] as const) {
    const method = node[name] as (...args: unknown[]) => Promise<unknown>;
    Object.assign(node, { [name]: (...args: unknown[]) => goesOn.then(() => method(...args)) });
  }
  return goesOn;
}

/** Rejects if the last writes may be lost. For a data directory, close() only logs that. */
async function storeAndClose(node: Node, folder: string | undefined): Promise<void> {
  const isSynced = !folder || (await syncAll(node.served.dispatcher));
  await node.close();
  if (isSynced) return;
  throw new RingletError(
    "DISK_FAILED",
    `The process is exiting, but the data directory ${folder} may lack the last writes. Check that it still exists, and that its disk works and has free space.`,
  );
}

/** A promise that reports when a caller begins to wait for its value. */
class AwaitedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  readonly #awaited: () => void;

  constructor(promise: Promise<T>, awaited: () => void) {
    super((resolve) => resolve(promise));
    this.#awaited = awaited;
  }

  // biome-ignore lint/suspicious/noThenProperty: `await` calls this method for a subclass of Promise.
  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (typeof fulfilled === "function") this.#awaited();
    return super.then(fulfilled, rejected);
  }
}
