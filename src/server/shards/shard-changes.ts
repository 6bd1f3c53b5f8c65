/**
 * The changes of all shards in one log, for change streams and client-side caching. While clients
 * follow keys, this member long-polls one member of each shard that may have such keys. The log gets
 * a gap whenever changes may have been missed.
 */

import { RingletError } from "../../base/errors.ts";
import { keySlot } from "../../base/key-slot.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { isError } from "../../engine/encoded-replies.ts";
import { frameLength } from "../../link/frame.ts";
import {
  decodeChangesResponse,
  encodeChangesRequest,
  identityOfFollowed,
} from "../../ring/changes/messages.ts";
import type { Cover } from "../../ring/changes/relay.ts";
import { readChange } from "../../store/changes/change.ts";
import type { FollowedKeys } from "../../store/changes/followers.ts";
import { ChangeStreams, type ChangeStreamsParts, LINGER_MS } from "../../store/changes/streams.ts";
import { NOBODY } from "./calls.ts";
import { type Router, wholeOf } from "./router.ts";

export interface ShardChangesParts extends Pick<ChangeStreamsParts, "maxBytes"> {
  readonly router: Router;
  readonly runtime: ChangeStreamsParts["runtime"] & Pick<Runtime, "after">;
  readonly timeoutMs: () => number;
}

/** Clients that follow the same keys share one Interest. */
interface Interest {
  readonly followed: readonly FollowedKeys[];
  clients: number;
  /** See Cover. Undefined until the shards have answered. */
  since: number | undefined;
  /** Removes the interest some time after its last client has left, because that may return. */
  ending: Timer | undefined;
}

/** The polling of one shard. */
interface Source {
  request: string;
  /** Incremented when the request changes. Answers to earlier requests are dropped. */
  round: number;
  member: string | undefined;
  /** The position after the last change that the member has reported. */
  position: string | undefined;
  isAnswering: boolean;
  /** True if the shard had changes that clients follow before it first answered. */
  isLate: boolean;
}

const RETRY_MS = 50;
const POLL_MS = 2;

export class ShardChanges {
  readonly streams: ChangeStreams;
  readonly #parts: ShardChangesParts;
  readonly #interests = new Map<string, Interest>();
  readonly #sources = new Map<number, Source>();
  #leave: (() => void) | undefined;
  #shards: unknown;

  constructor(parts: ShardChangesParts) {
    this.#parts = parts;
    this.streams = new ChangeStreams({ ...parts, store: undefined });
    this.#shards = parts.router.map.all;
  }

  /**
   * Starts fetching the changes of some keys. `covered` resolves when no further change can be
   * missed, and rejects with RingletError STRICT_OFFLINE if a shard does not answer in time. The
   * fetching goes on until release() is called.
   */
  follow(followed: readonly FollowedKeys[]): { covered: Promise<Cover>; release(): void } {
    const name = identityOfFollowed(followed);
    const interest = this.#interests.get(name) ?? {
      followed,
      clients: 0,
      since: undefined,
      ending: undefined,
    };
    this.#interests.set(name, interest);
    interest.clients++;
    interest.ending?.cancel();
    const release = () => {
      if (--interest.clients !== 0 || this.#leave === undefined) return;
      interest.ending = this.#parts.runtime.after(LINGER_MS, () => {
        this.#interests.delete(name);
        this.#arrange(false);
      });
    };
    this.#arrange(false);
    const covered = this.#reach(followed).then(() => {
      interest.since ??= this.streams.log.end;
      return { since: interest.since, release };
    });
    return { covered, release };
  }

  /** Call this when the shard map has changed. */
  followMap(): void {
    const { all } = this.#parts.router.map;
    if (all === this.#shards) return;
    this.#shards = all;
    this.#arrange(true);
  }

  close(): void {
    for (const { ending } of this.#interests.values()) ending?.cancel();
    this.#interests.clear();
    this.#arrange(false);
    this.streams.close();
  }

  async #reach(followed: readonly FollowedKeys[]): Promise<void> {
    const { router, runtime, timeoutMs } = this.#parts;
    let isOver = false;
    const timer = runtime.after(timeoutMs(), () => {
      isOver = true;
    });
    const silent = () =>
      router.map.all.find(
        ({ number }) =>
          this.#partOf(followed, number).length !== 0 &&
          this.#sources.get(number)?.isAnswering === false,
      );
    while (silent() !== undefined && !isOver) {
      await sleep(runtime, POLL_MS);
    }
    timer.cancel();
    const late = silent();
    if (late === undefined) return;
    for (const source of this.#sources.values()) source.isLate ||= !source.isAnswering;
    throw new RingletError("STRICT_OFFLINE", `no member of shard ${late.number} has answered`);
  }

  /** Starts, changes or stops the polling of each shard. */
  #arrange(isAfterSplit: boolean): void {
    const followed = [...this.#interests.values()].flatMap((interest) => interest.followed);
    if (followed.length === 0) {
      this.#leave?.();
      this.#leave = undefined;
    } else this.#leave ??= this.streams.follow({ followed: [], found() {}, more() {} });
    for (const { number } of this.#parts.router.map.all) {
      const wanted = this.#partOf(followed, number);
      const request = identityOfFollowed(wanted);
      const source = this.#sources.get(number) ?? {
        request: "",
        round: 0,
        member: undefined,
        position: undefined,
        isAnswering: false,
        isLate: isAfterSplit,
      };
      if (source.request === request) continue;
      source.request = request;
      source.round++;
      if (wanted.length === 0) this.#sources.delete(number);
      else {
        this.#sources.set(number, source);
        void this.#poll(number, source, wanted);
      }
    }
  }

  #partOf(followed: readonly FollowedKeys[], shard: number): FollowedKeys[] {
    const { map } = this.#parts.router;
    const isThere = (key: Uint8Array) => map.shardOf(keySlot(key)).number === shard;
    return followed
      .map((one) => ({ ...one, keys: one.keys.filter(isThere) }))
      .filter(({ keys, prefixes }) => keys.length + prefixes.length !== 0);
  }

  async #poll(number: number, source: Source, followed: readonly FollowedKeys[]): Promise<void> {
    const { router, runtime } = this.#parts;
    const { round } = source;
    for (let failures = 0; source.round === round;) {
      const shard = router.map.all[number]!;
      const body = encodeChangesRequest({ from: source.position, followed });
      const whole = wholeOf(shard);
      const call = { kind: "changes", caller: NOBODY, body, writes: false, whole } as const;
      const exchange = router.open(shard, call, { count: failures, since: 0 }, source.member);
      const { kind, bytes } = await exchange.next();
      if (source.round !== round) return;
      if (kind === "done" && !isError(bytes)) {
        failures = 0;
        source.member = exchange.member;
        this.#take(source, bytes.subarray(1));
        continue;
      }
      failures++;
      // Clients must not go on using what they have cached while the shard is silent.
      if (source.isAnswering) this.streams.missed();
      source.isAnswering = false;
      await sleep(runtime, RETRY_MS);
    }
  }

  #take(source: Source, body: Uint8Array): void {
    const { streams } = this;
    const { position, hasGap, frames } = decodeChangesResponse(body);
    if (hasGap || source.isLate) streams.missed();
    source.position = position;
    source.isAnswering = true;
    source.isLate = false;
    let from = 0;
    for (let at = 0; at < frames.length;) {
      const end = at + frameLength(frames, at);
      // "flushed" would also stand for the keys of other shards, which may have been written since.
      if (readChange(frames.subarray(at, end)).kind === "flushed") {
        streams.changed(frames.subarray(from, at));
        streams.missed();
        from = end;
      }
      at = end;
    }
    streams.changed(frames.subarray(from));
  }
}
