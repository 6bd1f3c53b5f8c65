/** Calls the discovery function periodically, and holds its latest answer. */
import { messageOf } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { type AutopilotParts, MAX_INSTANCES, type Wait } from "./parts.ts";

/** The interval between calls while the instance looks for others, and otherwise, in ms. */
const SEARCHING_MS = 500;
const IDLE_MS = 5000;
/** The time after which a call counts as failed, in ms. */
const TIMEOUT_MS = 10_000;

export class Discovery {
  /** The latest successful answer. Undefined before the first one. */
  addresses: readonly HostPort[] | undefined;
  /** Set if the latest call has failed. */
  failure: Wait | undefined;
  readonly #parts: Pick<AutopilotParts, "runtime" | "discover">;
  #calledAt = Number.NEGATIVE_INFINITY;
  #isCalling = false;

  constructor(parts: Pick<AutopilotParts, "runtime" | "discover">) {
    this.#parts = parts;
  }

  tick(isSearching: boolean): void {
    const now = this.#parts.runtime.monotonic();
    const intervalMs = isSearching ? SEARCHING_MS : IDLE_MS;
    if (now - this.#calledAt < (this.#isCalling ? TIMEOUT_MS : intervalMs)) return;
    if (this.#isCalling) this.#fail(`there was no answer within ${TIMEOUT_MS / 1000} s`);
    void this.#call(now);
  }

  async #call(now: number): Promise<void> {
    this.#calledAt = now;
    this.#isCalling = true;
    try {
      const addresses = await this.#parts.discover();
      if (addresses.length > MAX_INSTANCES) {
        this.#fail(`it returned ${addresses.length} addresses, and the limit is ${MAX_INSTANCES}`);
        return;
      }
      this.addresses = addresses;
      this.failure = undefined;
    } catch (error) {
      this.#fail(messageOf(error));
    } finally {
      if (this.#calledAt === now) this.#isCalling = false;
    }
  }

  #fail(why: string): void {
    const reason = `discovery failed, and is being retried: ${why.replace(/\.$/, "")}`;
    this.failure = { code: "DISCOVERY_FAILED", reason };
  }
}
