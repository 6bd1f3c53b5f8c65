/**
 * Queues the blocked clients of all members at the keys that this replica stores. When a key has
 * data, the queue wakes as many of its oldest clients as there is data for. The queue never pops:
 * each client's own member runs the command again, so nothing is popped for a member that has died.
 *
 * A queue is level-triggered. It looks at its key after every write or merge, and whenever a client
 * joins, leaves or reports an empty attempt. Data that arrived earlier is therefore never missed.
 * The exception is a replica that has no memory for the writes. It wakes its clients periodically.
 */

import { latin1 } from "../../base/latin1.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { type AwaitedData, availableAt, idleSince } from "../../commands/available.ts";
import type { StreamId } from "../../commands/stream/ids.ts";
import { StreamValue } from "../../commands/stream/stream-value.ts";
import { IdleClaimers } from "../../engine/idle-claimers.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { Wanted } from "./messages.ts";

export interface WaitQueuesParts {
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "now" | "application">;
  /** Asks the member with this index to run its client's command again. */
  readonly wake: (member: number, number: number) => void;
}

/**
 * How long a member with woken clients may stay silent, in ms. After that its clients are skipped
 * until it sends a message again.
 */
export const TURN_MS = 250;

/** How long all clients are woken periodically after a write was refused for memory, in ms. */
const FULL_MS = 1000;

/** The blocked clients of one member. */
interface Origin {
  readonly member: number;
  readonly waiters: Map<number, Waiter>;
  /** The number of its clients that were woken and have not reported the outcome. */
  woken: number;
  /** Runs while `woken` is not 0, and restarts with every message of the member. */
  timer: Timer | undefined;
  isStalled: boolean;
}

interface Waiter {
  readonly origin: Origin;
  readonly number: number;
  /** When the client blocked, in ms of this node's Runtime.monotonic(). */
  readonly since: number;
  readonly count: number;
  /** The client's queues. For XREAD, each has the last ID that the client has seen there. */
  readonly queues: Map<Queue, StreamId | undefined>;
  isWoken: boolean;
}

/** The clients that wait for the same kind of data at one key, oldest first. */
interface Queue extends AwaitedData {
  readonly name: string;
  readonly unwatch: () => void;
  waiters: Set<Waiter>;
  /** The clients that also wait for idle entries. */
  claimers?: IdleClaimers<Waiter>;
  /** The latest `since` of any client that joined. */
  newest: number;
  /** False after a client joined that has waited longer than others, at another replica. */
  isSorted: boolean;
}

export class WaitQueues {
  readonly #parts: WaitQueuesParts;
  readonly #origins = new Map<number, Origin>();
  readonly #queues = new Map<string, Queue>();
  /** The queues to look at when the running command or transaction has finished. */
  readonly #due = new Set<Queue>();
  /** The number of other members' writes that found no memory here, and when it last grew. */
  #refusals = 0;
  #refusedAt = Number.NEGATIVE_INFINITY;
  /** Runs while there are queues. */
  #refusalTimer: Timer | undefined;

  constructor(parts: WaitQueuesParts) {
    this.#parts = parts;
  }

  /** Queues a client. A client that is queued already keeps its place, and can be woken again. */
  wait(member: number, number: number, wanted: Wanted, waitedMs: number): void {
    const origin = this.#originOf(member);
    const waiter = origin.waiters.get(number) ?? this.#add(origin, number, wanted, waitedMs);
    this.#reported(waiter);
  }

  leave(member: number, number: number): void {
    const waiter = this.#origins.get(member)?.waiters.get(number);
    if (waiter === undefined) return;
    this.#reported(waiter);
    this.#remove(waiter);
  }

  /** Removes all clients of a member whose link has closed. The member queues them again. */
  forget(member: number): void {
    for (const number of this.#origins.get(member)?.waiters.keys() ?? []) {
      this.leave(member, number);
    }
  }

  #originOf(member: number): Origin {
    let origin = this.#origins.get(member);
    if (origin === undefined) {
      origin = { member, waiters: new Map(), woken: 0, timer: undefined, isStalled: false };
      this.#origins.set(member, origin);
    }
    return origin;
  }

  #add(origin: Origin, number: number, wanted: Wanted, waitedMs: number): Waiter {
    const { count, keys, ids, minIdleMs } = wanted;
    const since = this.#parts.runtime.monotonic() - waitedMs;
    const waiter: Waiter = { origin, number, since, count, queues: new Map(), isWoken: false };
    origin.waiters.set(number, waiter);
    for (const [i, key] of keys.entries()) {
      const queue = this.#queueAt(key, wanted);
      // XREAD may name a stream twice. The lower ID decides.
      const other = waiter.queues.get(queue);
      waiter.queues.set(queue, other !== undefined && other < ids[i]! ? other : ids[i]);
      queue.waiters.add(waiter);
      if (minIdleMs !== undefined) this.#claimersAt(queue).add(waiter, minIdleMs);
      if (since < queue.newest) queue.isSorted = false;
      else queue.newest = since;
    }
    return waiter;
  }

  #claimersAt(queue: Queue): IdleClaimers<Waiter> {
    const { runtime, store } = this.#parts;
    queue.claimers ??= new IdleClaimers({
      runtime,
      longestIdleMs: () => runtime.now() - idleSince(store, queue),
      wake: (waiter) => {
        if (waiter.origin.isStalled) return false;
        this.#wake(waiter);
        return true;
      },
    });
    return queue.claimers;
  }

  #queueAt(key: Uint8Array, { database, type, group }: Wanted): Queue {
    const name = JSON.stringify([database, type, group, latin1(key)]);
    const known = this.#queues.get(name);
    if (known !== undefined) return known;
    const unwatch = this.#parts.store.waits.begin({
      database,
      keys: [key],
      type,
      mindsRemoval: group !== undefined,
      retry: () => {
        this.#schedule(queue);
        return true;
      },
    });
    const queue: Queue = {
      name,
      database,
      key,
      type,
      group,
      unwatch,
      waiters: new Set(),
      newest: Number.NEGATIVE_INFINITY,
      isSorted: true,
    };
    this.#queues.set(name, queue);
    this.#watchRefusals();
    return queue;
  }

  /** Wakes all clients while this replica refuses writes, because other replicas may have data. */
  #watchRefusals(): void {
    const { runtime, store } = this.#parts;
    this.#refusalTimer ??= runtime.after(TURN_MS, () => {
      this.#refusalTimer = undefined;
      this.#watchRefusals();
      const refusals = store.kernel.ringCounter(RING_COUNTER.refusedMemory);
      if (refusals !== this.#refusals) this.#refusedAt = runtime.monotonic();
      this.#refusals = refusals;
      if (runtime.monotonic() - this.#refusedAt > FULL_MS) return;
      for (const { waiters } of this.#origins.values()) {
        for (const waiter of waiters.values()) this.#wake(waiter);
      }
    });
  }

  #remove(waiter: Waiter): void {
    const { origin } = waiter;
    origin.waiters.delete(waiter.number);
    if (origin.waiters.size === 0) this.#origins.delete(origin.member);
    for (const queue of waiter.queues.keys()) {
      queue.waiters.delete(waiter);
      queue.claimers?.delete(waiter);
      if (queue.waiters.size !== 0) continue;
      queue.unwatch();
      this.#queues.delete(queue.name);
      this.#due.delete(queue);
    }
    if (this.#queues.size !== 0) return;
    this.#refusalTimer?.cancel();
    this.#refusalTimer = undefined;
  }

  /** Handles a message about a client: its turn is over, and its member is responsive. */
  #reported(waiter: Waiter): void {
    const { origin } = waiter;
    if (waiter.isWoken) origin.woken--;
    waiter.isWoken = false;
    for (const queue of waiter.queues.keys()) this.#schedule(queue);
    origin.timer?.cancel();
    origin.timer = undefined;
    if (origin.isStalled) this.#setStalled(origin, false);
    if (origin.woken !== 0) this.#expectReport(origin);
  }

  #expectReport(origin: Origin): void {
    origin.timer ??= this.#parts.runtime.after(TURN_MS, () => this.#setStalled(origin, true));
  }

  #setStalled(origin: Origin, isStalled: boolean): void {
    origin.isStalled = isStalled;
    for (const { queues } of origin.waiters.values()) {
      for (const queue of queues.keys()) this.#schedule(queue);
    }
  }

  #schedule(queue: Queue): void {
    if (this.#due.size === 0) void Promise.resolve().then(() => this.#lookAtDue());
    this.#due.add(queue);
  }

  #lookAtDue(): void {
    const due = [...this.#due];
    this.#due.clear();
    for (const queue of due) {
      if (queue.type === "stream" && queue.group === undefined) this.#wakeReaders(queue);
      else this.#wakeConsumers(queue);
      queue.claimers?.check();
    }
  }

  /** Wakes the oldest clients, until they would take all the data. */
  #wakeConsumers(queue: Queue): void {
    let left = availableAt(this.#parts.store, queue);
    if (left <= 0) return;
    if (!queue.isSorted) {
      queue.waiters = new Set([...queue.waiters].sort((one, other) => one.since - other.since));
      queue.isSorted = true;
    }
    for (const waiter of queue.waiters) {
      if (waiter.origin.isStalled) continue;
      this.#wake(waiter);
      left -= waiter.count;
      if (left <= 0) return;
    }
  }

  /** Wakes every XREAD client that has not seen the stream's last entry. XREAD consumes nothing. */
  #wakeReaders(queue: Queue): void {
    const stream = StreamValue.peek(this.#parts.store, queue.database, queue.key);
    if (stream === undefined || stream.length === 0) return;
    const [last] = stream.names(stream.size - 1, 1);
    for (const waiter of queue.waiters) if (waiter.queues.get(queue)! < last!) this.#wake(waiter);
  }

  #wake(waiter: Waiter): void {
    if (waiter.isWoken) return;
    const { origin } = waiter;
    waiter.isWoken = true;
    origin.woken++;
    this.#expectReport(origin);
    this.#parts.wake(origin.member, waiter.number);
  }
}
