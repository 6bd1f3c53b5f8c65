/**
 * Leader leases. A leader that a quorum has recently acknowledged can serve reads locally, because
 * no other leader can exist yet. This relies on a promise: after hearing from a leader, a member
 * does not vote until the lease time has passed, even if it loses its link to the leader.
 */
import { agreedIndex, type Configuration } from "./configuration.ts";
import type { NodeId } from "./position.ts";

export interface LeaseTerms {
  /** How long a member refuses to vote after hearing from a leader, in ms. */
  readonly ms: number;
  /** Returns the time of a monotonic clock, in ms. */
  now(): number;
}

/** The fraction of the lease time that a leader relies on. The rest allows for clock drift. */
const CERTAIN_SHARE = 0.9;
/** The number of heartbeat rounds whose send time is remembered. */
const MAX_ROUNDS = 256;

/** A follower's promise not to vote while the leader's lease may be valid. */
export class VotePromise {
  readonly #terms: LeaseTerms | undefined;
  #until = Number.NEGATIVE_INFINITY;

  /** Without `terms`, leases are disabled and the promise never holds. */
  constructor(terms: LeaseTerms | undefined) {
    this.#terms = terms;
  }

  /**
   * Restarts the promise. Called on each message from the leader, and after a restart, when the
   * time of the last such message is unknown.
   */
  renew(): void {
    if (this.#terms !== undefined) this.#until = this.#terms.now() + this.#terms.ms;
  }

  get holds(): boolean {
    return this.#terms !== undefined && this.#terms.now() < this.#until;
  }
}

/** The leader's side of the lease. */
export class Lease {
  readonly #terms: LeaseTerms;
  /** The time at which the first heartbeat of each round was sent. */
  readonly #begun = new Map<number, number>();
  /** For each member, the send time of the latest heartbeat that it has acknowledged. */
  readonly #heard = new Map<NodeId, number>();
  #isEnded = false;
  /**
   * The expiry time for #configuration. Every read checks it, so it is cached until the next
   * response.
   */
  #until = Number.NEGATIVE_INFINITY;
  #configuration: Configuration | undefined;

  constructor(terms: LeaseTerms) {
    this.#terms = terms;
  }

  /** Records that the heartbeats of a new round are being sent now. */
  begins(round: number): void {
    this.#begun.set(round, this.#terms.now());
    if (this.#begun.size <= MAX_ROUNDS) return;
    const [oldest] = this.#begun.keys();
    this.#begun.delete(oldest!);
  }

  answered(from: NodeId, round: number): void {
    const begun = this.#begun.get(round);
    if (begun === undefined) return;
    this.#heard.set(from, Math.max(begun, this.#heard.get(from) ?? Number.NEGATIVE_INFINITY));
    this.#configuration = undefined;
  }

  /**
   * Ends the lease permanently, because a leadership transfer overrides the followers' promises.
   */
  end(): void {
    this.#isEnded = true;
  }

  /**
   * Returns true if no other member can have become leader yet. Call it after reading the data that
   * it is meant to validate.
   */
  holds(self: NodeId, configuration: Configuration): boolean {
    if (this.#isEnded) return false;
    if (this.#configuration !== configuration) {
      const heard = agreedIndex(configuration, (id) =>
        id === self ? Number.POSITIVE_INFINITY : (this.#heard.get(id) ?? Number.NEGATIVE_INFINITY),
      );
      this.#until = heard + this.#terms.ms * CERTAIN_SHARE;
      this.#configuration = configuration;
    }
    return this.#terms.now() < this.#until;
  }
}
