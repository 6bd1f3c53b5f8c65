/**
 * The whole state on its way to a member that lacks what is gone from the log. The member that gives it goes on with the log, and with its clients:
 * see MovingState. Followers are asked before the leader, which has more to do.
 *
 *   receiver ── list ──> source ── listed: what it begins with ──> receiver ── fetch: so many have come ──> source ── part ──> receiver
 *
 * A part is a u8, its kind (KINDS), and its bytes. The last one says what all of it stands for, and the term of the source.
 */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { GrowingBytes } from "../base/growing-bytes.ts";
import { nodeOf } from "../group/member-id.ts";
import { type Packet, readSnapshot, type StatePacket, writeSnapshot } from "../group/packets.ts";
import type { States } from "../group/received.ts";
import type { SnapshotMessage } from "../group/state-receiver.ts";
import { membersOf } from "../raft/configuration.ts";
import type { Snapshot } from "../raft/entry.ts";
import { type Position, START, type Term } from "../raft/position.ts";
import { OutOfMemory } from "../store/embedded-store.ts";
import { CopyPace } from "./copy-pace.ts";
import type { StrictMachine } from "./machine.ts";
import type { MovingState, StatePart } from "./moving-state.ts";
import { Slices, type SlicesRuntime } from "./slices.ts";
import type { StateTaker } from "./state-taker.ts";

export interface StreamParts {
  readonly machine: StrictMachine;
  readonly runtime: SlicesRuntime;
  /** Runs what may end the membership by an error. */
  guard(task: () => void): void;
  /** Copies the bytes of the packet before it returns. */
  send(to: string, packet: Packet): void;
  /** Other members that are there, those first who are to be asked first. */
  peers(): readonly string[];
  /** What the state here stands for, undefined where another one is about to take its place; and the term of this member. */
  log(): { readonly position: Snapshot | undefined; readonly term: Term };
  /** A state is here as a whole: this message can be told to the member. */
  arrived(message: SnapshotMessage): void;
  /** The same after repair(). */
  repaired(snapshot: Snapshot): void;
}

/** Parts that are under way at most: on a busy machine an answer takes long, and the next parts shall not wait for it. */
const WINDOW = 128;
/** After how many parts the source is told that they have come. Those of the first release have no more than eight under way. */
const TOLD_AFTER = 4;
/** For how long nothing may come before the other side is given up, in ms: a machine may be slow. */
const SILENT_MS = 10_000;
/** When a member asks again where nobody can give a state now, in ms. */
const AGAIN_MS = 1000;
/** For how long a member waits for another one than the leader to be there, in ms: links open one after the other. */
const TIMEOUT_MS = 500;
const KINDS = ["page", "change", "head", "end"] as const;

interface Giving {
  readonly to: string;
  readonly at: Position;
  readonly state: MovingState;
  readonly parts: Iterator<StatePart, void>;
  readonly pace: CopyPace;
  /** The one that is being sent. */
  readonly part: GrowingBytes;
  sent: number;
  taken: number;
  heardAt: number;
  /** It goes on in the next turn. */
  isResting: boolean;
  isOver: boolean;
}

interface Taking {
  /** Undefined: the state here is wrong. */
  message: SnapshotMessage | undefined;
  from: string;
  /** Members that were asked already. */
  readonly asked: Set<string>;
  /** What the source calls the state. */
  at: Position | undefined;
  taker: StateTaker | undefined;
  taken: number;
  heardAt: number;
  /** All parts are here, and some are still to be taken in. */
  isComplete: boolean;
}

export class StateStream implements States {
  readonly #parts: StreamParts;
  readonly #slices: Slices;
  #giving: Giving | undefined;
  #taking: Taking | undefined;
  #arrived: { readonly snapshot: Snapshot; readonly taker: StateTaker } | undefined;
  readonly #askedForRepair = new Set<string>();
  /** States that were taken over since the start. */
  taken = 0;

  constructor(parts: StreamParts) {
    this.#parts = parts;
    this.#slices = new Slices(parts.runtime);
  }

  /** Whether a state is on its way here: until it has come, this member knows of no leader, and none may be missing. */
  get isTaking(): boolean {
    return this.#taking !== undefined;
  }

  /** The leader says that this member needs a state. */
  offered(_from: string, message: SnapshotMessage): void {
    const { snapshot } = message;
    const arrived = this.#arrived;
    if (arrived !== undefined && arrived.snapshot.at.index >= snapshot.at.index) {
      this.#parts.arrived({ ...message, snapshot: arrived.snapshot });
      return;
    }
    if (this.#taking !== undefined) {
      this.#taking.message = message;
      return;
    }
    this.#ask(message, new Set());
  }

  /** The state here is wrong: takes that of another member, and of the next one each time. False: one is on its way already. */
  repair(): boolean {
    if (this.#taking !== undefined) return false;
    this.#ask(undefined, this.#askedForRepair);
    return true;
  }

  /** Puts the state that has come for a snapshot in the place of the one here. */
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
        if (this.#giving?.to !== from) return;
        this.#giving.taken = packet.part;
        this.#giving.heardAt = this.#now;
        this.#giveOn(this.#giving);
        return;
      case "listed":
      case "part":
      case "gone":
        if (this.#taking?.from === from) this.#take(this.#taking, packet);
    }
  }

  lost(name: string): void {
    if (this.#giving?.to === name) this.#endGiving();
    if (this.#taking?.from === name && !this.#taking.isComplete) this.#askNext(this.#taking);
  }

  tick(): void {
    const now = this.#now;
    this.#giving?.pace.tick(this.#parts.machine.index);
    if (this.#giving !== undefined && now - this.#giving.heardAt > SILENT_MS) this.#endGiving();
    const taking = this.#taking;
    if (taking === undefined || taking.isComplete) return;
    if (now - taking.heardAt > SILENT_MS) this.#askNext(taking);
  }

  // ---- Giving --------------------------------------------------------------------------------------------------------

  #give(to: string, wanted: Position): void {
    const { machine, log, send } = this.#parts;
    if (this.#giving?.to === to) this.#endGiving();
    const isFree = this.#giving === undefined && this.#taking === undefined;
    this.#unlessOutOfMemory(to, wanted, () => {
      const at = isFree && machine.index >= wanted.index ? log().position?.at : undefined;
      const state = at && machine.moving();
      if (at === undefined || state === undefined) {
        send(to, { type: "gone", at: wanted });
        return;
      }
      this.#giving = {
        to,
        at,
        state,
        parts: state.parts(),
        sent: 0,
        taken: 0,
        heardAt: this.#now,
        pace: new CopyPace(this.#now, machine.index),
        part: new GrowingBytes(),
        isResting: false,
        isOver: false,
      };
      send(to, { type: "listed", at, hashes: [machine.beginning] });
      this.#giveOn(this.#giving);
    });
  }

  #giveOn(giving: Giving): void {
    if (giving.isResting) return;
    const { machine } = this.#parts;
    this.#unlessOutOfMemory(giving.to, giving.at, () => {
      this.#slices.begin();
      while (!giving.isOver && giving.sent < giving.taken + WINDOW) {
        const next = giving.parts.next();
        // The last part has to stand for a whole entry.
        const mustWait = next.done === true && !machine.isSettled;
        if (next.done !== true) this.#sendPart(giving, next.value.kind, next.value.bytes);
        else if (!mustWait) this.#giveLast(giving);
        if (!mustWait && (giving.isOver || !this.#slices.isOver())) continue;
        giving.isResting = true;
        const goOn = () => {
          giving.isResting = false;
          if (!giving.isOver) this.#parts.guard(() => this.#giveOn(giving));
        };
        if (mustWait) machine.nextChance().then(goOn);
        else this.#slices.goOn(goOn, giving.pace.restMs(this.#now));
        return;
      }
    });
  }

  #giveLast(giving: Giving): void {
    const { log, send } = this.#parts;
    const { position: snapshot, term } = log();
    const last = snapshot && giving.state.end();
    giving.isOver = true;
    if (snapshot === undefined || last === undefined)
      send(giving.to, { type: "gone", at: giving.at });
    else {
      for (const { kind, bytes } of last) this.#sendPart(giving, kind, bytes);
      const writer = new FieldWriter();
      writeSnapshot(writer, snapshot);
      this.#sendPart(giving, "end", writer.integer(term).done());
    }
    // The rest is under way, and nothing of it is read here any more.
    this.#endGiving();
  }

  #sendPart(giving: Giving, kind: (typeof KINDS)[number], bytes: Uint8Array): void {
    const { to, at, part } = giving;
    part.length = 0;
    part.view.setUint8(part.take(1), KINDS.indexOf(kind));
    part.add(bytes);
    this.#parts.send(to, { type: "part", at, part: giving.sent++, bytes: part.taken });
  }

  /** Where memory lacks for it, another member is asked. */
  #unlessOutOfMemory(to: string, at: Position, give: () => void): void {
    try {
      give();
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error;
      this.#endGiving();
      this.#parts.send(to, { type: "gone", at });
    }
  }

  #endGiving(): void {
    const giving = this.#giving;
    if (giving === undefined) return;
    this.#giving = undefined;
    giving.isOver = true;
    giving.parts.return?.();
    giving.state.close();
  }

  // ---- Taking --------------------------------------------------------------------------------------------------------

  #ask(message: SnapshotMessage | undefined, asked: Set<string>): void {
    const there = this.#peersFor(message);
    const from = there.find((name) => !asked.has(name)) ?? there[0];
    if (from === undefined) {
      this.#taking = undefined;
      return;
    }
    const mayBetterWait =
      asked.size === 0 && message !== undefined && from === nodeOf(message.from);
    if (asked.has(from)) asked.clear();
    const taking = {
      message,
      asked,
      at: undefined,
      taker: undefined,
      taken: 0,
      isComplete: false,
    };
    if (mayBetterWait && hasThird(message)) {
      asked.add(NOBODY);
      this.#taking = { ...taking, from: NOBODY, heardAt: this.#now - SILENT_MS + TIMEOUT_MS };
      return;
    }
    asked.add(from);
    this.#taking = { ...taking, from, heardAt: this.#now };
    this.#parts.send(from, { type: "list", at: message?.snapshot.at ?? START });
  }

  /** The leader is the last one, also while this member has not heard yet who leads. */
  #peersFor(message: SnapshotMessage | undefined): readonly string[] {
    const there = this.#parts.peers();
    const leader = message && nodeOf(message.from);
    if (leader === undefined || !there.includes(leader)) return there;
    return [...there.filter((name) => name !== leader), leader];
  }

  #askNext({ message, asked }: Taking): void {
    this.#ask(message, asked);
  }

  #take(taking: Taking, packet: Extract<StatePacket, { type: "listed" | "part" | "gone" }>): void {
    const { peers, machine, send } = this.#parts;
    taking.heardAt = this.#now;
    if (packet.type === "gone") {
      const others = peers().some((name) => !taking.asked.has(name));
      if (others) this.#askNext(taking);
      else taking.heardAt -= SILENT_MS - AGAIN_MS;
      return;
    }
    const { at } = packet;
    if (packet.type === "listed") {
      taking.at = at;
      taking.taker = machine.restore();
      taking.taker.begin(packet.hashes[0]!);
      return;
    }
    const { taker } = taking;
    if (taking.at?.index !== at.index || taker === undefined || packet.part !== taking.taken) {
      return;
    }
    taking.taken++;
    const kind = KINDS[packet.bytes[0]!]!;
    const bytes = packet.bytes.subarray(1);
    if (kind !== "end") {
      taker.takeMoving({ kind, bytes });
      if (taking.taken % TOLD_AFTER === 0) {
        send(taking.from, { type: "fetch", at, part: taking.taken });
      }
      return;
    }
    taking.isComplete = true;
    const reader = new FieldReader(bytes);
    const snapshot = readSnapshot(reader);
    // Earlier releases do not tell their term.
    const term = reader.isAtEnd ? snapshot.at.term : reader.integer();
    this.#takeChanges(taking, taker, snapshot, term);
  }

  /** What has changed on the way may be much: in one go, the others would take this member for dead, and it would begin anew. */
  #takeChanges(taking: Taking, taker: StateTaker, snapshot: Snapshot, term: Term): void {
    this.#slices.begin();
    while (taker.takeChange()) {
      if (!this.#slices.isOver()) continue;
      const goOn = () => this.#takeChanges(taking, taker, snapshot, term);
      this.#slices.goOn(() => this.#parts.guard(goOn));
      return;
    }
    // A later leader may have committed what the one who has offered it lacks. That one would count this member for entries of its own.
    if (taking.message !== undefined && term > taking.message.term) {
      this.#askNext(taking);
      return;
    }
    this.#taking = undefined;
    this.#arrived = { snapshot, taker };
    if (taking.message === undefined) this.#parts.repaired(snapshot);
    else this.#parts.arrived({ ...taking.message, snapshot });
  }

  get #now(): number {
    return this.#parts.runtime.monotonic();
  }
}

/** What is asked while a better source than the leader may come. */
const NOBODY = "";

/** Whether there is another member than the leader and this one. */
function hasThird({ snapshot, from, to }: SnapshotMessage): boolean {
  const two = [from, to].map(nodeOf);
  return membersOf(snapshot.configuration).some((id) => !two.includes(nodeOf(id)));
}
