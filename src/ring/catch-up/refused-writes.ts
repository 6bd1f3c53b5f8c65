/**
 * Tracks whether this node may lack a write that it has refused, so that WAIT does not count it.
 * Neither the key nor the stamp of such a write is known. The differences of all readable partners
 * must therefore be copied without a further refusal.
 *
 * WAIT uses the same copies for a write whose route has failed (server/write-proof.ts).
 */
import { RingletError } from "../../base/errors.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { Copies } from "./copies.ts";
import { movingRequest } from "./moving-request.ts";
import type { RangeComparer } from "./remote-comparisons.ts";

export interface RefusedWritesParts {
  readonly ring: Pick<RingPort, "isReadable">;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly store: EmbeddedStore;
  readonly copies: Pick<Copies, "fetch">;
  /** The delay after a copy during which a write was refused, in ms. */
  readonly retryMs: number;
  /** Returns the members that share a range with this node. */
  partners(): readonly Member[];
  /** Returns undefined if ranges cannot be compared, as in a cache. */
  comparer(): RangeComparer | undefined;
}

/** With less free memory than this, the node is still full and copies nothing. */
const MIN_FREE_BYTES = 64 * 1024;

export class RefusedWrites {
  readonly #parts: RefusedWritesParts;
  /** The refusals that the kernel has not counted. */
  #hostCount = 0;
  /** The counts of the members that forward writes from other datacenters to this node. */
  readonly #receiverCounts = new Map<number, number>();
  /** For each partner, all counts when its differences were last copied. */
  readonly #copiedAtCounts = new Map<number, string>();
  /** When the last copy without a refusal from each member began, in ms of Runtime.monotonic(). */
  readonly #copiedAt = new WeakMap<Member, number>();
  /** When differences may be copied again, in ms of Runtime.monotonic(). */
  #retryAt = 0;

  constructor(parts: RefusedWritesParts) {
    this.#parts = parts;
  }

  /** A number that grows whenever this node refuses a write. */
  get count(): number {
    const { kernel } = this.#parts.store;
    const { refusedAhead, refusedMemory } = RING_COUNTER;
    return this.#hostCount + kernel.ringCounter(refusedAhead) + kernel.ringCounter(refusedMemory);
  }

  /** Records that the host has refused a write for any reason. */
  note(): void {
    this.#hostCount++;
  }

  /**
   * Returns true while this node may lack a refused write, and starts to copy it. `forwarded` is the
   * count of the peer `link` if that peer forwards writes from another datacenter, because it may
   * not forward those that it refuses.
   */
  mayLack(link: number, forwarded = 0): boolean {
    const { ring, partners } = this.#parts;
    if (forwarded > 0) this.#receiverCounts.set(link, forwarded);
    const counts = this.#counts;
    const due = partners().filter(
      (one) => ring.isReadable(one) && (this.#copiedAtCounts.get(one.index) ?? "0") !== counts,
    );
    if (due.length === 0) return false;
    this.#beginCopy(due);
    return true;
  }

  /**
   * Returns true if this node has copied all that a member had at `time`, in ms of
   * Runtime.monotonic(). Otherwise, starts that copy.
   */
  hasCopied(source: Member, time: number): boolean {
    if ((this.#copiedAt.get(source) ?? Number.NEGATIVE_INFINITY) >= time) return true;
    if (this.#parts.ring.isReadable(source)) this.#beginCopy([source]);
    return false;
  }

  get #counts(): string {
    return [this.count, ...this.#receiverCounts.values()].join();
  }

  #beginCopy(sources: readonly Member[]): void {
    const { runtime, store } = this.#parts;
    const mayCopy = runtime.monotonic() >= this.#retryAt;
    if (mayCopy && store.makeRoom(MIN_FREE_BYTES))
      void this.#copyDifferences(sources, this.#counts);
  }

  /** Copies the leaves in which members differ, or everything if they cannot be compared. */
  async #copyDifferences(sources: readonly Member[], counts: string): Promise<void> {
    const { runtime, store, copies, comparer, retryMs } = this.#parts;
    const { count } = this;
    this.#retryAt = Number.POSITIVE_INFINITY;
    try {
      for (const from of sources) {
        const startedAt = runtime.monotonic();
        const compares = store.ringFormat >= RING_FORMAT.datacenters;
        const leaves = compares ? await comparer()?.leavesApart(from, true) : undefined;
        await copies.fetch(from, movingRequest(leaves, "refused"));
        this.#copiedAtCounts.set(from.index, counts);
        if (this.count === count) this.#copiedAt.set(from, startedAt);
      }
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      // A failed copy counts as a refusal, which delays the next attempt.
      this.note();
    }
    this.#retryAt = runtime.monotonic() + (this.count === count ? 0 : retryMs);
  }
}
