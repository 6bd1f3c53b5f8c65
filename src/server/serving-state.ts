// The serving state, which operators use to restrict client commands around maintenance. The states
// are those of Dynomite's /state endpoint. They affect only clients: the node continues to act as a
// replica for other members.

/**
 * "normal" allows all commands. "standby" allows no commands on keys. "writes_only" and "resuming"
 * allow writes but not reads.
 */
export const SERVING_STATES = ["normal", "standby", "writes_only", "resuming"] as const;

export type ServingStateName = (typeof SERVING_STATES)[number];

export class ServingState {
  readonly #listeners: ((state: ServingStateName) => void)[] = [];
  /** The error for commands on keys while a script is busy, in any state. Otherwise undefined. */
  busyText: string | undefined;
  #name: ServingStateName = "normal";

  get name(): ServingStateName {
    return this.#name;
  }

  set(name: ServingStateName): void {
    this.#name = name;
    for (const listener of this.#listeners) listener(name);
  }

  /** Calls `listener` with the new state after each change. */
  onChange(listener: (state: ServingStateName) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the error text (without a code) if a command on keys may not run now. */
  refusal(writes: boolean): string | undefined {
    if (this.busyText !== undefined) return this.busyText;
    if (this.#name === "normal" || (writes && this.#name !== "standby")) return undefined;
    return `Dynomite: Dynomite's current state does not allow this request (${this.#name}: set by an operator; request /state/normal at the node's HTTP address to reset it)`;
  }
}
