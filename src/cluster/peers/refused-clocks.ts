/**
 * Remembers that a member was refused for its clock. A starting node would otherwise report that
 * member as down, and advise a recovery that gives up its data.
 */
import type { Runtime } from "../../base/runtime.ts";

export const CLOCKS_DIFFER = "a running member cannot connect because the clocks differ";

/** How long a refusal is reported, in ms. A running member dials again before that. */
const RECENT_MS = 15_000;

export class RefusedClocks {
  readonly #runtime: Pick<Runtime, "now" | "monotonic">;
  readonly #mostMs: () => number;
  /** The member's wall clock in its last hello, and the Runtime.monotonic() time of that hello. */
  #last: { readonly wallMs: number; readonly at: number } | undefined;

  constructor(runtime: Pick<Runtime, "now" | "monotonic">, mostMs: () => number) {
    this.#runtime = runtime;
    this.#mostMs = mostMs;
  }

  /** Records the time in a refused hello, unless the duration of the handshake can explain it. */
  refused(wallMs: number, handshakeMs: number): void {
    if (Math.abs(this.#runtime.now() - wallMs) - handshakeMs <= this.#mostMs()) return;
    this.#last = { wallMs, at: this.#runtime.monotonic() };
  }

  /** Describes the difference and the remedy. Undefined if no member is being refused. */
  get reason(): string | undefined {
    if (this.#last === undefined) return undefined;
    const ageMs = this.#runtime.monotonic() - this.#last.at;
    const aheadMs = this.#runtime.now() - this.#last.wallMs - ageMs;
    if (ageMs > RECENT_MS || Math.abs(aheadMs) <= this.#mostMs()) return undefined;
    const seconds = Math.round(Math.abs(aheadMs) / 1000);
    return `${CLOCKS_DIFFER}: this node is ${seconds} s ${aheadMs > 0 ? "ahead" : "behind"}. Synchronize the clocks`;
  }
}
