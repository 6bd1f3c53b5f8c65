/**
 * Fetches the changes of keys that this member does not store into its own change log, while
 * clients here follow such keys. Each range has one replica as its source, in this rack if
 * possible. When a source fails, another replica takes over and the log gets a gap.
 *
 * An observer receives the changes of every replica in the datacenter instead, in no overall order.
 */
import { RingletError } from "../../base/errors.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { FRAME, frameHead, frameKey, frameLength } from "../../link/frame.ts";
import type { FollowedKeys } from "../../store/changes/followers.ts";
import {
  type ChangeFollower,
  type ChangeStreams,
  hasReached,
  LINGER_MS,
} from "../../store/changes/streams.ts";
import { GatherView } from "../all-keys/gather-view.ts";
import { rangeUnreachable } from "../commands/ring-error.ts";
import { decodeChangesResponse, encodeChangesRequest, identityOfFollowed } from "./messages.ts";
import { ReplicaReports, type ReportListener } from "./replica-reports.ts";
import { QUIET_MS } from "./server.ts";

export interface ChangeRelayParts {
  readonly port: Pick<
    RingPort,
    "topology" | "sets" | "replicasOf" | "isReadable" | "isDoubted" | "request" | "dnode" | "format"
  >;
  readonly streams: ChangeStreams;
  readonly runtime: Pick<Runtime, "after" | "now" | "monotonic">;
  readonly requestTimeoutMs: () => number;
}

/** A reservation that keeps the changes of some keys coming to this member. */
export interface Cover {
  /** The number of the first change in the log from which none is missing. */
  readonly since: number;
  /** Ends the reservation. */
  release(): void;
}

/** Receives the changes of all other members of the datacenter. */
export interface Observer extends ReportListener {
  /** Must include all keys that clients follow in the ring's databases. */
  readonly followed: readonly FollowedKeys[];
  /** Reports that changes of a member may have been missed. */
  missed(): void;
}

export interface Observation {
  /** Resolves when each reachable member has answered, or after the request timeout. */
  readonly started: Promise<void>;
  readonly reports: ReplicaReports;
  /** Reports a frame of this member's own change log. */
  changedHere(frame: Uint8Array): void;
  stop(): void;
}

/** A set of followed keys. Clients that follow the same keys share one Interest. */
interface Interest {
  readonly followed: FollowedKeys;
  clients: number;
  since: number | undefined;
  /**
   * Removes the interest some time after its last client has left, because a client that lost its
   * connection may return.
   */
  ending: Timer | undefined;
}

/** A member that reports the changes of some ranges. */
interface Source {
  readonly member: Member;
  /** The keys that are requested from the member. */
  followed: readonly FollowedKeys[];
  /** The position after the last reported change. Undefined until the member first answers. */
  position: string | undefined;
  /** True if the member takes over ranges from another source. */
  takesOver: boolean;
  /** Incremented when the request changes. Responses to earlier requests are dropped. */
  round: number;
  readonly begun: Promise<void>;
  readonly begin: () => void;
  /** True if the last request has failed. */
  isFailing: boolean;
  /** The result of a request for the member's position that is about to be sent. */
  catchingUp: Promise<boolean> | undefined;
  /** Called after the next response or failure. */
  readonly waiters: (() => void)[];
}

/** A follower without keys, which keeps the log alive while a client may return. */
const NOBODY: ChangeFollower = { followed: [], found() {}, more() {} };

/** The pause after a failed request, in ms. */
const RETRY_MS = 200;

export class ChangeRelay {
  readonly #parts: ChangeRelayParts;
  readonly #interests = new Map<string, Interest>();
  readonly #sources = new Map<Member, Source>();
  /** The source of each range. */
  readonly #tellers = new Map<ReplicaSet, Member>();
  #leave: (() => void) | undefined;
  #observer: Observer | undefined;
  #reports: ReplicaReports | undefined;
  #isClosed = false;

  constructor(parts: ChangeRelayParts) {
    this.#parts = parts;
  }

  /**
   * Starts fetching the changes of these keys. Returns undefined if this member stores all of them.
   * Resolves when no further change can be missed. Rejects with RingletError RANGE_UNREACHABLE.
   */
  cover(followed: FollowedKeys): Promise<Cover> | undefined {
    return this.#setsOf(followed).length === 0 ? undefined : this.#cover(followed);
  }

  /** Sets the only observer, which replaces an earlier one. */
  observe(observer: Observer): Observation {
    const { port, runtime, requestTimeoutMs } = this.#parts;
    const reports = new ReplicaReports({
      port,
      runtime,
      listener: observer,
      isReporting: (member) => this.#isReporting(member),
      catchUp: (member) => this.#catchUp(member),
    });
    this.#observer = observer;
    this.#reports = reports;
    this.#arrange();
    const reachable = [...this.#sources.values()].filter(({ member }) => port.isReadable(member));
    const started = new Promise<void>((resolve) => {
      const timer = runtime.after(requestTimeoutMs(), resolve);
      void Promise.all(reachable.map(({ begun }) => begun)).then(() => {
        timer.cancel();
        resolve();
      });
    });
    const stop = () => {
      if (this.#observer !== observer) return;
      this.#observer = undefined;
      this.#reports = undefined;
      this.#arrange();
    };
    const changedHere = (frame: Uint8Array) => reports.report(frame, port.topology.self);
    return { started, reports, changedHere, stop };
  }

  /** Chooses the sources again after a membership change, and adds a gap to the log. */
  rangesChanged(): void {
    if (this.#isClosed || (this.#tellers.size === 0 && this.#observer === undefined)) return;
    if (this.#tellers.size !== 0) this.#parts.streams.missed();
    this.#tellers.clear();
    this.#reports?.clear();
    this.#arrange();
  }

  close(): void {
    this.#isClosed = true;
    for (const { ending } of this.#interests.values()) ending?.cancel();
    this.#interests.clear();
    this.#observer = undefined;
    this.#reports = undefined;
    this.#arrange();
  }

  #isReporting(member: Member): boolean {
    const { port } = this.#parts;
    if (member === port.topology.self) return true;
    const source = this.#sources.get(member);
    return source?.position !== undefined && !source.isFailing && !port.isDoubted(member);
  }

  /** Resolves to true when a member has reported all changes that it has made until now. */
  #catchUp(member: Member): Promise<boolean> {
    const { port, streams } = this.#parts;
    if (member === port.topology.self) {
      streams.catchUp();
      return Promise.resolve(true);
    }
    const source = this.#sources.get(member);
    // In ring format 1, a member may report a position before writes that it has just acknowledged.
    if (source === undefined || (port.format?.current ?? 0) < RING_FORMAT.orderedWrites) {
      return Promise.resolve(false);
    }
    // The commands that were answered together share one request.
    source.catchingUp ??= Promise.resolve().then(() => {
      source.catchingUp = undefined;
      return this.#reachEnd(source);
    });
    return source.catchingUp;
  }

  /** Asks a source for the end of its log, and waits until the long poll has reached it. */
  async #reachEnd(source: Source): Promise<boolean> {
    const { port, requestTimeoutMs } = this.#parts;
    const body = encodeChangesRequest({ from: undefined, followed: [] });
    try {
      const answer = await port.request(
        source.member,
        REQUEST_KIND.changes,
        body,
        requestTimeoutMs(),
      );
      const end = decodeChangesResponse(answer).position;
      while (!hasReached(source.position ?? "", end)) {
        if (source.isFailing) return false;
        await new Promise<void>((resolve) => source.waiters.push(resolve));
      }
      return true;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  #missed(): void {
    this.#reports?.clear();
    this.#observer?.missed();
  }

  async #cover(followed: FollowedKeys): Promise<Cover> {
    const interest = this.#interestIn(followed);
    const release = () => this.#release(interest);
    try {
      this.#arrange();
      await this.#reach(this.#setsOf(followed));
    } catch (error) {
      release();
      throw error;
    }
    interest.since ??= this.#parts.streams.log.end;
    return { since: interest.since, release };
  }

  /** Resolves when the sources of these ranges have answered for the first time. */
  async #reach(sets: readonly ReplicaSet[]): Promise<void> {
    const { runtime, requestTimeoutMs } = this.#parts;
    const late = sets.find((set) => !this.#tellers.has(set));
    if (late !== undefined) throw rangeUnreachable(late.local);
    let timer: Timer | undefined;
    const isLate = new Promise<never>((_, reject) => {
      timer = runtime.after(requestTimeoutMs(), () => reject(rangeUnreachable(sets[0]!.local)));
    });
    const begun = sets.map((set) => this.#sources.get(this.#tellers.get(set)!)?.begun);
    await Promise.race([Promise.all(begun), isLate]).finally(() => timer?.cancel());
  }

  #interestIn(followed: FollowedKeys): Interest {
    const name = identityOfFollowed([followed]);
    let interest = this.#interests.get(name);
    if (interest === undefined) {
      interest = { followed, clients: 0, since: undefined, ending: undefined };
      this.#interests.set(name, interest);
    }
    interest.clients++;
    interest.ending?.cancel();
    interest.ending = undefined;
    return interest;
  }

  #release(interest: Interest): void {
    if (--interest.clients !== 0 || this.#isClosed) return;
    interest.ending = this.#parts.runtime.after(LINGER_MS, () => {
      for (const [name, held] of this.#interests) {
        if (held === interest) this.#interests.delete(name);
      }
      this.#arrange();
    });
  }

  /** Returns the replica sets of the followed keys that this member does not store. */
  #setsOf({ keys, prefixes }: FollowedKeys): readonly ReplicaSet[] {
    const { port } = this.#parts;
    const sets = prefixes.length === 0 ? keys.map((key) => port.replicasOf(key)) : port.sets;
    return sets.filter(({ local }) => !local.includes(port.topology.self));
  }

  /** Assigns a source to each range, and updates the requests to the sources. */
  #arrange(): void {
    const { port, streams } = this.#parts;
    const followed = [...this.#interests.values()].map((interest) => interest.followed);
    if (followed.length !== 0) this.#leave ??= streams.follow(NOBODY);
    else {
      this.#leave?.();
      this.#leave = undefined;
      this.#tellers.clear();
    }
    const view = GatherView.now(port.topology, (member) => port.isReadable(member));
    const late = new Set<Member>();
    for (const set of new Set(followed.flatMap((keys) => this.#setsOf(keys)))) {
      const before = this.#tellers.get(set);
      if (before !== undefined && port.isReadable(before)) continue;
      const next = view.tellerOf(set);
      if (next === undefined) continue;
      this.#tellers.set(set, next);
      if (before !== undefined) late.add(next);
    }
    const { self, members: all } = port.topology;
    const observed = all.filter(
      (member) =>
        this.#observer !== undefined && member !== self && member.datacenter === self.datacenter,
    );
    const members = new Set([...this.#tellers.values(), ...this.#sources.keys(), ...observed]);
    for (const member of members) {
      const wanted = observed.includes(member)
        ? this.#observer!.followed
        : followed.map((keys) => this.#partOf(member, keys));
      this.#ask(member, wanted, late.has(member));
    }
  }

  /** Starts, changes or stops the requests to a member, according to its ranges. */
  #ask(member: Member, wanted: readonly FollowedKeys[], takesOver: boolean): void {
    const followed = wanted.filter(({ keys, prefixes }) => keys.length + prefixes.length !== 0);
    const source = this.#sources.get(member);
    if (followed.length === 0) {
      if (source !== undefined) source.round++;
      this.#sources.delete(member);
      return;
    }
    if (source === undefined) {
      const { promise: begun, resolve: begin } = later();
      const added = {
        member,
        followed,
        position: undefined,
        takesOver,
        round: 0,
        begun,
        begin,
        isFailing: false,
        catchingUp: undefined,
        waiters: [],
      };
      this.#sources.set(member, added);
      this.#follow(added);
      return;
    }
    if (takesOver && source.position !== undefined) this.#parts.streams.missed();
    else source.takesOver ||= takesOver;
    if (identityOfFollowed(followed) === identityOfFollowed(source.followed)) return;
    source.followed = followed;
    this.#follow(source);
  }

  #partOf(member: Member, { database, keys, prefixes }: FollowedKeys): FollowedKeys {
    return {
      database,
      keys: keys.filter((key) => this.#tellers.get(this.#parts.port.replicasOf(key)) === member),
      prefixes: this.#isTeller(member) ? prefixes : [],
    };
  }

  #isTeller(member: Member): boolean {
    return [...this.#tellers.values()].includes(member);
  }

  /** Long-polls a source until its request changes. */
  async #follow(source: Source): Promise<void> {
    const { port, runtime, requestTimeoutMs } = this.#parts;
    const round = ++source.round;
    while (source.round === round) {
      const body = encodeChangesRequest({ from: source.position, followed: source.followed });
      const timeoutMs = QUIET_MS + requestTimeoutMs();
      try {
        const answer = await port.request(source.member, REQUEST_KIND.changes, body, timeoutMs);
        if (source.round === round) this.#take(source, answer);
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        // The first answer of a member that has not answered yet will report the miss.
        const wasFollowed = source.position !== undefined && !source.isFailing;
        if (wasFollowed && this.#sources.get(source.member) === source) this.#missed();
        source.isFailing = true;
        for (const waiter of source.waiters.splice(0)) waiter();
        await sleep(runtime, RETRY_MS);
        if (source.round === round) this.#arrange();
      }
    }
  }

  #take(source: Source, body: Uint8Array): void {
    const { streams, port } = this.#parts;
    const { position, hasGap, frames } = decodeChangesResponse(body);
    if (hasGap || source.position === undefined) this.#missed();
    source.position = position;
    source.isFailing = false;
    source.begin();
    if ((hasGap || source.takesOver) && this.#isTeller(source.member)) streams.missed();
    source.takesOver = false;
    const told: Uint8Array[] = [];
    for (let at = 0; at < frames.length;) {
      const frame = frames.subarray(at, at + frameLength(frames, at));
      at += frame.length;
      this.#reports?.report(frame, source.member);
      // This member receives floors directly, and the key's range may have another source.
      if (this.#tellers.size === 0 || frameHead(frame).type !== FRAME.write) continue;
      const teller = this.#tellers.get(port.replicasOf(frameKey(frame)));
      if (teller === source.member) told.push(frame);
    }
    if (told.length !== 0) streams.changed(concat(told));
    for (const waiter of source.waiters.splice(0)) waiter();
  }
}

/** Returns a promise together with its resolve function. */
function later(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
