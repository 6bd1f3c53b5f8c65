/**
 * A state on its way to this node. Who offers it says which hashes its parts have; the parts then come from every member that has the
 * same state, and one that is not what it should be is asked of another member.
 */
import { areEqualBytes } from "../base/compare-bytes.ts";
import type { Message } from "../raft/message.ts";
import type { Position } from "../raft/position.ts";
import { MAX_STATE_PART_BYTES } from "./machine.ts";
import type { GroupSettings } from "./own-settings.ts";
import type { Packet } from "./packets.ts";

export type SnapshotMessage = Extract<Message, { type: "snapshot" }>;

export interface ReceiverParts {
  /** Read at every use. */
  readonly settings: GroupSettings;
  send(to: string, packet: Packet): void;
  /** Nodes that are there, without this one: some of them may have the same state. */
  peers(): readonly string[];
  hash(bytes: Uint8Array): Uint8Array;
  /** A node has sent a part that is not of the state. */
  damaged(from: string): void;
}

/** A state that is there as a whole. */
export interface Received {
  /** To be told to the member now. */
  readonly message: SnapshotMessage;
  readonly parts: readonly Uint8Array[];
  /** When it was offered, in ms of Runtime.monotonic(). */
  readonly since: number;
}

interface Wanted {
  message: SnapshotMessage;
  /** Who offers it. */
  from: string;
  /** Undefined until they have come. */
  hashes: readonly Uint8Array[] | undefined;
  readonly parts: Uint8Array[];
  missing: number;
  /** Parts that nobody is asked for, the next one last. */
  readonly open: number[];
  /** Who was asked for which part. */
  readonly asked: Map<number, string>;
  /** When each member was heard, or asked while it had nothing to do, in ms of Runtime.monotonic(). */
  readonly heard: Map<string, number>;
  /** Members that were asked, and have said nothing for long. */
  readonly silent: Set<string>;
  /** Members that do not have the state, or have sent something else. */
  readonly useless: Set<string>;
  partAt: number;
  readonly since: number;
}

export class StateReceiver {
  readonly #host: ReceiverParts;
  #wanted: Wanted | undefined;

  constructor(host: ReceiverParts) {
    this.#host = host;
  }

  /** A leader says that this member needs a state that lies there. */
  offered(from: string, message: SnapshotMessage, now: number): void {
    const { snapshot } = message;
    const wanted = this.#wanted;
    if (wanted !== undefined && wanted.message.snapshot.at.index >= snapshot.at.index) {
      // What is on its way is as good. The leader may be another one, or of a newer term: what it says now is what counts.
      wanted.message = { ...message, snapshot: wanted.message.snapshot };
      wanted.from = from;
      if (wanted.hashes === undefined) this.#askForHashes(wanted, now);
      return;
    }
    this.#wanted = {
      message,
      from,
      hashes: undefined,
      parts: [],
      missing: 0,
      open: [],
      partAt: now,
      since: now,
      asked: new Map(),
      heard: new Map(),
      silent: new Set(),
      useless: new Set(),
    };
    this.#askForHashes(this.#wanted, now);
  }

  /** The hashes of the parts have come. */
  listed(from: string, at: Position, hashes: readonly Uint8Array[], now: number): void {
    const wanted = this.#wantedAt(at);
    if (wanted === undefined || wanted.hashes !== undefined || from !== wanted.from) return;
    wanted.hashes = hashes;
    wanted.missing = hashes.length;
    wanted.open.push(...hashes.keys());
    wanted.open.reverse();
    wanted.partAt = now;
    this.#ask(wanted, now);
  }

  /** A part has come. Returns the whole state where it was the last one. */
  received(
    from: string,
    { at, part, bytes }: Extract<Packet, { type: "part" }>,
    now: number,
  ): Received | undefined {
    const wanted = this.#wantedAt(at);
    const hash = wanted?.hashes?.[part];
    if (wanted === undefined || hash === undefined || wanted.useless.has(from)) return undefined;
    wanted.heard.set(from, now);
    wanted.silent.delete(from);
    if (wanted.parts[part] !== undefined) return undefined;
    if (!areEqualBytes(this.#host.hash(bytes), hash)) {
      this.#host.damaged(from);
      this.#dismiss(wanted, from, now);
      return undefined;
    }
    wanted.parts[part] = bytes;
    wanted.asked.delete(part);
    wanted.partAt = now;
    if (--wanted.missing > 0) {
      this.#ask(wanted, now);
      return undefined;
    }
    this.#wanted = undefined;
    return { message: wanted.message, parts: wanted.parts, since: wanted.since };
  }

  /** A member does not have the state. */
  gone(from: string, at: Position, now: number): void {
    const wanted = this.#wantedAt(at);
    if (wanted !== undefined) this.#dismiss(wanted, from, now);
  }

  /** A node is not there any more. */
  lost(name: string, now: number): void {
    const wanted = this.#wanted;
    if (wanted === undefined) return;
    wanted.silent.delete(name);
    this.#release(wanted, name);
    if (wanted.hashes !== undefined) this.#ask(wanted, now);
  }

  /** Asks others for what did not come. */
  tick(now: number): void {
    const wanted = this.#wanted;
    if (wanted === undefined) return;
    if (now - wanted.partAt > this.#host.settings.get("groupSyncTimeoutMs")) {
      this.#giveUp(wanted);
      return;
    }
    if (wanted.hashes === undefined) {
      if (this.#isLate(wanted, wanted.from, now)) this.#askForHashes(wanted, now);
      return;
    }
    for (const name of new Set(wanted.asked.values())) {
      if (!this.#isLate(wanted, name, now)) continue;
      wanted.silent.add(name);
      this.#release(wanted, name);
    }
    this.#ask(wanted, now);
  }

  #wantedAt({ index, term }: Position): Wanted | undefined {
    const at = this.#wanted?.message.snapshot.at;
    return at?.index === index && at.term === term ? this.#wanted : undefined;
  }

  #askForHashes(wanted: Wanted, now: number): void {
    wanted.heard.set(wanted.from, now);
    this.#host.send(wanted.from, { type: "list", at: wanted.message.snapshot.at });
  }

  /** Has every member that may have the state send a few parts. */
  #ask(wanted: Wanted, now: number): void {
    const helpers = this.#host.peers().filter((name) => !wanted.useless.has(name));
    if (helpers.length === 0) {
      this.#giveUp(wanted);
      return;
    }
    // Who says nothing is asked again when nobody else is there.
    const awake = helpers.filter((name) => !wanted.silent.has(name));
    const window = Math.ceil(this.#host.settings.get("groupSyncBatchBytes") / MAX_STATE_PART_BYTES);
    const load = new Map((awake.length > 0 ? awake : helpers).map((name) => [name, 0]));
    for (const name of wanted.asked.values()) load.set(name, (load.get(name) ?? window) + 1);
    for (let most = 1; most <= window; most++) {
      for (const [name, count] of load) {
        const part = count < most ? nextOf(wanted) : undefined;
        if (part === undefined) continue;
        if (count === 0) wanted.heard.set(name, now);
        load.set(name, count + 1);
        wanted.asked.set(part, name);
        this.#host.send(name, { type: "fetch", at: wanted.message.snapshot.at, part });
      }
    }
  }

  /** A member is of no use for this state. */
  #dismiss(wanted: Wanted, name: string, now: number): void {
    wanted.useless.add(name);
    this.#release(wanted, name);
    if (wanted.hashes !== undefined) this.#ask(wanted, now);
    else if (name === wanted.from) this.#giveUp(wanted);
  }

  /** Others may be asked for what a member was. */
  #release(wanted: Wanted, name: string): void {
    for (const [part, asked] of wanted.asked) {
      if (asked !== name) continue;
      wanted.asked.delete(part);
      wanted.open.push(part);
    }
  }

  /** Whether a member seems to have lost what it was asked. */
  #isLate({ heard }: Wanted, name: string, now: number): boolean {
    return now - (heard.get(name) ?? now) > this.#host.settings.get("groupSyncRetryMs");
  }

  /** Nobody has the state any more: the leader shall offer the one that it has now. */
  #giveUp({ from, message }: Wanted): void {
    this.#wanted = undefined;
    this.#host.send(from, { type: "missed", at: message.snapshot.at });
  }
}

/** A part that nobody is asked for; one that somebody was may have come late. */
function nextOf({ open, parts }: Wanted): number | undefined {
  for (;;) {
    const part = open.pop();
    if (part === undefined || parts[part] === undefined) return part;
  }
}
