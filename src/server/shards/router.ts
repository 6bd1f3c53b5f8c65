/**
 * Chooses the member of a shard that gets a call, and sends the call again until a shard has run it.
 * A write is sent again only after a member has answered that it was not run.
 */
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { Shard, ShardMap } from "../../strict/shards/shard-map.ts";
import type { CallLinks } from "./call-links.ts";
import { type Call, NOT_RUN } from "./calls.ts";
import { hasCode, outcomeLost, shardUnavailable } from "./errors.ts";
import { Exchange } from "./exchange.ts";

export interface RouterParts {
  readonly map: Pick<ShardMap, "all" | "own" | "shardOf" | "leaderOf">;
  readonly links: Pick<CallLinks, "self" | "isServing" | "open">;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "buffers">;
  /** Returns the time for which a call is sent again, in ms. */
  readonly timeoutMs: () => number;
}

/** The failed attempts to have one call run. */
export interface Attempts {
  readonly count: number;
  /** The time of the first failure, in ms of Runtime.monotonic(). */
  readonly since: number;
}

/** The result of a call in one shard. */
export interface ShardResult {
  readonly shard: Shard;
  readonly bytes: Uint8Array;
}

export const FIRST_ATTEMPT: Attempts = { count: 0, since: 0 };
const MAX_PAUSE_MS = 50;

export class Router {
  readonly map: RouterParts["map"];
  readonly #parts: RouterParts;

  constructor(parts: RouterParts) {
    this.map = parts.map;
    this.#parts = parts;
  }

  /** The pool to which the buffers of long answers return. */
  get buffers(): Runtime["buffers"] {
    return this.#parts.runtime.buffers;
  }

  /** The shard that runs what any shard can. */
  get home(): Shard {
    return this.map.own ?? this.map.all[0]!;
  }

  /** Returns the shard of a slot, or the home shard for a command without keys. */
  shardFor(slot: number | undefined): Shard {
    return slot === undefined ? this.home : this.map.shardOf(slot);
  }

  /**
   * Sends a call once. The first attempt goes to `preferred`, to this member if it is in the shard,
   * or to the leader. Later attempts go to the other members in turn.
   */
  open(shard: Shard, call: Call, { count }: Attempts, preferred?: string): Exchange {
    const { links, map } = this.#parts;
    const first = preferred ?? (shard === map.own ? links.self : map.leaderOf(shard));
    const { members } = shard;
    const start = Math.max(0, members.indexOf(first ?? "")) + count;
    const isWanted = call.caller.origin?.isGone !== true;
    for (let step = 0; isWanted && step < members.length; step++) {
      const member = members[(start + step) % members.length]!;
      if (links.isServing(member)) return links.open(member, call);
    }
    const exchange = new Exchange("", () => {});
    exchange.receive(NOT_RUN);
    return exchange;
  }

  /** Waits after a failed attempt. Resolves to undefined if it is too late for another one. */
  async pause(before: Attempts): Promise<Attempts | undefined> {
    const { runtime, timeoutMs } = this.#parts;
    const now = runtime.monotonic();
    const since = before.count === 0 ? now : before.since;
    if (now - since >= timeoutMs()) return undefined;
    const ms = Math.min(before.count * 2, MAX_PAUSE_MS);
    if (ms !== 0) await sleep(runtime, ms);
    return { count: before.count + 1, since };
  }

  /** Runs a call in the shard of its slot. Resolves to the result or an error reply. */
  async call(call: Call): Promise<Uint8Array> {
    let lostAt: string | undefined;
    for (let attempts: Attempts | undefined = FIRST_ATTEMPT; ;) {
      const shard = this.shardFor(call.slot);
      const exchange = this.open(shard, call, attempts);
      const answer = await exchange.next();
      if (answer.kind === "lost" && call.writes) {
        lostAt = exchange.member;
        // The shard recognizes a numbered write that it has already run.
        if (call.caller.numbered === undefined) return outcomeLost(lostAt);
      }
      attempts = answer.kind === "done" ? undefined : await this.pause(attempts);
      if (attempts !== undefined) continue;
      const bytes = answer.kind === "done" ? answer.bytes : shardUnavailable(shard.number);
      const deniesRun = ["CLUSTERDOWN", "BUSY ", "OOM"].some((code) => hasCode(bytes, code));
      return lostAt !== undefined && deniesRun ? outcomeLost(lostAt) : bytes;
    }
  }

  /** Runs a call once for every slot. The results are in the order of the shards. */
  async callAll(call: Call): Promise<ShardResult[]> {
    const results = await Promise.all(this.map.all.map((shard) => this.callWhole(shard, call)));
    return results.flat().sort((one, other) => one.shard.number - other.shard.number);
  }

  /**
   * Runs a call for all slots of a shard. If the shard has been split, the call runs in each shard
   * that has some of them now. With `isAlone`, it runs only in the shard with the same number.
   */
  async callWhole(
    shard: Shard,
    call: Call,
    isAlone = false,
    attempts = FIRST_ATTEMPT,
  ): Promise<ShardResult[]> {
    const exchange = this.open(shard, { ...call, whole: wholeOf(shard) }, attempts);
    const { kind, bytes } = await exchange.next();
    if (kind === "done") return [{ shard, bytes }];
    if (kind === "lost" && call.writes) return [{ shard, bytes: outcomeLost(exchange.member) }];
    const next = await this.pause(attempts);
    if (next === undefined) return [{ shard, bytes: shardUnavailable(shard.number) }];
    const heirs = this.map.all.filter(({ number, slots }) =>
      isAlone ? number === shard.number : shard.slots.has(slots.ranges[0]![0]),
    );
    return (await Promise.all(heirs.map((one) => this.callWhole(one, call, isAlone, next)))).flat();
  }
}

export const wholeOf = ({ number, slots }: Shard): Call["whole"] => ({
  shard: number,
  slots: slots.count,
});

/** Returns the first error reply among results, if there is one. */
export const firstError = (results: readonly ShardResult[]): Uint8Array | undefined =>
  results.find(({ bytes }) => isError(bytes))?.bytes;
