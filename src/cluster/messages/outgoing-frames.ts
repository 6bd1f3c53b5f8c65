/**
 * Sends the Pub/Sub frames for one member, on the link or through a third member (route.ts). After a
 * change of the route, the frames that may not have arrived are sent again, and the recipient
 * discards those that it has (incoming-frames.ts).
 */
import type { Runtime } from "../../base/runtime.ts";
import { FRAME_BYTES } from "../../link/frame.ts";
import type { LinkSession } from "../../link/link.ts";
import { LONG_COPY_BYTES } from "../peers/long-commands.ts";
import { FrameQueue } from "./frame-queue.ts";
import type { Packet, PacketOf } from "./relay-packets.ts";
import { Route } from "./route.ts";

export interface OutgoingParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  /** Returns the open session with the member. */
  link(): LinkSession | undefined;
  /** True if this node numbers its frames and relays packets. */
  readonly canRelay: boolean;
  /** Returns true if the member may be running, according to the failure detector or its packets. */
  mayBeRunning(): boolean;
  /** Sends a packet for the member on its own link. */
  sendOn(session: LinkSession, packet: Packet): void;
  /** Sends a packet for the member to a third member. It may be lost. */
  sendVia(via: number, packet: Packet): void;
  /** Returns the third members to probe next. */
  relays(): readonly number[];
  /**
   * Must be called before a frame of `bytes` bytes is copied. Returns false if the copy must wait,
   * and then calls `retry` later.
   */
  mayCopy(bytes: number, retry: () => void): boolean;
  /** Adds this node's subscriber counts to the queue. */
  sendCounts(): void;
  /** Called when the frames take another link or route than before, or none. */
  routeChanged(via: number | undefined, viaBefore: number | undefined): void;
}

/** Frames are passed to a link only while it has fewer bytes unsent. */
const AHEAD_BYTES = 1024 * 1024;
/** The maximum size of the frames that wait, unless a single frame is longer. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
/** The maximum size of the unacknowledged pieces, which limits the memory of the third member. */
const WINDOW_BYTES = 1024 * 1024;
const PIECE_BYTES = 64 * 1024;
/** An upper bound for the headers of a piece. */
const AROUND_PIECE_BYTES = 128;
/** How long frames are queued for a member to which there is no link and no route, in ms. */
const SEARCH_MS = 5000;

export class OutgoingFrames {
  /** True if the member numbers the frames, according to its last link or route. */
  isNumbered = false;
  /** True if frames were dropped, so that the member's subscriber counts may be wrong. */
  isShort = false;
  readonly #parts: OutgoingParts;
  readonly #queue = new FrameQueue();
  readonly #route = new Route();
  /** The session or the third member that takes the frames. At most one is set. */
  #session: LinkSession | undefined;
  #via: number | undefined;
  /** The time until which frames are queued without a route. Undefined unless they are. */
  #searchesUntil: number | undefined;
  /** True if a call of #send() is scheduled for the session. */
  #isBlocked = false;
  /** The frames before `number` were sent on the session before the time `at`. */
  #checkpoint: { readonly number: number; readonly at: number } | undefined;
  /** The part of the frame at the cursor that has been sent in pieces, in bytes. */
  #offset = 0;
  /** The serial of the last piece that was sent, acknowledged, and sent before the last rewind. */
  readonly #serials = { sent: 0, acknowledged: 0, rewound: 0 };
  /** The number of the frame after the last subscriber counts. */
  #countsEnd = 0;

  constructor(parts: OutgoingParts) {
    this.#parts = parts;
  }

  get isRelayed(): boolean {
    return this.#via !== undefined;
  }

  /** True if add() queues frames. */
  get isOpen(): boolean {
    return this.#session !== undefined || this.isRelayed || this.#searchesUntil !== undefined;
  }

  /** Sends or queues a frame, which must not change afterwards. Returns false if the queue is full. */
  add(frame: Uint8Array): boolean {
    const { waitingBytes } = this.#queue;
    if (waitingBytes !== 0 && waitingBytes + frame.length > MAX_WAITING_BYTES) return false;
    this.#queue.add(frame);
    this.#send();
    return true;
  }

  /** Resolves when the queued frames have left. Returns undefined if there are none. */
  whenSent(): Promise<void> | undefined {
    return this.#queue.whenSent();
  }

  /** Follows a change of the link or of the route. */
  update(): void {
    const { via } = this.#route;
    const session = via === undefined ? this.#parts.link() : undefined;
    if (session === this.#session && via === this.#via) return;
    const viaBefore = this.#via;
    this.#session = session;
    this.#via = via;
    this.#searchesUntil = undefined;
    this.#checkpoint = undefined;
    this.#isBlocked = false;
    this.#rewind();
    this.#parts.routeChanged(via, viaBefore);
    if (session !== undefined) this.#resumeOn(session);
    else if (via !== undefined) {
      this.isNumbered = true;
      this.#sendPiece();
      this.#send();
    } else if (this.isNumbered) this.#searchesUntil = this.#parts.runtime.monotonic() + SEARCH_MS;
    else this.close();
  }

  /** Discards all frames. */
  close(): void {
    this.#searchesUntil = undefined;
    this.#queue.discardBefore(this.#queue.end);
    this.isShort = true;
  }

  /** Must be called several times per second. */
  tick(now: number): void {
    const parts = this.#parts;
    const link = parts.link();
    if (link !== undefined && !parts.canRelay) this.#route.via = undefined;
    else if (this.#route.tick(link, now)) this.#probe(now);
    this.update();
    if (this.#session !== undefined) this.#discardArrived(this.#session, now);
    if (this.#searchesUntil === undefined) return;
    if (now >= this.#searchesUntil || !parts.mayBeRunning()) this.close();
  }

  echoed(via: number, { sentAt }: PacketOf<"echo">): void {
    this.#route.echoed(via, sentAt, this.#parts.link(), this.#parts.runtime.monotonic());
    this.update();
  }

  acknowledged(via: number, { serial, next, hasGap, lacksCounts }: PacketOf<"ack">): void {
    if (via !== this.#via) return;
    const serials = this.#serials;
    this.#route.acknowledged(this.#parts.runtime.monotonic());
    if (next > this.#queue.cursor) this.#offset = 0;
    this.#queue.discardBefore(next);
    serials.acknowledged = Math.max(serials.acknowledged, serial);
    if (hasGap && serial > serials.rewound) this.#rewind();
    if (lacksCounts && next >= this.#countsEnd) this.#sendCounts();
    this.#send();
  }

  #probe(now: number): void {
    const parts = this.#parts;
    if (this.#route.via !== undefined) this.#sendPiece();
    else if (parts.mayBeRunning()) {
      const probe = { type: "probe", sentAt: Math.floor(now) } as const;
      for (const via of parts.relays()) parts.sendVia(via, probe);
    }
  }

  #rewind(): void {
    this.#queue.rewind();
    this.#offset = 0;
    this.#serials.rewound = this.#serials.acknowledged = this.#serials.sent;
  }

  #resumeOn(session: LinkSession): void {
    const queue = this.#queue;
    this.isNumbered = this.#parts.canRelay;
    if (this.isNumbered) {
      const { cursor: number, firstUnsent } = queue;
      this.#parts.sendOn(session, { type: "resume", number, firstUnsent });
    } else queue.discardBefore(queue.end);
    this.#sendCounts();
    this.#send();
  }

  #sendCounts(): void {
    this.isShort = false;
    this.#parts.sendCounts();
    this.#countsEnd = this.#queue.end;
  }

  /** The pings of a link show which frames have arrived, so the link needs no acknowledgements. */
  #discardArrived(session: LinkSession, now: number): void {
    const queue = this.#queue;
    if (this.#checkpoint !== undefined) {
      if (session.reachedAt <= this.#checkpoint.at) return;
      queue.discardBefore(this.#checkpoint.number);
    }
    this.#checkpoint = queue.cursor > queue.oldest ? { number: queue.cursor, at: now } : undefined;
  }

  #send(): void {
    if (this.#session !== undefined) this.#sendFrames(this.#session);
    else if (this.isRelayed) this.#sendPieces();
    else return;
    if (this.isShort && this.isOpen && this.#queue.next === undefined) this.#sendCounts();
  }

  /** Passes frames to the link for as long as it accepts them. */
  #sendFrames(session: LinkSession): void {
    const queue = this.#queue;
    while (this.#session === session && !this.#isBlocked) {
      const frame = queue.next;
      if (frame === undefined) return;
      if (session.bufferedBytes >= AHEAD_BYTES) {
        this.#isBlocked = true;
        session.whenDrained(this.#unblock);
      } else if (
        frame.length > LONG_COPY_BYTES &&
        !this.#parts.mayCopy(frame.length, this.#unblock)
      ) {
        this.#isBlocked = true;
      } else {
        queue.advance();
        session.send(frame);
        if (this.isNumbered) queue.limitRetained(session.bufferedBytes);
        else queue.discardBefore(queue.cursor);
      }
    }
  }

  readonly #unblock = (): void => {
    this.#isBlocked = false;
    this.#send();
  };

  #sendPieces(): void {
    const [queue, serials] = [this.#queue, this.#serials];
    while (queue.next !== undefined && serials.sent - serials.acknowledged < WINDOW_BYTES) {
      const body = queue.next.subarray(FRAME_BYTES.request);
      const bytes = body.subarray(this.#offset, this.#offset + PIECE_BYTES);
      this.#sendPiece(bytes, body.length);
      this.#offset += bytes.length;
      if (this.#offset < body.length) continue;
      this.#offset = 0;
      queue.advance();
    }
  }

  /** Sends bytes of the frame at the cursor. Without bytes, it is a sign of life. */
  #sendPiece(bytes?: Uint8Array, length = 0): void {
    const { oldest, firstUnsent, cursor: number } = this.#queue;
    this.#serials.sent += AROUND_PIECE_BYTES + (bytes?.length ?? 0);
    const position = { oldest, firstUnsent, number, offset: this.#offset };
    const serial = this.#serials.sent;
    this.#parts.sendVia(this.#via!, { type: "piece", serial, ...position, length, bytes });
  }
}
