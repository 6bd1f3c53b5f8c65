/**
 * Runs the reconciliations of single keys (reconciliation.ts) over the ring's links, one at a time
 * for each key and member. Quorum reads, anti-entropy and late expiry changes start them.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { expiryOf, REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { type ListedKey, listedKeys } from "../../store/listed-keys.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import { answerBatch, type PlacedKey, reconcileBatch } from "./key-batches.ts";
import { KeyState, type KeyStateParts } from "./key-state.ts";
import { KeyAnswers, type KeyOutcome, type KeyPartner, reconcileKey } from "./reconciliation.ts";

export interface ReconcilerParts extends Pick<KeyStateParts, "pageBytes" | "apply"> {
  readonly ring: Pick<RingPort, "extended" | "isFenced" | "request" | "onRequest">;
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly windowOf: WindowOf;
  /** Returns true if this node is a replica of a key. */
  holds(key: Uint8Array): boolean;
  /** Returns the other replicas of a key with which it can be reconciled now. */
  partnersOf(key: Uint8Array): readonly Member[];
}

type Pacer = KeyPartner["pace"];

/** The timeout of a request, in ms. As long as the link is open, the answer will come. */
const TIMEOUT_MS = 600_000;
/** The interval at which the sessions of askers that have gone are dropped, in ms. */
const IDLE_MS = 60_000;
/** The number of revived keys that are reconciled at a time. */
const MAX_REVIVED = 256;

interface Running {
  readonly current: Promise<KeyOutcome>;
  /** The run that follows, for the callers that have come since the current one began. */
  next?: Promise<KeyOutcome>;
}

export class Reconciler {
  readonly #parts: ReconcilerParts;
  readonly #stateParts: KeyStateParts;
  readonly #answers: KeyAnswers;
  readonly #running = new Map<string, Running>();
  #forgottenAt = 0;
  #revived = 0;
  #unfetched: ListedKey[] = [];
  #isStopped = false;
  /** The number of slices that scans have taken beyond their first, which measures their cost. */
  slices = 0;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
    this.#stateParts = { ...parts, pause: () => this.#pause() };
    this.#answers = new KeyAnswers((database, key) => this.#stateOf(database, key));
    parts.ring.onRequest(REQUEST_KIND.reconcile, async ({ link, body }) =>
      parts.windowOf(link).answer(await this.#answers.answer(link, body)),
    );
    parts.ring.onRequest(REQUEST_KIND.reconcileKeys, ({ body }) => {
      this.#requireReadable();
      return answerBatch(this.#stateParts, body, (database, key) => this.#stateOf(database, key));
    });
  }

  /** Implements RingPort.reconcileSmall(). */
  async batch(member: Member, keys: PlacedKey[], deadline: number): Promise<PlacedKey[]> {
    const { ring, runtime, holds } = this.#parts;
    this.#requireReadable();
    if (!keys.every(({ key }) => holds(key))) return keys;
    try {
      return await reconcileBatch(this.#stateParts, keys, (request) =>
        ring.request(member, REQUEST_KIND.reconcileKeys, request, deadline - runtime.monotonic()),
      );
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      // Single keys can also be reconciled with a full replica.
      return keys;
    }
  }

  /** Implements RingPort.reconcile(). */
  within(member: Member, database: number, key: Uint8Array, deadline: number): Promise<void> {
    const { ring, runtime } = this.#parts;
    return new Promise((resolve, reject) => {
      const expire = (): void => {
        const leftMs = expiryOf(ring, deadline) - runtime.monotonic();
        const text = `the key is still being repaired with ${memberName(member)}`;
        if (leftMs >= 1) timer = runtime.after(leftMs, expire);
        else reject(new RingletError("DEADLINE", text));
      };
      let timer = runtime.after(Math.max(0, deadline - runtime.monotonic()), expire);
      this.reconcile(member, database, key)
        .then(() => resolve(), reject)
        .finally(() => timer.cancel());
    });
  }

  /** Reconciles a key with a member, however long it takes. Rejects with RingletError. */
  reconcile(member: Member, database: number, key: Uint8Array, pace?: Pacer): Promise<KeyOutcome> {
    const name = `${member.index} ${database} ${latin1(key)}`;
    const ownKey = new Uint8Array(key);
    const start = (): Promise<KeyOutcome> => {
      const current = this.#run(member, database, ownKey, pace).finally(() => {
        if (running.next === undefined) this.#running.delete(name);
      });
      const running: Running = { current };
      this.#running.set(name, running);
      return current;
    };
    const running = this.#running.get(name);
    if (running === undefined) return start();
    // The current run may already have passed what this caller needs.
    running.next ??= running.current.then(start, start);
    return running.next;
  }

  tick(): void {
    const now = this.#parts.runtime.monotonic();
    if (now - this.#forgottenAt >= IDLE_MS) {
      this.#forgottenAt = now;
      this.#answers.forgetIdle();
    }
    if (this.#revived < MAX_REVIVED && !this.#parts.ring.isFenced) this.#fetchRevived();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Fetches the elements that were evicted, or dropped at an expiry which has since been changed. */
  #fetchRevived(): void {
    const { store } = this.#parts;
    const { kernel } = store;
    if (this.#unfetched.length === 0) {
      this.#unfetched = listedKeys(store, kernel.revivedStart() >>> 0, kernel.revivedTake());
    }
    for (const { database, key } of this.#unfetched.splice(0, MAX_REVIVED)) {
      this.#revived++;
      this.#fetch(database, key).finally(() => this.#revived--);
    }
  }

  async #fetch(database: number, key: Uint8Array): Promise<void> {
    for (const member of this.#parts.partnersOf(key)) {
      try {
        await this.reconcile(member, database, key);
      } catch (error) {
        // The next comparison of the range, or the next quorum read, repairs the key.
        if (!(error instanceof RingletError)) throw error;
      }
    }
  }

  async #run(member: Member, database: number, key: Uint8Array, pace?: Pacer): Promise<KeyOutcome> {
    const { ring, windowOf } = this.#parts;
    return reconcileKey(this.#stateOf(database, key), {
      window: windowOf(member.index),
      send: (request) => ring.request(member, REQUEST_KIND.reconcile, request, TIMEOUT_MS),
      pace: async (bytes) => {
        await pace?.(bytes);
        this.#requireRunning();
      },
    });
  }

  #requireReadable(): void {
    this.#requireRunning();
    if (this.#parts.ring.isFenced) {
      throw new RingletError("FENCED", "the replica is still copying its ranges");
    }
  }

  #stateOf(database: number, key: Uint8Array): KeyState {
    this.#requireReadable();
    if (!this.#parts.holds(key)) {
      throw new RingletError("NOT_HERE", "the member is not a replica of the key");
    }
    return new KeyState(this.#stateParts, database, key);
  }

  async #pause(): Promise<void> {
    this.slices++;
    await sleep(this.#parts.runtime, 0);
    this.#requireRunning();
  }

  #requireRunning(): void {
    if (this.#isStopped) throw new RingletError("CLOSED", "the node is closing");
  }
}
