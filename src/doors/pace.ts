// How fast clients may send: who has sent more than that is not read from for as long as it takes to be within it again.

import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { RepeatedLog } from "../link/repeated-log.ts";

/** What a client may send, all its connections together; read at every use. */
export interface PaceLimits {
  /** 0: as many as it likes. */
  readonly commandsPerSecond: number;
  readonly bytesPerSecond: number;
  /** How much of the time that it has not used it may use at once, in ms. */
  readonly burstMs: number;
}

export interface Sent {
  readonly commands: number;
  readonly bytes: number;
}

export class Pace {
  readonly #limits: PaceLimits;
  readonly #runtime: Pick<Runtime, "monotonic">;
  readonly #said: RepeatedLog;
  /** By client: until when what it has sent would keep it busy at the pace that it may have, in ms of the monotonic clock. */
  readonly #busyUntil = new Map<string, number>();
  /** How often a client was held up. */
  slowed = 0;

  constructor(limits: PaceLimits, runtime: Pick<Runtime, "monotonic">, log: Logger) {
    this.#limits = limits;
    this.#runtime = runtime;
    this.#said = new RepeatedLog(log);
  }

  get isLimited(): boolean {
    return this.#limits.commandsPerSecond !== 0 || this.#limits.bytesPerSecond !== 0;
  }

  /** Counts what a client has sent. */
  spend(client: string, { commands, bytes }: Sent): void {
    const { commandsPerSecond, bytesPerSecond } = this.#limits;
    const seconds = Math.max(
      commandsPerSecond === 0 ? 0 : commands / commandsPerSecond,
      bytesPerSecond === 0 ? 0 : bytes / bytesPerSecond,
    );
    const from = Math.max(this.#runtime.monotonic(), this.#busyUntil.get(client) ?? 0);
    this.#busyUntil.set(client, from + seconds * 1000);
  }

  /** Whether a client has sent more than it may, and nothing is to be read from it. */
  mustWait(client: string): boolean {
    const until = this.#busyUntil.get(client) ?? 0;
    return this.isLimited && until - this.#runtime.monotonic() > this.#limits.burstMs;
  }

  /** A client is held up. */
  note(client: string): void {
    this.slowed++;
    this.#said.say(
      client,
      "",
      `Throttling ${client}: it exceeds --client-commands-per-second or --client-bytes-per-second.`,
    );
  }

  /** Forgets who has sent nothing for a while. */
  tick(): void {
    const now = this.#runtime.monotonic();
    for (const [client, until] of this.#busyUntil) {
      if (until > now) continue;
      this.#busyUntil.delete(client);
      this.#said.forget(client);
    }
  }
}
