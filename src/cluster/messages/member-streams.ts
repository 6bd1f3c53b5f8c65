/**
 * Carries Pub/Sub frames between this node and each other member, at most once and in order. While
 * the link to a member is down or slow, a third member forwards the frames, and this node does the
 * same for other members.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { LinkSession } from "../../link/link.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import { type Member, memberName } from "../placement/member.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import { IncomingFrames } from "./incoming-frames.ts";
import { OutgoingFrames, type OutgoingParts } from "./outgoing-frames.ts";
import {
  decodePacket,
  encodePacket,
  type Packet,
  type PacketHeader,
  relayFrame,
} from "./relay-packets.ts";
import { isSound, ROUTE_TIMEOUT_MS } from "./route.ts";

/** The member state and the limits that the relay needs in addition to the links. */
export interface RelayOptions {
  readonly runId: string;
  /** Returns true if a member may be running, according to the failure detector. */
  mayBeRunning(member: Member): boolean;
  /** Returns the size of a link's send queue at which the link is closed, in bytes. */
  maxLinkQueueBytes(): number;
}

export interface MemberStreamsParts extends Pick<OutgoingParts, "mayCopy"> {
  readonly ring: Pick<RingLinks, "topology" | "linkTo" | "onMembers" | "onRequest">;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly log: Logger;
  /** Undefined if the members close their links when they are idle. */
  readonly relay?: RelayOptions | undefined;
  /** Handles the body of a member's frame, which is valid only during the call. */
  take(member: number, body: Uint8Array): void;
  /** Sends this node's subscriber counts to a member. */
  sendCounts(member: Member): void;
  /** Called when the frames for a member take another link or route, or none. */
  routeChanged(member: Member): void;
  /** Called when the frames of a member no longer arrive. */
  lost(member: number): void;
}

/** Relay packets are dropped if the link that they need has more bytes unsent. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;
/** A member's relayed frames count as arriving for this long after the last piece, in ms. */
const RELAYED_MS = ROUTE_TIMEOUT_MS + 1000;

export class MemberStreams {
  /** The number of frames that were dropped because a member's queue was full. */
  dropped = 0;
  readonly #parts: MemberStreamsParts;
  readonly #outgoing = new Map<number, OutgoingFrames>();
  readonly #incoming = new Map<number, IncomingFrames>();

  constructor(parts: MemberStreamsParts) {
    this.#parts = parts;
    parts.ring.onMembers(({ kind, member }) => {
      if (kind === "down") this.#linkClosed(member.index);
      if (kind === "up" || kind === "down") this.to(member);
    });
    parts.ring.onRequest(
      REQUEST_KIND.relay,
      ({ link, body }) => {
        this.#received(link, body);
        return NOTHING;
      },
      true,
    );
  }

  /** Returns the frames for another member. */
  to(member: Member): OutgoingFrames {
    let outgoing = this.#outgoing.get(member.index);
    if (outgoing === undefined) {
      outgoing = new OutgoingFrames(this.#outgoingParts(member.index));
      this.#outgoing.set(member.index, outgoing);
    }
    outgoing.update();
    return outgoing;
  }

  /** Sends a frame to a member, unless there is no route to the member or its queue is full. */
  send(member: Member, frame: Uint8Array): void {
    const outgoing = this.to(member);
    if (!outgoing.isOpen || outgoing.add(frame)) return;
    this.dropped++;
    if (outgoing.isShort) return;
    outgoing.isShort = true;
    const text = "Pub/sub messages for a member are being dropped because its queue is full.";
    this.#parts.log.warn(text, { node: memberName(member) });
  }

  /** Handles a frame that has arrived on the link of its sender. */
  receivedOnLink(member: number, body: Uint8Array): void {
    if (this.#incoming.get(member)?.admit(body) !== false) this.#parts.take(member, body);
  }

  /** Must be called several times per second. */
  tick(): void {
    const { ring, runtime, relay } = this.#parts;
    if (relay === undefined) return;
    const now = runtime.monotonic();
    const { members, self } = ring.topology;
    for (const member of members) if (member !== self) this.to(member).tick(now);
    if (this.#outgoing.size >= members.length) this.#closeFormer(members);
    for (const [index, incoming] of this.#incoming) {
      if (incoming.relayedAt === undefined || now - incoming.relayedAt < RELAYED_MS) continue;
      incoming.relayedAt = undefined;
      if (this.#linkAt(index) === undefined) this.#lose(index);
    }
  }

  /** Discards the frames for former members. Their numbers continue if a session is still open. */
  #closeFormer(members: readonly Member[]): void {
    const current = new Set(members.map(({ index }) => index));
    for (const [index, outgoing] of this.#outgoing) if (!current.has(index)) outgoing.close();
  }

  #outgoingParts(to: number): OutgoingParts {
    const { ring, runtime, relay, mayCopy } = this.#parts;
    const encode = (packet: Packet) =>
      encodePacket({ from: ring.topology.self.index, to, runId: relay!.runId }, packet);
    const withMember = (task: (member: Member) => void) => {
      const member = this.#memberAt(to);
      if (member !== undefined) task(member);
    };
    let round = 0;
    return {
      runtime,
      mayCopy,
      link: () => this.#linkAt(to),
      canRelay: this.#parts.relay !== undefined,
      mayBeRunning: () => {
        // After its own outage, this node considers the member dead until their link opens again.
        if (this.#incoming.get(to)?.relayedAt !== undefined) return true;
        const member = this.#memberAt(to);
        return member !== undefined && relay?.mayBeRunning(member) === true;
      },
      sendOn: (session, packet) => session.send(relayFrame(encode(packet))),
      sendVia: (via, packet) => this.#post(via, encode(packet)),
      relays: () => this.#relays(to, round++),
      sendCounts: () => withMember(this.#parts.sendCounts),
      routeChanged: (via, before) =>
        withMember((member) => this.#routeChanged(member, via, before)),
    };
  }

  #routeChanged(member: Member, via: number | undefined, viaBefore: number | undefined): void {
    const { log, routeChanged } = this.#parts;
    routeChanged(member);
    const node = memberName(member);
    const third = via === undefined ? undefined : this.#memberAt(via);
    if (third !== undefined) {
      log.info("Pub/sub messages for a member are relayed, because its link is broken or slow.", {
        node,
        through: memberName(third),
      });
    } else if (viaBefore !== undefined) {
      log.info("Pub/sub messages for a member are no longer relayed.", { node });
    }
  }

  /**
   * Returns the nearest member, the farthest, and one of the others in turn. If the break is between
   * two machines or datacenters, the near members cannot cross it either.
   */
  #relays(to: number, round: number): number[] {
    const { ring } = this.#parts;
    const all = ring.topology.members
      .flatMap((member) => (member.index === to ? [] : (ring.linkTo(member) ?? [])))
      .filter((session) => this.#parts.relay !== undefined && isSound(session))
      .sort((one, other) => (one.rttMs ?? 0) - (other.rttMs ?? 0))
      .map(({ link }) => link);
    const others = all.splice(1, all.length - 2);
    return others.length === 0 ? all : [...all, others[round % others.length]!];
  }

  /** Sends a packet on a link, unless the link is congested. The sender repeats lost pieces. */
  #post(link: number, packet: Uint8Array): void {
    const session = this.#linkAt(link);
    if (session === undefined || this.#parts.relay === undefined) return;
    const limit = Math.min(MAX_QUEUED_BYTES, this.#parts.relay!.maxLinkQueueBytes() / 2);
    if (session.queuedBytes < limit) session.send(relayFrame(packet));
  }

  #received(link: number, body: Uint8Array): void {
    const { ring, runtime, relay, take } = this.#parts;
    const { header, packet } = decodePacket(body);
    const { from, to, runId } = header;
    if (to !== ring.topology.self.index) {
      if (from === link) this.#post(to, body);
      return;
    }
    const reply = (answer: Packet) =>
      this.#post(link, encodePacket({ from: to, to: from, runId }, answer));
    const outgoing = runId === relay?.runId ? this.#outgoing.get(from) : undefined;
    switch (packet.type) {
      case "resume":
        this.#incomingOf(header, packet.firstUnsent).resume(packet.number);
        break;
      case "probe":
        reply({ type: "echo", sentAt: packet.sentAt });
        break;
      case "echo":
        outgoing?.echoed(link, packet);
        break;
      case "ack":
        outgoing?.acknowledged(link, packet);
        break;
      case "piece": {
        if (this.#hasOtherProcess(header)) return;
        const incoming = this.#incomingOf(header, packet.firstUnsent);
        incoming.relayedAt = runtime.monotonic();
        reply(incoming.addPiece(packet, (frame) => take(from, frame)));
      }
    }
  }

  /** Returns true if another process of the sender is connected. The piece may then be a late one. */
  #hasOtherProcess({ from, runId }: PacketHeader): boolean {
    const incoming = this.#incoming.get(from);
    const session = this.#linkAt(from);
    if (session !== undefined && session.peer.state.runId !== runId) return true;
    return incoming?.relayedAt !== undefined && incoming.runId !== runId && session === undefined;
  }

  #incomingOf({ from, runId }: PacketHeader, firstUnsent: number): IncomingFrames {
    let incoming = this.#incoming.get(from);
    if (incoming?.runId !== runId) {
      incoming = new IncomingFrames(runId, firstUnsent);
      this.#incoming.set(from, incoming);
    }
    return incoming;
  }

  #linkClosed(member: number): void {
    const incoming = this.#incoming.get(member);
    incoming?.linkClosed();
    if (incoming?.relayedAt === undefined) this.#lose(member);
  }

  #lose(member: number): void {
    const incoming = this.#incoming.get(member);
    if (incoming !== undefined) incoming.lacksCounts = true;
    this.#parts.lost(member);
  }

  #memberAt(index: number): Member | undefined {
    return this.#parts.ring.topology.memberAt(index);
  }

  #linkAt(index: number): LinkSession | undefined {
    const member = this.#memberAt(index);
    return member && this.#parts.ring.linkTo(member);
  }
}

const NOTHING = new Uint8Array(0);
