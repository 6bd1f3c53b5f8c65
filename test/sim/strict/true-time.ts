/**
 * Checks as a client that the time of strict databases follows right clocks, and that a key is
 * readable until its true expiry. The true time is that of the simulated world.
 */
import { isError, type Reply } from "../../../src/sim/client/replies.ts";
import { START_MS } from "../../../src/sim/process.ts";
import type { World } from "../../../src/sim/world.ts";

/**
 * Sends a command whose first argument is its key. Resolves to a text that contains the reply, or to
 * undefined or a text that starts with "-" if the command has failed.
 */
export type Ask = (words: string[]) => Promise<string | undefined>;

/** Converts the decoded replies to one command into the result of an Ask. */
export const textOf = (replies: readonly Reply[] | undefined): string | undefined =>
  replies === undefined || replies.some(isError) ? undefined : JSON.stringify(replies);

/** The error of a wrong clock, in ms. */
export const WRONG_MS = 3_600_000;
/** The length of a period without requests, in ms. It is well above NEAR_MS. */
export const QUIET_MS = 2000;
/** Longer than a run, but shorter than WRONG_MS. */
const LASTING_MS = 900_000;
const NEAR_MS = 500;
/** Hash tags in both halves of the slots, so that a split separates them. */
const TAGS = ["{a}", "{b}"];
const RETRY_MS = 50;
const MAX_ATTEMPTS = 400;

export class TrueTime {
  readonly problems: string[] = [];
  /** The total of the steps that all clocks have made, in ms. */
  steppedMs = 0;
  /** How far the time may have slewed while most clocks were wrong, in ms. */
  slewedMs = 0;
  readonly #world: World;
  readonly #send: Ask;
  #hasKeys = false;
  #probes = 0;

  constructor(world: World, send: Ask) {
    this.#world = world;
    this.#send = send;
  }

  /** Writes keys that outlast the run. The leader appends an entry every second from now on. */
  async writeKeys(): Promise<void> {
    const expiry = String(Math.round(this.#now + LASTING_MS));
    for (const tag of TAGS) await this.ask("SET", `${tag}lease`, "held", "PXAT", expiry);
    this.#hasKeys = true;
  }

  async check(when: string): Promise<void> {
    for (const tag of TAGS) {
      const id = await this.ask("XADD", `${tag}time${this.#probes++}`, "*", "f", "1");
      if (id === undefined) return;
      const time = Number(/(\d+)-\d/.exec(id.reply)![1]);
      const offMs = Math.round(time - Math.min(this.#now, Math.max(id.sentAt, time)));
      if (Math.abs(offMs) > NEAR_MS + this.slewedMs) {
        this.problems.push(`${when}, the strict time is ${offMs} ms from the right clocks`);
      }
      const lease = this.#hasKeys ? await this.ask("GET", `${tag}lease`) : undefined;
      if (lease?.reply.includes("held") === false) {
        this.problems.push(`${when}, a key is gone before its true expiry`);
      }
    }
  }

  /** Repeats a command until it succeeds. Notes a problem if it never does. */
  async ask(...words: string[]): Promise<{ reply: string; sentAt: number } | undefined> {
    for (let left = MAX_ATTEMPTS; left > 0; left--) {
      const sentAt = this.#now;
      const reply = await this.#send(words);
      if (reply !== undefined && !reply.startsWith("-")) return { reply, sentAt };
      await this.pause(RETRY_MS);
    }
    this.problems.push(`${words.join(" ")} never succeeded`);
    return undefined;
  }

  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.schedule(ms, "client", resolve));
  }

  get #now(): number {
    return START_MS + this.#world.nowMs + this.steppedMs;
  }
}
