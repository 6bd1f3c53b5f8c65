/**
 * Runs several kernels in one process as the nodes of a ring. Each outbox is copied into the
 * receiver's peerFeed(), split and delayed as the test chooses, and clients can send requests to
 * any node. The kernel driver, peer driver, streams and tables are real.
 */

import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { PeerDriver } from "../../../../src/cluster/peers/peer-driver.ts";
import type { RespWriter } from "../../../../src/codec/resp-writer.ts";
import {
  type FeedClient,
  KernelDriver,
  type LaterReply,
} from "../../../../src/engine/kernel-driver.ts";
import { HostQuorums, type Retry } from "../../../../src/ring/quorum/host-quorums.ts";
import { ReplyGates } from "../../../../src/ring/quorum/reply-gate.ts";
import type { Arguments } from "../../../../src/store/arguments.ts";
import type { EmbeddedStore } from "../../../../src/store/embedded-store.ts";
import { CONNECTION } from "../../../../src/store/kernel/kernel.ts";
import {
  LINK,
  LINK_FLAG,
  RING_COUNTER,
  type RingCounter,
  SELF_FLAG,
} from "../../../../src/store/kernel/kernel-ring.ts";
import { type Decoded, HalfReply, readReply } from "../../store/decode-reply.ts";
import { type Argument, encodeRequest } from "../../store/harness.ts";
import type { RandomSource } from "../../store/random-source.ts";
import { openStore, START_MS } from "../../store/store-under-test.ts";

/** The consistency levels, by number. */
export const ONE = 0;
export const QUORUM = 1;
export const SAFE = 2;
export const EACH = 3;

export interface WiredOptions {
  /** The number of nodes. They are numbered from 0. */
  readonly nodes: number;
  /**
   * The replicas of each token range, in their fixed order. The ranges are equal in size. Defaults
   * to all nodes.
   */
  readonly sets?: readonly (readonly number[])[];
  /**
   * For each range, nodes of the same datacenter that receive writes in addition to the replicas.
   */
  readonly beside?: readonly (readonly number[])[];
  /**
   * The datacenter number of each node (default 0). The first member of a set in each remote
   * datacenter is the link to that datacenter.
   */
  readonly datacenters?: readonly number[];
  readonly hashTag?: string;
  readonly requestTimeoutMs?: number;
  readonly maxPending?: number;
  readonly maxLinkPending?: number;
  /** Splits and delays data at random. Without it, data arrives in one piece. */
  readonly random?: RandomSource;
}

/** A frame that is stored for a member. See assembly/kernel/ring/links/hints.ts. */
export interface Hint {
  readonly link: number;
  readonly interval: number;
  readonly frame: Uint8Array;
}

export class WiredKernels {
  readonly nodes: readonly WiredNode[];
  readonly options: WiredOptions;
  /** The bytes in flight, by sender and receiver. */
  readonly #wires: Uint8Array[][][];
  readonly #cut = new Set<string>();
  /** The nodes that are paused. */
  readonly stopped = new Set<number>();
  now = START_MS;
  /** The clock for deadlines, in ms. */
  clock = 1000;

  constructor(options: WiredOptions) {
    this.options = options;
    const numbers = Array.from({ length: options.nodes }, (_, node) => node);
    this.#wires = numbers.map(() => numbers.map(() => []));
    this.nodes = numbers.map((node) => new WiredNode(this, node));
    for (const a of numbers) for (const b of numbers) if (a < b) this.link(a, b);
  }

  node(index: number): WiredNode {
    return this.nodes[index]!;
  }

  /** Opens the link between two nodes, replacing any existing link. */
  link(a: number, b: number): void {
    this.cut(a, b);
    this.#cut.delete(wireName(a, b));
    this.node(a).linkUp(b);
    this.node(b).linkUp(a);
  }

  /** Cuts the link between two nodes. Data in flight is lost. */
  cut(a: number, b: number): void {
    this.#cut.add(wireName(a, b));
    this.#wires[a]![b]! = [];
    this.#wires[b]![a]! = [];
    this.node(a).linkDown(b);
    this.node(b).linkDown(a);
  }

  send(from: number, to: number, bytes: Uint8Array): void {
    if (!this.#cut.has(wireName(from, to))) this.#wires[from]![to]!.push(bytes);
  }

  /** Returns the number of bytes in flight. */
  inFlight(from: number, to: number): number {
    return this.#wires[from]![to]!.reduce((sum, bytes) => sum + bytes.length, 0);
  }

  /**
   * Delivers up to `limit` bytes from one node to another. Returns false if nothing was delivered.
   */
  deliver(from: number, to: number, limit = Number.MAX_SAFE_INTEGER): boolean {
    const wire = this.#wires[from]![to]!;
    if (wire.length === 0 || this.stopped.has(to)) return false;
    const all = Buffer.concat(wire);
    const piece = all.subarray(0, limit);
    wire.length = 0;
    if (limit < all.length) wire.push(all.subarray(limit));
    this.node(to).receive(from, piece);
    return true;
  }

  /** Runs one random step: a node ends its turn, or data is delivered. */
  step(random: RandomSource): void {
    const from = random.below(this.nodes.length);
    const to = random.below(this.nodes.length);
    if (from === to || random.chance(0.3)) {
      if (!this.stopped.has(from)) this.node(from).endTurn();
    } else if (random.chance(0.5)) {
      this.deliver(from, to, 1 + random.below(200));
    } else {
      this.deliver(from, to);
    }
  }

  /** Ends turns and delivers data until the ring is idle. */
  settle(): void {
    for (let round = 0; round < 1000; round++) {
      let moved = false;
      for (const { index } of this.nodes) if (!this.stopped.has(index)) this.node(index).endTurn();
      for (const from of this.nodes) {
        for (const to of this.nodes) if (this.deliver(from.index, to.index)) moved = true;
      }
      if (!moved) return;
    }
    throw new Error("the nodes do not come to rest");
  }

  /** Advances the time on all nodes. */
  pass(milliseconds: number): void {
    this.now += milliseconds;
    this.clock += milliseconds;
    for (const node of this.nodes) node.setTime();
  }
}

function wireName(a: number, b: number): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

export class WiredNode {
  readonly index: number;
  readonly store: EmbeddedStore;
  readonly gates: ReplyGates;
  readonly #ring: WiredKernels;
  readonly #driver: KernelDriver;
  readonly #peers: PeerDriver;
  readonly quorums: HostQuorums;
  readonly clients = new Map<number, WiredClient>();
  readonly #linksUp = new Set<number>();
  /** The LINK_FLAG bits that the host has determined for each link. */
  readonly found = new Map<number, number>();
  /** The requests that the kernel has asked to retry. */
  readonly retries: Retry[] = [];
  /** The frames that were passed to the host. */
  readonly hosted: { readonly link: number; readonly frame: Uint8Array }[] = [];
  /** How often an outbox became full during a run. */
  fullOutboxes = 0;
  /** The hints stored for unavailable members. */
  #hints: Hint[] = [];

  constructor(ring: WiredKernels, index: number) {
    this.#ring = ring;
    this.index = index;
    this.store = openStore({ tombstones: true, ceilingBytes: 1 << 28 });
    const { kernel } = this.store;
    kernel.setNodeIndex(index);
    const timeoutMs = ring.options.requestTimeoutMs ?? 5000;
    kernel.ringSetRetryDelay(timeoutMs / 16);
    kernel.ringSetLimits(
      timeoutMs,
      10_000,
      ring.options.maxPending ?? 1 << 20,
      ring.options.maxLinkPending ?? 1 << 18,
    );
    this.#install();
    this.gates = new ReplyGates(this.store);
    this.gates.onRelease({
      release: (connection, bytes) => this.clients.get(connection)?.take(bytes),
      released: () => {},
    });
    this.quorums = new HostQuorums(this.store);
    this.#driver = new KernelDriver(this.store, {
      touch: () => {},
      flushLinks: () => this.#flushFull(),
    });
    this.#peers = new PeerDriver(this.store, {
      frame: (link, frame) => {
        this.hosted.push({ link, frame });
        if (frame[4]! >= 0x10 && frame[4]! < 0x18) kernel.peerAnswer(link, 0, 0, 0);
      },
      flushLink: (link) => this.flush(link),
    });
    this.setTime();
  }

  /** Creates a client with the given consistency levels. */
  client(read: number, write = read, protocol: 2 | 3 = 2): WiredClient {
    const connection = this.store.kernel.connectionOpen() >>> 0;
    this.store.kernel.connectionLevels(connection, read, write);
    this.store.memory.words[connection >>> 2] = protocol === 3 ? CONNECTION.resp3 : 0;
    const client = new WiredClient(this, connection, protocol);
    this.clients.set(connection, client);
    return client;
  }

  /** Creates a client that uses only this node and bypasses the ring. */
  outsider(): WiredClient {
    return this.client(255);
  }

  setTime(): void {
    this.store.setNow(this.#ring.now);
    this.store.kernel.ringSetClock(this.#ring.clock);
  }

  setState(flags: number): void {
    this.store.kernel.ringSetSelf(flags);
  }

  linkUp(link: number, flags: number = LINK_FLAG.up): void {
    if (!this.#linksUp.has(link)) this.store.kernel.linkOpen(link);
    this.store.kernel.linkSetFlags(link, flags);
    this.#linksUp.add(link);
  }

  linkDown(link: number): void {
    this.store.kernel.linkDown(link);
    this.#peers.forget(link);
    this.#linksUp.delete(link);
  }

  feed(client: WiredClient, bytes: Uint8Array) {
    return this.#driver.feed(client, [bytes], bytes.length);
  }

  receive(link: number, bytes: Uint8Array): void {
    if (!this.#peers.feed(link, bytes))
      throw new Error(`node ${this.index}: ${link} sent no frame`);
  }

  /** Ends a turn as a node does: sends frames first, then replies. */
  endTurn(): void {
    for (const link of this.#linksUp) this.flush(link);
    this.store.kernel.turnFlushed();
    this.retries.push(...this.quorums.takeEvents());
    this.gates.release();
  }

  flush(link: number): void {
    const { kernel, memory } = this.store;
    const length = kernel.linkSeal(link) >>> 0;
    if (length !== 0) {
      const outbox = memory.words[(kernel.linkAddress(link) >>> 2) + LINK.outbox]!;
      this.#ring.send(this.index, link, memory.bytes.slice(outbox, outbox + length));
      kernel.linkFlushed(link);
    }
    kernel.linkSettle(link, this.found.get(link) ?? 0);
  }

  /** Returns the hints stored since the last call. */
  takeHints(): readonly Hint[] {
    const { kernel, memory } = this.store;
    const start = kernel.hintsAddress() >>> 0;
    for (let at = start; at < start + kernel.hintsLength();) {
      const link = memory.data.getUint32(at, true);
      const interval = memory.data.getUint32(at + 4, true);
      const end = at + 8 + memory.data.getUint32(at + 8, true);
      this.#hints.push({ link, interval, frame: memory.bytes.slice(at + 8, end) });
      at = end;
    }
    kernel.hintsTaken();
    const hints = this.#hints;
    this.#hints = [];
    return hints;
  }

  /** Returns the oldest stamp that was not sent to a peer, or undefined if there is none. */
  missed(link: number): bigint | undefined {
    const { kernel, memory } = this.store;
    const at = kernel.linkAddress(link) + LINK.missed * 4;
    return memory.data.getBigUint64(at, true) || undefined;
  }

  expire(): number {
    return this.store.kernel.expireSlots();
  }

  counter(name: RingCounter): number {
    return this.store.kernel.ringCounter(RING_COUNTER[name]);
  }

  /** Returns the local value of a key, or undefined. */
  value(key: string, database = 0): string | undefined {
    const { pointer, length } = this.store.place(fromLatin1(key));
    const entry = this.store.kernel.hostFind(database, pointer, length, 0) >>> 0;
    if (entry === 0) return undefined;
    const { data, bytes } = this.store.memory;
    const start = entry + 36 + data.getUint32(entry + 24, true);
    return latin1(bytes, start, data.getUint32(entry + 28, true));
  }

  /** Returns the stamp and node of the local record or tombstone, or "" if there is none. */
  stamp(key: string, database = 0): string {
    const { pointer, length } = this.store.place(fromLatin1(key));
    const entry = this.store.kernel.hostPeek(database, pointer, length) >>> 0;
    if (entry === 0) return "";
    const { data } = this.store.memory;
    return `${data.getBigUint64(entry + 8, true)}/${data.getUint16(entry + 16, true)}`;
  }

  #flushFull(): void {
    this.fullOutboxes++;
    for (const link of this.#linksUp) this.flush(link);
    this.#hints = [...this.takeHints()];
  }

  #install(): void {
    const { options } = this.#ring;
    const all = Array.from({ length: options.nodes }, (_, node) => node);
    const sets = options.sets ?? [all];
    const datacenters = options.datacenters ?? all.map(() => 0);
    const setsAt = 32 + sets.length * 24;
    const bytes = new Uint8Array(setsAt + sets.length * 64);
    const view = new DataView(bytes.buffer);
    const [open = 0, close = 0] = fromLatin1(options.hashTag ?? "");
    for (const [i, word] of [10, open, close, sets.length, sets.length, 32, setsAt].entries()) {
      view.setUint32(4 * i, word, true);
    }
    const home = datacenters[this.index]!;
    for (const [i, set] of sets.entries()) {
      const end = BigInt(Math.ceil(((i + 1) * 2 ** 32) / sets.length) - 1);
      view.setBigUint64(32 + i * 24 + 8, end, true);
      view.setUint32(32 + i * 24 + 16, i, true);
      const local = set.filter((node) => datacenters[node] === home);
      const others = local.filter((node) => node !== this.index);
      const position = local.indexOf(this.index);
      const remotes = [...new Set(datacenters)]
        .filter((datacenter) => datacenter !== home)
        .map((datacenter) => set.find((node) => datacenters[node] === datacenter) ?? 0xffff);
      const at = setsAt + i * 64;
      const takers = options.beside?.[i] ?? [];
      const beside = takers.filter((node) => node !== this.index);
      const own = position < 0 ? 2 * (takers.length - beside.length) : 1;
      const flags = own | (beside.length << 4);
      const counts = [flags, local.length, others.length, remotes.length];
      bytes.set([...counts, position < 0 ? 255 : position, 0], at);
      for (const [j, link] of [...others, ...beside, ...remotes].entries()) {
        view.setUint16(at + 8 + 2 * j, link, true);
      }
    }
    const address = this.store.kernel.ringReserve(bytes.length) >>> 0;
    this.store.memory.bytes.set(bytes, address);
    this.store.kernel.ringInstall(address);
    this.store.kernel.ringTakeAll(1);
    this.setState(SELF_FLAG.coordinating);
  }
}

/**
 * A client of one node. Host commands are answered with "host:" and their own words, except for
 * those in `later`.
 */
export class WiredClient implements FeedClient {
  readonly kernelConnection: number;
  readonly protocol: 2 | 3;
  readonly closing = false;
  readonly #node: WiredNode;
  #received = "";
  #unread = Buffer.alloc(0);
  /** The commands that were passed to the host. */
  readonly hosted: string[] = [];

  constructor(node: WiredNode, connection: number, protocol: 2 | 3) {
    this.#node = node;
    this.kernelConnection = connection;
    this.protocol = protocol;
  }

  /** Sends one command. */
  call(...words: readonly Argument[]): this {
    return this.write(encodeRequest(words));
  }

  /** Selects a database, as the host does for SELECT. */
  select(database: number): void {
    this.#node.store.memory.words[(this.kernelConnection >>> 2) + 1] = database;
  }

  /** Sends request bytes, one character per byte. They may end anywhere. */
  write(text: string): this {
    this.#unread = Buffer.concat([this.#unread, Buffer.from(text, "latin1")]);
    const { consumed } = this.#node.feed(this, this.#unread);
    this.#unread = this.#unread.subarray(consumed);
    return this;
  }

  /** Returns the unread replies, in order. */
  replies(): Decoded[] {
    const replies: Decoded[] = [];
    let at = 0;
    try {
      while (at < this.#received.length) {
        const { value, end } = readReply(this.#received, at);
        replies.push(value);
        at = end;
      }
    } catch (error) {
      if (!(error instanceof HalfReply)) throw error;
    }
    this.#received = this.#received.slice(at);
    return replies;
  }

  /** True if part of a reply has arrived. */
  get hasHalfReply(): boolean {
    return this.#received !== "";
  }

  close(): void {
    this.#node.clients.delete(this.kernelConnection);
    this.#node.store.kernel.connectionClose(this.kernelConnection);
  }

  take(bytes: Uint8Array): void {
    this.#received += latin1(bytes);
  }

  // ---- FeedClient ----

  execute(args: Arguments, reply: RespWriter): LaterReply | undefined {
    const words = Array.from({ length: args.length }, (_, i) =>
      latin1(args.view(i), 0, args.view(i).length),
    );
    this.hosted.push(words.join(" "));
    reply.bulk(fromLatin1(`host:${words.join(" ")}`));
    return undefined;
  }

  send(bytes: Uint8Array): void {
    const { gates } = this.#node;
    if (gates.isGated(this.kernelConnection)) gates.append(this.kernelConnection, bytes);
    else this.take(bytes);
  }
}

/**
 * Builds the error for a request that too few replicas answered. `asked` is true if requests had
 * been sent to them.
 */
export function noQuorum(
  needed: number,
  replicas: number,
  answered: number,
  unknown = false,
  asked = unknown,
) {
  const tail = unknown ? ": the outcome of the write is unknown" : "";
  const counts = `(${needed} of ${replicas} needed, ${answered} answered)`;
  if (needed > 1 || answered !== 0) {
    return { error: `ERR Dynomite: Failed to achieve Quorum ${counts}${tail}` };
  }
  const what = asked ? "refused connection" : "is not connected";
  return { error: `ERR Peer: Peer Node ${what} ${counts}${tail}` };
}
