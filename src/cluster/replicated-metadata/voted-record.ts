/**
 * One value that every member holds, and that changes only with a majority of all members. A change
 * is one round of Paxos: the members promise a ballot and return their values, and then accept the
 * changed value under that ballot, which becomes its version. So each change builds on all
 * acknowledged changes, and a member can safely copy any value with a higher version. Members
 * report their version in their state (NodeState.users).
 *
 * A member that starts without stored votes is "fresh". It does not vote until it has recovered the
 * votes of the others, by the rules of membership/ballots.ts.
 *
 * Requests and responses are JSON.
 */
import { RingletError } from "../../base/errors.ts";
import { toHex } from "../../base/hex.ts";
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { canRecover, type Runs, validVotes } from "../membership/ballots.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import { digestOf } from "../placement/digest.ts";
import type { Member } from "../placement/topology.ts";
import { otherMembers } from "../quorum/broadcast.ts";
import { isMajority } from "../quorum/levels.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";

export interface Versioned<T> {
  /** 0 before the first change. */
  readonly version: number;
  readonly value: T | undefined;
  /** The IDs of the latest changes, so that a change that is retried is applied only once. */
  readonly changes: readonly string[];
}

export interface StoredVote<T> extends Versioned<T> {
  readonly promised: number;
  /**
   * True if the member may have cast votes that it no longer remembers. Missing in the records that
   * release 0.2.0 has stored.
   */
  readonly isFresh?: boolean;
}

export interface VotingRing extends RingPort, Pick<RingLinks, "onMembers" | "rollback"> {
  /** See Readiness.isMeeting. */
  readonly isMeeting: boolean;
  readonly runId: string;
  readonly peerRuns: Runs;
  /** Reports this member's version to the others. */
  announceUsers(version: number): void;
  /** Returns the version that a connected member has reported. */
  usersVersionOf(member: Member): number | undefined;
  /** Called whenever a member reports its state. */
  onPeerState: (() => void) | undefined;
}

export interface VotedRecordParts<T> {
  readonly ring: VotingRing;
  readonly runtime: Runtime;
  readonly timeoutMs: () => number;
  save(state: StoredVote<T>): Promise<void>;
  /** Called when the value or `isConfirmed` or `isBehind` may have changed. */
  changed(): void;
  /** Returns the reason why this member rejects all changes, if it does. */
  veto(): string | undefined;
}

type Proposal<T> =
  | { readonly kind: "promise"; readonly ballot: number }
  | ({ readonly kind: "accept" } & Versioned<T>);

type Request<T> =
  /** `has` is the version of the sender, which needs the value only if it is newer. */
  | { readonly kind: "read"; readonly has?: number }
  /** `knows` is a digest of the run IDs that the proposer knows. */
  | (Proposal<T> & { readonly knows?: string });

interface Response<T> extends Required<StoredVote<T>> {
  readonly agrees: boolean;
  readonly veto?: string | undefined;
  /** The run IDs that the voter knows. Omitted if the proposer knows the same ones. */
  readonly runs?: Runs | undefined;
}

/** The result of one phase of a change. */
interface Poll<T> {
  readonly responses: readonly Response<T>[];
  /** The number of valid votes in favor. */
  readonly votes: number;
}

/** A ballot is round × BALLOTS_PER_ROUND + the proposer's position, so no two proposers share one. */
const BALLOTS_PER_ROUND = 2 ** 16;
const REMEMBERED_CHANGES = 64;
/** The longest pause after a lost vote, in ms. */
const MAX_PAUSE_MS = 64;
const FRESH_MEMBER =
  " (a member that started without data votes only after it has reached more than half of the other members)";

export class VotedRecord<T> {
  /** True once this member has been as new as a majority of the members since it started. */
  isConfirmed = false;
  readonly #parts: VotedRecordParts<T>;
  readonly #createdAt: number;
  #held: Versioned<T> = { version: 0, value: undefined, changes: [] };
  #promised = 0;
  #isFresh = true;
  /** What the other members have reported since this process started. */
  readonly #reports = new WeakMap<Member, { readonly isFresh: boolean }>();
  /** The members whose report is on its way. */
  readonly #surveyed = new Set<Member>();
  #saved: Promise<void> = Promise.resolve();
  #isFetching = false;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(parts: VotedRecordParts<T>) {
    this.#parts = parts;
    this.#createdAt = parts.runtime.monotonic();
    const { ring } = parts;
    ring.onRequest(REQUEST_KIND.users, async ({ body }) => encode(await this.#serve(decode(body))));
    ring.onPeerState = () => this.compare();
    ring.onMembers(() => this.compare());
  }

  get value(): T | undefined {
    return this.#held.value;
  }

  /**
   * True while this member is dialling the others for the first time, and has not yet compared its
   * version with a majority. This lasts for at most half the request timeout.
   */
  get isAsking(): boolean {
    const { ring, runtime, timeoutMs } = this.#parts;
    const isEarly = runtime.monotonic() - this.#createdAt < timeoutMs() / 2;
    return !this.isConfirmed && ring.isMeeting && isEarly;
  }

  /** True while a connected member has a newer version. */
  get isBehind(): boolean {
    return this.#newerMember() !== undefined;
  }

  restore({ promised, isFresh = false, ...held }: StoredVote<T>): void {
    this.#isFresh = isFresh;
    this.#promised = promised;
    this.#held = held;
    this.#parts.ring.announceUsers(held.version);
  }

  /** Fetches a newer value if a member has one. Must also be called periodically. */
  compare(): void {
    this.#evaluate();
    const newer = this.#newerMember();
    if (newer === undefined) {
      // Members of older formats do not answer, and cannot have a value.
      const format = this.#parts.ring.format?.current ?? RING_FORMAT.initial;
      const hasValue = this.#held.version > 0;
      if (hasValue || format >= RING_FORMAT.jsonAndSearch) this.#survey(hasValue);
    } else if (!this.#isFetching) {
      this.#isFetching = true;
      void this.#ask(newer, { kind: "read" }).then((response) => {
        this.#isFetching = false;
        if (response !== undefined) this.#adopt(response);
      });
    }
  }

  /**
   * Asks the connected members for their votes, while this member needs them. With `isUrgent`, also
   * asks the members that were fresh at their last report, because they may have recovered.
   */
  #survey(isUrgent: boolean): void {
    if (this.isConfirmed && !this.#isFresh) return;
    const { ring } = this.#parts;
    for (const member of otherMembers(ring)) {
      const report = this.#reports.get(member);
      const isNeeded = report === undefined || (report.isFresh && isUrgent);
      if (!isNeeded || this.#surveyed.has(member)) continue;
      if (ring.usersVersionOf(member) === undefined) continue;
      this.#surveyed.add(member);
      void this.#ask(member, { kind: "read", has: this.#held.version }).then((response) => {
        if (response !== undefined) {
          if (this.#isFresh) this.#promised = Math.max(this.#promised, response.promised);
          this.#adopt(response);
          this.#reports.set(member, { isFresh: response.isFresh });
        }
        this.#surveyed.delete(member);
        this.#evaluate();
      });
    }
  }

  /** Updates `isConfirmed` and `#isFresh` from the reports. */
  #evaluate(): void {
    const { ring, changed } = this.#parts;
    if (this.#isFresh || !this.isConfirmed) {
      const { members, self } = ring.topology;
      const others = members.filter((member) => member !== self);
      const reports = others.flatMap((member) => this.#reports.get(member) ?? []);
      const isComplete = canRecover(reports, others.length);
      if (this.#isFresh && isComplete) {
        this.#isFresh = false;
        this.#save();
      }
      // A fresh member says nothing about the latest change, unless no member knows of any change.
      const witnesses =
        this.#held.version === 0
          ? others.filter((member) => ring.usersVersionOf(member) !== undefined).length + 1
          : reports.filter(({ isFresh }) => !isFresh).length + (this.#isFresh ? 0 : 1);
      const isCurrent = isComplete || this.#isMajority(witnesses);
      this.isConfirmed ||= isCurrent && !this.isBehind;
    }
    changed();
  }

  /**
   * Changes the value, and resolves when a majority has stored it and the other connected members
   * have answered. `edit` may be called more than once. Rejects with the error of `edit`, or with
   * RingletError NO_MAJORITY, REFUSED or OUTCOME_UNKNOWN.
   */
  change(edit: (value: T | undefined) => T): Promise<void> {
    const { runtime, timeoutMs } = this.#parts;
    const deadline = runtime.monotonic() + timeoutMs();
    const done = this.#queue.then(() => this.#change(edit, deadline));
    this.#queue = done.catch(() => {});
    return done;
  }

  async #change(edit: (value: T | undefined) => T, deadline: number): Promise<void> {
    const { ring, runtime } = this.#parts;
    const id = toHex(runtime.randomBytes(8));
    let wasSent = false;
    for (let highest = this.#promised; ;) {
      const { members, self } = ring.topology;
      const round = Math.floor(highest / BALLOTS_PER_ROUND) + 1;
      const ballot = round * BALLOTS_PER_ROUND + members.indexOf(self);
      let { responses, votes } = await this.#poll({ kind: "promise", ballot });
      const veto = responses.find((response) => response.veto !== undefined)?.veto;
      if (veto !== undefined && !wasSent) throw new RingletError("REFUSED", veto);
      if (this.#isMajority(votes)) {
        const newest = responses.reduce((a, b) => (b.version > a.version ? b : a));
        const value = newest.changes.includes(id) ? newest.value : edit(newest.value);
        const changes = [...new Set([id, ...newest.changes])].slice(0, REMEMBERED_CHANGES);
        wasSent = true;
        ({ responses, votes } = await this.#poll({
          kind: "accept",
          version: ballot,
          value,
          changes,
        }));
        if (this.#isMajority(votes)) return;
      }
      if (!this.#isMajority(responses.length) || runtime.monotonic() >= deadline) {
        const note = responses.some(({ isFresh }) => isFresh) ? FRESH_MEMBER : "";
        const text = `only ${votes} of ${members.length} members have confirmed the change, and it needs more than half${note}`;
        throw new RingletError(wasSent ? "OUTCOME_UNKNOWN" : "NO_MAJORITY", text);
      }
      const pauseMs = 1 + (runtime.randomBytes(1)[0]! % MAX_PAUSE_MS);
      await sleep(runtime, pauseMs);
      highest = Math.max(ballot, this.#promised, ...responses.map(({ promised }) => promised));
    }
  }

  #isMajority(count: number): boolean {
    return isMajority(count, this.#parts.ring.topology.members.length);
  }

  /** Asks all connected members. Does not wait for those that the failure detector suspects. */
  async #poll(proposal: Proposal<T>): Promise<Poll<T>> {
    const { ring } = this.#parts;
    const { members, self } = ring.topology;
    const connected = new Set(otherMembers(ring));
    const runs = this.#runs;
    const request = { ...proposal, knows: digestOfRuns(runs) };
    const answers = await Promise.all(
      members.map((member) => {
        if (member === self) return this.#serve(request);
        if (!connected.has(member)) return undefined;
        const response = this.#ask(member, request);
        return ring.isDoubted(member) ? undefined : response;
      }),
    );
    const voters = members.map(({ index }) => index);
    const votes = answers.map(
      (answer, i) =>
        answer && { isGiven: answer.agrees, run: runs[voters[i]!]!, runs: answer.runs ?? runs },
    );
    const responses = answers.filter((answer) => answer !== undefined);
    return { responses, votes: validVotes(voters, votes).length };
  }

  /** The run IDs of this member and of the connected members. */
  get #runs(): Runs {
    const { peerRuns, runId, topology } = this.#parts.ring;
    return { ...peerRuns, [topology.self.index]: runId };
  }

  #ask(member: Member, request: Request<T>): Promise<Response<T> | undefined> {
    const { ring, timeoutMs } = this.#parts;
    // Each of a change's two phases may have to wait for a member that does not answer.
    return ring.request(member, REQUEST_KIND.users, encode(request), timeoutMs() / 2).then(
      (body) => decode<Response<T>>(body),
      () => undefined,
    );
  }

  async #serve(request: Request<T>): Promise<Response<T>> {
    const veto = this.#parts.veto();
    const [promised, isFresh] = [this.#promised, this.#isFresh];
    let agrees = false;
    if (request.kind === "promise" && this.#isFresh) {
      this.#survey(true);
    } else if (request.kind === "promise" && veto === undefined) {
      agrees = request.ballot > this.#promised;
      if (agrees) {
        this.#promised = request.ballot;
        this.#save();
      }
    } else if (request.kind === "accept") {
      agrees = !this.#isFresh && request.version >= this.#promised;
      this.#adopt(request);
    }
    this.#parts.runtime.invariant?.(
      this.#promised >= Math.max(promised, this.#held.version),
      "the promise on a record never decreases, and covers its version",
      { before: promised, promised: this.#promised, version: this.#held.version },
    );
    this.#parts.runtime.invariant?.(
      !(agrees && isFresh),
      "a member that may have lost its votes does not vote on a record",
    );
    const response = { ...this.#stored, agrees, veto, ...this.#detailsFor(request) };
    const isSaved = await this.#saved.then(
      () => true,
      () => false,
    );
    if (agrees && isSaved) await this.#parts.ring.rollback?.markVote();
    return { ...response, agrees: agrees && isSaved };
  }

  /** Omits from a response what the sender of the request already has. */
  #detailsFor(request: Request<T>): Partial<Response<T>> {
    if (request.kind === "read") {
      return (request.has ?? -1) >= this.#held.version ? { value: undefined, changes: [] } : {};
    }
    const runs = this.#runs;
    return request.knows === digestOfRuns(runs) ? {} : { runs };
  }

  get #stored(): Required<StoredVote<T>> {
    return { ...this.#held, promised: this.#promised, isFresh: this.#isFresh };
  }

  #adopt({ version, value, changes }: Versioned<T>): void {
    if (version <= this.#held.version) return;
    this.#held = { version, value, changes };
    this.#promised = Math.max(this.#promised, version);
    this.#save();
    this.#parts.changed();
    this.#parts.ring.announceUsers(version);
    this.compare();
  }

  #save(): void {
    this.#saved = this.#parts.save(this.#stored);
    this.#saved.catch(() => {});
  }

  #newerMember(): Member | undefined {
    const { ring } = this.#parts;
    const { version } = this.#held;
    return ring.topology.members.find((member) => (ring.usersVersionOf(member) ?? 0) > version);
  }
}

const digestOfRuns = (runs: Runs): string => digestOf([[JSON.stringify(runs)]]);
const encode = (message: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(message));
const decode = <Message>(body: Uint8Array): Message => JSON.parse(new TextDecoder().decode(body));
