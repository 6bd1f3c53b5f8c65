/**
 * Counts the memory of request bodies. The platform can cancel a request without running any more of
 * its code, so a body's lease expires unless a timer of its request renews it.
 */
import type { Runtime, Timer } from "../../base/runtime.ts";

const RENEW_MS = 1000;
const LEASE_MS = 5000;

export interface Lease {
  /** Sets the size of the body. Returns false if all bodies would then exceed `totalBytes`. */
  grow(bytes: number, totalBytes: number): boolean;
  end(): void;
}

export class BodyLeases {
  readonly #runtime: Pick<Runtime, "every" | "monotonic">;
  readonly #bodies = new Set<{ bytes: number; renewedAt: number }>();

  constructor(runtime: Pick<Runtime, "every" | "monotonic">) {
    this.#runtime = runtime;
  }

  open(): Lease {
    const body = { bytes: 0, renewedAt: 0 };
    let timer: Timer | undefined;
    const renew = () => {
      body.renewedAt = this.#runtime.monotonic();
      this.#bodies.add(body);
    };
    return {
      grow: (bytes, totalBytes) => {
        if (this.#bytesWithout(body) + bytes > totalBytes) return false;
        body.bytes = bytes;
        renew();
        timer ??= this.#runtime.every(RENEW_MS, renew);
        return true;
      },
      end: () => {
        timer?.cancel();
        this.#bodies.delete(body);
      },
    };
  }

  #bytesWithout(own: object): number {
    const now = this.#runtime.monotonic();
    let sum = 0;
    for (const body of this.#bodies) {
      if (now - body.renewedAt > LEASE_MS) this.#bodies.delete(body);
      else if (body !== own) sum += body.bytes;
    }
    return sum;
  }
}
