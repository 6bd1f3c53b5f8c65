/** What comes to a group from other members: packets, and the beginning and end of links. */
import { KnownNames } from "../base/known-names.ts";
import type { Logger } from "../base/logger.ts";
import type { Message } from "../raft/message.ts";
import type { NodeId } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { Founding } from "./founding.ts";
import { nodeOf } from "./member-id.ts";
import type { Operator } from "./operator.ts";
import { decodePacket, type Packet, type StatePacket } from "./packets.ts";
import type { Standstill } from "./standstill.ts";
import type { SnapshotMessage } from "./state-receiver.ts";
import type { WrittenEntry } from "./written-entry.ts";

/** Where states of the group come from other members, and go to them. */
export interface States {
  /** A leader says that this member needs a state that lies at the sender. */
  offered(from: string, message: SnapshotMessage): void;
  received(from: string, packet: StatePacket): void;
  /** The way to a node is gone. */
  lost(node: string): void;
}

export interface ReceivedParts {
  readonly log: Logger;
  /** What to say of a node that belongs to another group of the same name. */
  foreign(node: string): string;
  readonly founding: Founding;
  readonly standstill: Standstill;
  readonly states: States;
  readonly operator: Operator;
  /** Undefined: this node is no member yet. */
  readonly raft: () => Raft | undefined;
  /** Puts a batch of another member into the log, where this one leads. */
  append(batch: Uint8Array, from: NodeId): void;
  /** The leader tells what scripts have written; the bytes are there until this returns. Left out: nobody asks. */
  written?: ((entry: WrittenEntry) => void) | undefined;
  /** Whether a node runs a release that cannot apply the log, so it must neither lead nor write. */
  isOutdated(node: string): boolean;
  /** Another node has said who it is: the group may begin now. */
  begin(): void;
  touch(): void;
}

export class Received {
  readonly #parts: ReceivedParts;
  readonly #ids = new KnownNames();

  constructor(parts: ReceivedParts) {
    this.#parts = parts;
  }

  linkChanged(peer: string, isUp: boolean): void {
    const { founding, states } = this.#parts;
    if (isUp) {
      founding.greet(peer, true);
      return;
    }
    const id = founding.lost(peer);
    states.lost(peer);
    if (id !== undefined) this.#lostTo(id);
  }

  /** Throws RaftError where this node can take no part any more. */
  packet(from: string, bytes: Uint8Array): void {
    const { append, operator, states, touch } = this.#parts;
    const packet = decodePacket(bytes, this.#ids);
    switch (packet.type) {
      case "hello":
        this.#hello(from, packet);
        break;
      case "raft":
        this.#message(from, packet.message);
        break;
      case "propose":
        // If it is not taken, the sender will find it missing in the log.
        if (!this.#parts.isOutdated(from)) append(packet.batch, this.#idOf(from) ?? from);
        break;
      case "written":
        this.#parts.written?.(packet);
        break;
      case "manage":
        operator.told(packet);
        break;
      case "missed":
        this.#missedState(from);
        break;
      default:
        states.received(from, packet);
    }
    touch();
  }

  #hello(from: string, hello: Extract<Packet, { type: "hello" }>): void {
    const { begin, foreign, founding, log } = this.#parts;
    if (founding.heard(from, hello)) {
      // Also what was sent since its last link was lost.
      this.#lostTo(hello.id);
      begin();
      return;
    }
    log.error(foreign(from));
  }

  /** What was sent to a member has not come there. */
  #lostTo(id: NodeId): void {
    const raft = this.#parts.raft();
    if (raft === undefined) return;
    raft.lost(id);
    raft.snapshotFailed(id);
    this.#parts.touch();
  }

  /** A member could not get the state that it was offered: it is offered the newest. */
  #missedState(from: string): void {
    const id = this.#idOf(from);
    if (id !== undefined) this.#parts.raft()?.snapshotFailed(id);
  }

  #idOf(node: string): NodeId | undefined {
    return this.#parts.founding.present.find((member) => nodeOf(member) === node);
  }

  #message(from: string, message: Message): void {
    const { founding, standstill, states } = this.#parts;
    const raft = this.#parts.raft();
    if (message.type === "ask-vote" && this.#parts.isOutdated(from)) return;
    if (isOfElection(message)) standstill.heard(message);
    if (message.to !== founding.id || raft === undefined) return;
    if (message.type !== "snapshot") {
      raft.step(message);
      return;
    }
    // What this node has already needs no state.
    const isHere = message.snapshot.at.index <= raft.log.committed;
    if (isHere) raft.step(message);
    else states.offered(from, message);
  }
}

const isOfElection = ({ type }: Message): boolean => type === "ask-vote" || type === "vote";
