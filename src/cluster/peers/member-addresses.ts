/**
 * Chooses the address at which each member is dialled. A member has a configured address, and also
 * advertises addresses through gossip. Either may be wrong, so an unreachable member is tried at
 * each address in turn. A member that has moved is therefore found by every node that hears its
 * gossip.
 */
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { MemberRecord } from "../../gossip/member-record.ts";
import { isFormer } from "../../link/former-address.ts";
import { addressIn } from "../../link/second-process.ts";
import { type Member, memberName, moveMember } from "../placement/member.ts";
import type { Peers } from "./peers.ts";

export interface MemberAddressesParts {
  readonly peers: Peers;
  readonly log: Logger;
  /** Returns the monotonic time in ms. */
  readonly now: () => number;
  readonly recordOf: (member: Member) => MemberRecord | undefined;
  /** Called when a member is dialled at a different address from now on. */
  readonly moved: (member: Member) => void;
}

/** How long one address of a member is tried before the next, in ms. */
const LOOKED_FOR_MS = 3000;
/**
 * Matches a numeric IP address. A host name may still resolve correctly after a member has moved.
 */
const NUMBERS = /^[\d.]+$|:/;

export class MemberAddresses {
  readonly #parts: MemberAddressesParts;
  readonly #configured = new Map<Member, HostPort>();
  /** The time at which each member's link was last lost or its address was last changed. */
  readonly #movedAt = new WeakMap<Member, number>();

  constructor(parts: MemberAddressesParts) {
    this.#parts = parts;
    for (const { member } of parts.peers.all) this.#configured.set(member, member.address);
  }

  /** Records that the link to a member was lost. */
  lost(member: Member): void {
    this.#movedAt.set(member, this.#parts.now());
  }

  /**
   * Switches to a member's advertised address if necessary. Called when the member connects or its
   * record changes.
   */
  consider(member: Member, before?: MemberRecord): void {
    const { peers, recordOf } = this.#parts;
    const session = peers.of(member.index)?.session;
    // The record of a member that has just connected may still be that of its previous run.
    const address = (session && addressIn(session.peer)) ?? recordOf(member)?.addresses[0];
    if (address === undefined || isSame(address, member.address)) return;
    if (isFormer(member.address)) {
      this.found(member, address);
      return;
    }
    const isNews = !before?.addresses.some((known) => isSame(known, address));
    const hasLeftAddress = before?.addresses.some((known) => isSame(known, member.address));
    const isWrong =
      session !== undefined &&
      (hasLeftAddress || (!session.isDialled && NUMBERS.test(member.address.host)));
    if (isWrong || (isNews && !peers.isReached(member))) this.#move(member, address);
  }

  /** Records that a member has moved, so that its configured address is no longer tried. */
  found(member: Member, address: HostPort): void {
    this.#configured.set(member, address);
    if (!isSame(address, member.address)) this.#move(member, address);
  }

  /** Moves on to the next known address of each unreachable member. */
  look(): void {
    const { peers, recordOf, now } = this.#parts;
    for (const { member } of peers.all) {
      const record = recordOf(member);
      if (record === undefined || peers.isReached(member)) continue;
      if (now() - (this.#movedAt.get(member) ?? 0) < LOOKED_FOR_MS) continue;
      const known = [this.#configured.get(member) ?? member.address, ...record.addresses];
      const at = known.findIndex((address) => isSame(address, member.address));
      const isOther = (address: HostPort) => !isSame(address, member.address);
      const next = known.slice(at + 1).find(isOther) ?? known.find(isOther);
      if (next !== undefined) this.#move(member, next);
    }
  }

  #move(member: Member, address: HostPort): void {
    const { log, moved, now } = this.#parts;
    this.#movedAt.set(member, now());
    const [node, at] = [memberName(member), formatHostPort(address)];
    log.info("This node tries another address of a member.", { node, at });
    moveMember(member, address);
    moved(member);
  }
}

const isSame = (one: HostPort, other: HostPort): boolean =>
  one.host === other.host && one.port === other.port && isFormer(one) === isFormer(other);
