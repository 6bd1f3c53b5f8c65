/**
 * Forwards Pub/Sub messages to the other members. Every message goes to all members, so a client
 * that has just subscribed misses none. Messages from one member arrive at most once and in order,
 * also around a broken link (member-streams.ts). A member that is cut off or too slow misses some.
 *
 * Messages that scripts publish in strict databases, and their keyspace notifications, reach each
 * member through the Raft log instead. A reply to such a message is always delivered after it.
 */
import { flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { LinkSession } from "../../link/link.ts";
import { LONG_COPY_BYTES } from "../peers/long-commands.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import type { Member } from "../placement/member.ts";
import { REQUEST_KIND, type RequestHandler } from "../ring-api.ts";
import { Audience, type SubscriptionKind } from "./audience.ts";
import type { SettingsCarrier, SharedSettings } from "./event-settings.ts";
import { type ExchangeRuntime, Exchanges } from "./exchanges.ts";
import { MemberStreams, type MemberStreamsParts } from "./member-streams.ts";
import {
  AROUND_MESSAGE_BYTES,
  readRecords,
  writeAnswer,
  writeAsk,
  writeEventSettings,
  writeFollows,
  writeMessage,
  writeReset,
  writeSubscribers,
} from "./records.ts";

/** The parts of the ring that Pub/Sub uses. */
export interface MessageRing extends RingLinks {
  /** Returns the open session with a member, or undefined if there is none. */
  linkTo(member: Member): LinkSession | undefined;
  /** Sends the frames that are queued for other members now. */
  flushLinks(): void;
}

export interface MessageLinksParts extends Pick<MemberStreamsParts, "log" | "relay"> {
  readonly ring: MessageRing;
  readonly runtime: ExchangeRuntime & Pick<Runtime, "advice" | "buffers" | "monotonic">;
  /** Returns the maximum length of a frame between members, in bytes. */
  readonly maxFrameBytes: () => number;
}

/** The subscribers of this node. */
export interface OwnClients {
  /** Delivers a message from another member. The bytes are valid only during the call. */
  told(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void;
  /** Returns true if keyspace notifications of commands are enabled. */
  notifies?(): boolean;
  /** Calls `each` for every channel and pattern that has subscribers. */
  tellAll(each: (kind: SubscriptionKind, name: Uint8Array, count: number) => void): void;
}

/** The messages that reach each member through the Raft log, in the same order everywhere. */
export interface OwnMessages {
  /** The position of the last message delivered to this node's clients, or 0 if there was none. */
  readonly heard: number;
  /** The position of the last entry that this node has applied. */
  readonly applied: number;
  /**
   * Resolves when all messages up to a position have been delivered, or after a timeout. Returns
   * undefined if they have been delivered already.
   */
  reach(place: number): Promise<void> | undefined;
}

/** Selects the members of an exchange: those of this node's datacenter, or all. */
export type ExchangeScope = "datacenter" | "cluster";

/** The maximum size of the records in one frame, unless a single record is longer. */
const FRAME_BYTES = 256 * 1024;
/** The number of times that a message is copied, on its way into a link or to the subscribers. */
const COPIES = 2;
const NEXT_TURN_MS = 1;
/** After this many ms without a response, a member is asked again by the next exchange. */
const EXCHANGE_TIMEOUT_MS = 60_000;
/** The same through a third member. An answer is lost if the member has no route yet. */
const RELAYED_EXCHANGE_TIMEOUT_MS = 5000;

export class MessageLinks implements SettingsCarrier {
  /** The subscribers of the other members. */
  readonly audience = new Audience();
  readonly #parts: MessageLinksParts;
  readonly #streams: MemberStreams;
  /** The records of this event loop turn, which go to all members. */
  readonly #records: FieldWriter;
  #recordBytes = 0;
  #isScheduled = false;
  /** True if a long message has been copied in this turn. */
  #hasCopied = false;
  #clients: OwnClients | undefined;
  #own: OwnMessages | undefined;
  #eventSettings: SharedSettings | undefined;
  /** The last Raft log position that this node has asked the other members to wait for. */
  #follows = 0;
  /** The frames of each member that wait for earlier messages from the Raft log. */
  readonly #held = new Map<number, (Uint8Array | (() => void))[]>();
  readonly #exchanges = new Map<number, Exchanges>();
  /** The callbacks of the `ask` records that have no answer yet, by ID. */
  readonly #asked = new Map<number, (place: number) => void>();
  #lastAskId = 0;

  constructor(parts: MessageLinksParts) {
    this.#parts = parts;
    this.#records = new FieldWriter(new GrowingBytes(undefined, undefined, parts.runtime.buffers));
    const { ring } = parts;
    this.#streams = new MemberStreams({
      ...parts,
      mayCopy: (bytes, retry) => this.#mayCopy(bytes, retry),
      take: (member, body) => this.#take(member, body),
      sendCounts: (member) => this.#tellAll(member),
      routeChanged: ({ index }) => this.#exchanges.delete(index),
      lost: (member) => {
        this.audience.forget(member);
        this.#eventSettings?.received(member, undefined);
      },
    });
    const take: RequestHandler = ({ link, body }) => {
      if (body.length === 0) return this.#respond(link);
      this.#streams.receivedOnLink(link, body);
      return NOTHING;
    };
    ring.onRequest(REQUEST_KIND.messages, take, true);
  }

  /** The number of frames that were dropped because a member's queue was full. */
  get dropped(): number {
    return this.#streams.dropped;
  }

  /** Returns true if a member answers through a third member, because its link is down or slow. */
  isRelayed(member: Member): boolean {
    return member !== this.#parts.ring.topology.self && this.#streams.to(member).isRelayed;
  }

  /** Must be called several times per second. */
  tick(): void {
    this.#streams.tick();
  }

  carryEventSettings(settings: SharedSettings): void {
    this.#eventSettings = settings;
  }

  sendEventSettings(member: Member): boolean {
    if (!this.#streams.to(member).isNumbered) return false;
    this.#sendRecord(member, (to) => writeEventSettings(to, this.#eventSettings?.own() ?? ""));
    return true;
  }

  /** Sets the receiver of messages from other members. */
  serve(clients: OwnClients): void {
    this.#clients = clients;
  }

  /** Orders forwarded messages after the messages from the Raft log that their sender had seen. */
  follow(own: OwnMessages): void {
    this.#own = own;
  }

  /**
   * Sends a message to the subscribers of all other members. Throws RingletError TOO_LONG, in which
   * case nothing is sent.
   */
  publish(kind: SubscriptionKind, channel: Uint8Array, text: Uint8Array): void {
    const bytes = channel.length + text.length + AROUND_MESSAGE_BYTES;
    if (!this.fits(channel, text)) {
      const most = this.#parts.maxFrameBytes();
      throw new RingletError(
        "TOO_LONG",
        `a message to other members has up to ${most - AROUND_MESSAGE_BYTES} bytes with its channel (${flagName(this.#parts.runtime.advice, "--max-frame")}); this message was not sent to anyone`,
      );
    }
    this.#beforeCopies(bytes);
    this.#add(bytes, (to) => writeMessage(to, kind, channel, text));
  }

  /** Tells the other members that this one is busy if the message is long. */
  #beforeCopies(bytes: number): void {
    if (bytes <= LONG_COPY_BYTES) return;
    const { ring, runtime } = this.#parts;
    ring.longCommands.progress(COPIES * bytes);
    if (this.#hasCopied) return;
    this.#hasCopied = true;
    runtime.after(NEXT_TURN_MS, () => {
      this.#hasCopied = false;
    });
  }

  /** Heartbeats can pass between long copies if each has a turn of its own. */
  #mayCopy(bytes: number, retry: () => void): boolean {
    if (this.#hasCopied) {
      this.#parts.runtime.after(NEXT_TURN_MS, retry);
      return false;
    }
    this.#beforeCopies(bytes);
    return true;
  }

  /** Resolves when the messages that the other members have sent so far have arrived. */
  async receiveSent(timeoutMs: number): Promise<void> {
    const { ring } = this.#parts;
    const ask = (member: Member) =>
      this.isRelayed(member)
        ? this.#askInFrames(member, timeoutMs)
        : ring.request(member, REQUEST_KIND.messages, NOTHING, timeoutMs);
    await Promise.allSettled(ring.topology.members.filter((one) => this.#knows(one)).map(ask));
  }

  /**
   * Resolves when the connected members know this node's subscriptions, and the messages that they
   * have published so far have been delivered here. See Exchanges for members that do not answer.
   * Returns undefined if there is no member to wait for.
   */
  exchange(scope: ExchangeScope): Promise<void> | undefined {
    const { ring, runtime } = this.#parts;
    const { members, self } = ring.topology;
    const waits: Promise<void>[] = [];
    for (const member of members) {
      if (!this.#knows(member)) continue;
      if (scope === "datacenter" && member.datacenter !== self.datacenter) continue;
      const exchanges =
        this.#exchanges.get(member.index) ?? new Exchanges(runtime, () => this.#ask(member));
      this.#exchanges.set(member.index, exchanges);
      const wait = exchanges.next();
      if (wait !== undefined) waits.push(wait);
    }
    return waits.length === 0 ? undefined : Promise.all(waits).then(() => {});
  }

  async #ask(member: Member): Promise<void> {
    const { ring } = this.#parts;
    this.flush();
    if (this.isRelayed(member)) {
      const place = await this.#askInFrames(member, RELAYED_EXCHANGE_TIMEOUT_MS);
      await this.#own?.reach(place);
      return;
    }
    await this.#streams.to(member).whenSent();
    const response = await ring.request(
      member,
      REQUEST_KIND.messages,
      NOTHING,
      EXCHANGE_TIMEOUT_MS,
    );
    if (response.length !== 0) await this.#own?.reach(new FieldReader(response).integer());
    await new Promise<void>((resolve) => this.#take(member.index, resolve));
  }

  /** Resolves to the position in the member's answer, or to 0 after the timeout. */
  #askInFrames(member: Member, timeoutMs: number): Promise<number> {
    const id = (this.#lastAskId + 1) >>> 0;
    this.#lastAskId = id;
    return new Promise((resolve) => {
      const end = (place: number): void => {
        timer.cancel();
        this.#asked.delete(id);
        resolve(place);
      };
      const timer = this.#parts.runtime.after(timeoutMs, () => end(0));
      this.#asked.set(id, end);
      this.#sendRecord(member, (to) => writeAsk(to, id));
    });
  }

  #answer(index: number, id: number): void {
    const member = this.#parts.ring.topology.memberAt(index);
    if (member === undefined) return;
    this.flush();
    this.#sendRecord(member, (to) => writeAnswer(to, id, this.#position));
  }

  #sendRecord(member: Member, write: (to: FieldWriter) => void): void {
    const record = new FieldWriter();
    write(record);
    this.#streams.send(member, frameOf(record));
  }

  /** Answers an empty request, after the messages so far. See records.ts for the response. */
  #respond(index: number): Uint8Array | Promise<Uint8Array> {
    this.flush();
    const response = this.#own ? new FieldWriter().integer(this.#position).done() : NOTHING;
    const member = this.#parts.ring.topology.memberAt(index);
    const sent = member && this.#streams.to(member).whenSent();
    return sent?.then(() => response) ?? response;
  }

  /** Returns true if a message is short enough to be sent to other members. */
  fits(channel: Uint8Array, text: Uint8Array): boolean {
    return channel.length + text.length + AROUND_MESSAGE_BYTES <= this.#parts.maxFrameBytes();
  }

  /** Reports this node's new subscriber count for a channel or pattern. */
  note(kind: SubscriptionKind, name: Uint8Array, count: number): void {
    const bytes = name.length + AROUND_MESSAGE_BYTES;
    this.#add(bytes, (to) => writeSubscribers(to, kind, name, count));
  }

  #add(bytes: number, write: (to: FieldWriter) => void): void {
    if (this.#recordBytes !== 0 && this.#recordBytes + bytes > FRAME_BYTES) this.flush();
    write(this.#records);
    this.#recordBytes += bytes;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.runtime.endOfTurn(() => {
      this.#isScheduled = false;
      this.flush();
    });
  }

  /** Sends the records of this turn now. */
  flush(): void {
    if (this.#recordBytes === 0) return;
    const { ring } = this.#parts;
    this.#beforeCopies(this.#recordBytes);
    const frame = frameOf(this.#records);
    this.#records.release();
    this.#recordBytes = 0;
    // Send writes first, because a message may refer to a write that preceded it.
    ring.flushLinks();
    const follows = this.#followsNow();
    for (const member of ring.topology.members) {
      if (member === ring.topology.self) continue;
      if (follows !== undefined) this.#streams.send(member, follows);
      this.#streams.send(member, frame);
    }
  }

  /**
   * Returns a frame with the Raft log position that the next messages follow, or undefined if the
   * position has not changed.
   */
  #followsNow(): Uint8Array | undefined {
    const position = this.#position;
    if (position === this.#follows) return undefined;
    this.#follows = position;
    const record = new FieldWriter();
    writeFollows(record, position);
    return frameOf(record);
  }

  /** The last position in the Raft log at which the clients of other members may get a message. */
  get #position(): number {
    const own = this.#own;
    if (own === undefined) return 0;
    const notifies = this.audience.eventSubscriptions !== 0 && this.#clients?.notifies?.() === true;
    return notifies ? Math.max(own.heard, own.applied) : own.heard;
  }

  /** Returns true if a member can be reached. Dynomite nodes have no link, and get no messages. */
  #knows(member: Member): boolean {
    return this.#parts.ring.linkTo(member) !== undefined || this.isRelayed(member);
  }

  #tellAll(member: Member): void {
    // The full report includes this turn's changes, so they must not be sent after it.
    this.flush();
    let records = new FieldWriter();
    let bytes = 0;
    writeReset(records);
    if (this.#streams.to(member).isNumbered) {
      writeEventSettings(records, this.#eventSettings?.own() ?? "");
    }
    this.#clients?.tellAll((kind, name, count) => {
      writeSubscribers(records, kind, name, count);
      bytes += name.length + AROUND_MESSAGE_BYTES;
      if (bytes < FRAME_BYTES) return;
      this.#streams.send(member, frameOf(records));
      records = new FieldWriter();
      bytes = 0;
    });
    // An empty body would be a request.
    if (records.length !== 0) this.#streams.send(member, frameOf(records));
  }

  /** Reads a member's frame, or calls a function, after the frames that are held. */
  #take(member: number, body: Uint8Array | (() => void)): void {
    if (typeof body !== "function") this.#beforeCopies(body.length);
    const held = this.#held.get(member);
    if (held !== undefined) {
      held.push(typeof body === "function" ? body : body.slice());
      return;
    }
    if (typeof body === "function") {
      body();
      return;
    }
    readRecords(body, {
      message: (kind, channel, text) => this.#clients?.told(kind, channel, text),
      subscribers: (kind, name, count) => this.audience.set(member, kind, latin1(name), count),
      reset: () => this.audience.forget(member),
      follows: (place) => this.#hold(member, this.#own?.reach(place)),
      eventSettings: (letters) => this.#eventSettings?.received(member, letters),
      ask: (id) => this.#answer(member, id),
      answer: (id, place) => this.#asked.get(id)?.(place),
    });
  }

  /** Queues a member's further frames, in order, until `reached` resolves. */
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
