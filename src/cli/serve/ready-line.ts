// Formats the lines that `ringlet serve` prints when it accepts clients.

import { resolve } from "node:path";
import { formatHostPort, reachableHost } from "../../base/host-port.ts";
import { escapeHidden, withoutPasswords } from "../../base/shown-text.ts";
import { RINGLET_VERSION } from "../../base/version.ts";
import { clientListenersOf } from "../../conf/client-listeners.ts";
import type { Node } from "../../runtime/node/create-node.ts";
import { localWord, memcachedCommand } from "../../runtime/node/local-shell.ts";
import type { ServeOptions } from "./serve-options.ts";

/** The addresses of the listeners. `address` is read only if there is a client port. */
export type Addresses = Pick<Node, Extract<keyof Node, "address" | `${string}Address`>>;

interface Contents {
  /** Describes what holds the data. */
  readonly store?: string;
  /** The number of loaded keys, if it is known yet. */
  readonly keys?: number | undefined;
}

export function readyLine(
  node: Pick<Addresses, "address"> & Partial<Addresses>,
  options: ServeOptions,
  { store = storeOf(options), keys }: Contents = {},
): string {
  const { memcachedAddress, gossipJsonAddress, statsAddress } = node;
  const { peerAddress, entropyAddress, webAddress } = node;
  const isMemcached = options.backend?.kind === "memcached";
  const memcached =
    memcachedAddress === undefined || isMemcached
      ? ""
      : `, memcached on ${formatHostPort(memcachedAddress)}`;
  const gossip =
    gossipJsonAddress === undefined ? "" : `, gossip JSON on ${formatHostPort(gossipJsonAddress)}`;
  const peers = peerAddress === undefined ? "" : `, peers on ${formatHostPort(peerAddress)}`;
  const webScheme = tlsFlagsOf(options.settings) === "" ? "http" : "https";
  const web =
    webAddress === undefined ? "" : `, web on ${webScheme}://${formatHostPort(webAddress)}`;
  const entropy =
    entropyAddress === undefined ? "" : `, snapshots on ${formatHostPort(entropyAddress)}`;
  const scheme = options.settings.statsTls === true ? "https" : "http";
  const stats =
    statsAddress === undefined ? "" : `, stats on ${scheme}://${formatHostPort(statsAddress)}`;
  const { ports, unixSocket } = clientListenersOf(options.listeners);
  const first = ports.length === 0 ? unixSocket!.path : formatHostPort(node.address);
  const tlsPort = ports[1] === undefined ? "" : `, TLS on port ${ports[1].port}`;
  const sentinel =
    node.sentinelAddress === undefined
      ? ""
      : `, Sentinel on ${formatHostPort(node.sentinelAddress)}`;
  const socket = unixSocket && ports.length > 0 ? `, Unix socket ${unixSocket.path}` : "";
  const isStored = Boolean(options.settings.dataFolder || options.settings.bucket);
  const loaded =
    isStored && keys !== undefined ? `, ${keys} ${keys === 1 ? "key" : "keys"} loaded` : "";
  const logFile = options.logFile === undefined ? "" : `, log in ${options.logFile}`;
  return `ringlet ${RINGLET_VERSION} ready on ${first}, ${store}${placeOfData(options)}${loaded}${tlsPort}${sentinel}${socket}${memcached}${gossip}${web}${peers}${entropy}${stats}${logFile}. Try: ${attemptOf(node, options)}\n${REDIS_READY}\n`;
}

/** Test launchers, such as Testcontainers, wait for these words of redis-server. */
const REDIS_READY = "Ready to accept connections";

/** Returns a shell command that reaches the node. */
function attemptOf(
  node: Pick<Addresses, "address">,
  { listeners, settings, backend }: ServeOptions,
): string {
  const { ports, unixSocket } = clientListenersOf(listeners);
  const password = settings.password ? " --askpass" : "";
  if (ports[0] === undefined)
    return `npx ringlet cli -s ${localWord(unixSocket!.path)}${password} ping`;
  const [host, port] = [reachableHost(node.address.host), node.address.port];
  const tls = ports[0].tls === false ? "" : tlsFlagsOf(settings);
  if (backend?.kind !== "memcached")
    return `npx ringlet cli${tls} -h ${host} -p ${port}${password} ping`;
  return memcachedCommand(host, port, tls !== "");
}

/** Returns the flags that a client needs for a TLS listener, or "" without TLS. */
function tlsFlagsOf({
  tlsCertFile = "",
  tlsAuthClients = "yes",
}: ServeOptions["settings"]): string {
  if (tlsCertFile === "") return "";
  const own = tlsAuthClients === "yes" ? " --cert <file> --key <file>" : "";
  return ` --tls --cacert <file>${own}`;
}

/** In proxy mode, the line already names the backend. */
function placeOfData({ backend, settings: { dataFolder, bucket } }: ServeOptions): string {
  if (backend !== undefined) return "";
  // The query of the URL can hold the address of the store, with credentials.
  const url = bucket && withoutPasswords(bucket.trim().replace(/\?.*/s, ""));
  if (!dataFolder) return url ? `, data in ${escapeHidden(url)}` : ", data in memory only";
  return escapeHidden(`, data in ${resolve(dataFolder)}${url ? `, backup in ${url}` : ""}`);
}

function storeOf({ backend }: ServeOptions): string {
  if (backend === undefined) return "embedded store";
  const { address, kind } = backend;
  return `${kind} at ${"path" in address ? address.path : formatHostPort(address)} behind it`;
}
