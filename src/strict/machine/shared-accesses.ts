/**
 * Shares the access times and counters of keys between the members of a group, outside the Raft log.
 * Any member serves reads, and any member may become the leader, which chooses the keys to evict.
 *
 * On each tick, a member reports the keys whose access bits its reads have changed. A member that may
 * have missed reports asks the others for the bits of all keys, one page per tick. Packets only
 * influence the choice of keys, so they may be lost.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { u32At } from "../../base/little-endian.ts";
import { LOG_VERSION } from "../../base/log-version.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { GroupLinks } from "../../group/links/links.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { StrictMachine } from "./machine.ts";

export interface SharedAccessesParts {
  /** Identifies the group on the links. */
  readonly fullName: string;
  readonly links: GroupLinks;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly settings: Settings;
  readonly machine: StrictMachine;
  readonly member: {
    readonly time: number | undefined;
    readonly isClosed: boolean;
    readonly isReady: boolean;
    catchUp(timeoutMs: number): Promise<void>;
  };
}

/**
 * A packet starts with its u8 kind, and a u8 that is 1 if the sender counts frequencies. A list is
 * described in assembly/kernel/table/accesses.ts, and a place is a u8 database and a u32 cursor.
 */
const PACKET = {
  /** u64 bytes of all lists sent so far, u8 1 if a list was withheld, and a list. */
  report: 0,
  /** The u64 of the latest report. */
  received: 1,
  /** Requests the page at a place. */
  ask: 2,
  /** The requested place, the place of the next page, and a list. */
  page: 3,
} as const;

/** A member gets no further lists while it has not confirmed this many bytes. */
const WINDOW_BYTES = 2 * 1024 * 1024;
/** The number of steps of the kernel's walk in a page. A step covers 7,680 slots of the index. */
const PAGE_STEPS = 8;
/** The time after which a request is repeated, in ms. */
const RETRY_MS = 2000;
/** The size of EmbeddedStore.walkArea. */
const PAGE_BYTES = 65536;
const NOTHING = new Uint8Array(0);

interface Place {
  readonly database: number;
  readonly cursor: number;
}

class Peer {
  sentBytes = 0;
  confirmedBytes = 0;
  /** True if this member may have missed reports of the peer, and has yet to start copying. */
  isMissed = true;
  /** The next page to copy from the peer, and the earliest time of the request. */
  next: Place | undefined;
  askAt = 0;
}

export class SharedAccesses {
  readonly #parts: SharedAccessesParts;
  readonly #channel: string;
  readonly #writer = new FieldWriter();
  readonly #peers = new Map<string, Peer>();
  #hasPolicy = false;
  /** The table that lists its accesses. */
  #listing: EmbeddedStore | undefined;
  #isCatchingUp = false;

  constructor(parts: SharedAccessesParts) {
    const { links, settings, machine } = parts;
    this.#parts = parts;
    this.#channel = `${parts.fullName}\naccesses`;
    const follow = (policy: string) => {
      this.#hasPolicy = /-l[rf]u$/.test(policy);
      this.#stop();
    };
    follow(settings.get("maxMemoryPolicy"));
    settings.onChange("maxMemoryPolicy", follow);
    machine.onStore(() => this.#stop());
    links.onLink((name) => this.#peers.delete(name));
    links.onPacket(this.#channel, (from, packet) => this.#received(from, packet), true);
  }

  /** Must be called several times per second. */
  tick(): void {
    const { machine, member, links } = this.#parts;
    const { store } = machine;
    if (store === undefined || member.isClosed) return;
    // Reads do not advance the log's time, but a later read must count as more recent.
    const { time } = member;
    if (machine.isSettled && time !== undefined) store.setAccessTime(time);
    if (!this.#hasPolicy || store.logVersion < LOG_VERSION.sharedAccesses) return;
    const { up } = links;
    if (up.length === 0) return void this.#stop();
    this.#listing = store;
    const start = store.types.accessesList(1) >>> 0;
    const list = store.memory.bytes.slice(start, start + store.types.accessesTake());
    for (const name of up) {
      const peer = this.#peers.get(name) ?? new Peer();
      this.#peers.set(name, peer);
      if (list.length !== 0) this.#report(store, name, peer, list);
      if (peer.isMissed) void this.#startCopying();
      if (peer.next !== undefined) this.#ask(store, name, peer, peer.next);
    }
    links.flush();
  }

  #stop(): void {
    this.#listing?.types.accessesList(0);
    this.#listing = undefined;
    for (const peer of this.#peers.values()) peer.isMissed = true;
  }

  #report(store: EmbeddedStore, to: string, peer: Peer, list: Uint8Array): void {
    const isWithheld = peer.sentBytes - peer.confirmedBytes >= WINDOW_BYTES;
    if (!isWithheld) peer.sentBytes += list.length;
    const packet = this.#begin(store, PACKET.report).integer(peer.sentBytes).u8(Number(isWithheld));
    this.#send(to, packet.bytes(isWithheld ? NOTHING : list));
  }

  /** Waits for the log first, because accesses to keys that do not exist yet are ignored. */
  async #startCopying(): Promise<void> {
    const { member } = this.#parts;
    if (this.#isCatchingUp || !member.isReady) return;
    this.#isCatchingUp = true;
    const isCaughtUp = await member.catchUp(RETRY_MS).then(
      () => true,
      () => false,
    );
    this.#isCatchingUp = false;
    if (!isCaughtUp) return;
    for (const peer of this.#peers.values()) {
      // A copy in progress ends first, so that a member that keeps missing reports gets all keys.
      if (!peer.isMissed || peer.next !== undefined) continue;
      peer.isMissed = false;
      peer.next = { database: 0, cursor: 0 };
    }
  }

  #ask(store: EmbeddedStore, to: string, peer: Peer, place: Place): void {
    const now = this.#parts.runtime.monotonic();
    if (now < peer.askAt) return;
    peer.askAt = now + RETRY_MS;
    this.#send(to, writePlace(this.#begin(store, PACKET.ask), place));
  }

  #received(from: string, packet: Uint8Array): void {
    const { machine, member, links } = this.#parts;
    const { store } = machine;
    if (store === undefined || member.isClosed) return;
    const reader = new FieldReader(packet);
    const kind = reader.u8();
    // The access bits of LRU and LFU mean different things.
    const isAlike = reader.u8() === Number(store.countsFrequency);
    const peer = this.#peers.get(from);
    if (kind === PACKET.report) {
      this.#send(from, this.#begin(store, PACKET.received).integer(reader.integer()));
      if (reader.u8() === 1 && peer !== undefined) peer.isMissed = true;
      if (isAlike) merge(store, reader.bytes());
    } else if (kind === PACKET.received) {
      if (peer !== undefined) peer.confirmedBytes = Math.min(peer.sentBytes, reader.integer());
    } else if (kind === PACKET.ask) this.#sendPage(store, from, readPlace(reader), isAlike);
    else if (kind === PACKET.page) {
      const [asked, next] = [readPlace(reader), readPlace(reader)];
      while (isAlike && !reader.isAtEnd) merge(store, reader.bytes());
      if (peer?.next?.database !== asked.database || peer.next.cursor !== asked.cursor) return;
      // The database takes one byte, so the end of 256 databases arrives as the very first place.
      const isEnd = next.database >= store.databases.length || next.database + next.cursor === 0;
      peer.next = isEnd ? undefined : next;
      peer.askAt = 0;
    }
    links.flush();
  }

  #sendPage(store: EmbeddedStore, to: string, asked: Place, isAlike: boolean): void {
    const out = store.walkArea;
    const lists: Uint8Array[] = [];
    const end = store.databases.length;
    let { database, cursor } = isAlike ? asked : { database: end, cursor: 0 };
    while (database < end && lists.length < PAGE_STEPS) {
      const isEmpty = store.databases[database]!.size === 0;
      cursor = isEmpty ? 0 : store.types.accessesWalk(database, cursor, out) >>> 0;
      const { bytes } = store.memory;
      if (!isEmpty) lists.push(bytes.slice(out + 4, out + 4 + u32At(bytes, out)));
      if (cursor === 0) database++;
    }
    const packet = writePlace(this.#begin(store, PACKET.page), asked);
    writePlace(packet, { database, cursor });
    for (const list of lists) packet.bytes(list);
    this.#send(to, packet);
  }

  #begin(store: EmbeddedStore, kind: number): FieldWriter {
    return this.#writer.clear().u8(kind).u8(Number(store.countsFrequency));
  }

  #send(to: string, packet: FieldWriter): void {
    this.#parts.links.send(to, this.#channel, packet.done());
  }
}

function merge({ types, memory, walkArea }: EmbeddedStore, list: Uint8Array): void {
  for (let at = 0; at < list.length; at += PAGE_BYTES) {
    const piece = list.subarray(at, at + PAGE_BYTES);
    memory.bytes.set(piece, walkArea);
    types.accessesMerge(walkArea, piece.length);
  }
}

const writePlace = (writer: FieldWriter, { database, cursor }: Place): FieldWriter =>
  writer.u8(database & 0xff).u32(cursor);

const readPlace = (reader: FieldReader): Place => ({ database: reader.u8(), cursor: reader.u32() });
