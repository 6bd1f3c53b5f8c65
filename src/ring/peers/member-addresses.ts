/**
 * Where members are dialled. Each is configured with an address, and says of itself where it is
 * reached; either may be wrong, so one that cannot be reached is looked for at both in turns.
 * Members that have moved are found so by all that know one who knows them.
 */
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { MemberRecord } from "../../members/member-record.ts";
import { type Member, memberName, moveMember } from "../placement/member.ts";
import type { Peers } from "./peers.ts";

export interface MemberAddressesParts {
  readonly peers: Peers;
  readonly log: Logger;
  /** In ms of a clock that is never set. */
  readonly now: () => number;
  readonly recordOf: (member: Member) => MemberRecord | undefined;
  /** A member is dialled at another address from now on. */
  readonly moved: (member: Member) => void;
}

/** How long a member is looked for at one address before it is at the next, in ms. */
const LOOKED_FOR_MS = 3000;
/** Whether a host is an address. A name may lead to where a member has gone. */
const NUMBERS = /^[\d.]+$|:/;

export class MemberAddresses {
  readonly #parts: MemberAddressesParts;
  readonly #configured = new Map<Member, HostPort>();
  /** When a member was lost, or looked for at another address, last. */
  readonly #movedAt = new Map<Member, number>();

  constructor(parts: MemberAddressesParts) {
    this.#parts = parts;
    for (const { member } of parts.peers.all) this.#configured.set(member, member.address);
  }

  /** The link to a member is lost. */
  lost(member: Member): void {
    this.#movedAt.set(member, this.#parts.now());
  }

  /** A member has been linked, or has said another thing of itself. */
  consider(member: Member, before?: MemberRecord): void {
    const { peers, recordOf } = this.#parts;
    const address = recordOf(member)?.addresses[0];
    if (address === undefined || isSame(address, member.address)) return;
    const session = peers.of(member.index)?.session;
    const isNews = !before?.addresses.some((known) => isSame(known, address));
    const isWrong = session?.isDialled === false && NUMBERS.test(member.address.host);
    if (isWrong || (isNews && !peers.isReached(member))) this.#move(member, address);
  }

  /** Looks for members that cannot be reached at the next address that is known of each. */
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
  one.host === other.host && one.port === other.port;
