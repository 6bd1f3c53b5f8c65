/**
 * One value that every member holds, and that changes only with a majority of all members. A change
 * is one round of Paxos: the members promise a ballot and return their values, and then accept the
 * changed value under that ballot, which becomes its version. So each change builds on all
 * acknowledged changes, and a member can safely copy any value with a higher version. Members
 * report their version in their state (NodeState.users), so nothing is sent until the first change.
 *
 * Requests and responses are JSON.
 */
import { RingletError } from "../../base/errors.ts";
import { toHex } from "../../base/hex.ts";
import type { Runtime } from "../../base/runtime.ts";
import { otherMembers } from "../commands/broadcast.ts";
import type { RingLinks } from "../peers/ring-links.ts";
import type { Member } from "../placement/topology.ts";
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
}

export interface VotingRing extends RingPort, Pick<RingLinks, "onMembers"> {
  /** See Readiness.isMeeting. */
  readonly isMeeting: boolean;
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

type Request<T> =
  | { readonly kind: "read" }
  | { readonly kind: "promise"; readonly ballot: number }
  | ({ readonly kind: "accept" } & Versioned<T>);

interface Response<T> extends StoredVote<T> {
  readonly agrees: boolean;
  readonly veto?: string | undefined;
}

const REMEMBERED_CHANGES = 64;
/** The longest pause after a lost vote, in ms. */
const MAX_PAUSE_MS = 64;

export class VotedRecord<T> {
  /** True once this member has been as new as a majority of the members since it started. */
  isConfirmed = false;
  readonly #parts: VotedRecordParts<T>;
  readonly #createdAt: number;
  #held: Versioned<T> = { version: 0, value: undefined, changes: [] };
  #promised = 0;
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

  restore({ promised, ...held }: StoredVote<T>): void {
    this.#promised = promised;
    this.#held = held;
    this.#parts.ring.announceUsers(held.version);
  }

  /** Fetches a newer value if a member has one. Must also be called periodically. */
  compare(): void {
    const { ring, changed } = this.#parts;
    const newer = this.#newerMember();
    if (newer === undefined && !this.isConfirmed) {
      const heard = otherMembers(ring).filter((one) => ring.usersVersionOf(one) !== undefined);
      this.isConfirmed = isMajority(heard.length + 1, ring.topology.members.length);
    }
    changed();
    if (newer === undefined || this.#isFetching) return;
    this.#isFetching = true;
    void this.#ask(newer, { kind: "read" }).then((response) => {
      this.#isFetching = false;
      if (response !== undefined) this.#adopt(response);
    });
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
    for (let ballot = this.#promised + 1; ; ) {
      let responses = await this.#askAll({ kind: "promise", ballot });
      const veto = responses.find((response) => response.veto !== undefined)?.veto;
      if (veto !== undefined && !wasSent) throw new RingletError("REFUSED", veto);
      if (this.#hasWon(responses)) {
        const newest = responses.reduce((a, b) => (b.version > a.version ? b : a));
        const value = newest.changes.includes(id) ? newest.value : edit(newest.value);
        const changes = [...new Set([id, ...newest.changes])].slice(0, REMEMBERED_CHANGES);
        wasSent = true;
        responses = await this.#askAll({ kind: "accept", version: ballot, value, changes });
        if (this.#hasWon(responses)) return;
      }
      const all = ring.topology.members.length;
      if (!isMajority(responses.length, all) || runtime.monotonic() >= deadline) {
        const votes = responses.filter(({ agrees }) => agrees).length;
        const text = `only ${votes} of ${all} members have confirmed the change, and it needs more than half`;
        throw new RingletError(wasSent ? "OUTCOME_UNKNOWN" : "NO_MAJORITY", text);
      }
      const pauseMs = 1 + (runtime.randomBytes(1)[0]! % MAX_PAUSE_MS);
      await new Promise<void>((resolve) => runtime.after(pauseMs, resolve));
      ballot = Math.max(this.#promised, ...responses.map(({ promised }) => promised)) + 1;
    }
  }

  #hasWon(responses: readonly Response<T>[]): boolean {
    const { members } = this.#parts.ring.topology;
    return isMajority(responses.filter(({ agrees }) => agrees).length, members.length);
  }

  /** Asks all connected members. Does not wait for those that the failure detector suspects. */
  async #askAll(request: Request<T>): Promise<Response<T>[]> {
    const { ring } = this.#parts;
    const responses = await Promise.all([
      this.#serve(request),
      ...otherMembers(ring).map((member) => {
        const response = this.#ask(member, request);
        return ring.isDoubted(member) ? undefined : response;
      }),
    ]);
    return responses.filter((response) => response !== undefined);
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
    let agrees = false;
    // A member that has restarted without its disk must first catch up with a majority.
    if (request.kind === "promise" && this.isConfirmed && veto === undefined) {
      agrees = request.ballot > this.#promised;
      if (agrees) {
        this.#promised = request.ballot;
        this.#save();
      }
    } else if (request.kind === "accept") {
      agrees = request.version >= this.#promised;
      this.#adopt(request);
    }
    const response = { ...this.#held, promised: this.#promised, agrees, veto };
    const isSaved = await this.#saved.then(
      () => true,
      () => false,
    );
    return { ...response, agrees: agrees && isSaved };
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
    this.#saved = this.#parts.save({ ...this.#held, promised: this.#promised });
    this.#saved.catch(() => {});
  }

  #newerMember(): Member | undefined {
    const { ring } = this.#parts;
    const { version } = this.#held;
    return ring.topology.members.find((member) => (ring.usersVersionOf(member) ?? 0) > version);
  }
}

const encode = (message: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(message));
const decode = <Message>(body: Uint8Array): Message => JSON.parse(new TextDecoder().decode(body));
