/**
 * Carries packets of any size between members, in order. The packets of one event loop turn share a
 * frame. A sender has at most WINDOW_BYTES unacknowledged, so that large replies cannot overflow a
 * link that also carries the Raft logs. Only a packet that is sent with `mayBePassed` can be overtaken.
 *
 * A frame is a sequence of pieces, as byte strings. Each piece starts with a u8: LAST or PARTIAL
 * before the bytes of a packet, or ACK.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import type { GroupLinks } from "../../group/links/links.ts";
import { Slab } from "./slab.ts";

export type ChannelLinks = Pick<
  GroupLinks,
  "self" | "up" | "send" | "flush" | "onPacket" | "onLink"
>;

type ChannelRuntime = Pick<Runtime, "endOfTurn" | "buffers">;

export interface PacketListener {
  /** The listener may retain the packet. A long one is passed on: see BufferPool.passOn(). */
  received(from: string, packet: Uint8Array): void;
  /** Reports that a link has opened or closed. All packets in flight on it are lost. */
  linkChanged(member: string, isUp: boolean): void;
}

interface Piece {
  readonly kind: number;
  /** The head of a packet in its first piece, and otherwise empty. */
  readonly head: Uint8Array;
  readonly data: Uint8Array;
  /** Set in the last piece of a long body, whose buffer may return to the pool after it. */
  readonly finishes?: Uint8Array | undefined;
}

interface Peer {
  /** The pieces that wait for the window. */
  readonly queued: Piece[];
  /**
   * The pieces of long packets that others may overtake. They enter `queued` one packet at a time,
   * and `lastOfLong` is the last piece of the packet that is there.
   */
  readonly long: Piece[][];
  lastOfLong: Piece | undefined;
  unacknowledgedBytes: number;
  /** The full frames of this turn, and the frame that is being filled. */
  readonly frames: Uint8Array[];
  readonly frame: FieldWriter;
  /** The bytes received since the last ACK. */
  receivedBytes: number;
  /** The pieces of an incomplete packet. */
  readonly partial: Uint8Array[];
}

/** The name of the channel on the links. No Raft group can have a name with a NUL. */
const NAME = "\0forwarding";
const [LAST, PARTIAL, ACK] = [0, 1, 2];
const PIECE_BYTES = 256 * 1024;
/**
 * A congested link lets later frames overtake a frame of 1 MiB or more, and may drop it. Frames stay
 * below that size, and are not shared with Raft packets, because nothing here is retransmitted.
 */
const FRAME_BYTES = 768 * 1024;
/** One ACK stands for this many bytes. */
const ACK_BYTES = 512 * 1024;
const WINDOW_BYTES = 4 * 1024 * 1024;

const EMPTY = new Uint8Array(0);
const ACK_PIECE: Piece = { kind: ACK, head: EMPTY, data: EMPTY };
const lengthOf = ({ head, data }: Piece): number => 1 + head.length + data.length;

export class PacketChannel {
  readonly #links: ChannelLinks;
  readonly #runtime: ChannelRuntime;
  readonly #listener: PacketListener;
  readonly #peers = new Map<string, Peer>();
  readonly #slab = new Slab();
  #isFlushDue = false;

  constructor(links: ChannelLinks, runtime: ChannelRuntime, listener: PacketListener) {
    this.#links = links;
    this.#runtime = runtime;
    this.#listener = listener;
    links.onPacket(NAME, (from, frame) => this.#receiveFrame(from, frame), true);
    links.onLink((member, isUp) => {
      this.#peers.delete(member);
      listener.linkChanged(member, isUp);
    });
  }

  /**
   * Sends a packet that consists of a short `head` and a `body`. The caller may reuse both. With
   * `mayBePassed`, later packets need not wait for it if it is long, and the body must not change.
   * Its buffer then returns to the pool after the last piece, if it was passed on.
   */
  send(to: string, head: Uint8Array, body: Uint8Array, mayBePassed = false): void {
    const peer = this.#peerOf(to);
    const isLong = mayBePassed && body.length > PIECE_BYTES;
    const queue = isLong && peer.lastOfLong !== undefined ? [] : peer.queued;
    for (let at = 0; at === 0 || at < body.length; at += PIECE_BYTES) {
      const isLast = at + PIECE_BYTES >= body.length;
      const data = at === 0 && isLast ? body : body.subarray(at, at + PIECE_BYTES);
      const piece = {
        kind: isLast ? LAST : PARTIAL,
        head: at === 0 ? head : EMPTY,
        data,
        finishes: isLong && isLast ? body : undefined,
      };
      if (peer.queued.length === 0 && peer.unacknowledgedBytes < WINDOW_BYTES) {
        peer.unacknowledgedBytes += lengthOf(piece);
        this.#write(peer, piece);
      } else {
        const kept = isLong ? data : new Uint8Array(data);
        queue.push({ ...piece, head: new Uint8Array(piece.head), data: kept });
      }
    }
    if (queue !== peer.queued) peer.long.push(queue);
    else if (isLong) peer.lastOfLong = queue.at(-1);
  }

  /** True if every packet has been passed to its link. */
  get isIdle(): boolean {
    return (
      !this.#isFlushDue && [...this.#peers.values()].every(({ queued }) => queued.length === 0)
    );
  }

  #write({ frames, frame }: Peer, piece: Piece): void {
    const length = lengthOf(piece);
    if (frame.length + length > FRAME_BYTES) {
      frames.push(frame.done().slice());
      frame.clear();
    }
    frame.u32(length).u8(piece.kind).raw(piece.head).raw(piece.data);
    if (piece.finishes !== undefined) this.#runtime.buffers?.finish(piece.finishes);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#runtime.endOfTurn(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    const links = this.#links;
    links.flush();
    for (const [to, peer] of this.#peers) {
      if (peer.frame.length === 0) continue;
      while (peer.frames.length !== 0) {
        links.send(to, NAME, peer.frames.shift()!);
        links.flush();
      }
      links.send(to, NAME, peer.frame.done());
      peer.frame.clear();
      links.flush();
    }
  };

  #receiveFrame(from: string, frame: Uint8Array): void {
    const reader = new FieldReader(frame);
    while (!reader.isAtEnd) this.#receive(from, reader.bytes());
  }

  #receive(from: string, piece: Uint8Array): void {
    const peer = this.#peerOf(from);
    if (piece[0] === ACK) {
      peer.unacknowledgedBytes -= ACK_BYTES;
      let count = 0;
      for (; count < peer.queued.length && peer.unacknowledgedBytes < WINDOW_BYTES; count++) {
        peer.unacknowledgedBytes += lengthOf(peer.queued[count]!);
        this.#write(peer, peer.queued[count]!);
        if (peer.queued[count] !== peer.lastOfLong) continue;
        const next = peer.long.shift() ?? [];
        peer.lastOfLong = next.at(-1);
        for (const one of next) peer.queued.push(one);
      }
      peer.queued.splice(0, count);
      return;
    }
    peer.receivedBytes += piece.length;
    for (; peer.receivedBytes >= ACK_BYTES; peer.receivedBytes -= ACK_BYTES) {
      this.#write(peer, ACK_PIECE);
    }
    const data = piece.subarray(1);
    if (piece[0] === PARTIAL) peer.partial.push(this.#runtime.buffers?.copy(data) ?? data.slice());
    else if (peer.partial.length === 0) this.#listener.received(from, this.#slab.copy(data));
    else this.#listener.received(from, this.#assemble(peer.partial.splice(0), data));
  }

  /** Joins the pieces of a packet, and returns the buffers of the earlier ones to the pool. */
  #assemble(earlier: readonly Uint8Array[], last: Uint8Array): Uint8Array {
    const pool = this.#runtime.buffers;
    if (pool === undefined) return concat([...earlier, last]);
    const packet = pool.take(earlier.reduce((sum, { length }) => sum + length, last.length));
    let at = 0;
    for (const piece of earlier) {
      packet.set(piece, at);
      at += piece.length;
      pool.give(piece);
    }
    packet.set(last, at);
    return pool.passOn(packet.subarray(0, at + last.length));
  }

  #peerOf(member: string): Peer {
    let peer = this.#peers.get(member);
    if (peer === undefined) {
      const unsent = {
        queued: [],
        long: [],
        lastOfLong: undefined,
        frames: [],
        frame: new FieldWriter(),
      };
      peer = { ...unsent, unacknowledgedBytes: 0, receivedBytes: 0, partial: [] };
      this.#peers.set(member, peer);
    }
    return peer;
  }
}
