/** The positions and network addresses of simulated nodes. */
import type { ClientTarget } from "./client/client.ts";

export const CLIENT_PORT = 8102;
export const PEER_PORT = 8101;
export const MEMCACHED_PORT = 11211;

/** The position of a node in a simulated cluster. */
export interface NodePlace {
  /** The node's IPv4 address in the simulated network. */
  readonly host: string;
  /** The instance id with which the node asks to join. */
  readonly instance?: string;
  readonly datacenter: string;
  readonly rack: string;
  readonly tokens: string;
}

/** Returns the address at which clients reach a node. The node does not have to exist yet. */
export const targetAt = ({ host, datacenter }: NodePlace): ClientTarget => ({
  name: host,
  datacenter,
  address: { host, port: CLIENT_PORT },
});

/**
 * Returns the positions for a cluster with the given number of racks per datacenter. Each rack has
 * one node, which owns all keys.
 */
export function places(shape: { readonly [datacenter: string]: number }): NodePlace[] {
  return Object.entries(shape).flatMap(([datacenter, racks], d) =>
    Array.from({ length: racks }, (_, r) => ({
      host: `10.0.${d + 1}.${r + 1}`,
      datacenter,
      rack: `rack${r + 1}`,
      tokens: `${(d * racks + r) * 100_000_000 + 7}`,
    })),
  );
}
