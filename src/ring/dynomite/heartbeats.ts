/**
 * Heartbeats of members that speak dnode: frames of gossip with the sender's address as
 * `host:port`, as the nodes of dynomite-engine send them. They show that a member lives, and
 * GOSSIP_SHUTDOWN that it goes. Such a node takes only those for alive that it hears, too: so each
 * heartbeat is answered with one. Dynomite itself sends none, and would crash if a GOSSIP_SYN with
 * an address came: so nobody is sent one who has not begun, and then in a type that it passes over.
 *
 * Such a node also takes a REQ for that of a client, and has all racks run it: it gets REQ_FORWARD
 * in its place.
 */
import { formatHostPort, type HostPort, isAnywhere, parseHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { DNODE_TYPE } from "../../codec/dnode.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import type { Finding, Health } from "../../members/failure-detector.ts";
import { Phi } from "../../members/phi.ts";
import type { Peers } from "../peers/peers.ts";
import { type Member, memberName } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";

export interface HeartbeatsParts {
  readonly topology: Topology;
  readonly peers: Peers;
  readonly runtime: Pick<Runtime, "monotonic" | "now">;
  readonly log: Logger;
  /** Ends the connection with a member, and does not dial it for so many ms. */
  readonly rest: (member: Member, ms: number) => void;
  /** Dials a member now. */
  readonly dial: (member: Member) => void;
}

/** How long a member that has said that it goes is left alone, in ms, unless it is heard again. */
const GONE_MS = 30_000;
/** A member is dead when its silence is so surprising: after 18 times the usual time. */
const DEAD_PHI = 8;
/** Heartbeats are not expected more often than this, in ms. */
const SHORTEST_MS = 1000;
/** Longest address, in bytes: a host name, a colon and a port. */
const MAX_ADDRESS_BYTES = 255 + 6;

interface Heard {
  readonly member: Member;
  health: Health;
  since: number;
  reason: string;
  heardAt: number;
  /** Undefined until it is known how often it speaks. */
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

  /** Takes gossip of a frame of this type; false: it is no heartbeat. */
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
    // What a session tells is proven, and newer.
    if (peers.isUp(member)) return true;
    if (type === DNODE_TYPE.gossipShutdown) this.#goes(member);
    else this.#lives(member, type);
    return true;
  }

  /** Whether a member has ever sent one. */
  knows(member: Member): boolean {
    return this.#heard.has(member);
  }

  /**
   * What is known of a member by its heartbeats; undefined: there are none, or its session tells
   * more.
   */
  find(member: Member): Finding | undefined {
    const heard = this.#heard.get(member);
    if (heard === undefined || this.#parts.peers.isUp(member)) return undefined;
    const { health, since, reason, phi } = heard;
    return { health, since, reason, phi: phi?.at(this.#parts.runtime.monotonic()) ?? 0 };
  }

  /** Whether a member is silent though its connection may be open. */
  isDoubted(member: Member): boolean {
    return this.find(member)?.health === "dead";
  }

  /** To be called every now and then. */
  tick(): void {
    const now = this.#parts.runtime.monotonic();
    for (const heard of this.#heard.values()) {
      if (heard.health !== "alive" || (heard.phi?.at(now) ?? 0) < DEAD_PHI) continue;
      if (!this.#parts.peers.isUp(heard.member))
        this.#become(heard, "dead", "it sends no heartbeats");
    }
  }

  /** This node goes: those that expect heartbeats are told. */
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
    // An answer is answered by nobody.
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

/** The address that a text is, as members have theirs; undefined: it is none. */
function addressIn(text: Uint8Array): string | undefined {
  if (text.length > MAX_ADDRESS_BYTES) return undefined;
  const address = parseHostPort(new TextDecoder().decode(text).trim());
  return address && nameOf(address);
}

const nameOf = (address: HostPort): string => formatHostPort(address).toLowerCase();
