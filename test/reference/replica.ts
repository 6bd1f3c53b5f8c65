/**
 * A reference model of a replica with one link: its answers to incoming frames, and its resulting
 * data. It implements the rule of assembly/kernel/ring/ that the newest (stamp, node) wins,
 * regardless of arrival order.
 */
import {
  ACKS,
  BATCH,
  FAIL,
  FLOOR,
  NEWER,
  OLDER,
  type PeerFrame,
  PRIOR,
  READ,
  STALE,
  WRITE,
} from "./peer-frames.ts";

const TOMBSTONE = 0x10;
const OBJECT = 0x40;
const TAGGED = 0x80;

/** A record or a tombstone. The value of a collection is not modelled. */
export interface SlowRecord {
  readonly stamp: bigint;
  readonly node: number;
  readonly expiry: number;
  /** "tagged": the value ends with its tag. */
  readonly kind: "value" | "tagged" | "tombstone" | "object";
  readonly value: string;
}

/** The initial state of a replica. */
export interface SlowSettings {
  /** In ms since the epoch. */
  readonly now: number;
  readonly maxStampAheadMs: number;
  readonly fenced: boolean;
  /** True if the replica has no memory for new values. */
  readonly full: boolean;
  /** The number of requests that the replica has sent and that no client waits for. */
  readonly pending: number;
}

interface Version {
  readonly stamp: bigint;
  readonly node: number;
}

const NOTHING: Version = { stamp: 0n, node: 0 };

/** Thrown for an answer without a matching request. */
const ANSWER_TO_NOTHING = "ANSWER_TO_NOTHING";
/** Thrown for a counter. Counters are not modelled, and the fuzzer makes only malformed ones. */
const MALFORMED_COUNTER = "MALFORMED_COUNTER";
/** The first byte of the state of a counter. */
const COUNTER_KIND = "\x06";

export class SlowReplica {
  readonly records = new Map<string, SlowRecord>();
  readonly #floors = new Map<number, Version>();
  /**
   * The answers as text, with consecutive acknowledgements merged, and the repairs that were sent.
   */
  readonly answers: string[] = [];
  readonly repairs: string[] = [];
  /** The frames that were passed to the host. */
  readonly hosted: PeerFrame[] = [];
  lastStamp = 0n;
  pending: number;
  #acks = 0;
  readonly #settings: SlowSettings;

  constructor(settings: SlowSettings) {
    this.#settings = settings;
    this.pending = settings.pending;
  }

  /** Processes parsed frames. Returns "", or the reason why the link breaks. */
  take(frames: readonly PeerFrame[]): string {
    let broken = "";
    try {
      for (const frame of frames) this.#run(frame);
    } catch (reason) {
      if (reason !== ANSWER_TO_NOTHING && reason !== MALFORMED_COUNTER) throw reason;
      broken = reason;
    }
    if (this.#acks > 0) this.#answer(`acks ${this.#acks}`);
    return broken;
  }

  #run(frame: PeerFrame): void {
    if (frame.type < 0x10 || frame.type >= 0x30) this.hosted.push(frame);
    else if (frame.type < 0x18) this.#request(frame);
    else this.#answered(frame);
  }

  // ---- Requests ----

  #request(frame: PeerFrame): void {
    if (frame.type === READ) {
      this.#read(frame);
      return;
    }
    if (this.#isAhead(frame.stamp)) {
      this.#answer("fail 3");
      return;
    }
    this.#observe(frame.stamp);
    if (frame.type === BATCH) this.#hosts(frame);
    else if (frame.type === FLOOR) {
      this.#raiseFloor(frame);
      this.#hosts(frame);
    } else this.#write(frame);
  }

  #write(frame: PeerFrame): void {
    if ((frame.flags & OBJECT) !== 0) {
      this.#install(frame);
      this.#hosts(frame);
      return;
    }
    const before = this.#held(frame);
    const outcome = this.#apply(frame);
    if (outcome === "no memory") this.#answer("fail 2");
    else if (outcome === "stale") {
      const { stamp, node } = before;
      this.#answer(`stale ${stamp}/${node} ${hex(frame.bytes)}`);
    } else if (outcome === "applied" && (frame.flags & TOMBSTONE) !== 0 && frame.value !== "") {
      this.#answerDeletion(before, frame.value);
    } else this.#acks++;
  }

  /** Returns the stored version of a key, or the floor if that is newer. */
  #held(frame: PeerFrame): Version & { readonly alive: boolean } {
    const record = this.records.get(keyOf(frame));
    const floor = this.#floors.get(frame.database) ?? NOTHING;
    // A frame at or below the floor is refused, regardless of the stored version.
    if (record === undefined || !isNewer(frame, floor)) return { ...floor, alive: false };
    const { now } = this.#settings;
    const alive = record.kind !== "tombstone" && (record.expiry === 0 || record.expiry > now);
    return { stamp: record.stamp, node: record.node, alive };
  }

  #answerDeletion(before: Version & { readonly alive: boolean }, seen: string): void {
    const bytes = Buffer.from(seen, "latin1");
    const known = { stamp: bytes.readBigUInt64LE(0), node: bytes.readUInt16LE(8) };
    if (!isNewer(before, known)) this.#acks++;
    else this.#answer(`prior ${before.stamp}/${before.node} ${before.alive ? 1 : 0}`);
  }

  #apply(frame: PeerFrame): "applied" | "equal" | "stale" | "no memory" {
    const floor = this.#floors.get(frame.database) ?? NOTHING;
    if (!isNewer(frame, floor)) {
      const isFloor = frame.stamp === floor.stamp && frame.node === floor.node;
      return isFloor && (frame.flags & TOMBSTONE) !== 0 ? "equal" : "stale";
    }
    const record = this.records.get(keyOf(frame));
    if (record !== undefined && !isNewer(frame, record)) {
      if (record.stamp === frame.stamp && record.node === frame.node) return "equal";
      return "stale";
    }
    const { stamp, node, expiry, value } = frame;
    const dead = (frame.flags & TOMBSTONE) !== 0;
    if (dead || (expiry !== 0 && expiry <= this.#settings.now)) {
      this.records.set(keyOf(frame), { stamp, node, expiry, kind: "tombstone", value: "" });
      return "applied";
    }
    if (this.#settings.full) return "no memory";
    const kind = (frame.flags & TAGGED) !== 0 ? "tagged" : "value";
    this.records.set(keyOf(frame), { stamp, node, expiry, kind, value });
    return "applied";
  }

  #read(frame: PeerFrame): void {
    if (this.#settings.fenced) {
      this.#answer("fail 1");
      return;
    }
    const record = this.records.get(keyOf(frame));
    if (frame.value !== "" || frame.flags !== 0 || record?.kind === "object") {
      this.#hosts(frame);
      return;
    }
    const floor = this.#floors.get(frame.database) ?? NOTHING;
    const asked = { stamp: frame.stamp, node: frame.node };
    if (record === undefined) {
      if (asked.stamp === floor.stamp && asked.node === floor.node) this.#acks++;
      else if (isNewer(asked, floor)) this.#answer(`older ${keyOf(frame)} 0/0`);
      else this.#answer(`newer ${keyOf(frame)} ${floor.stamp}/${floor.node} 0 -`);
      return;
    }
    const { stamp, node, expiry, kind, value } = record;
    const text = kind === "tombstone" ? "-" : `${kind === "tagged" ? "~" : "="}${value}`;
    const whole = `newer ${keyOf(frame)} ${stamp}/${node} ${expiry} ${text}`;
    // A digest after the node says that the asker holds a counter, and needs any record to merge it.
    if (frame.bytes.subarray(18, 24).some((byte) => byte !== 0)) this.#answer(whole);
    else if (asked.stamp === stamp && asked.node === node) this.#acks++;
    else if (isNewer(asked, record)) this.#answer(`older ${keyOf(frame)} ${stamp}/${node}`);
    else if (kind === "tombstone") this.#answer(`newer ${keyOf(frame)} ${stamp}/${node} 0 -`);
    else this.#answer(whole);
  }

  // ---- Answers ----

  #answered(frame: PeerFrame): void {
    const count = frame.type === ACKS ? frame.number : 1;
    if (count > this.pending) throw ANSWER_TO_NOTHING;
    const isState = frame.type === NEWER && (frame.flags & OBJECT) !== 0;
    if (isState && frame.value[0] === COUNTER_KIND && !this.#isAhead(frame.stamp)) {
      throw MALFORMED_COUNTER;
    }
    this.pending -= count;
    if (frame.type === ACKS || frame.type === FAIL || this.#isAhead(frame.stamp)) return;
    // Without a state, the frame only reports that an object exists.
    if (isState && frame.value !== "") {
      this.hosted.push(frame);
      this.#install(frame);
    }
    this.#observe(frame.stamp);
    if (frame.type === NEWER) {
      if ((frame.flags & OBJECT) === 0) this.#apply(frame);
    } else if (frame.type === OLDER) this.#repair(frame);
    else if (frame.type !== STALE && frame.type !== PRIOR) throw new Error(`type ${frame.type}`);
  }

  /** Sends the record to a peer that has an older version. The host sends objects. */
  #repair(frame: PeerFrame): void {
    const record = this.records.get(keyOf(frame));
    if (record === undefined) {
      const { stamp, node } = this.#floors.get(frame.database) ?? NOTHING;
      if (stamp === 0n) return;
      this.pending++;
      this.repairs.push(`write ${keyOf(frame)} ${stamp}/${node} 0 -`);
      return;
    }
    if (record.kind === "object") {
      this.hosted.push(frame);
      return;
    }
    this.pending++;
    const { stamp, node, expiry, kind, value } = record;
    const sign = kind === "tagged" ? "~" : "=";
    const text = kind === "tombstone" ? "-" : `${sign}${value}`;
    this.repairs.push(`write ${keyOf(frame)} ${stamp}/${node} ${expiry} ${text}`);
  }

  // ---- The host ----

  /** Hands a request to the host, which acknowledges it. */
  #hosts(frame: PeerFrame): void {
    this.hosted.push(frame);
    this.#acks++;
  }

  /** Installs an object as the host does: it replaces any older version. */
  #install(frame: PeerFrame): void {
    const { stamp, node } = frame;
    if (!this.installs(frame)) return;
    this.records.set(keyOf(frame), { stamp, node, expiry: 0, kind: "object", value: "" });
  }

  /** Returns true if a frame is newer than both the floor and the stored record. */
  installs(frame: PeerFrame): boolean {
    const floor = this.#floors.get(frame.database) ?? NOTHING;
    return isNewer(frame, floor) && isNewer(frame, this.records.get(keyOf(frame)) ?? NOTHING);
  }

  #raiseFloor({ database, stamp, node }: PeerFrame): void {
    if (!isNewer({ stamp, node }, this.#floors.get(database) ?? NOTHING)) return;
    this.#floors.set(database, { stamp, node });
    for (const [key, record] of this.records) {
      if (key.startsWith(`${database}:`) && !isNewer(record, { stamp, node })) {
        this.records.delete(key);
      }
    }
  }

  // ---- Common ----

  #isAhead(stamp: bigint): boolean {
    const { now, maxStampAheadMs } = this.#settings;
    const clock = Math.max(now, Number(this.lastStamp >> 16n));
    return stamp >> 16n > BigInt(clock + maxStampAheadMs);
  }

  #observe(stamp: bigint): void {
    if (stamp > this.lastStamp) this.lastStamp = stamp;
  }

  #answer(text: string): void {
    if (this.#acks > 0 && !text.startsWith("acks")) this.answers.push(`acks ${this.#acks}`);
    this.#acks = 0;
    this.answers.push(text);
  }
}

/** Formats a frame from a real node in the text format of the reference replica. */
export function sentText(frame: PeerFrame): string {
  const { name, type, stamp, node, number, expiry, flags, value } = frame;
  if (type === ACKS || type === FAIL) return `${name} ${number}`;
  if (type === STALE) return `stale ${stamp}/${node} ${hex(frame.inner[0]!.bytes)}`;
  if (type === PRIOR) return `prior ${stamp}/${node} ${number}`;
  if (type === OLDER) return `older ${keyOf(frame)} ${stamp}/${node}`;
  if (type !== NEWER && type !== WRITE) return name;
  const sign = (flags & TAGGED) !== 0 ? "~" : "=";
  const text = (flags & TOMBSTONE) !== 0 ? "-" : `${sign}${value}`;
  return `${name} ${keyOf(frame)} ${stamp}/${node} ${expiry} ${text}`;
}

/** Returns a map key made of the database and the key. */
export function keyOf({ database, key }: PeerFrame): string {
  return `${database}:${key}`;
}

function isNewer(a: Version, b: Version): boolean {
  return a.stamp > b.stamp || (a.stamp === b.stamp && a.node > b.node);
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}
