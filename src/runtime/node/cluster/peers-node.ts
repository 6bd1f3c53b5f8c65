/**
 * Starts a member that may have to restart within the process because of what its peers report:
 *
 * - If nodes in `--peers` are missing at its first start, the node runs with a provisional topology
 *   and serves no data. If they turn out to be an existing cluster, or to have another mode, the
 *   node restarts to join them.
 * - If its data directory has gone back in time, the node restarts without the old files.
 */
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { unlessAborted } from "../../../base/unless-aborted.ts";
import type { PeersStart, PendingFounding } from "../../../node-lifecycle/start/meet-parts.ts";
import type { Ring } from "../../../ring/ring.ts";
import type { NodeReadyOptions } from "../until-ready.ts";

/** The properties of a node that must span a restart. */
interface Node extends AsyncDisposable {
  readonly served: { readonly node: { readonly ring: Ring | undefined } };
  readonly closed: Promise<RingletError | undefined>;
  ready(options?: NodeReadyOptions): Promise<void>;
  close(): Promise<void>;
  onMember: Ring["onMembers"];
  onCapability: Ring["capabilities"]["onChange"];
}

interface Subscription {
  subscribe(node: Node): () => void;
  cancel(): void;
}

/** Resolves to a node that stays valid if it has to restart. Rejects if `start` does. */
export async function startWithPeers<Started extends Node>(
  start: (hooks: PeersStart) => Promise<Started>,
  log: Logger,
  hasData: boolean,
): Promise<Started> {
  const stop = new AbortController();
  let founding: PendingFounding | undefined;
  const hooks: PeersStart = {
    signal: stop.signal,
    onFounding: (found) => {
      founding = found;
    },
  };
  let current = await start(hooks);
  if (founding === undefined && !hasData) return current;

  const subscriptions = new Set<Subscription>();
  let restart: Promise<void> | undefined;
  let failure: RingletError | undefined;

  const startAgain = async () => {
    founding = undefined;
    await current.close();
    stop.signal.throwIfAborted();
    current = await start(hooks);
    for (const one of subscriptions) one.cancel = one.subscribe(current);
  };
  const settle = async () => {
    for (;;) {
      if ((await founding?.complete(current.served.node.ring!)) === "join") {
        log.info(
          "Nodes in --peers belong to a running cluster, or have chosen its mode. This node restarts to join it.",
        );
      } else if ((await current.closed)?.code !== "DATA_REPLACED") return;
      restart = startAgain();
      await restart;
      restart = undefined;
      stop.signal.throwIfAborted();
    }
  };
  const settled = settle().catch(async (cause: unknown) => {
    if (stop.signal.aborted) return;
    const reason = messageOf(cause);
    failure =
      cause instanceof RingletError ? cause : new RingletError("CANNOT_JOIN", reason, { cause });
    log.error("The node cannot become a member of the cluster, and stops.", { reason });
    await current.close().catch(() => {});
  });

  const ready: Node["ready"] = async (options) => {
    for (;;) {
      const asked = current;
      try {
        return await asked.ready(options);
      } catch (error) {
        const { isOld, verdict } = asked.served.node.ring!.rollback;
        const isClosing =
          verdict !== undefined || (isOld && (error as RingletError)?.code === "STRICT_FAILED");
        const reason = isClosing ? await unlessAborted(asked.closed, options?.signal) : undefined;
        if (restart === undefined && asked === current) throw failure ?? reason ?? error;
        await unlessAborted(restart ?? Promise.resolve(), options?.signal);
      }
    }
  };
  const close = async () => {
    stop.abort(new RingletError("CLOSED", "the node was closed before it joined the cluster"));
    await current.close();
    await settled;
    // A restart may have completed in the meantime.
    await current.close();
  };
  const follow = (subscribe: Subscription["subscribe"]) => {
    const subscription = { subscribe, cancel: subscribe(current) };
    subscriptions.add(subscription);
    return () => {
      subscriptions.delete(subscription);
      subscription.cancel();
    };
  };
  return forwardTo(() => current, {
    ready,
    close,
    [Symbol.asyncDispose]: close,
    closed: settled.then(async () => {
      const reason = await current.closed;
      return reason?.code === "DATA_REPLACED" ? failure : (reason ?? failure);
    }),
    onMember: (listener) => follow((node) => node.onMember(listener)),
    onCapability: (listener) => follow((node) => node.onCapability(listener)),
  });
}

/** Returns a node with the properties of `own`, which forwards all others to the current node. */
function forwardTo<Started extends Node>(current: () => Started, own: Partial<Node>): Started {
  const first = current();
  for (const key of Reflect.ownKeys(first)) {
    if (key in own) continue;
    const { value, enumerable = true } = Object.getOwnPropertyDescriptor(first, key)!;
    const get = () => Reflect.get(current(), key) as (...args: unknown[]) => unknown;
    const forwarded =
      typeof value === "function" ? { value: (...args: unknown[]) => get()(...args) } : { get };
    Object.defineProperty(own, key, { ...forwarded, enumerable, configurable: true });
  }
  return own as Started;
}
