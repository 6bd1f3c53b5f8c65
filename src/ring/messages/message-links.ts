/**
 * Messages for the clients of other members. Each goes to all members at once, so that none is
 * missed by who has subscribed just now, and over one link in the order of its sender. As in Redis,
 * nobody sends a message again: a member that is away, or takes too little, misses some. Messages
 * of scripts in strict databases come to each member with the log. Clients hear an answer to one
 * behind it.
 */
import { RingletError } from "../../base/errors.ts";
import { FieldWriter } from "../../base/fields.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { LinkSession } from "../../link/link.ts";
import { MESSAGES, MESSAGES_FOLLOW } from "../../link/ringlet-capabilities.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import { type Member, memberName } from "../placement/member.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import { Audience, type SubscriptionKind } from "./audience.ts";
import {
  AROUND_MESSAGE_BYTES,
  readRecords,
  writeAnew,
  writeFollows,
  writeMessage,
  writeSubscribers,
} from "./records.ts";

/** The ring as messages use it. */
export interface MessageRing extends RingLinks {
  /** The open session with a member; undefined: there is none. */
  linkTo(member: Member): LinkSession | undefined;
  /** Sends what waits for other members now. */
  flushLinks(): void;
}

export interface MessageLinksParts {
  readonly ring: MessageRing;
  readonly runtime: Pick<Runtime, "endOfTurn">;
  readonly log: Logger;
  /** Longest frame between members. */
  readonly maxFrameBytes: () => number;
}

/** The clients of this node. */
export interface OwnClients {
  /** A message has come for them; its bytes are only there until this returns. */
  told(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void;
  /** Calls `each` with all that they have subscribed to. */
  tellAll(each: (kind: SubscriptionKind, name: Uint8Array, count: number) => void): void;
}

/** Messages that come to each member by itself, in the same order. */
export interface OwnMessages {
  /** The place of the last one that clients of this node have heard; 0: there was none. */
  readonly heard: number;
  /**
   * Resolves when they have heard all up to a place, or it takes too long; undefined: they have.
   */
  reach(place: number): Promise<void> | undefined;
}

/** Bytes of records that go as one frame, unless one of them is longer. */
const FRAME_BYTES = 256 * 1024;
/** Bytes that may wait in a link before more are given to it, and here until they can be. */
const AHEAD_BYTES = 1024 * 1024;
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

/** What is on its way to a member. */
interface Outgoing {
  frames: Uint8Array[];
  bytes: number;
  /** Something was left out: the member does not know who listens here. */
  isShort: boolean;
}

export class MessageLinks {
  /** Who listens at the other members. */
  readonly audience = new Audience();
  readonly #parts: MessageLinksParts;
  readonly #outgoing = new Map<number, Outgoing>();
  /** Records of this turn, for all members. */
  #records = new FieldWriter();
  #recordBytes = 0;
  #isScheduled = false;
  #clients: OwnClients | undefined;
  #own: OwnMessages | undefined;
  /** What the others were told last that messages of this node follow. */
  #follows = 0;
  /** What members have sent that waits for messages which come by themselves. */
  readonly #held = new Map<number, Uint8Array[]>();
  /** Frames that members did not get because too many waited for them. */
  dropped = 0;

  constructor(parts: MessageLinksParts) {
    this.#parts = parts;
    const { ring } = parts;
    ring.onMembers(({ kind, member }) => {
      if (kind === "up") this.#begin(member);
      else if (kind === "down") this.#end(member);
    });
    ring.onRequest(REQUEST_KIND.messages, ({ link, body }) => {
      this.#take(link, body);
      return NOTHING;
    });
  }

  /** Says who the clients of this node are. */
  serve(clients: OwnClients): void {
    this.#clients = clients;
  }

  /** Keeps what clients send behind messages that come by themselves, if they had heard those. */
  follow(own: OwnMessages): void {
    this.#own = own;
  }

  /**
   * Sends a message to the clients of all other members. Throws RingletError TOO_LONG, with nothing
   * sent.
   */
  publish(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void {
    const bytes = channel.length + text.length + AROUND_MESSAGE_BYTES;
    if (!this.fits(channel, text)) {
      const most = this.#parts.maxFrameBytes();
      throw new RingletError(
        "TOO_LONG",
        `a message to other members has up to ${most - AROUND_MESSAGE_BYTES} bytes with its channel (--max-frame); this message was not sent to anyone`,
      );
    }
    this.#add(bytes, (to) => writeMessage(to, kind, channel, text));
  }

  /** Returns true if a message is short enough to be sent to other members. */
  fits(channel: Uint8Array, text: Uint8Array): boolean {
    return channel.length + text.length + AROUND_MESSAGE_BYTES <= this.#parts.maxFrameBytes();
  }

  /** So many clients of this node have subscribed to something now. */
  note(kind: SubscriptionKind, name: Uint8Array, count: number): void {
    const bytes = name.length + AROUND_MESSAGE_BYTES;
    this.#add(bytes, (to) => writeSubscribers(to, kind, name, count));
  }

  #add(bytes: number, write: (to: FieldWriter) => void): void {
    if (this.#recordBytes !== 0 && this.#recordBytes + bytes > FRAME_BYTES) this.#flush();
    write(this.#records);
    this.#recordBytes += bytes;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.runtime.endOfTurn(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#recordBytes === 0) return;
    const { ring } = this.#parts;
    const frame = frameOf(this.#records);
    this.#records = new FieldWriter();
    this.#recordBytes = 0;
    // What a message speaks of was written before it.
    ring.flushLinks();
    const follows = this.#followsNow();
    for (const member of ring.topology.members) {
      if (!this.#knows(member)) continue;
      if (follows !== undefined && this.#capabilityOf(member) >= MESSAGES_FOLLOW) {
        this.#send(member, follows);
      }
      this.#send(member, frame);
    }
  }

  /** Says what the next messages follow; undefined: the others know. */
  #followsNow(): Uint8Array | undefined {
    const heard = this.#own?.heard ?? 0;
    if (heard === this.#follows) return undefined;
    this.#follows = heard;
    const record = new FieldWriter();
    writeFollows(record, heard);
    return frameOf(record);
  }

  /** Whether a member is linked, and of a release that knows messages. */
  #knows(member: Member): boolean {
    return this.#capabilityOf(member) > 0;
  }

  #capabilityOf(member: Member): number {
    return Number(this.#parts.ring.linkTo(member)?.capability(MESSAGES.name) ?? 0);
  }

  #send(member: Member, frame: Uint8Array): void {
    let outgoing = this.#outgoing.get(member.index);
    if (outgoing === undefined) {
      outgoing = { frames: [], bytes: 0, isShort: false };
      this.#outgoing.set(member.index, outgoing);
    }
    if (outgoing.bytes + frame.length > MAX_WAITING_BYTES && outgoing.bytes !== 0) {
      this.dropped++;
      if (outgoing.isShort) return;
      outgoing.isShort = true;
      const text = "Pub/sub messages for a member are being dropped because its queue is full.";
      this.#parts.log.warn(text, { node: memberName(member) });
      return;
    }
    outgoing.frames.push(frame);
    outgoing.bytes += frame.length;
    if (outgoing.frames.length === 1) this.#goOn(member, outgoing);
  }

  /** Gives a link what it takes. */
  #goOn(member: Member, outgoing: Outgoing): void {
    const session = this.#parts.ring.linkTo(member);
    if (session === undefined || this.#outgoing.get(member.index) !== outgoing) return;
    while (outgoing.frames.length !== 0) {
      if (session.bufferedBytes >= AHEAD_BYTES) {
        session.whenDrained(() => this.#goOn(member, outgoing));
        return;
      }
      const frame = outgoing.frames.shift()!;
      outgoing.bytes -= frame.length;
      session.send(frame);
    }
    if (!outgoing.isShort) return;
    outgoing.isShort = false;
    this.#tellAll(member);
  }

  /** A member is linked: it hears who listens here. */
  #begin(member: Member): void {
    this.#outgoing.delete(member.index);
    if (this.#knows(member)) this.#tellAll(member);
  }

  #end({ index }: Member): void {
    this.#outgoing.delete(index);
    this.audience.forget(index);
  }

  #tellAll(member: Member): void {
    // What has changed in this turn is part of it, and must not come behind it.
    this.#flush();
    let records = new FieldWriter();
    let bytes = 0;
    writeAnew(records);
    this.#clients?.tellAll((kind, name, count) => {
      writeSubscribers(records, kind, name, count);
      bytes += name.length + AROUND_MESSAGE_BYTES;
      if (bytes < FRAME_BYTES) return;
      this.#send(member, frameOf(records));
      records = new FieldWriter();
      bytes = 0;
    });
    this.#send(member, frameOf(records));
  }

  #take(member: number, body: Uint8Array): void {
    const held = this.#held.get(member);
    if (held !== undefined) {
      held.push(body.slice());
      return;
    }
    readRecords(body, {
      message: (kind, channel, text) => this.#clients?.told(kind, channel, text),
      subscribers: (kind, name, count) => this.audience.set(member, kind, latin1(name), count),
      anew: () => this.audience.forget(member),
      follows: (place) => this.#hold(member, this.#own?.reach(place)),
    });
  }

  /** What a member sends waits, in its order. */
  #hold(member: number, reached: Promise<void> | undefined): void {
    reached?.then(() => {
      const held = this.#held.get(member)!;
      this.#held.delete(member);
      for (const body of held) this.#take(member, body);
    });
    if (reached !== undefined) this.#held.set(member, []);
  }
}

const NOTHING = new Uint8Array(0);

const frameOf = (records: FieldWriter): Uint8Array =>
  encodeRequest({ id: 0, timeoutMs: 0, kind: REQUEST_KIND.messages, body: records.done() });
