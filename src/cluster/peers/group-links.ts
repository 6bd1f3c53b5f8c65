/**
 * Carries the packets of Raft groups over the ring's links. All packets that are flushed together
 * for one member are sent in a single request, which has no response. A large packet is sent in parts
 * instead (group-parts.ts), and the later packets of its group wait for it unless they are urgent.
 */

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { KnownNames } from "../../base/known-names.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { GroupLinks, WritePacket } from "../../group/links/links.ts";
import type { GroupPlaces } from "../../group/membership/who.ts";
import type { LinkCrypto } from "../../link/crypto.ts";
import { FRAME_BYTES } from "../../link/frame.ts";
import { writeRequestHead } from "../../link/host-frame.ts";
import { LARGE_ENTRY_BYTES } from "../../raft/limits.ts";
import { holdsVotes, type TopologyChange } from "../membership/document.ts";
import { type Member, placeName } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";
import { REQUEST_KIND, type RequestHandler } from "../ring-api.ts";
import { GroupLoad, type Transfers } from "./group-load.ts";
import { PART_FRAME_BYTES, PartReceiver, PartSender } from "./group-parts.ts";
import type { RingLinks } from "./ring-links.ts";

type Listener = (from: string, packet: Uint8Array) => void;

interface Listening {
  readonly listener: Listener;
  readonly isBrief: boolean;
}

/**
 * A destination member, and the reusable buffer for the frame that the next flush() sends to it.
 */
interface Way extends Transfers {
  readonly name: string;
  writer: FieldWriter | undefined;
}

const NOTHING = new Uint8Array(0);

export class RingGroupLinks implements GroupLinks {
  readonly self: string;
  readonly load: GroupLoad;
  readonly #ring: RingLinks;
  readonly #runtime: Runtime;
  #scratch: Uint8Array | undefined;
  readonly #crypto: LinkCrypto;
  readonly #listeners = new Map<string, Listening>();
  /** The member list from which the two maps below were built. */
  #members: readonly Member[] = [];
  readonly #byName = new Map<string, Way>();
  readonly #byMember = new Map<Member, Way>();
  /** The destinations that have unsent packets. */
  readonly #waiting: Way[] = [];
  readonly #groups = new KnownNames();
  #onUnknown: (group: string) => void = () => undefined;

  constructor(ring: RingLinks, crypto: LinkCrypto, runtime: Runtime) {
    this.#runtime = runtime;
    this.load = new GroupLoad({ ring, runtime, transfers: this.#byName });
    this.#crypto = crypto;
    this.#ring = ring;
    this.self = placeName(ring.topology.self);
    const take: RequestHandler = ({ link, body }) => {
      const member = ring.topology.memberAt(link);
      this.#followMembers();
      if (member !== undefined) {
        this.#received(this.#byMember.get(member)?.name ?? placeName(member), body);
      }
      return NOTHING;
    };
    const takePart: RequestHandler = ({ link, body }) => {
      const member = ring.topology.memberAt(link);
      this.#followMembers();
      const way = member && this.#byMember.get(member);
      const maxBytes = ring.maxBodyBytes ?? Number.POSITIVE_INFINITY;
      way?.receiver.add(body, maxBytes, (whole) => {
        this.load.beforeCopy(whole.length);
        this.#received(way.name, whole);
      });
      return NOTHING;
    };
    ring.onRequest(REQUEST_KIND.group, take, true);
    ring.onRequest(REQUEST_KIND.groupPart, takePart, true);
    ring.onMembers(({ kind, member }) => {
      const way = kind === "down" ? this.#byMember.get(member) : undefined;
      if (way === undefined) return;
      way.sender = undefined;
      way.receiver.clear();
    });
  }

  hash(bytes: Uint8Array): Uint8Array {
    return this.#crypto.hmacSha256(NOTHING, bytes);
  }

  get directory(): GroupLinks["directory"] {
    return this.#ring.rollback;
  }

  get members(): readonly string[] {
    return this.#ring.topology.members.map(placeName);
  }

  get up(): readonly string[] {
    const { members, self } = this.#ring.topology;
    return members.filter((one) => one !== self && this.#ring.isUp(one)).map(placeName);
  }

  send(to: string, group: string, packet: Uint8Array): void {
    const way = this.#wayTo(to);
    if (way === undefined) return;
    const before = way.writer!.length;
    way.writer!.name(group).bytes(packet);
    this.#written(way, group, before, false);
  }

  write<Packet>(
    to: string,
    group: string,
    packet: Packet,
    write: WritePacket<Packet>,
    isUrgent = false,
  ): void {
    const way = this.#wayTo(to);
    if (way === undefined) return;
    const writer = way.writer!;
    const before = writer.length;
    try {
      const begun = writer.name(group).skip(4);
      write(writer, packet);
      writer.endBytes(begun);
    } catch (error) {
      // Discard only this packet, because the frame also holds packets of other groups.
      writer.clear(before);
      throw error;
    }
    this.#written(way, group, before, isUrgent);
  }

  /** Moves the packet that starts at `before` out of the next frame, if it is large or must wait. */
  #written(way: Way, group: string, before: number, isUrgent: boolean): void {
    const writer = way.writer!;
    const length = writer.length - before;
    const isLarge = length > LARGE_ENTRY_BYTES;
    if (!isLarge && (isUrgent || way.sender?.has(group) !== true)) return;
    const sender = length > (this.#ring.maxBodyBytes ?? length) ? undefined : this.#senderOf(way);
    // The header of the new frame takes the place of the bytes before the packet.
    const frame = writer.done().subarray(before - FRAME_BYTES.request);
    if (sender === undefined || !isLarge) {
      sender?.add({ group, frame: frame.slice() });
      writer.clear(before);
      return;
    }
    way.writer = this.#newWriter();
    way.writer.skip(before);
    way.writer.done().set(writer.done().subarray(0, before));
    sender.add({ group, frame, release: () => void writer.release() });
    this.load.sending(sender);
  }

  /** Returns undefined if there is no link. Raft retransmits packets that are lost. */
  #senderOf(way: Way): PartSender | undefined {
    const session = this.#ring.linkTo(way.member);
    if (session === undefined) return undefined;
    if (way.sender?.session !== session) {
      way.sender = new PartSender({
        session,
        runtime: this.#runtime,
        scratch: () => (this.#scratch ??= new Uint8Array(PART_FRAME_BYTES)),
        isHeld: () => this.load.holdsParts,
        flush: () => this.flush(),
      });
    }
    return way.sender;
  }

  #newWriter(): FieldWriter {
    return new FieldWriter(new GrowingBytes(undefined, undefined, this.#runtime.buffers));
  }

  /** Returns a destination with a writer for its next packet, or undefined if the member is unknown. */
  #wayTo(name: string): Way | undefined {
    this.#followMembers();
    const way = this.#byName.get(name);
    if (way === undefined) return undefined;
    way.writer ??= this.#newWriter();
    if (way.writer.length !== 0) return way;
    this.#waiting.push(way);
    way.writer.skip(FRAME_BYTES.request);
    return way;
  }

  #followMembers(): void {
    const { members } = this.#ring.topology;
    if (members === this.#members) return;
    this.#members = members;
    const before = new Map(this.#byName);
    this.#byName.clear();
    this.#byMember.clear();
    for (const member of members) {
      const name = placeName(member);
      // Large transfers continue across a membership change.
      const { sender, receiver = new PartReceiver(this.#runtime.buffers) } = before.get(name) ?? {};
      const way = { name, member, sender, receiver, writer: undefined };
      this.#byName.set(way.name, way);
      this.#byMember.set(member, way);
    }
  }

  flush(): void {
    while (this.#waiting.length !== 0) {
      const way = this.#waiting.shift()!;
      const writer = way.writer!;
      const frame = writer.done();
      if (frame.length === FRAME_BYTES.request) {
        writer.clear();
        continue;
      }
      // If the link breaks during the send, groups may write more packets, which need a new buffer.
      way.writer = undefined;
      const fits = frame.length - FRAME_BYTES.request <= (this.#ring.maxBodyBytes ?? frame.length);
      if (fits) this.#tell(way.member, frame);
      else for (const part of framePerPacket(frame)) this.#tell(way.member, part);
      writer.release();
      way.writer ??= writer;
    }
  }

  /** Raft retransmits packets that are lost. */
  #tell(member: Member, frame: Uint8Array): void {
    writeRequestHead(frame, REQUEST_KIND.group);
    this.#ring.tell(member, frame);
  }

  onPacket(group: string, listener: Listener, isBrief = false): void {
    this.#listeners.set(group, { listener, isBrief });
  }

  onUnknown(listener: (group: string) => void): void {
    this.#onUnknown = listener;
  }

  onLink(listener: (name: string, isUp: boolean) => void): void {
    this.#ring.onMembers(({ kind, member }) => {
      if (kind === "up" || kind === "down") listener(placeName(member), kind === "up");
    });
  }

  #received(from: string, body: Uint8Array): void {
    const reader = new FieldReader(body);
    while (!reader.isAtEnd) {
      const group = reader.name(this.#groups);
      const packet = reader.bytes();
      const listening = this.#listeners.get(group);
      if (listening === undefined) this.#onUnknown(group);
      else listening.listener(from, listening.isBrief ? packet : packet.slice());
    }
  }
}

/** Divides a frame that is too long for a link. The new frames have space for their headers. */
function framePerPacket(frame: Uint8Array): Uint8Array[] {
  const frames = [];
  for (const reader = new FieldReader(frame.subarray(FRAME_BYTES.request)); !reader.isAtEnd;) {
    const writer = new FieldWriter();
    writer.skip(FRAME_BYTES.request);
    frames.push(writer.text(reader.text()).bytes(reader.bytes()).done());
  }
  return frames;
}

/** The ring's members and the membership change in progress. */
export interface ChangingMembers {
  readonly topology: Topology;
  readonly keeper: {
    readonly document: {
      readonly version: number;
      readonly change?: TopologyChange | undefined;
    };
    onChange(listener: () => void): unknown;
  };
}

/**
 * Returns a function that reports the membership to Raft groups. The function returns a new object
 * after each membership change.
 */
export function groupPlaces(
  { keeper, topology }: ChangingMembers,
  hasDiskFailure: GroupPlaces["hasDiskFailure"],
  isDoubted?: GroupPlaces["isDoubted"],
): () => GroupPlaces {
  let places = placesNow();
  keeper.onChange(() => {
    places = placesNow();
  });
  return () => places;

  function placesNow(): GroupPlaces {
    const { change, version } = keeper.document;
    const namesOf = (indexes: readonly number[] = []) =>
      topology.members.filter(({ index }) => indexes.includes(index)).map(placeName);
    return {
      self: placeName(topology.self),
      order: votingOrder(topology),
      haveChanged: version > 0,
      isPiloted: topology.self.isPiloted,
      hasDiskFailure,
      isDoubted,
      coming: namesOf(change?.comes),
      going: namesOf(change?.goes),
      isWaiting: change !== undefined && holdsVotes(change),
    };
  }
}

/**
 * Returns the names of all members in the order in which groups choose voters. The order spreads
 * the voters over as many datacenters and racks as possible, and is the same on every member.
 */
export function votingOrder({ members }: Topology): readonly string[] {
  const placed = members.map((member) => {
    const before = members.slice(0, members.indexOf(member));
    const inRack = before.filter(
      ({ datacenter, rack }) => datacenter === member.datacenter && rack === member.rack,
    );
    const racksBefore = new Set(
      before
        .filter(({ datacenter, rack }) => datacenter === member.datacenter && rack !== member.rack)
        .map(({ rack }) => rack),
    );
    return { member, inRack: inRack.length, inDatacenter: racksBefore.size };
  });
  placed.sort((a, b) => a.inRack - b.inRack || a.inDatacenter - b.inDatacenter);
  return placed.map(({ member }) => placeName(member));
}
