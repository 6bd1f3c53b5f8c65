/** The `address` and `url` properties of a node. */
import { RingletError } from "../../../base/errors.ts";
import { formatHostPort, type HostPort, reachableHost } from "../../../base/host-port.ts";

export interface ClientAddress {
  readonly address: HostPort;
  readonly url: string;
}

/**
 * Adds `address` and `url` to a node. Without a listener, reading them throws NOT_LISTENING,
 * because a Redis client that is given `undefined` silently connects to localhost:6379.
 */
export function withClientAddress<Rest extends object>(
  scheme: string,
  listener: HostPort | undefined,
  node: Rest,
): Rest & ClientAddress {
  if (listener === undefined) {
    const missing = { get: notListening };
    return Object.defineProperties(node, { address: missing, url: missing }) as Rest &
      ClientAddress;
  }
  const { host, port } = listener;
  const url = `${scheme}://${formatHostPort({ host: reachableHost(host), port })}`;
  return Object.assign(node, { address: { host, port }, url });
}

function notListening(): never {
  throw new RingletError(
    "NOT_LISTENING",
    'the node has no address, because it opens no port unless listen is set. Connect in memory with ioredisOptions(node) from ringlet/adapters, or set listen to an address such as "127.0.0.1:0"',
  );
}
