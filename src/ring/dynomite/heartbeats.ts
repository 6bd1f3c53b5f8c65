/**
 * Handles heartbeats from dnode members. A heartbeat is a gossip frame that contains the sender's
 * address as `host:port`. Nodes of dynomite-engine send heartbeats to show that they are alive, and
 * GOSSIP_SHUTDOWN when they shut down. They consider a peer alive only if they hear from it, so
 * this node replies to each heartbeat.
 *
 * Dynomite itself sends no heartbeats, and would crash on a GOSSIP_SYN that contains an address.
 * This node therefore never sends the first heartbeat, and replies with a frame type that Dynomite
 * ignores.
 *
 * A dynomite-engine node also treats a REQ as a client request and runs it on all racks, so members
 * that send heartbeats receive REQ_FORWARD instead.
 */
import { formatHostPort, type HostPort, isAnywhere, parseHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import { type Member, memberName } from "../../cluster/placement/member.ts";
import type { Topology } from "../../cluster/placement/topology.ts";
import { DNODE_TYPE } from "../../codec/dnode.ts";
import type { Finding, Health } from "../../gossip/failure-detector.ts";
import { Phi } from "../../gossip/phi.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";

export interface HeartbeatsParts {
  readonly topology: Topology;
  readonly peers: Peers;
  readonly runtime: Pick<Runtime, "monotonic" | "now">;
  readonly log: Logger;
  /** Closes the connection to a member and does not dial it again for `ms` milliseconds. */
  readonly rest: (member: Member, ms: number) => void;
  /** Dials a member immediately. */
  readonly dial: (member: Member) => void;
}

/**
 * Time in ms for which a member is not dialled after it announced its shutdown. A new heartbeat
 * ends the wait.
 */
const GONE_MS = 30_000;
/** Phi accrual threshold at which a member is dead: a silence of about 18 usual intervals. */
const DEAD_PHI = 8;
/** Lower bound for the expected interval between heartbeats, in ms. */
const SHORTEST_MS = 1000;
/** Maximum length of an address (host name, colon and port), in bytes. */
const MAX_ADDRESS_BYTES = 255 + 6;

interface Heard {
  readonly member: Member;
  health: Health;
  since: number;
  reason: string;
  heardAt: number;
  /** The member's failure detector. Undefined until its heartbeat interval is known. */
  phi: Phi | undefined;
}

export class Heartbeats {
  readonly #parts: HeartbeatsParts;
  readonly #said: RepeatedLog;
  readonly #heard = new Map<Member, Heard>();

  constructor(parts: HeartbeatsParts) {
    this.#parts = parts;
    this.#said = new RepeatedLog(parts.log);
    const { peers } = parts;
    peers.onChange(({ kind, member }) => {
      if (kind === "up" && this.#heard.has(member)) {
        peers.of(member.index)?.dnode?.sendRouted();
      }
    });
  }

  /** Processes a gossip frame of the given type. Returns false if the frame is not a heartbeat. */
  received(text: Uint8Array, type: number): boolean {
    const address = addressIn(text);
    if (address === undefined) return false;
    const { topology, peers } = this.#parts;
    const member = topology.members.find((one) => nameOf(one.address) === address);
    if (member === undefined) {
      const words = `A heartbeat came from ${address}, which is not a member in the configuration of this node. If it should be one, add it with the address that it uses itself.`;
      this.#said.say(`heartbeat ${address}`, "unknown", words);
      return true;
    }
    // Prefer an open session, whose information is verified and more recent.
    if (peers.isUp(member)) return true;
    if (type === DNODE_TYPE.gossipShutdown) this.#goes(member);
    else this.#lives(member, type);
    return true;
  }

  /** Returns true if the member has ever sent a heartbeat. */
  knows(member: Member): boolean {
    return this.#heard.has(member);
  }

  /**
   * Returns a member's health according to its heartbeats. Returns undefined if the member has sent
   * none, or if it has an open session, which gives better information.
   */
  find(member: Member): Finding | undefined {
    const heard = this.#heard.get(member);
    if (heard === undefined || this.#parts.peers.isUp(member)) return undefined;
    const { health, since, reason, phi } = heard;
    return { health, since, reason, phi: phi?.at(this.#parts.runtime.monotonic()) ?? 0 };
  }

  /** Returns true if a member's heartbeats have stopped, even if its connection is still open. */
  isDoubted(member: Member): boolean {
    return this.find(member)?.health === "dead";
  }

  /** Marks members whose heartbeats have stopped as dead. Must be called periodically. */
  tick(): void {
    const now = this.#parts.runtime.monotonic();
    for (const heard of this.#heard.values()) {
      if (heard.health !== "alive" || (heard.phi?.at(now) ?? 0) < DEAD_PHI) continue;
      if (!this.#parts.peers.isUp(heard.member))
        this.#become(heard, "dead", "it sends no heartbeats");
    }
  }

  /** Notifies the members that expect heartbeats that this node is shutting down. */
  close(): void {
    for (const { member, health } of this.#heard.values()) {
      if (health !== "left") this.#tell(member, DNODE_TYPE.gossipShutdown);
    }
  }

  #lives(member: Member, type: number): void {
    const { runtime, peers, dial } = this.#parts;
    const now = runtime.monotonic();
    let heard = this.#heard.get(member);
    if (heard === undefined) {
      heard = {
        member,
        health: "dead",
        since: runtime.now(),
        reason: "",
        heardAt: now,
        phi: undefined,
      };
      this.#heard.set(member, heard);
      peers.of(member.index)?.dnode?.sendRouted();
    } else if (heard.health === "alive") {
      heard.phi ??= new Phi(Math.max(SHORTEST_MS, now - heard.heardAt), now);
      heard.phi.heard(now);
    } else heard.phi = undefined;
    heard.heardAt = now;
    const wasAway = heard.health !== "alive";
    this.#become(heard, "alive", "it sends heartbeats");
    if (wasAway && !peers.isReached(member)) dial(member);
    // Reply only to GOSSIP_SYN. An acknowledgement is never acknowledged.
    if (type === DNODE_TYPE.gossipSyn) this.#tell(member, DNODE_TYPE.gossipAck);
  }

  #goes(member: Member): void {
    const { runtime, rest } = this.#parts;
    const heard: Heard = this.#heard.get(member) ?? {
      member,
      health: "alive",
      since: 0,
      reason: "",
      heardAt: runtime.monotonic(),
      phi: undefined,
    };
    this.#heard.set(member, heard);
    this.#become(heard, "left", "it is shutting down");
    rest(member, GONE_MS);
  }

  #become(heard: Heard, health: Health, reason: string): void {
    if (heard.health === health) return;
    const { peers, runtime, log } = this.#parts;
    Object.assign(heard, { health, reason, since: runtime.now() });
    log.info("The state of a member is known from its heartbeats.", {
      node: memberName(heard.member),
      health,
      reason,
    });
    peers.tell(health, heard.member);
  }

  #tell(member: Member, type: number): void {
    const { topology, peers } = this.#parts;
    const { address } = topology.self;
    if (isAnywhere(address.host)) return;
    const text = new TextEncoder().encode(formatHostPort(address));
    peers.of(member.index)?.dnode?.tell(type, text);
  }
}

/** Parses a heartbeat's text as a normalized address. Returns undefined if it is not an address. */
function addressIn(text: Uint8Array): string | undefined {
  if (text.length > MAX_ADDRESS_BYTES) return undefined;
  const address = parseHostPort(new TextDecoder().decode(text).trim());
  return address && nameOf(address);
}

const nameOf = (address: HostPort): string => formatHostPort(address).toLowerCase();
