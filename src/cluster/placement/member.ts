/**
 * Types for members, racks and datacenters. A datacenter consists of racks, and each rack holds one
 * complete copy of the data.
 */
import { formatHostPort } from "../../base/host-port.ts";
import type { Token } from "../../codec/token.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import { digestOf } from "./digest.ts";

/** A member of the cluster. */
export interface Member {
  /**
   * The position in Topology.members. Also the node number in stamps and the link number in the
   * kernel.
   */
  readonly index: number;
  /**
   * A unique ID that is stable across restarts. memberIdOf() derives it from the member's initial
   * datacenter, rack and tokens.
   */
  readonly id: string;
  /**
   * The name that placeName() returns. If omitted, the name is derived from the configured token.
   */
  readonly place?: string | undefined;
  /** True for an owner under the autopilot. Its rack and tokens mean nothing to an operator. */
  readonly isPiloted?: boolean | undefined;
  /** True from the "writing" step of the change that removes the member. */
  readonly isLeaving?: boolean | undefined;
  readonly datacenter: string;
  readonly rack: string;
  /** The member's tokens in ring order. */
  readonly tokens: readonly Token[];
  /**
   * The tokens in canonical decimal form (no leading zeros, below 2^32 for a one-word token), as
   * sent in the hello message.
   */
  readonly tokenTexts: readonly string[];
  /**
   * The first configured token, which Dynomite uses to identify a member. Undefined if the token is
   * longer than one 32-bit word.
   */
  readonly firstToken: number | undefined;
  /**
   * The address at which peers reach the member: the configured address, unless moveMember() has
   * changed it.
   */
  readonly address: PeerAddress;
}

/** Returns the ID, 16 hexadecimal digits, of a member that starts at this position in the ring. */
export function memberIdOf({
  datacenter,
  rack,
  tokenTexts,
}: Pick<Member, "datacenter" | "rack" | "tokenTexts">): string {
  return digestOf([["ringlet member 1", datacenter, rack, ...tokenTexts]]);
}

/** Changes a member's address. */
export function moveMember(member: Member, address: PeerAddress): void {
  (member as { address: PeerAddress }).address = address;
}

/** A group of members that together hold one complete copy of the data. */
export interface Rack {
  readonly name: string;
  readonly members: readonly Member[];
}

export interface Datacenter {
  readonly name: string;
  /** The racks, sorted by name. Their number is the replication factor in this datacenter. */
  readonly racks: readonly Rack[];
}

/**
 * Returns a unique name for the member's position in the ring. Use it for state that must survive a
 * change of address.
 */
export function placeName({
  place,
  datacenter,
  rack,
  tokenTexts,
}: Pick<Member, "place" | "datacenter" | "rack" | "tokenTexts">): string {
  return place ?? `${datacenter}/${rack}/${tokenTexts[0]}`;
}

/** Formats a member for logs and error messages. */
export function memberName({
  datacenter,
  rack,
  address,
  isPiloted,
}: Pick<Member, "datacenter" | "rack" | "address" | "isPiloted">): string {
  if (isPiloted) return formatHostPort(address);
  return `${formatHostPort(address)} (rack ${rack} of ${datacenter})`;
}
