/**
 * Pub/Sub subscriptions and message delivery. Messages are buffered until the end of the event loop
 * turn and then sent in one write per client. The cost of publishing depends only on the
 * subscribers.
 */

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "../../cluster/messages/audience.ts";
import type { ExchangeScope, MessageLinks } from "../../cluster/messages/message-links.ts";
import { databaseOfChannel } from "../../engine/permissions/databases-of.ts";
import { Glob } from "../../store/glob.ts";
import { EventAudience } from "./event-audience.ts";
import type { Subscriber } from "./subscriber.ts";
import { Tape } from "./tape.ts";

export interface ChannelsParts {
  readonly runtime: Pick<Runtime, "after" | "buffers" | "endOfTurn" | "monotonic">;
  /** The links to other ring members. Undefined on a standalone node. */
  readonly elsewhere: MessageLinks | undefined;
  /** Returns the output buffer limit of a subscriber, in bytes. */
  readonly limitBytes: () => number;
  /** See OwnClients.notifies(). */
  readonly notifies?: () => boolean;
}

/** Selects whether counts cover the subscribers of this member or of all members. */
type CountScope = "member" | "cluster";

/** A channel or pattern together with its subscribers. */
interface Subscription {
  readonly name: Uint8Array;
  readonly subscribers: Set<Subscriber>;
  /** The compiled pattern of a pattern subscription. Created with the first message. */
  glob?: Glob;
}

/** Buffered messages are flushed before the end of the turn once they exceed this many bytes. */
const MANY_BYTES = 256 * 1024;
/**
 * Writing to many clients delays commands. After a flush, messages are therefore buffered for this
 * multiple of the time that the flush took. With 50 clients, that is 1 to 2 ms.
 */
const REST = 4;
/** Up to this many recipients, messages are never delayed. */
const FEW_CLIENTS = 8;
/** Shorter delays are not worth a timer. */
const MIN_REST_MS = 0.3;
/** The estimated memory of a channel or pattern and of each of its subscribers, without the name. */
const ENTRY_BYTES = { channel: 400, subscriber: 80 } as const;
/** The message type for each kind of subscription. */
const MESSAGE_TYPES = { channel: "message", pattern: "pmessage", shard: "smessage" } as const;

type SubscriberFilter = (subscriber: Subscriber) => boolean;

const filtered = (all: ReadonlySet<Subscriber>, only: SubscriberFilter | undefined) =>
  only === undefined ? all : new Set([...all].filter(only));

const UNDERSCORE = 95;

/** Returns the subscribers of a pattern that may receive the notifications of a database. */
function hearing(all: ReadonlySet<Subscriber>, pattern: string, database: number) {
  const mayHear = (subscriber: Subscriber) => subscriber.mayHear(pattern, database);
  for (const subscriber of all) if (!mayHear(subscriber)) return filtered(all, mayHear);
  return all;
}

export class Channels {
  readonly #parts: ChannelsParts;
  readonly #all: Readonly<Record<SubscriptionKind, Map<string, Subscription>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  /** Compiled patterns of other members' clients. Cleared when most of them are out of use. */
  readonly #remoteGlobs = new Map<string, Glob>();
  readonly #tapes: Readonly<Record<2 | 3, Tape>>;
  /** Subscribers with buffered messages. */
  #pending: Subscriber[] = [];
  #isScheduled = false;
  #isFlushing = false;
  /** The monotonic time until which messages are buffered. */
  #restsUntil = 0;
  /** The estimated memory of the channels and patterns. Subscribers count their own. */
  bytes = 0;
  readonly eventAudience = new EventAudience();
  readonly counters = { published: 0, delivered: 0, subscribers: 0 };

  constructor(parts: ChannelsParts) {
    this.#parts = parts;
    const { buffers } = parts.runtime;
    this.#tapes = { 2: new Tape(2, buffers), 3: new Tape(3, buffers) };
    parts.elsewhere?.serve({
      told: (kind, channel, text) => this.deliver(kind, channel, text),
      notifies: () => parts.notifies?.() === true,
      tellAll: (each) => {
        for (const kind of SUBSCRIPTION_KINDS) {
          for (const { name, subscribers } of this.#all[kind].values()) {
            each(kind, name, subscribers.size);
          }
        }
      },
    });
  }

  /** See ChannelsParts.elsewhere. */
  get elsewhere(): MessageLinks | undefined {
    return this.#parts.elsewhere;
  }

  /** Subscribes a client until it unsubscribes or disconnects. */
  subscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const names = subscriber.names[kind];
    if (names.has(name)) return;
    if (!subscriber.isActive) {
      this.counters.subscribers++;
      const closed = () => subscriber.keepOnly(undefined);
      subscriber.leave = subscriber.client.addPusher({ drained: () => {}, closed });
    }
    names.add(name);
    subscriber.bytes += ENTRY_BYTES.subscriber + name.length;
    subscriber.hasChanged = true;
    const all = this.#all[kind];
    let subscription = all.get(name);
    if (subscription === undefined) {
      subscription = { name: fromLatin1(name), subscribers: new Set() };
      all.set(name, subscription);
      this.bytes += ENTRY_BYTES.channel + name.length;
      this.eventAudience.count(kind, name, 1);
    }
    subscription.subscribers.add(subscriber);
    this.#note(kind, subscription);
  }

  /** Sends a subscriber's buffered messages now, instead of at the end of the turn. */
  sendBuffered(subscriber: Subscriber): void {
    subscriber.flush(this.#parts.limitBytes());
  }

  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    if (!subscriber.names[kind].delete(name)) return;
    subscriber.bytes -= ENTRY_BYTES.subscriber + name.length;
    // Buffered messages must arrive before the unsubscribe confirmation.
    this.sendBuffered(subscriber);
    subscriber.hasChanged = true;
    const subscription = this.#all[kind].get(name)!;
    subscription.subscribers.delete(subscriber);
    if (subscription.subscribers.size === 0) {
      this.#all[kind].delete(name);
      this.bytes -= ENTRY_BYTES.channel + name.length;
      this.eventAudience.count(kind, name, -1);
    }
    this.#note(kind, subscription);
    if (subscriber.isActive || subscriber.leave === undefined) return;
    this.counters.subscribers--;
    subscriber.leave();
    subscriber.leave = undefined;
  }

  /**
   * Publishes a message to subscribers on all members and returns their number. Throws RingletError
   * TOO_LONG.
   */
  publish(kind: "channel" | "shard", channel: Uint8Array, text: Uint8Array): number {
    this.#parts.elsewhere?.publish(kind, channel, text);
    this.counters.published++;
    return this.deliver(kind, channel, text) + this.#countElsewhere(kind, channel);
  }

  /** See MessageLinks.exchange(). */
  exchange(scope: ExchangeScope): Promise<void> | undefined {
    return this.#parts.elsewhere?.exchange(scope);
  }

  /** Returns false if a message is too long for publish(). */
  fits(channel: Uint8Array, text: Uint8Array): boolean {
    return this.#parts.elsewhere?.fits(channel, text) !== false;
  }

  /** Returns the number that publish() would return now, without sending anything. */
  countRecipients(kind: "channel" | "shard", channel: Uint8Array): number {
    let count = this.count(kind, latin1(channel), "member") + this.#countElsewhere(kind, channel);
    for (const pattern of kind === "channel" ? this.#all.pattern.values() : []) {
      pattern.glob ??= new Glob(pattern.name);
      if (pattern.glob.matches(channel)) count += pattern.subscribers.size;
    }
    return count;
  }

  /**
   * Delivers a keyspace notification to the subscribers on all members. A notification that is too
   * long for a frame reaches only this member's subscribers.
   */
  broadcast(channel: Uint8Array, text: Uint8Array): void {
    const { elsewhere } = this.#parts;
    if (elsewhere?.fits(channel, text)) elsewhere.publish("channel", channel, text);
    this.deliver("channel", channel, text);
  }

  /** Returns the subscriber count of every channel or pattern that has subscribers. */
  counts(kind: SubscriptionKind, scope: CountScope = "cluster"): ReadonlyMap<string, number> {
    const own = [...this.#all[kind]].map(
      ([name, { subscribers }]) => [name, subscribers.size] as const,
    );
    const counts = new Map<string, number>(own);
    if (scope === "member") return counts;
    for (const [name, count] of this.#parts.elsewhere?.audience.counts(kind) ?? []) {
      counts.set(name, (counts.get(name) ?? 0) + count);
    }
    return counts;
  }

  /** Returns the subscriber count of one channel or pattern. */
  count(kind: SubscriptionKind, name: string, scope: CountScope = "cluster"): number {
    const own = this.#all[kind].get(name)?.subscribers.size ?? 0;
    if (scope === "member") return own;
    return own + (this.#parts.elsewhere?.audience.counts(kind).get(name) ?? 0);
  }

  /** Delivers a message to the subscribers on this node and returns their number. */
  deliver(
    kind: SubscriptionKind,
    channel: Uint8Array,
    text: Uint8Array,
    only?: SubscriberFilter,
  ): number {
    const named = this.#all[kind];
    const subscription = named.size === 0 ? undefined : named.get(latin1(channel));
    let count = 0;
    if (subscription !== undefined) {
      count += this.#write(
        kind,
        undefined,
        filtered(subscription.subscribers, only),
        channel,
        text,
      );
    }
    if (kind !== "channel" || this.#all.pattern.size === 0) return count;
    const database = channel[0] === UNDERSCORE ? databaseOfChannel(latin1(channel)) : undefined;
    for (const pattern of this.#all.pattern.values()) {
      const { name } = pattern;
      pattern.glob ??= new Glob(name);
      if (!pattern.glob.matches(channel)) continue;
      let subscribers = filtered(pattern.subscribers, only);
      if (database !== undefined) subscribers = hearing(subscribers, latin1(name), database);
      count += this.#write("pattern", name, subscribers, channel, text);
    }
    return count;
  }

  #write(
    kind: SubscriptionKind,
    pattern: Uint8Array | undefined,
    subscribers: ReadonlySet<Subscriber>,
    channel: Uint8Array,
    text: Uint8Array,
  ): number {
    // The message's offset on each protocol's tape, or -1 if it has not been written there yet.
    let of2 = -1;
    let of3 = -1;
    for (const subscriber of subscribers) {
      const { protocol } = subscriber.client;
      const tape = this.#tapes[protocol];
      let start = protocol === 2 ? of2 : of3;
      if (start === -1) {
        start = tape.length;
        tape.write(MESSAGE_TYPES[kind], pattern, channel, text);
        if (protocol === 2) of2 = start;
        else of3 = start;
      }
      if (subscriber.enqueue(tape, start, tape.length)) this.#pending.push(subscriber);
    }
    this.counters.delivered += subscribers.size;
    this.#schedule();
    return subscribers.size;
  }

  #schedule(): void {
    if (this.#tapes[2].length + this.#tapes[3].length > MANY_BYTES) this.#flush();
    if (this.#isScheduled || this.#pending.length === 0) return;
    this.#isScheduled = true;
    const { runtime } = this.#parts;
    const flush = () => {
      this.#isScheduled = false;
      this.#flush();
    };
    runtime.endOfTurn(() => {
      const restMs = this.#restsUntil - runtime.monotonic();
      if (this.#pending.length <= FEW_CLIENTS || restMs < MIN_REST_MS) flush();
      else runtime.after(restMs, flush);
    });
  }

  #flush(): void {
    if (this.#isFlushing) return;
    const { runtime, limitBytes } = this.#parts;
    const start = runtime.monotonic();
    const most = limitBytes();
    this.#isFlushing = true;
    try {
      // A write can cause further messages, which must be sent before the tapes are cleared.
      for (const subscriber of this.#pending) subscriber.flush(most);
      this.#pending = [];
    } finally {
      this.#isFlushing = false;
    }
    this.#tapes[2].clear();
    this.#tapes[3].clear();
    const end = runtime.monotonic();
    this.#restsUntil = end + (end - start) * REST;
  }

  /**
   * Counts the recipients on other members, from the subscriptions that those members have
   * reported.
   */
  #countElsewhere(kind: "channel" | "shard", channel: Uint8Array): number {
    const audience = this.#parts.elsewhere?.audience;
    if (audience === undefined) return 0;
    let count = audience.counts(kind).get(latin1(channel)) ?? 0;
    if (kind === "shard") return count;
    const patterns = audience.counts("pattern");
    const globs = this.#remoteGlobs;
    if (globs.size > 2 * patterns.size) globs.clear();
    for (const [pattern, subscribers] of patterns) {
      if (!globs.has(pattern)) globs.set(pattern, new Glob(fromLatin1(pattern)));
      if (globs.get(pattern)!.matches(channel)) count += subscribers;
    }
    return count;
  }

  #note(kind: SubscriptionKind, { name, subscribers }: Subscription): void {
    this.#parts.elsewhere?.note(kind, name, subscribers.size);
  }
}
