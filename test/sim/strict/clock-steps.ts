/**
 * Steps the clocks of all members back and forward while other faults occur, and checks as a client
 * what --strict-clock step promises: the time follows, nothing that has expired returns, nothing
 * expires early, and stream IDs rise.
 */
import { type SimProcess, START_MS } from "../../../src/sim/process.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { World } from "../../../src/sim/world.ts";
import type { Requests } from "./requests.ts";

/** Sends a command whose first argument is its key. Resolves to undefined if there is no reply. */
export type Send = (words: string[], random: Random) => Promise<string | undefined>;

/** Hash tags in both halves of the slots, so that a split separates them. */
const TAGS = ["{a}", "{b}"];
const MIN_STEP_MS = 3_600_000;
/** Longer than a run, but shorter than a step. */
const LASTING_MS = 600_000;
const BRIEF_MS = 200;
/** The largest offset that may remain, in ms. */
const NEAR_MS = 10_000;
const PAUSE_MS = 100;
const MAX_PROBES = 80;

/** Removes the lock that is assumed never to expire, because a step forward expires it. */
export const withoutExpiringLock = ({ expiring: _, ...others }: Requests): Requests => others;

export class ClockSteps {
  readonly problems: string[] = [];
  readonly #world: World;
  readonly #random: Random;
  readonly #send: Send;
  readonly #processes: SimProcess[] = [];
  #offsetMs = 0;
  #probes = 0;

  constructor(world: World, random: Random, send: Send) {
    this.#world = world;
    this.#random = random;
    this.#send = send;
  }

  /** Gives a new process the clock of the others. */
  started(process: SimProcess): void {
    this.#processes.push(process);
    process.clock.jump(this.#world.nowMs, this.#offsetMs);
  }

  async run(): Promise<void> {
    for (const direction of this.#random.shuffled([-1, 1])) {
      const ids = await Promise.all(TAGS.map((tag) => this.#prepare(tag)));
      const byMs = direction * Math.round(this.#random.between(1, 24) * MIN_STEP_MS);
      this.#offsetMs += byMs;
      for (const { clock } of this.#processes) clock.jump(this.#world.nowMs, byMs);
      await Promise.all(TAGS.map((tag, at) => this.#check(tag, ids[at]!)));
    }
  }

  /** Leaves a key and a field that have expired unread. Returns a stream ID. */
  async #prepare(tag: string): Promise<bigint> {
    await this.#ask("HSET", `${tag}hash`, "brief", 1, "other", 1);
    const expiry = (await this.#time(tag)) + BRIEF_MS;
    await this.#ask("SET", `${tag}brief`, 1, "PXAT", expiry);
    await this.#ask("HPEXPIREAT", `${tag}hash`, expiry, "FIELDS", 1, "brief");
    await this.#awaitTime(tag, (time) => time > expiry);
    return this.#append(`${tag}stream`);
  }

  async #check(tag: string, lastId: bigint): Promise<void> {
    const wall = () => START_MS + this.#world.nowMs + this.#offsetMs;
    await this.#awaitTime(tag, (time) => Math.abs(time - wall()) < NEAR_MS);
    await this.#ask("SET", `${tag}lasting`, 1, "PX", LASTING_MS);
    await this.#pause(this.#random.between(0, 500));
    const findings = {
      "an expired key has returned": (await this.#ask("EXISTS", `${tag}brief`)) !== ":0",
      "an expired field has returned": (await this.#ask("HLEN", `${tag}hash`)) !== ":1",
      "a key has expired early": (await this.#ask("EXISTS", `${tag}lasting`)) !== ":1",
      "a stream ID has not risen": (await this.#append(`${tag}stream`)) <= lastId,
    };
    for (const [finding, isFound] of Object.entries(findings)) {
      if (isFound) this.problems.push(`after a clock step, ${finding}`);
    }
  }

  async #awaitTime(tag: string, isRight: (time: number) => boolean): Promise<void> {
    for (let left = MAX_PROBES; left > 0; left--) {
      if (isRight(await this.#time(tag))) return;
      await this.#pause(PAUSE_MS);
    }
    this.problems.push("after a clock step, the time has not followed");
  }

  /** Reads the time from the first ID of a new stream. */
  async #time(tag: string): Promise<number> {
    return Number((await this.#append(`${tag}probe${this.#probes++}`)) >> 64n);
  }

  async #append(stream: string): Promise<bigint> {
    const [, ms, sequence] = /(\d+)-(\d+)/.exec(await this.#ask("XADD", stream, "*", "f", 1))!;
    return (BigInt(ms!) << 64n) | BigInt(sequence!);
  }

  /** Repeats a command until it succeeds. */
  async #ask(...words: (string | number)[]): Promise<string> {
    for (;;) {
      const answer = await this.#send(words.map(String), this.#random);
      if (answer !== undefined && !answer.startsWith("-")) return answer.trimEnd();
      await this.#pause(PAUSE_MS);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.schedule(ms, "client", resolve));
  }
}
