/**
 * The Node that createNode() returns for a home. The object, its addresses and its subscriptions stay
 * valid while the nodes of a HomeKeeper come and go. The ports for clients are open only while this
 * process is the writer, and the HTTP endpoints for operators always.
 */

import { RingletError } from "../../../base/errors.ts";
import { holding } from "../../../base/holding.ts";
import { offAbort, onAbort } from "../../../base/on-abort.ts";
import { Settings } from "../../../base/settings/settings.ts";
import { READY_OPTIONS, readNumber, readOptions } from "../../../client/call-options.ts";
import type { Listener } from "../../../transport/stream.ts";
import { checkClientFiles } from "../files/check-client-files.ts";
import { watchExit } from "../instance/exit-watch.ts";
import { listenAcrossNodes } from "../net/lasting-stats.ts";
import type { Node } from "../node-api.ts";
import type { ListenAddress, NodeOptions } from "../node-options.ts";
import { withReadyTimeout } from "../ready-timeout.ts";
import { sleep } from "../real-time.ts";
import { doorTls } from "../tls/settings.ts";
import type { TlsOptions } from "../tls/tls.ts";
import type { NodeReadyOptions } from "../until-ready.ts";
import type { BucketLink } from "./bucket-link.ts";
import { HomeClient } from "./home-client.ts";
import { HomeKeeper } from "./home-keeper.ts";
import { probeRoutes, withoutNodeText } from "./observe.ts";

/** The interval at which ready() checks the status, in ms. */
const CHECK_MS = 25;

/** Resolves when this process is the writer. Rejects like createNode(). */
export async function startHome(
  link: BucketLink,
  given: NodeOptions,
  startNode: (options: NodeOptions) => Promise<Node>,
): Promise<Node> {
  const { settings, log, signal, statsListen, redisFiles: files } = given;
  const wanted = new Settings(settings);
  // A mistake must not show only after the wait, or after the running writer has handed over.
  await checkClientFiles(wanted, given.listeners, false);
  let keeper: HomeKeeper<Node> | undefined;
  const status = () => keeper?.status ?? link.status({ state: "starting" });
  const route = probeRoutes(status, () => keeper?.node);
  const tls = doorTls(wanted, log);
  const stats =
    statsListen && (await listenAcrossNodes(statsListen, { settings: wanted, tls, route }));
  const cancel = () => void keeper?.close();
  onAbort(signal, cancel);
  try {
    if (files !== undefined) {
      const { importIntoHome } = await import("../../../backup/import-into-home.ts");
      await importIntoHome(link, { files, settings, log, signal });
    }
    signal?.throwIfAborted();
    let options: NodeOptions = {
      ...given,
      statsListen: undefined,
      hasInstanceStats: !!stats,
      tls: { clients: tls },
    };
    let changed!: () => void;
    const started = new Promise<void>((resolve) => (changed = resolve));
    const kept = new HomeKeeper<Node>({
      link,
      settings,
      log,
      changed: () => changed(),
      async start(term) {
        const { sentinelPort } = options.settings;
        const own = { ...term.settings, ...(sentinelPort && { sentinelPort }) };
        const node = await startNode({ ...options, ...term, settings: own });
        options = withPortsOf(node, options);
        return node;
      },
    });
    keeper = kept;
    await Promise.race([started, kept.closed]);
    if (signal?.aborted || kept.node === undefined) throw (await kept.closed) ?? signal?.reason;
    const client = new HomeClient(kept, given.as, given.runtime);
    changed = () => client.forgetNode();
    return lastingNode({ link, keeper: kept, client, stats, tls, isCommand: !!given.isCommand });
  } catch (error) {
    await stats?.close();
    throw error;
  } finally {
    offAbort(signal, cancel);
  }
}

/** Returns options with which the next node listens where `node` does, also after port 0. */
function withPortsOf(node: Node, options: NodeOptions): NodeOptions {
  const at = (given: ListenAddress | undefined, found: ListenAddress | undefined) =>
    given && { ...given, port: found!.port };
  const { listeners, settings } = options;
  const ports = listeners.ports.map((one, i) =>
    i === 0 ? { ...one, port: node.address.port } : one,
  );
  return {
    ...options,
    listeners: { ...listeners, ports },
    settings: { ...settings, sentinelPort: node.sentinelAddress?.port ?? 0 },
    memcachedListen: at(options.memcachedListen, node.memcachedAddress),
    gossipJsonListen: at(options.gossipJsonListen, node.gossipJsonAddress),
    webListen: at(options.webListen, node.webAddress),
    entropyListen: at(options.entropyListen, node.entropyAddress),
  };
}

interface LastingParts {
  readonly link: BucketLink;
  /** It has its first node. */
  readonly keeper: HomeKeeper<Node>;
  readonly client: HomeClient;
  readonly stats: Listener | undefined;
  /** The TLS configuration of `stats` and of every node. */
  readonly tls: TlsOptions | undefined;
  readonly isCommand: boolean;
}

function lastingNode({ link, keeper, client, stats, tls, isCommand }: LastingParts): Node {
  // A logger may not flush before an exit.
  const report = (message: string) =>
    isCommand ? link.log.error(message) : console.error(`Ringlet: ${message}`);
  const unwatch = watchExit(
    () => keeper.isServing && report(exitText(link, keeper.status.pendingBytes > 0)),
    () => close().catch((error) => report(error.message)),
  );
  const closed = keeper.closed.then(async (result) => {
    const failure = result as RingletError | undefined;
    if (failure?.code !== "BUCKET_UNSAVED") client.failure = failure;
    await client.close();
    await stats?.close();
    link.close();
    unwatch();
    return failure;
  });
  const close = async () => {
    await client.close();
    void keeper.close();
    const failure = await holding(link.bucket.runtime, closed);
    if (failure?.code === "BUCKET_UNSAVED") throw failure;
  };
  const serving = () => client.serving() as Node;
  const noGroups = (): never => {
    throw new RingletError(
      "BUCKET_NO_GROUPS",
      `the data's home is the bucket ${link.url}, which cannot store collections or other Raft groups; nothing was opened. Use keys instead, or give the node a data directory`,
    );
  };
  const { sentinelAddress, memcachedAddress, gossipJsonAddress, webAddress, entropyAddress } =
    keeper.node!;
  const node: Omit<Node, "address" | "url" | "map" | "group"> = {
    get: client.get.bind(client),
    set: client.set.bind(client),
    del: client.del.bind(client),
    execute: client.execute.bind(client),
    transaction: client.transaction.bind(client),
    changes: client.changes.bind(client),
    subscribe: client.subscribe.bind(client),
    served: client.served(),
    sentinelAddress,
    memcachedAddress,
    gossipJsonAddress,
    webAddress,
    entropyAddress,
    statsAddress: stats && { host: stats.host, port: stats.port },
    peerAddress: undefined,
    ready: (options) => untilServing(keeper, client, options),
    async health() {
      if (keeper.isServing || client.isDraining) return serving().health();
      const none = { members: -1, machines: -1, limitedBy: "this process is not the writer" };
      const summary = withoutNodeText(keeper.status);
      return { status: "unavailable", summary, availability: none, data: none };
    },
    members: () => [],
    onMember: () => () => {},
    capability: (member, name) => serving().capability(member, name),
    onCapability: () => () => {},
    groupOf: noGroups,
    reloadCertificates: () => tls?.identity.reload()(),
    reloadTicketKeys: async () => keeper.node?.reloadTicketKeys(),
    async drain() {
      client.isDraining = true;
      keeper.finish();
      return (await keeper.node?.drain()) ?? 0;
    },
    leave: async (options) => serving().leave(options),
    closed,
    close,
    [Symbol.asyncDispose]: close,
  };
  const { address, url } = Object.getOwnPropertyDescriptors(keeper.node!);
  // The getters can throw, so they must not be enumerable.
  const getters = { map: { get: () => serving().map }, group: { get: noGroups } };
  return Object.defineProperties(node, { address, url, ...getters }) as Node;
}

async function untilServing(
  keeper: HomeKeeper<Node>,
  client: HomeClient,
  options: NodeReadyOptions | undefined,
): Promise<void> {
  const readers = { ...READY_OPTIONS, timeoutMs: readNumber };
  const { signal, timeoutMs = Number.POSITIVE_INFINITY } = readOptions(options, readers);
  await withReadyTimeout(timeoutMs, async (isLate) => {
    while (!keeper.isServing || keeper.status.verdict === "Unavailable") {
      signal?.throwIfAborted();
      if (client.isDraining) {
        throw (
          client.failure ?? new RingletError("CLOSED", "the node was closed before it was ready")
        );
      }
      if (isLate()) {
        const text = `the node is not ready after ${timeoutMs} ms: it ${keeper.status.problem}`;
        throw new RingletError("NOT_READY", text);
      }
      await sleep(CHECK_MS);
    }
  });
}

function exitText({ url, isSynchronous }: BucketLink, hasPending: boolean): string {
  const loss = hasPending && !isSynchronous ? " Its last writes may be lost." : "";
  return `The process is exiting without releasing ${url}.${loss} The next start must wait for the lease to expire. Await node.close() before the process exits.`;
}
