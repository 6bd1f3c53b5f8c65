// Collects the result of a vector query.

import type { Neighbor } from "./vector-index.ts";

/** The `k` nearest of the offered vectors within a radius, and all that tie with the last one. */
export class NeighborList {
  /** A vector at a greater distance cannot be in the result. */
  limit: number;
  readonly #k: number;
  /** A max-heap of at most `k` neighbors. */
  readonly #heap: Neighbor[] = [];
  /** The neighbors at the distance `limit` that do not fit in the heap. */
  #ties: Neighbor[] = [];

  /** `k` must be at least 1. */
  constructor(k: number, radius: number) {
    this.#k = k;
    this.limit = radius;
  }

  offer(id: number, distance: number): void {
    if (distance > this.limit) return;
    const heap = this.#heap;
    if (heap.length < this.#k) this.#push({ id, distance });
    else this.#ties.push(this.#replaceFarthest({ id, distance }));
    if (heap.length === this.#k && heap[0]!.distance < this.limit) {
      this.limit = heap[0]!.distance;
      this.#ties = [];
    }
  }

  /** Returns the neighbors in no particular order. */
  result(): Neighbor[] {
    return this.#heap.concat(this.#ties);
  }

  #push(neighbor: Neighbor): void {
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (heap[parent]!.distance >= neighbor.distance) break;
      heap[index] = heap[parent]!;
      index = parent;
    }
    heap[index] = neighbor;
  }

  #replaceFarthest(neighbor: Neighbor): Neighbor {
    const heap = this.#heap;
    const farthest = heap[0]!;
    let index = 0;
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.distance > heap[child]!.distance) child++;
      if (heap[child]!.distance <= neighbor.distance) break;
      heap[index] = heap[child]!;
      index = child;
    }
    heap[index] = neighbor;
    return farthest;
  }
}
