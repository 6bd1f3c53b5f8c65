/**
 * A memory budget shared by several nodes, in which each node may use what the others leave free. A
 * node checks the budget before doing any work, so two nodes never claim the same bytes. A node
 * that stops reporting is assumed to have exited.
 */
import { RingletError } from "./errors.ts";

/** The memory that a node needs to start. */
const FIRST_BYTES = 6 * 1024 * 1024;
/**
 * A node that has not reported for this many ms is assumed to have exited. Running nodes report
 * every 100 ms.
 */
const SILENT_MS = 15_000;

export class SharedMemory {
  readonly #shares = new Map<unknown, MemoryShare>();

  /**
   * Adds a node. `limitBytes` is the total budget as this node sees it, and `now` is a monotonic
   * clock in ms. A node replaces an earlier node with the same `id`, which must have stopped. Throws
   * RingletError MEMORY_SHARED if too little memory is left.
   */
  join(limitBytes: number, now: () => number, id: string | symbol = Symbol()): MemoryShare {
    this.#shares.delete(id);
    const share = new MemoryShare(limitBytes, now, {
      others: () => this.#bytesBeside(share, now()),
      leave: () => {
        if (this.#shares.get(id) === share) this.#shares.delete(id);
      },
    });
    const taken = this.#bytesBeside(share, now());
    if (taken + FIRST_BYTES > limitBytes) {
      throw new RingletError(
        "MEMORY_SHARED",
        `nothing was started: ${this.#shares.size} nodes share the memory of this isolate and use ${taken} of ${limitBytes} bytes (isolateMemoryBytes). Try again after some have stopped, or lower maxMemoryBytes`,
      );
    }
    this.#shares.set(id, share);
    return share;
  }

  #bytesBeside(share: MemoryShare, now: number): number {
    let bytes = 0;
    for (const [id, other] of this.#shares) {
      if (now - other.heardAt > SILENT_MS) this.#shares.delete(id);
      else if (other !== share) bytes += other.bytes;
    }
    return bytes;
  }
}

interface Neighbours {
  others(): number;
  leave(): void;
}

/** One node's share of the budget. */
export class MemoryShare {
  readonly limitBytes: number;
  readonly #now: () => number;
  readonly #neighbours: Neighbours;
  /** Returns the size of the node's linear memory. It is measured on demand because it grows. */
  #linearBytes = (): number => FIRST_BYTES;
  /** The size of values stored on the host, and of client buffers. */
  #valueBytes = 0;
  #clientBytes = 0;
  heardAt: number;

  /** Use SharedMemory.join() instead. */
  constructor(limitBytes: number, now: () => number, neighbours: Neighbours) {
    this.limitBytes = limitBytes;
    this.#now = now;
    this.#neighbours = neighbours;
    this.heardAt = now();
  }

  get bytes(): number {
    return this.#linearBytes() + this.#valueBytes + this.#clientBytes;
  }

  /** Sets the function that measures the node's linear memory. */
  begin(linearBytes: () => number): void {
    this.#linearBytes = linearBytes;
  }

  /**
   * Records the size of the values stored on the host, and returns the current limit for the node's
   * linear memory.
   */
  linearBudget(valueBytes: number): number {
    this.heardAt = this.#now();
    this.#valueBytes = valueBytes;
    return Math.max(0, this.#left + this.#linearBytes());
  }

  /** Records the total size of the node's client buffers. */
  holdForClients(bytes: number): void {
    this.#clientBytes = bytes;
  }

  /** The current limit for the total size of client buffers. */
  get clientBudget(): number {
    return Math.max(0, this.#left + this.#clientBytes);
  }

  /** Releases the share when the node closes. */
  leave(): void {
    this.#neighbours.leave();
  }

  get #left(): number {
    return this.limitBytes - this.#neighbours.others() - this.bytes;
  }
}
