/**
 * Whole states on their way to members that lack what is gone from the log. Members take their states at the same places of the log, so
 * each has the parts that another one lacks, and keeps a state as long as somebody asks for it.
 *
 *   leader ── snapshot ──> member ── list ──> leader ── listed ──> member ── fetch ──> all members ── part, gone ──> member
 */
import type { Snapshot } from "../raft/entry.ts";
import type { Position } from "../raft/position.ts";
import type { GroupSettings } from "./own-settings.ts";
import type { Packet, StatePacket } from "./packets.ts";
import { type Received, type SnapshotMessage, StateReceiver } from "./state-receiver.ts";

export interface TransferParts {
  /** Read at every use. */
  readonly settings: GroupSettings;
  /** In ms of Runtime.monotonic(). */
  now(): number;
  send(to: string, packet: Packet): void;
  /** Nodes that are there, without this one. */
  peers(): readonly string[];
  hash(bytes: Uint8Array): Uint8Array;
  /** A state lies here as a whole: the member can be told of it. */
  arrived(message: SnapshotMessage): void;
  /** A node has sent a part that is not of the state. */
  damaged(from: string): void;
}

/** What was sent and taken over by this node. */
export interface TransferCounts {
  /** How often a member was told that it needs a state. */
  offers: number;
  sentBytes: number;
  receivedBytes: number;
  /** States that were taken over, and for how long they were under way, in ms. */
  taken: number;
  takenMs: number;
  damagedParts: number;
}

export class StateTransfer {
  readonly counts: TransferCounts = {
    offers: 0,
    sentBytes: 0,
    receivedBytes: 0,
    taken: 0,
    takenMs: 0,
    damagedParts: 0,
  };
  readonly #host: TransferParts;
  readonly #sender: StateSender;
  readonly #receiver: StateReceiver;
  /** The state that came last. */
  #arrived: Received | undefined;

  constructor(host: TransferParts) {
    this.#host = host;
    const { settings } = host;
    this.#sender = new StateSender(
      (bytes) => host.hash(bytes),
      () => settings.get("groupSyncKeepMs"),
    );
    this.#receiver = new StateReceiver({
      settings,
      send: host.send,
      peers: host.peers,
      hash: host.hash,
      damaged: (from) => {
        this.counts.damagedParts++;
        host.damaged(from);
      },
    });
  }

  /** A state lies here for others. */
  offer(at: Position, parts: () => readonly Uint8Array[]): void {
    this.#sender.offer(at, parts, this.#host.now());
  }

  /** A leader says that this member needs a state that lies there. */
  offered(from: string, message: SnapshotMessage): void {
    this.#receiver.offered(from, message, this.#host.now());
  }

  received(from: string, packet: StatePacket): void {
    const now = this.#host.now();
    switch (packet.type) {
      case "list":
      case "fetch": {
        const answer = this.#sender.answer(packet, now);
        if (answer.type === "part") this.counts.sentBytes += answer.bytes.length;
        this.#host.send(from, answer);
        return;
      }
      case "listed":
        this.#receiver.listed(from, packet.at, packet.hashes, now);
        return;
      case "gone":
        this.#receiver.gone(from, packet.at, now);
        return;
      case "part":
        this.counts.receivedBytes += packet.bytes.length;
        this.#take(this.#receiver.received(from, packet, now), now);
    }
  }

  /** A node is not there any more. */
  lost(name: string): void {
    this.#receiver.lost(name, this.#host.now());
  }

  tick(): void {
    this.#receiver.tick(this.#host.now());
  }

  /** The parts of the state that came for a snapshot. */
  partsOf({ at }: Snapshot): readonly Uint8Array[] {
    if (this.#arrived?.message.snapshot.at.index !== at.index) throw new Error("no such state");
    return this.#arrived.parts;
  }

  #take(received: Received | undefined, now: number): void {
    if (received === undefined) return;
    this.#arrived = received;
    this.counts.taken++;
    this.counts.takenMs += now - received.since;
    this.#host.arrived(received.message);
  }
}

interface Offer {
  readonly at: Position;
  readonly parts: () => readonly Uint8Array[];
  /** Of the parts, once somebody has asked for them. */
  hashes: readonly Uint8Array[] | undefined;
  until: number;
}

class StateSender {
  readonly #hash: (bytes: Uint8Array) => Uint8Array;
  /** For how long a state is kept that nobody asks for, in ms. */
  readonly #keepMs: () => number;
  #offered: Offer[] = [];

  constructor(hash: (bytes: Uint8Array) => Uint8Array, keepMs: () => number) {
    this.#hash = hash;
    this.#keepMs = keepMs;
  }

  /** A state lies here from now on. */
  offer(at: Position, parts: () => readonly Uint8Array[], now: number): void {
    // The newest one is kept as long as there is no newer.
    this.#offered = this.#offered.filter(({ until }) => until > now);
    this.#offered.push({ at, parts, hashes: undefined, until: now + this.#keepMs() });
  }

  answer(packet: Extract<Packet, { type: "list" | "fetch" }>, now: number): Packet {
    const { at } = packet;
    const offer = this.#offered.find((one) => one.at.index === at.index && one.at.term === at.term);
    if (offer === undefined) return { type: "gone", at };
    offer.until = now + this.#keepMs();
    if (packet.type === "list") {
      offer.hashes ??= offer.parts().map(this.#hash);
      return { type: "listed", at, hashes: offer.hashes };
    }
    const bytes = offer.parts()[packet.part];
    return bytes === undefined
      ? { type: "gone", at }
      : { type: "part", at, part: packet.part, bytes };
  }
}
