// Rate limiting for clients. The node stops reading from a client that exceeds its rate until the
// client is within the limit again.

import { flagName } from "../base/advice.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { RepeatedLog } from "../link/repeated-log.ts";

/** The rate limits of a client, across all of its connections. They are read on every use. */
export interface PaceLimits {
  /** 0 means no limit. */
  readonly commandsPerSecond: number;
  readonly bytesPerSecond: number;
  /** The burst allowance, as ms of traffic at the full rate. */
  readonly burstMs: number;
}

export interface Sent {
  readonly commands: number;
  readonly bytes: number;
}

export class Pace {
  readonly #limits: PaceLimits;
  readonly #runtime: Pick<Runtime, "monotonic" | "advice">;
  readonly #said: RepeatedLog;
  /**
   * For each client, the time at which its traffic so far would have finished at the allowed rate,
   * in ms of the monotonic clock.
   */
  readonly #busyUntil = new Map<string, number>();
  /** Number of times a client was throttled. */
  slowed = 0;

  constructor(limits: PaceLimits, runtime: Pick<Runtime, "monotonic" | "advice">, log: Logger) {
    this.#limits = limits;
    this.#runtime = runtime;
    this.#said = new RepeatedLog(log);
  }

  get isLimited(): boolean {
    return this.#limits.commandsPerSecond !== 0 || this.#limits.bytesPerSecond !== 0;
  }

  /** Charges a client for the commands and bytes that it sent. */
  spend(client: string, { commands, bytes }: Sent): void {
    const { commandsPerSecond, bytesPerSecond } = this.#limits;
    const seconds = Math.max(
      commandsPerSecond === 0 ? 0 : commands / commandsPerSecond,
      bytesPerSecond === 0 ? 0 : bytes / bytesPerSecond,
    );
    const from = Math.max(this.#runtime.monotonic(), this.#busyUntil.get(client) ?? 0);
    this.#busyUntil.set(client, from + seconds * 1000);
  }

  /** Returns true if a client is over its limit, so that reading must pause. */
  mustWait(client: string): boolean {
    const until = this.#busyUntil.get(client) ?? 0;
    return this.isLimited && until - this.#runtime.monotonic() > this.#limits.burstMs;
  }

  /** Counts and logs that a client is being throttled. */
  note(client: string): void {
    this.slowed++;
    const { advice } = this.#runtime;
    this.#said.say(
      client,
      "",
      `Throttling ${client}: it exceeds ${flagName(advice, "--client-commands-per-second")} or ${flagName(advice, "--client-bytes-per-second")}.`,
    );
  }

  /** Drops the state of clients that have been idle long enough. */
  tick(): void {
    const now = this.#runtime.monotonic();
    for (const [client, until] of this.#busyUntil) {
      if (until > now) continue;
      this.#busyUntil.delete(client);
      this.#said.forget(client);
    }
  }
}
