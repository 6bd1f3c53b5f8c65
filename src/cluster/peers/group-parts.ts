/**
 * Sends the frames with large Raft packets to one member in parts, so that heartbeats, votes and the
 * ring's requests can pass between the parts. The body of a REQUEST_KIND.groupPart is:
 *
 *     0 u32 length of the whole body   4 u32 offset of this part   8 the part
 *
 * The whole body is that of a REQUEST_KIND.group. A member without the capability gets whole frames,
 * one at a time.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import { FieldReader } from "../../base/fields.ts";
import { setU32 } from "../../base/little-endian.ts";
import { inNextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import { FRAME_BYTES } from "../../link/frame.ts";
import { writeRequestHead } from "../../link/host-frame.ts";
import type { LinkSession } from "../../link/link.ts";
import { REQUEST_KIND } from "../ring-api.ts";

/** The size of the frame of a part. */
export const PART_FRAME_BYTES = 256 * 1024;
/** The first part is short, so that the receiver soon knows that a large packet is on its way. */
const FIRST_PART_BYTES = 1024;
const PART_AT = FRAME_BYTES.request + 8;
/** The next part waits while this much is queued. Any stream reports when such a queue has drained. */
const FULL_BYTES = PART_FRAME_BYTES / 2;
/** A shorter queue does not count as the rest of a large packet. */
const MIN_TAIL_BYTES = 16 * 1024;
/** The most bytes that are sent in one turn of the event loop. */
const TURN_BYTES = 2 * 1024 * 1024;
/** The limit for the frames that wait for one member. Further frames are dropped. */
const MAX_WAITING_BYTES = 256 * 1024 * 1024;

export interface PartSenderParts {
  readonly session: LinkSession;
  readonly runtime: Pick<Runtime, "after" | "nextTurn" | "buffers">;
  /** Returns a buffer of PART_FRAME_BYTES, which all senders share. */
  scratch(): Uint8Array;
  /** Returns true while no part may be sent. wake() must be called afterwards. */
  isHeld(): boolean;
  /** Sends the packets that were written before the waiting frames. */
  flush(): void;
}

/** A REQUEST_KIND.group frame with one packet. */
export interface WaitingFrame {
  readonly group: string;
  readonly frame: Uint8Array;
  /** Called when the bytes of the frame are no longer needed. */
  release?(): void;
}

/** The frames that wait for one session. */
export class PartSender {
  readonly session: LinkSession;
  readonly #parts: PartSenderParts;
  readonly #frames: WaitingFrame[] = [];
  /** The number of waiting frames, by group. */
  readonly #counts = new Map<string, number>();
  #waitingBytes = 0;
  /** The bytes of the first frame's body that have been sent. */
  #sentBytes = 0;
  #isScheduled = false;
  #mayBeQueued = false;

  constructor(parts: PartSenderParts) {
    this.#parts = parts;
    this.session = parts.session;
  }

  get isBusy(): boolean {
    return this.#frames.length !== 0 && this.session.isOpen;
  }

  /** Returns true if frames are waiting, or the last of them is still in the link's queue. */
  isUnderWay(): boolean {
    const { session } = this;
    this.#mayBeQueued &&=
      this.isBusy || (session.isOpen && session.bufferedBytes >= MIN_TAIL_BYTES);
    return this.#mayBeQueued;
  }

  /** Returns true if packets of a group are waiting, which its later packets must not overtake. */
  has(group: string): boolean {
    return this.isBusy && this.#counts.has(group);
  }

  add(waiting: WaitingFrame): void {
    const { group, frame } = waiting;
    if (this.#waitingBytes + frame.length > MAX_WAITING_BYTES && this.isBusy) {
      waiting.release?.();
      return;
    }
    this.#frames.push(waiting);
    this.#mayBeQueued = true;
    this.#counts.set(group, (this.#counts.get(group) ?? 0) + 1);
    this.#waitingBytes += frame.length;
    this.wake();
  }

  /**
   * Continues in the next turn. The sender of a large entry first writes it to its disk, and can
   * send keep-alive frames meanwhile only if the link is empty.
   */
  wake(): void {
    if (this.#isScheduled || !this.isBusy) return;
    this.#isScheduled = true;
    inNextTurn(this.#parts.runtime, this.#continue);
  }

  readonly #continue = (): void => {
    const { session } = this;
    this.#isScheduled = false;
    this.#parts.flush();
    for (let bytes = 0; this.isBusy && !this.#parts.isHeld();) {
      if (session.bufferedBytes >= FULL_BYTES) {
        this.#isScheduled = true;
        session.whenDrained(this.#continue);
        return;
      }
      if (bytes >= TURN_BYTES) {
        this.wake();
        return;
      }
      bytes += this.#sendNext();
    }
  };

  /** Sends a part of the first waiting frame, or all of it. Returns the number of bytes. */
  #sendNext(): number {
    const { session } = this;
    const { frame } = this.#frames[0]!;
    if (frame.length <= PART_FRAME_BYTES) {
      writeRequestHead(frame, REQUEST_KIND.group);
      session.send(frame);
      this.#shift();
      return frame.length;
    }
    const body = frame.subarray(FRAME_BYTES.request);
    const at = this.#sentBytes;
    const bytes = body.subarray(at, at === 0 ? FIRST_PART_BYTES : at + PART_FRAME_BYTES - PART_AT);
    const part = this.#parts.scratch().subarray(0, PART_AT + bytes.length);
    writeRequestHead(part, REQUEST_KIND.groupPart);
    setU32(part, FRAME_BYTES.request, body.length);
    setU32(part, FRAME_BYTES.request + 4, at);
    part.set(bytes, PART_AT);
    this.#sentBytes += bytes.length;
    if (this.#sentBytes === body.length) this.#shift();
    session.send(part);
    return part.length;
  }

  #shift(): void {
    const { group, frame, release } = this.#frames.shift()!;
    const count = this.#counts.get(group)! - 1;
    if (count === 0) this.#counts.delete(group);
    else this.#counts.set(group, count);
    this.#waitingBytes -= frame.length;
    release?.();
    this.#sentBytes = 0;
  }
}

/** Joins the parts that arrive from one member. */
export class PartReceiver {
  readonly #pool: BufferPool | undefined;
  #body: Uint8Array | undefined;
  #filled = 0;

  constructor(pool: BufferPool | undefined) {
    this.#pool = pool;
  }

  /** Whether a body has arrived in part. */
  get isBusy(): boolean {
    return this.#body !== undefined;
  }

  /**
   * Passes the whole body to `take` after its last part. It is valid only during that call. A body is
   * dropped if it exceeds `maxBytes`, or if its parts do not fit together. Throws MALFORMED_REQUEST.
   */
  add(request: Uint8Array, maxBytes: number, take: (body: Uint8Array) => void): void {
    const reader = new FieldReader(request);
    const [length, at] = [reader.u32(), reader.u32()];
    const part = request.subarray(PART_AT - FRAME_BYTES.request);
    if (at === 0 && length <= maxBytes) {
      this.#body = this.#pool?.take(length).subarray(0, length) ?? new Uint8Array(length);
      this.#filled = 0;
    }
    const body = this.#body;
    if (body?.length !== length || at !== this.#filled || at + part.length > length) {
      this.clear();
      return;
    }
    body.set(part, at);
    this.#filled += part.length;
    if (this.#filled < length) return;
    this.clear();
    take(body);
    this.#pool?.give(body);
  }

  clear(): void {
    this.#body = undefined;
  }
}
