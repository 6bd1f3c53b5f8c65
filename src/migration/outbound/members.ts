// Finds the members of a Ringlet cluster, so that an outbound migration can pause all of them, and
// can continue at another one.

import { formatHostPort, type HostPort, parseHostPort } from "../../base/host-port.ts";
import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { type Endpoint, SideConnection, Unavailable } from "./side-connection.ts";

/** Resolves to undefined for a standalone node. */
export async function describeCluster(node: SideConnection): Promise<RingDescription | undefined> {
  if ((await node.info("ring")).get("ring_enabled") !== "1") return undefined;
  return JSON.parse(stringOf(await node.require("RINGLET", "DESCRIBE"))) as RingDescription;
}

/** Returns a text that is the same at all members, and differs between clusters. */
export const identityOf = ({ address, epoch }: MemberDescription): string => `${address} ${epoch}`;

export const selfOf = ({ members, self }: RingDescription): MemberDescription =>
  members.find(({ index }) => index === self)!;

export const clientAddressOf = ({ clientAddress }: MemberDescription): HostPort | undefined =>
  clientAddress === undefined ? undefined : parseHostPort(clientAddress);

/** Chooses the node at which the connections to one side are opened. */
export class Route {
  readonly endpoint: Endpoint;
  /** The other nodes of the cluster. The address that the user has given comes before them. */
  #others: readonly HostPort[] = [];
  /** The members of a Ringlet cluster, as identityOf() returns them. */
  #identities: ReadonlySet<string> | undefined;
  /** Undefined for the address that the user has given. */
  address: HostPort | undefined;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
  }

  /** Rejects with Unavailable. */
  open(): Promise<SideConnection> {
    return SideConnection.open(this.endpoint, this.address);
  }

  /** Moves on to the next node. */
  advance(): void {
    const current = this.address && formatHostPort(this.address);
    this.address = this.#others[this.#others.map(formatHostPort).indexOf(current ?? "") + 1];
  }

  noteNodes(addresses: readonly HostPort[]): void {
    this.#others = addresses;
  }

  /**
   * Notes what the current node says about its cluster. Throws Unavailable if it is not a known
   * member, because an advertised address such as 127.0.0.1 can lead to an unrelated server.
   */
  noteCluster({ at, side }: SideConnection, cluster: RingDescription | undefined): void {
    const isKnown = cluster !== undefined && this.#identities?.has(identityOf(selfOf(cluster)));
    if (this.address !== undefined && !isKnown) {
      throw new Unavailable(side, `the node at ${at} is not a member of the ${side}`);
    }
    const members = cluster?.members ?? [];
    this.#identities = new Set(members.map(identityOf));
    const given = this.address === undefined && cluster !== undefined && selfOf(cluster);
    this.#others = members
      .filter((member) => member !== given)
      .flatMap((member) => clientAddressOf(member) ?? []);
  }
}
