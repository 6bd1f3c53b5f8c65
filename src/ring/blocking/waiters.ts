/**
 * Keeps the blocked clients of this member queued at the executors of their keys, and connects this
 * member's own WaitQueues with the other members.
 *
 * A queue may be at any connected replica, because every replica receives every write. The executor
 * is preferred: it sees writes first, and all members choose it, so their clients share one queue.
 */
import { FieldWriter } from "../../base/fields.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { RingLinks } from "../../cluster/peers/ring-links.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { encodeRequest } from "../../link/host-frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { AwaitedCounts } from "../../store/waits/key-waits.ts";
import {
  type BlockedMessage,
  readBlockedMessages,
  type Wanted,
  writeBlockedMessage,
} from "./messages.ts";
import { TURN_MS, WaitQueues } from "./wait-queues.ts";

export interface WaitersParts {
  readonly ring: Pick<RingLinks, "topology" | "onRequest" | "onMembers" | "tell">;
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "now" | "application">;
  /** Returns the executor of a key, or undefined if no replica is available. */
  readonly executorOf: (key: Uint8Array) => Member | undefined;
}

/** A blocked client's place in the queues. */
export interface QueuePlace {
  /** Reports that an attempt found nothing. The client keeps its place. */
  foundNothing(): void;
  leave(): void;
}

interface Waiter {
  readonly number: number;
  readonly wanted: Wanted;
  readonly call: () => void;
  /** When the client blocked, and when it last asked to be woken, in ms of Runtime.monotonic(). */
  readonly since: number;
  askedAt: number;
  /** The member at which each key is queued. */
  replicas: readonly (Member | undefined)[];
  /** The number of empty attempts in quick succession. */
  misses: number;
  backoff: Timer | undefined;
}

/** The longest pause between two empty attempts of a client, in ms. It is less than TURN_MS. */
const MAX_BACKOFF_MS = 128;
/** The body size at which the messages for a member are sent without waiting for more. */
const FRAME_BYTES = 64 * 1024;
const NO_BODY = new Uint8Array(0);

export class Waiters {
  readonly #parts: WaitersParts;
  readonly #queues: WaitQueues;
  /** The blocked clients of this member by number, oldest first. */
  readonly #waiters = new Map<number, Waiter>();
  /** The messages to send when the running task has finished. */
  readonly #outgoing = new Map<Member, FieldWriter>();
  #lastNumber = 0;

  constructor(parts: WaitersParts) {
    const { ring, store, runtime } = parts;
    this.#parts = parts;
    const wake = (index: number, number: number) =>
      this.#send(ring.topology.memberAt(index), { kind: "wake", number });
    this.#queues = new WaitQueues({ store, runtime, wake });
    ring.onRequest(REQUEST_KIND.blocked, ({ link, body }) => {
      for (const message of readBlockedMessages(body)) this.#receive(link, message);
      return NO_BODY;
    });
    ring.onMembers(({ kind, member }) => {
      // Queued clients belong to one session of a link. Both sides forget them when it closes.
      const isNewSession = kind === "up" || kind === "down";
      if (isNewSession) this.#queues.forget(member.index);
      this.rearrange(isNewSession ? member : undefined);
    });
  }

  /** The number of keys on which clients of this member are blocked. */
  get counts(): AwaitedCounts {
    const keys = new Set<string>();
    const ofGroups = new Set<string>();
    for (const { wanted } of this.#waiters.values()) {
      for (const key of wanted.keys) {
        const name = `${wanted.database} ${latin1(key)}`;
        keys.add(name);
        if (wanted.group !== undefined) ofGroups.add(name);
      }
    }
    return { keys: keys.size, withRemoval: ofGroups.size };
  }

  /** Queues a client. `call` is called whenever one of its keys may have data for it. */
  enter(wanted: Wanted, call: () => void): QueuePlace {
    const { runtime, executorOf } = this.#parts;
    const since = runtime.monotonic();
    const waiter: Waiter = {
      number: ++this.#lastNumber,
      wanted,
      call,
      since,
      askedAt: since,
      replicas: wanted.keys.map(executorOf),
      misses: 0,
      backoff: undefined,
    };
    this.#waiters.set(waiter.number, waiter);
    this.#ask(waiter, since);
    return {
      foundNothing: () => this.#foundNothing(waiter),
      leave: () => {
        this.#waiters.delete(waiter.number);
        waiter.backoff?.cancel();
        this.#leave(waiter);
      },
    };
  }

  /**
   * Moves the clients whose keys have another executor now. The clients that were queued at
   * `reconnected` are queued again in any case.
   */
  rearrange(reconnected?: Member): void {
    const now = this.#parts.runtime.monotonic();
    for (const waiter of this.#waiters.values()) {
      const replicas = waiter.wanted.keys.map(this.#parts.executorOf);
      const isSame = replicas.every((member, i) => member === waiter.replicas[i]);
      if (isSame && (reconnected === undefined || !replicas.includes(reconnected))) continue;
      this.#leave(waiter);
      waiter.replicas = replicas;
      this.#ask(waiter, now);
    }
  }

  /**
   * Asks to be woken again. If the replica with the queue has data that attempts do not see, as in
   * a partition, it wakes the client again at once. An exponential backoff prevents a busy loop.
   */
  #foundNothing(waiter: Waiter): void {
    const { runtime } = this.#parts;
    const ask = () => this.#ask(waiter, runtime.monotonic());
    waiter.misses = runtime.monotonic() - waiter.askedAt > TURN_MS ? 0 : waiter.misses + 1;
    waiter.backoff?.cancel();
    if (waiter.misses < 3) ask();
    else waiter.backoff = runtime.after(Math.min(2 ** (waiter.misses - 3), MAX_BACKOFF_MS), ask);
  }

  #ask(waiter: Waiter, now: number): void {
    const { number, wanted, replicas } = waiter;
    const waitedMs = now - waiter.since;
    waiter.askedAt = now;
    for (const member of new Set(replicas)) {
      const isThere = (_: unknown, i: number) => replicas[i] === member;
      const part = {
        ...wanted,
        keys: wanted.keys.filter(isThere),
        ids: wanted.ids.filter(isThere),
      };
      this.#send(member, { kind: "wait", number, waitedMs, wanted: part });
    }
  }

  #leave({ number, replicas }: Waiter): void {
    for (const member of new Set(replicas)) this.#send(member, { kind: "leave", number });
  }

  #receive(member: number, message: BlockedMessage): void {
    const { kind, number } = message;
    if (kind === "wait") this.#queues.wait(member, number, message.wanted, message.waitedMs);
    else if (kind === "leave") this.#queues.leave(member, number);
    else this.#waiters.get(number)?.call();
  }

  #send(member: Member | undefined, message: BlockedMessage): void {
    if (member === undefined) return;
    if (member === this.#parts.ring.topology.self) {
      this.#receive(member.index, message);
      return;
    }
    if (this.#outgoing.size === 0) void Promise.resolve().then(() => this.#flush());
    const body = this.#outgoing.get(member) ?? new FieldWriter();
    this.#outgoing.set(member, body);
    writeBlockedMessage(body, message);
    if (body.length >= FRAME_BYTES) this.#flush();
  }

  #flush(): void {
    const outgoing = [...this.#outgoing];
    this.#outgoing.clear();
    for (const [member, body] of outgoing) {
      const request = { id: 0, timeoutMs: 0, kind: REQUEST_KIND.blocked, body: body.done() };
      this.#parts.ring.tell(member, encodeRequest(request));
    }
  }
}
