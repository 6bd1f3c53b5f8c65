/**
 * Ensures that a script's message or a keyspace notification is delivered before any client's
 * response to it. Both travel in the Raft log, while other messages travel over the links between
 * members. A response can therefore reach a member that has not applied the entry yet, and is held
 * back there until it has.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { OwnMessages } from "../../cluster/messages/message-links.ts";
import type { StrictMachine } from "../machine/machine.ts";

/** The interval at which the applied index is polled, in ms. */
const LOOK_MS = 1;
/** The maximum delay of a message in ms. It includes the rest of the script's run time. */
const LONGEST_MS = 5000;
/** The same while this member cannot apply entries, so that pub/sub works without a quorum. */
const LONGEST_UNREADY_MS = 1000;

export class ScriptMessages implements OwnMessages {
  readonly #machine: Pick<StrictMachine, "index">;
  readonly #runtime: Pick<Runtime, "after" | "monotonic">;
  readonly #isReady: () => boolean;
  readonly #onWait: (() => void) | undefined;
  #lastPublished = 0;
  /** The last position that was not reached in time. */
  #missed = 0;

  constructor(
    machine: Pick<StrictMachine, "index">,
    runtime: Pick<Runtime, "after" | "monotonic">,
    isReady: () => boolean,
    onWait?: () => void,
  ) {
    this.#onWait = onWait;
    this.#machine = machine;
    this.#runtime = runtime;
    this.#isReady = isReady;
  }

  /** Records that the entry being applied has published a message. */
  note(): void {
    this.#lastPublished = this.#machine.index + 1;
  }

  /** Includes an unfinished entry, because clients receive its messages while the script runs. */
  get heard(): number {
    return this.#lastPublished;
  }

  get applied(): number {
    return this.#machine.index;
  }

  reach(place: number): Promise<void> | undefined {
    const { index } = this.#machine;
    // A member that is catching up would otherwise wait again for each message.
    if (index >= place || index < this.#missed) return undefined;
    this.#onWait?.();
    const since = this.#runtime.monotonic();
    return new Promise((resolve) => {
      const look = (): void => {
        const until = since + (this.#isReady() ? LONGEST_MS : LONGEST_UNREADY_MS);
        if (this.#machine.index >= place) resolve();
        else if (this.#runtime.monotonic() < until) this.#runtime.after(LOOK_MS, look);
        else {
          this.#missed = place;
          resolve();
        }
      };
      look();
    });
  }
}
