/**
 * A simulated browser for offline pages: one store, lock, channel and witness, which its tabs share.
 * A tab is a process, so it can be paused or killed between any two events.
 */
import { RingletError } from "../../src/base/errors.ts";
import type {
  LockRequest,
  PageChannel,
  PageLock,
  PagePlatform,
  PageStore,
  StoreTransaction,
} from "../../src/offline/platform.ts";
import type { SimProcess } from "../../src/sim/process.ts";
import type { Random } from "../../src/sim/random.ts";
import type { World } from "../../src/sim/world.ts";

/** The parts of a platform that a browser supplies to each tab. */
export type TabParts = Pick<
  PagePlatform,
  "runtime" | "store" | "lock" | "channel" | "witness" | "onWake"
>;

interface TabListener<Listener> {
  readonly tab: SimProcess;
  readonly listener: Listener;
}

export class SimBrowser {
  /** The contents of the store. Each commit replaces the map, so an earlier one is a backup. */
  records: ReadonlyMap<string, unknown> = new Map();
  witness: string | undefined;
  /** If true, transactions that put a record fail with STORE_FULL. */
  isFull = false;
  /** The probability that a message between tabs is lost. */
  messageLoss = 0;
  /** The longest time that a commit, a message or the grant of the lock takes, in ms. */
  maxDelayMs = 5;
  readonly #world: World;
  readonly #random: Random;
  /** The end of the queue of transactions. */
  #last: Promise<void> = Promise.resolve();
  /** The first request holds the lock. */
  #requests: TabListener<LockRequest>[] = [];
  readonly #onMessage = new Set<TabListener<(message: unknown) => void>>();
  readonly #onDeleted = new Set<TabListener<() => void>>();
  readonly #onWake = new Set<TabListener<() => void>>();

  constructor(world: World, name: string) {
    this.#world = world;
    this.#random = world.random.fork(`browser ${name}`);
  }

  /** Returns the platform parts for a new page in `tab`. */
  open(tab: SimProcess): TabParts {
    return {
      runtime: tab,
      store: this.#store(tab),
      lock: this.#lock(tab),
      channel: this.#channel(tab),
      witness: {
        read: () => this.witness,
        write: (text) => {
          this.witness = text;
        },
      },
      onWake: (listener) => {
        const waking = { tab, listener };
        this.#onWake.add(waking);
        return () => void this.#onWake.delete(waking);
      },
    };
  }

  /** Tells all tabs that the network may have changed. */
  wake(): void {
    for (const { tab, listener } of this.#onWake) this.#later("wake", listener, tab);
  }

  /** Deletes the store after the current transactions. Open tabs are notified if `notifies`. */
  deleteStore(notifies = true): void {
    this.#last = this.#last.then(() => {
      this.records = new Map();
      if (!notifies) return;
      for (const { tab, listener } of this.#onDeleted) this.#later("store deleted", listener, tab);
    });
  }

  #later(what: string, task: () => void, tab?: SimProcess): void {
    this.#world.schedule(this.#random.between(0, this.maxDelayMs), what, task, tab);
  }

  #store(tab: SimProcess): PageStore {
    let deletion: TabListener<() => void> | undefined;
    return {
      transact: (_, body) =>
        new Promise((resolve, reject) => {
          this.#last = this.#last.then(() =>
            this.#transact(tab, body).then(
              (result) => this.#later("transaction ends", () => resolve(result), tab),
              (error) => this.#later("transaction fails", () => reject(error), tab),
            ),
          );
        }),
      onDeleted: (listener) => {
        deletion = { tab, listener };
        this.#onDeleted.add(deletion);
      },
      close: () => void this.#onDeleted.delete(deletion!),
    };
  }

  async #transact<T>(tab: SimProcess, body: (transaction: StoreTransaction) => Promise<T>) {
    const aborted = () => new RingletError("STORE_FAILED", "the tab has closed");
    if (!tab.isAlive) throw aborted();
    let draft: Map<string, unknown> | undefined;
    let grows = false;
    const writable = () => {
      draft ??= new Map(this.records);
      return draft;
    };
    const result = await body({
      get: async (key) => structuredClone((draft ?? this.records).get(key)),
      getAll: async () => structuredClone([...(draft ?? this.records)]),
      put: (key, value) => {
        grows = true;
        writable().set(key, structuredClone(value));
      },
      delete: (key) => void writable().delete(key),
      clear: () => writable().clear(),
    });
    if (draft === undefined) return result;
    await new Promise<void>((resolve) => this.#later("commit", resolve));
    if (!tab.isAlive) throw aborted();
    if (grows && this.isFull) throw new RingletError("STORE_FULL", "the quota is used up");
    this.records = draft;
    return result;
  }

  #lock(tab: SimProcess): PageLock {
    const grantFirst = () => {
      const first = this.#requests[0];
      const grant = () => {
        if (this.#requests[0] === first) first!.listener.granted();
      };
      if (first !== undefined) this.#later("lock granted", grant, first.tab);
    };
    return {
      request: (listener) => {
        const request = { tab, listener };
        if (listener.steal) {
          const holder = this.#requests.shift();
          if (holder) this.#later("lock lost", () => holder.listener.lost(), holder.tab);
          this.#requests.unshift(request);
        } else this.#requests.push(request);
        if (this.#requests[0] === request) grantFirst();
        const release = () => {
          const isHeld = this.#requests[0] === request;
          this.#requests = this.#requests.filter((other) => other !== request);
          if (isHeld) grantFirst();
        };
        tab.onKill(release);
        return release;
      },
    };
  }

  #channel(tab: SimProcess): PageChannel {
    let own: TabListener<(message: unknown) => void> | undefined;
    /** The arrival time of this tab's last message, in ms. Messages do not overtake each other. */
    let arrivalMs = 0;
    return {
      post: (message) => {
        const { nowMs } = this.#world;
        arrivalMs = Math.max(arrivalMs, nowMs + this.#random.between(0, this.maxDelayMs));
        for (const other of this.#onMessage) {
          if (other === own || this.#random.between(0, 1) < this.messageLoss) continue;
          const copy = structuredClone(message);
          this.#world.schedule(arrivalMs - nowMs, "message", () => other.listener(copy), other.tab);
        }
      },
      onMessage: (listener) => {
        own = { tab, listener };
        this.#onMessage.add(own);
        tab.onKill(() => this.#onMessage.delete(own!));
      },
      close: () => void this.#onMessage.delete(own!),
    };
  }
}
