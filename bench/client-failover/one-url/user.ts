// Uses one connection as an application does, and records every call that returns.

import { setTimeout as sleep } from "node:timers/promises";
import type { Call } from "./checker.ts";
import type { Connection } from "./connections.ts";

/** A user either overwrites and deletes a few keys, or pops and pushes the jobs of one list. */
export const WORKLOADS = ["keys", "jobs"] as const;
export type Workload = (typeof WORKLOADS)[number];

/** The number of keys of a user, and the number of jobs that wait in its list. */
export const KEYS = 5;

export class User {
  readonly calls: Call[] = [];
  /** The number of steps in which every call succeeded. */
  steps = 0;
  /** True when the user has stopped, and has read all of its data once more. */
  isDone = false;
  /** Extends the pause between two steps while it is true. */
  mustWait = false;
  /** True during the pause between two steps. */
  isWaiting = false;
  readonly name: string;
  readonly #connection: Connection;
  #state: "running" | "finishing" | "closed" = "running";

  constructor(name: string, connection: Connection) {
    this.name = name;
    this.#connection = connection;
  }

  /**
   * Repeats a step until finish() is called. A step begins with the call that does harm if it runs
   * late, because a fault that begins during the pause delays that call.
   */
  async run(workload: Workload, pauseMs: number): Promise<void> {
    const step = workload === "keys" ? this.#overwrite : this.#work;
    for (let n = 0; this.#state === "running"; n++) {
      const calls = await step(n);
      if (calls.every(({ error }) => error === undefined)) this.steps++;
      this.isWaiting = true;
      do await sleep(pauseMs);
      while (this.mustWait && this.#state === "running");
      this.isWaiting = false;
    }
    for (let n = 0; this.#state === "finishing" && !this.isDone;) {
      const { error, value } = await (workload === "keys"
        ? this.#call("GET", this.#key(n))
        : this.#call("RPOP", this.name));
      if (error !== undefined) await sleep(pauseMs);
      else this.isDone = workload === "keys" ? ++n === KEYS : value === null;
    }
  }

  /** See Connection. */
  get switches(): readonly number[] {
    return this.#connection.switches ?? [];
  }

  finish(): void {
    this.#state = "finishing";
  }

  close(): void {
    this.#state = "closed";
    this.#connection.close();
  }

  /** Writes one key, and reads the key that has been unchanged for the longest time. */
  readonly #overwrite = async (n: number): Promise<Call[]> => [
    await (n % 4 === 3 ? this.#call("DEL", this.#key(n)) : this.#call("SET", this.#key(n), `${n}`)),
    await this.#call("GET", this.#key(n + 1)),
  ];

  readonly #work = async (n: number): Promise<Call[]> => [
    ...(n < KEYS ? [] : [await this.#call(n % 2 === 0 ? "RPOP" : "BRPOP", this.name)]),
    await this.#call("LPUSH", this.name, `job ${n}`),
  ];

  #key(n: number): string {
    return `${this.name}:${n % KEYS}`;
  }

  async #call(command: Call["command"], key: string, written?: string): Promise<Call> {
    const args = written !== undefined ? [written] : command === "BRPOP" ? ["1"] : [];
    const began = performance.now();
    let outcome: Pick<Call, "value" | "error">;
    try {
      const reply = await this.#connection.call(command, key, ...args);
      const read = command === "DEL" ? null : Array.isArray(reply) ? reply[1] : reply;
      outcome = { value: written ?? read };
    } catch (error) {
      outcome = { value: written ?? null, error: (error as Error).message || String(error) };
    }
    const call = { command, key, began, ended: performance.now(), ...outcome };
    this.calls.push(call);
    return call;
  }
}
