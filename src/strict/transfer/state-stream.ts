/**
 * Copies the whole state to a member that needs entries that have been compacted. The source keeps
 * applying the log and serving its clients (see MovingState). Followers are asked before the
 * leader, which is busier.
 *
 *     receiver ── list ───> source   requests a state
 *     receiver <─ listed ── source   the metadata needed before the first page
 *     receiver <─ part ──── source   repeated, within a window
 *     receiver ── fetch ──> source   acknowledges the number of parts received
 *
 * A part is a u8 kind (KINDS) followed by its bytes. The last part holds the snapshot metadata, the
 * source's term, and the digest of its table, with which the receiver verifies the copy.
 */

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { Logger } from "../../base/logger.ts";
import { inNextTurn } from "../../base/next-turn.ts";
import { MS_WORK, matchesDigest, TableDigester } from "../../digest/table-digest.ts";
import {
  type Packet,
  readSnapshot,
  type StatePacket,
  writeSnapshot,
} from "../../group/links/packets.ts";
import type { States } from "../../group/links/received.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import type { SnapshotMessage } from "../../group/storage/state-receiver.ts";
import { membersOf } from "../../raft/configuration.ts";
import type { Snapshot } from "../../raft/entry.ts";
import { type Position, START, type Term } from "../../raft/position.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { StrictMachine } from "../machine/machine.ts";
import { CopyPace } from "./copy-pace.ts";
import { inPieces } from "./head-pieces.ts";
import type { MovingState, StatePart } from "./moving-state.ts";
import { Slices, type SlicesRuntime } from "./slices.ts";
import type { StateLoader } from "./state-taker.ts";

export interface StreamParts {
  readonly machine: StrictMachine;
  readonly runtime: SlicesRuntime;
  readonly logger: Logger;
  /** Runs a task. If the task throws, this member leaves the group. */
  guard(task: () => void): void;
  /** Sends a packet, copying its bytes before it returns. */
  send(to: string, packet: Packet): void;
  /** Returns the other connected members, in the order in which they should be asked. */
  peers(): readonly string[];
  /** Returns false if a member must not get the state as it is now. If omitted, all members may. */
  mayGive?(to: string): boolean;
  /**
   * Returns this member's term and the position of its state. The position is undefined if the
   * state is about to be replaced.
   */
  log(): { readonly position: Snapshot | undefined; readonly term: Term };
  /** Called when a whole state has arrived, with the message to pass to the Raft member. */
  arrived(message: SnapshotMessage): void;
  /** Called when the state requested by repair() has arrived. */
  repaired(snapshot: Snapshot): void;
}

/**
 * The maximum number of parts in flight. It is large because a busy machine acknowledges slowly.
 */
const WINDOW = 128;
/**
 * The number of parts per acknowledgement. It must not exceed eight, which is the window of a
 * source that runs the first release.
 */
const ACK_INTERVAL = 4;
/**
 * The transfer is abandoned after this many ms of silence. It is long because machines can be slow.
 */
const SILENT_MS = 10_000;
/** The delay before asking again when no member can provide a state, in ms. */
const AGAIN_MS = 1000;
/**
 * How long to wait for a source other than the leader to connect, in ms. Links open one at a time.
 */
const TIMEOUT_MS = 500;
/** The work on the digest after each part, and the most work and attempts after the last page. */
const PART_WORK = MS_WORK / 4;
const LAST_WORK = 4 * MS_WORK;
const LAST_ATTEMPTS = 100;
const KINDS = ["page", "change", "head", "end"] as const;

interface Sending {
  readonly to: string;
  readonly at: Position;
  readonly state: MovingState;
  readonly parts: Iterator<StatePart, void>;
  /** Undefined if there is no memory to follow the writes. */
  readonly digester: TableDigester | undefined;
  attemptsLeft: number;
  readonly pace: CopyPace;
  /** The buffer of the part being sent. */
  readonly part: GrowingBytes;
  sent: number;
  taken: number;
  heardAt: number;
  /** Whether sending is paused until a later turn. */
  isResting: boolean;
  isOver: boolean;
}

interface Receiving {
  /** The leader's snapshot offer. Undefined if the copy repairs a wrong state. */
  message: SnapshotMessage | undefined;
  from: string;
  /** The members that have already been asked. */
  readonly asked: Set<string>;
  /** The position by which the source identifies this transfer. */
  at: Position | undefined;
  taker: StateLoader | undefined;
  taken: number;
  heardAt: number;
  /** Whether all parts have arrived. Some changes may still have to be applied. */
  isComplete: boolean;
}

export class StateStream implements States {
  readonly #parts: StreamParts;
  readonly #slices: Slices;
  #sending: Sending | undefined;
  #receiving: Receiving | undefined;
  #arrived: { readonly snapshot: Snapshot; readonly taker: StateLoader } | undefined;
  readonly #askedForRepair = new Set<string>();
  /** The number of states installed since startup. */
  taken = 0;
  /** The bytes that have arrived of the latest state. */
  takenBytes = 0;

  constructor(parts: StreamParts) {
    this.#parts = parts;
    this.#slices = new Slices(parts.runtime);
  }

  /**
   * Whether a state is being received. Until it has arrived, this member knows of no leader,
   * although the group may have one.
   */
  get isTaking(): boolean {
    return this.#receiving !== undefined;
  }

  /** Whether the state that is being received was requested by repair(). */
  get isRepairing(): boolean {
    return this.#receiving !== undefined && this.#receiving.message === undefined;
  }

  /** Handles the leader's message that this member needs a snapshot. */
  offered(_from: string, message: SnapshotMessage): void {
    const { snapshot } = message;
    const arrived = this.#arrived;
    if (arrived !== undefined && arrived.snapshot.at.index >= snapshot.at.index) {
      this.#parts.arrived({ ...message, snapshot: arrived.snapshot });
      return;
    }
    if (this.#receiving !== undefined) {
      this.#receiving.message = message;
      return;
    }
    this.#ask(message, new Set());
  }

  /**
   * Starts replacing a wrong state with another member's, trying the next member on each call.
   * Returns false if a transfer is already in progress.
   */
  repair(): boolean {
    if (this.#receiving !== undefined) return false;
    this.#ask(undefined, this.#askedForRepair);
    return true;
  }

  /** Replaces the local state with the state that has arrived for a snapshot. */
  install({ at }: Snapshot): void {
    if (this.#arrived?.snapshot.at.index !== at.index) throw new Error("no such state");
    this.#arrived.taker.finish(at.index);
    this.#arrived = undefined;
    this.taken++;
  }

  received(from: string, packet: StatePacket): void {
    switch (packet.type) {
      case "list":
        this.#give(from, packet.at);
        return;
      case "fetch":
        if (this.#sending?.to !== from) return;
        this.#sending.taken = packet.part;
        this.#sending.heardAt = this.#now;
        this.#sendMore(this.#sending);
        return;
      case "listed":
      case "part":
      case "gone":
        if (this.#receiving?.from === from) this.#take(this.#receiving, packet);
    }
  }

  lost(name: string): void {
    if (this.#sending?.to === name) this.#endSending();
    if (this.#receiving?.from === name && !this.#receiving.isComplete)
      this.#askNext(this.#receiving);
  }

  /**
   * Stops fetching the state that an earlier leader has offered, because this member now leads. That
   * state may no longer exist, and a member gives no state while it fetches one.
   */
  cancelOffer(): void {
    if (!this.isRepairing) this.#receiving = undefined;
  }

  /** Cancels all transfers, because this node is leaving the group. */
  reset(): void {
    this.#endSending();
    this.#receiving = undefined;
    this.#arrived = undefined;
    this.takenBytes = 0;
  }

  tick(): void {
    const now = this.#now;
    this.#sending?.pace.tick(this.#parts.machine.index);
    if (this.#sending !== undefined && now - this.#sending.heardAt > SILENT_MS) this.#endSending();
    const receiving = this.#receiving;
    if (receiving === undefined || receiving.isComplete) return;
    if (now - receiving.heardAt > SILENT_MS) this.#askNext(receiving);
  }

  // ---- Sending ----

  #give(to: string, wanted: Position): void {
    const { machine, log, send } = this.#parts;
    if (this.#sending?.to === to) this.#endSending();
    const isFree = this.#sending === undefined && this.#receiving === undefined;
    this.#unlessOutOfMemory(to, wanted, () => {
      const at = isFree && machine.index >= wanted.index ? log().position?.at : undefined;
      const state = at && machine.moving();
      if (at === undefined || state === undefined) {
        send(to, { type: "gone", at: wanted });
        return;
      }
      const digester = new TableDigester(state.store);
      const follows = digester.follow((task) => inNextTurn(this.#parts.runtime, task));
      this.#sending = {
        to,
        at,
        state,
        parts: state.parts(),
        digester: follows ? digester : undefined,
        attemptsLeft: LAST_ATTEMPTS,
        sent: 0,
        taken: 0,
        heardAt: this.#now,
        pace: new CopyPace(this.#now, machine.index),
        part: new GrowingBytes(),
        isResting: false,
        isOver: false,
      };
      send(to, { type: "listed", at, hashes: [machine.beginning] });
      this.#sendMore(this.#sending);
    });
  }

  #sendMore(sending: Sending): void {
    if (sending.isResting) return;
    const { machine } = this.#parts;
    this.#unlessOutOfMemory(sending.to, sending.at, () => {
      this.#slices.begin();
      while (!sending.isOver && sending.sent < sending.taken + WINDOW) {
        const next = sending.parts.next();
        // The last part must not be taken in the middle of an entry.
        const mustWait = next.done === true && !machine.isSettled;
        if (next.done !== true) {
          this.#sendPart(sending, next.value.kind, next.value.bytes);
          sending.digester?.step(PART_WORK);
        } else if (!mustWait) this.#sendLast(sending);
        if (!mustWait && (sending.isOver || !this.#slices.isOver())) continue;
        sending.isResting = true;
        const goOn = () => {
          sending.isResting = false;
          if (!sending.isOver) this.#parts.guard(() => this.#sendMore(sending));
        };
        if (mustWait) machine.nextChance().then(goOn);
        else this.#slices.goOn(goOn, sending.pace.restMs(this.#now));
        return;
      }
    });
  }

  /** Sends nothing yet if the digest is incomplete, and attempts are left. */
  #sendLast(sending: Sending): void {
    const { log, send, mayGive } = this.#parts;
    const digester = sending.digester?.isOverdue ? undefined : sending.digester;
    const digest = digester?.step(LAST_WORK);
    if (digester !== undefined && digest === undefined && --sending.attemptsLeft > 0) return;
    const { position: snapshot, term } = log();
    const last = snapshot && mayGive?.(sending.to) !== false ? sending.state.end() : undefined;
    sending.isOver = true;
    if (snapshot === undefined || last === undefined)
      send(sending.to, { type: "gone", at: sending.at });
    else {
      const pieces = inPieces(last, this.#parts.machine.logVersion);
      for (const { kind, bytes } of pieces) this.#sendPart(sending, kind, bytes);
      const writer = new FieldWriter();
      writeSnapshot(writer, snapshot);
      this.#sendPart(
        sending,
        "end",
        writer
          .integer(term)
          .text(digest ?? "")
          .done(),
      );
    }
    // All parts have been sent, so the table can be released.
    this.#endSending();
  }

  #sendPart(sending: Sending, kind: (typeof KINDS)[number], bytes: Uint8Array): void {
    const { to, at, part } = sending;
    part.length = 0;
    part.view.setUint8(part.take(1), KINDS.indexOf(kind));
    part.add(bytes);
    this.#parts.send(to, { type: "part", at, part: sending.sent++, bytes: part.taken });
  }

  /**
   * Runs `give`. If memory runs out, cancels the transfer so that the receiver asks another member.
   */
  #unlessOutOfMemory(to: string, at: Position, give: () => void): void {
    try {
      give();
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error;
      this.#endSending();
      this.#parts.send(to, { type: "gone", at });
    }
  }

  #endSending(): void {
    const sending = this.#sending;
    if (sending === undefined) return;
    this.#sending = undefined;
    sending.isOver = true;
    sending.parts.return?.();
    sending.digester?.close();
    sending.state.close();
  }

  // ---- Receiving ----

  #ask(message: SnapshotMessage | undefined, asked: Set<string>): void {
    const there = this.#peersFor(message);
    const from = there.find((name) => !asked.has(name)) ?? there[0];
    if (from === undefined) {
      this.#receiving = undefined;
      return;
    }
    const mayBetterWait =
      asked.size === 0 && message !== undefined && from === nodeOf(message.from);
    if (asked.has(from)) asked.clear();
    const receiving = {
      message,
      asked,
      at: undefined,
      taker: undefined,
      taken: 0,
      isComplete: false,
    };
    if (mayBetterWait && hasThird(message)) {
      asked.add(NOBODY);
      this.#receiving = { ...receiving, from: NOBODY, heardAt: this.#now - SILENT_MS + TIMEOUT_MS };
      return;
    }
    asked.add(from);
    this.#receiving = { ...receiving, from, heardAt: this.#now };
    this.#parts.send(from, { type: "list", at: message?.snapshot.at ?? START });
  }

  /**
   * Returns the possible sources. The sender of the offer comes last, even if this member has not
   * yet recognized it as the leader.
   */
  #peersFor(message: SnapshotMessage | undefined): readonly string[] {
    const there = this.#parts.peers();
    const leader = message && nodeOf(message.from);
    if (leader === undefined || !there.includes(leader)) return there;
    return [...there.filter((name) => name !== leader), leader];
  }

  #askNext({ message, asked }: Receiving): void {
    this.#ask(message, asked);
  }

  #take(
    receiving: Receiving,
    packet: Extract<StatePacket, { type: "listed" | "part" | "gone" }>,
  ): void {
    const { peers, machine, send } = this.#parts;
    receiving.heardAt = this.#now;
    if (packet.type === "gone") {
      const others = peers().some((name) => !receiving.asked.has(name));
      if (others) this.#askNext(receiving);
      else receiving.heardAt -= SILENT_MS - AGAIN_MS;
      return;
    }
    const { at } = packet;
    if (packet.type === "listed") {
      receiving.at = at;
      this.takenBytes = 0;
      receiving.taker = machine.restore();
      receiving.taker.begin(packet.hashes[0]!);
      return;
    }
    const { taker } = receiving;
    if (
      receiving.at?.index !== at.index ||
      taker === undefined ||
      packet.part !== receiving.taken
    ) {
      return;
    }
    receiving.taken++;
    this.takenBytes += packet.bytes.length;
    const kind = KINDS[packet.bytes[0]!]!;
    const bytes = packet.bytes.subarray(1);
    if (kind !== "end") {
      taker.takeMoving({ kind, bytes });
      if (receiving.taken % ACK_INTERVAL === 0) {
        send(receiving.from, { type: "fetch", at, part: receiving.taken });
      }
      return;
    }
    receiving.isComplete = true;
    const reader = new FieldReader(bytes);
    const snapshot = readSnapshot(reader);
    const term = reader.integer();
    const digest = reader.text();
    this.#finishCopy(receiving, completing(taker, digest), (matches) => {
      if (matches === false) this.#reject(receiving);
      else this.#accept(receiving, taker, snapshot, term);
    });
  }

  /**
   * Applies the changes made during the transfer and verifies the result, in slices. A single
   * step would make the other members consider this member dead, and the transfer would restart.
   */
  #finishCopy(
    receiving: Receiving,
    steps: ReturnType<typeof completing>,
    done: (matches: boolean | undefined) => void,
  ): void {
    if (this.#receiving !== receiving) return;
    this.#slices.begin();
    let step = steps.next();
    for (; !step.done; step = steps.next()) {
      if (!this.#slices.isOver()) continue;
      const goOn = () => this.#finishCopy(receiving, steps, done);
      this.#slices.goOn(() => this.#parts.guard(goOn));
      return;
    }
    done(step.value);
  }

  /** Discards a copy, and asks the next member after a pause. */
  #reject(receiving: Receiving): void {
    this.#parts.logger.error(
      "The strict databases that this node has copied do not match the digest of their source. It has discarded the copy, and asks another member. Report the problem with the logs of both members.",
      { from: receiving.from },
    );
    const heardAt = this.#now - SILENT_MS + AGAIN_MS;
    this.#receiving = { ...receiving, from: NOBODY, taker: undefined, isComplete: false, heardAt };
  }

  #accept(receiving: Receiving, taker: StateLoader, snapshot: Snapshot, term: Term): void {
    // A later leader may have committed entries that the offering leader does not have. The
    // offering leader would then wrongly count this member as holding its own entries.
    if (receiving.message !== undefined && term > receiving.message.term) {
      // The later leader makes no offer of its own if it still has the entries in its log.
      const hasCaughtUp = this.#parts.machine.index >= receiving.message.snapshot.at.index;
      if (hasCaughtUp) this.#receiving = undefined;
      else this.#askNext(receiving);
      return;
    }
    this.#receiving = undefined;
    this.#arrived = { snapshot, taker };
    if (receiving.message === undefined) this.#parts.repaired(snapshot);
    else this.#parts.arrived({ ...receiving.message, snapshot });
  }

  get #now(): number {
    return this.#parts.runtime.monotonic();
  }
}

/** Applies the changes of a copy, and returns whether it matches the digest, if that is known. */
function* completing(taker: StateLoader, digest: string) {
  while (taker.takeChange()) yield;
  return digest === "" ? undefined : yield* matchesDigest(taker.store!, digest);
}

/** The placeholder source during a pause, or while a member other than the leader may connect. */
const NOBODY = "";

/** Returns true if the group has a member other than the leader and this member. */
function hasThird({ snapshot, from, to }: SnapshotMessage): boolean {
  const two = [from, to].map(nodeOf);
  return membersOf(snapshot.configuration).some((id) => !two.includes(nodeOf(id)));
}
