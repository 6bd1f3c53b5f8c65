/**
 * Wraps the links of a group whose members must present tickets. Each member sends its ticket when
 * a link opens and whenever the ticket is renewed. No group packets are sent to or accepted from a
 * member until its ticket is verified.
 *
 * The group's own packets start with a type below REFUSED. This layer adds two packets:
 *
 *   TICKET   0 u8 255   1 u8 1 to request the receiver's ticket   2 ticket, UTF-8
 *   REFUSED  0 u8 254   1 u8 0                                    2 reason, UTF-8
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import type { GroupLinks } from "./links.ts";

/** Supplies and verifies member tickets. The runtime implements it. */
export interface MemberTickets {
  /** Returns this node's current ticket. Throws a RingletError if it has none. */
  own(): string;
  /**
   * Verifies a ticket. Rejects with a RingletError if the ticket does not admit the member to the
   * group.
   */
  check(ticket: string, member: string, group: string): Promise<ShownTicket>;
}

export interface ShownTicket {
  /** Returns true if the ticket is still valid. */
  holds(): boolean;
}

export interface TicketedLinksParts {
  readonly links: GroupLinks;
  readonly group: string;
  readonly tickets: MemberTickets;
  readonly runtime: Pick<Runtime, "every">;
  readonly log: Logger;
}

const TICKET = 255;
const REFUSED = 254;
/** How often to check for expired tickets and for a renewal of this node's ticket, in ms. */
const TICK_MS = 1000;
/** The maximum number of a member's packets that are queued while its ticket is verified. */
const MAX_WAITING = 1024;
/** The maximum length of a ticket or a reason, in bytes. */
const MAX_TEXT_BYTES = 8192;

interface Visitor {
  /** The member's verified ticket. Undefined if it has none. */
  shown: ShownTicket | undefined;
  /**
   * The packets that arrived while the ticket is being verified. Undefined if no packets are being
   * held back.
   */
  waiting: Uint8Array[] | undefined;
}

export class TicketedLinks implements GroupLinks {
  readonly #parts: TicketedLinksParts;
  readonly #repeatedLog: RepeatedLog;
  readonly #visitors = new Map<string, Visitor>();
  readonly #timer: Timer;
  #onPacket: (from: string, packet: Uint8Array) => void = () => undefined;
  #onLink: (name: string, isUp: boolean) => void = () => undefined;
  /** The ticket that this node presented last. */
  #own = "";
  /**
   * The members that refuse this node, with their reasons. #hosts has the members that have sent a
   * group packet, which shows that they accept this node.
   */
  readonly #refusals = new Map<string, string>();
  readonly #hosts = new Set<string>();
  /** The members that were reported to the group as connected. */
  readonly #up = new Set<string>();

  constructor(parts: TicketedLinksParts) {
    const { links, runtime, log, group } = parts;
    this.#parts = parts;
    this.#repeatedLog = new RepeatedLog(log);
    links.onPacket(group, (from, packet) => this.#received(from, packet));
    links.onLink((name, isUp) => {
      if (isUp) this.#show(name, true);
      else this.#left(name);
    });
    this.#timer = runtime.every(TICK_MS, () => this.#tick());
    for (const name of links.up) this.#show(name, true);
    links.flush();
  }

  get self(): string {
    return this.#parts.links.self;
  }

  get directory(): GroupLinks["directory"] {
    return this.#parts.links.directory;
  }

  get load(): GroupLinks["load"] {
    return this.#parts.links.load;
  }

  get members(): readonly string[] {
    return this.#parts.links.members;
  }

  /** The members that this node has admitted and that have not refused this node. */
  get up(): readonly string[] {
    return [...this.#up];
  }

  /**
   * The reason why the other members refuse this node. Undefined if any member has admitted it, or
   * if none has refused it.
   */
  get refusal(): string | undefined {
    const [first] = this.#refusals;
    if (first === undefined || this.#hosts.size > 0) return undefined;
    const [member, reason] = first;
    return `${member} does not let this node into the group ${this.#parts.group}: ${reason}`;
  }

  hash(bytes: Uint8Array): Uint8Array {
    return this.#parts.links.hash(bytes);
  }

  send(to: string, group: string, packet: Uint8Array): void {
    if (this.#isIn(to)) this.#parts.links.send(to, group, packet);
  }

  flush(): void {
    this.#parts.links.flush();
  }

  onPacket(channel: string, listener: (from: string, packet: Uint8Array) => void): void {
    const { links, group } = this.#parts;
    if (channel === group) {
      this.#onPacket = listener;
      return;
    }
    links.onPacket(channel, (from, packet) => {
      if (this.#isIn(from)) listener(from, packet);
    });
  }

  onUnknown(): void {}

  onLink(listener: (name: string, isUp: boolean) => void): void {
    this.#onLink = listener;
  }

  close(): void {
    this.#timer.cancel();
  }

  #isIn(name: string): boolean {
    return this.#visitors.get(name)?.shown !== undefined;
  }

  #show(to: string, asks: boolean): void {
    const { links, group, tickets } = this.#parts;
    try {
      this.#own = tickets.own();
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.#say("own", `This node has no ticket for the group ${group}: ${error.message}`);
      return;
    }
    links.send(to, group, encode(TICKET, asks ? 1 : 0, this.#own));
  }

  #received(from: string, packet: Uint8Array): void {
    const [type] = packet;
    if (type === TICKET) {
      // The packet is a view into the receive buffer, so decode it now.
      const text = TEXT.decode(packet.subarray(2, 2 + MAX_TEXT_BYTES));
      void this.#check(from, text, packet[1] === 1);
    } else if (type === REFUSED) {
      const reason = TEXT.decode(packet.subarray(2, 2 + MAX_TEXT_BYTES));
      this.#refusals.set(from, reason);
      this.#hosts.delete(from);
      this.#updateLinkState(from);
      this.#say(
        `by ${from}`,
        `${from} does not let this node into the group ${this.#parts.group}: ${reason}`,
      );
    } else {
      this.#hosts.add(from);
      const visitor = this.#visitors.get(from);
      if (visitor?.waiting !== undefined) {
        if (visitor.waiting.length < MAX_WAITING) visitor.waiting.push(packet.slice());
      } else if (visitor?.shown !== undefined) this.#onPacket(from, packet);
    }
  }

  async #check(from: string, ticket: string, asks: boolean): Promise<void> {
    const { links, group, tickets } = this.#parts;
    const { shown: before, waiting: held = [] } = this.#visitors.get(from) ?? {};
    // An admitted member stays admitted while its new ticket is verified.
    const visitor: Visitor = { shown: before, waiting: before === undefined ? held : undefined };
    this.#visitors.set(from, visitor);
    try {
      const shown = await tickets.check(ticket, from, group);
      if (this.#visitors.get(from) !== visitor) return;
      visitor.shown = shown;
      // Send this node's ticket before any group packets.
      if (asks) this.#show(from, false);
      // A member replies with its own ticket only after it has admitted this node.
      else this.#refusals.delete(from);
      this.#repeatedLog.forget(from);
      this.#updateLinkState(from);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      if (this.#visitors.get(from) !== visitor) return;
      this.#say(from, `${from} was refused entry to the group ${group}: ${error.message}`);
      links.send(from, group, encode(REFUSED, 0, error.message));
    }
    const { waiting = [] } = visitor;
    visitor.waiting = undefined;
    if (visitor.shown !== undefined) for (const packet of waiting) this.#onPacket(from, packet);
    links.flush();
  }

  #left(name: string): void {
    this.#visitors.delete(name);
    this.#refusals.delete(name);
    this.#hosts.delete(name);
    this.#updateLinkState(name);
  }

  /** Notifies the group if a member's connection state has changed. */
  #updateLinkState(name: string): void {
    const isUp = this.#isIn(name) && !this.#refusals.has(name);
    if (isUp === this.#up.has(name)) return;
    if (isUp) this.#up.add(name);
    else this.#up.delete(name);
    this.#onLink(name, isUp);
  }

  #tick(): void {
    const { links, group, tickets } = this.#parts;
    for (const [name, { shown }] of this.#visitors) {
      if (shown === undefined || shown.holds()) continue;
      this.#say(
        name,
        `The ticket of ${name} for the group ${group} has expired, so that member no longer receives the group's data`,
      );
      links.send(name, group, encode(REFUSED, 0, "the ticket has expired"));
      this.#left(name);
    }
    if (this.#own !== ownOf(tickets)) for (const name of links.up) this.#show(name, true);
    links.flush();
  }

  #say(topic: string, message: string): void {
    this.#repeatedLog.say(topic, message, `${message}.`);
  }
}

/** Returns this node's current ticket, or "" if it has none. */
function ownOf(tickets: MemberTickets): string {
  try {
    return tickets.own();
  } catch (error) {
    if (error instanceof RingletError) return "";
    throw error;
  }
}

function encode(type: number, flags: number, text: string): Uint8Array {
  const bytes = new TextEncoder().encode(text);
  const packet = new Uint8Array(2 + bytes.length);
  packet.set([type, flags]);
  packet.set(bytes, 2);
  return packet;
}

const TEXT = new TextDecoder();
