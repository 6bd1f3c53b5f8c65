/** Where the nodes of simulated clusters stand, and where they are reached. */
import type { ClientTarget } from "./client/client.ts";

export const CLIENT_PORT = 8102;
export const PEER_PORT = 8101;

/** Where a node of a simulated cluster stands. */
export interface NodePlace {
  /** Host in the simulated network, an IPv4 address. */
  readonly host: string;
  readonly datacenter: string;
  readonly rack: string;
  readonly tokens: string;
}

/** Where clients reach the node of a place, also before there is one. */
export const targetAt = ({ host, datacenter }: NodePlace): ClientTarget => ({
  name: host,
  datacenter,
  address: { host, port: CLIENT_PORT },
});

/** Places for racks in datacenters, one node in each rack, each node owning all of its rack's keys. */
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
