// Reads which primary of a Redis Cluster serves which hash slots, from CLUSTER NODES.

import { isIP } from "node:net";
import { SourceError } from "../../../backup/migration-errors.ts";
import { formatHostPort, type HostPort } from "../../../base/host-port.ts";
import { SLOTS } from "../../../base/key-slot.ts";
import type { Source, SourceConnection } from "../source-connection.ts";

export interface ClusterNode {
  readonly id: string;
  /** The announced IP address and host name. Empty for a node that does not know its address. */
  readonly addresses: readonly HostPort[];
}

export interface ClusterPrimary extends ClusterNode {
  /** Of two primaries that claim a slot, the one with the higher epoch is right. */
  readonly epoch: number;
  /** The slots as text, such as "0-99,200". Equal sets of slots have equal texts. */
  readonly ranges: string;
  /** Has a 1 for each slot of the primary. */
  readonly slots: Uint8Array;
}

/** One node's view of the cluster. */
export interface Layout {
  /** The ID of the node that was asked. */
  readonly self: string;
  readonly nodes: readonly ClusterNode[];
  /** The primaries that have slots, in the order of their first slots. */
  readonly primaries: readonly ClusterPrimary[];
  readonly unassignedSlots: number;
  /** The slots that the asked node is importing or migrating. Other nodes do not report them. */
  readonly openSlots: readonly number[];
}

/** Rejects with SourceError. */
export async function readLayout(
  connection: Pick<SourceConnection, "ask" | "unexpected">,
): Promise<Layout> {
  const nodes: ClusterNode[] = [];
  const primaries: ClusterPrimary[] = [];
  const openSlots: number[] = [];
  let self: string | undefined;
  let unassignedSlots = SLOTS;
  for (const line of (await connection.ask("CLUSTER", "NODES")).trim().split("\n")) {
    const [id = "", address = "", flags = "", , , , epoch, , ...fields] = line.trim().split(" ");
    const node = { id, addresses: addressesIn(address) };
    nodes.push(node);
    if (flags.includes("myself")) self = id;
    const slots = new Uint8Array(SLOTS);
    const ranges = fields.filter((field) => /^\d+(-\d+)?$/.test(field));
    for (const range of ranges) {
      const [from = 0, to = from] = range.split("-").map(Number);
      slots.fill(1, from, to + 1);
      unassignedSlots -= to - from + 1;
    }
    for (const field of fields) {
      if (field.startsWith("[")) openSlots.push(Number.parseInt(field.slice(1), 10));
    }
    if (ranges.length === 0) continue;
    primaries.push({ ...node, epoch: Number(epoch), ranges: ranges.join(), slots });
  }
  if (self === undefined) throw connection.unexpected();
  primaries.sort((one, other) => one.slots.indexOf(1) - other.slots.indexOf(1));
  return { self, nodes, primaries, unassignedSlots, openSlots };
}

/** Parses "ip:port@bus-port,hostname,more". An IPv6 address has no brackets there. */
function addressesIn(field: string): HostPort[] {
  const [, ip = "", port, name = ""] = /^([^@,]*):(\d+)@\d+(?:,([^,=]*)(?:,|$))?/.exec(field) ?? [];
  return [ip, name].filter((host) => host !== "").map((host) => ({ host, port: Number(port) }));
}

/**
 * Returns the source for a node of the cluster that `seed` belongs to. If the user has named the
 * seed by a host name, host names are tried first, because TLS certificates then have names.
 */
export function sourceFor(seed: Source, { addresses }: ClusterNode): Source {
  const isNamed = isIP(seed.at.replace(/^\[|\]?:\d+$/g, "")) === 0;
  const [first, second] = isNamed ? addresses.toReversed() : addresses;
  if (first === undefined) return seed;
  const dial = () =>
    seed.dial(first).catch((error: unknown) => {
      if (second === undefined) throw error;
      return seed.dial(second).catch(() => Promise.reject(error));
    });
  return { ...seed, at: formatHostPort(first), dial };
}

/** Returns a primary's slots for a message. */
export const slotsText = ({ ranges }: ClusterPrimary): string =>
  `slots ${ranges.length > 40 ? `${ranges.slice(0, ranges.lastIndexOf(",", 40))},…` : ranges}`;

/** Builds the error for an announced address at which a primary cannot be used. */
export const unusablePrimary = (primary: ClusterPrimary, reason: string, code: string) =>
  new SourceError(
    code,
    `the primary of ${slotsText(primary)} cannot be used at the address that the cluster announces: ${reason}. A migration connects to every primary, as a Cluster client does. Check CLUSTER NODES, and run it on a machine that reaches those addresses`,
  );
