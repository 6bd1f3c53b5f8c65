/**
 * Single-decree Paxos, which the members use to agree on each new version of the topology. The
 * voters are the members that own tokens in the current version. A decision needs a majority, so
 * two operators can never change the topology concurrently.
 *
 * A member that lost its votes in a restart does not vote until it has recovered them from the
 * other voters. It needs responses from a majority of the others that still have their votes, or
 * from all of the others. A vote from before the restart is ignored if any voter already knows the
 * member's new process. The Paxos of the ACL users (replicated-metadata/voted-record.ts) shares
 * both rules.
 */
import type { Invariant } from "../../base/invariant.ts";
import type { TopologyDocument } from "./document.ts";

/** A Paxos ballot number, made of a round and the proposer's index. The higher ballot wins. */
export interface Ballot {
  readonly round: number;
  readonly by: number;
}

/** The highest possible ballot. It is reported as the promise for a version that is decided. */
export const DECIDED: Ballot = { round: Number.MAX_SAFE_INTEGER, by: 0 };

export interface Accepted {
  readonly ballot: Ballot;
  readonly document: TopologyDocument;
}

/** The ballot that a member has promised and the proposal that it has accepted for a version. */
export interface Votes {
  readonly version: number;
  readonly promised?: Ballot | undefined;
  readonly accepted?: Accepted | undefined;
}

/** The run ids (process identities) that a member knows, by member index. */
export type Runs = Readonly<Record<string, string>>;

/** A voter's response, with its own run id and the run ids that it knows. */
export interface Vote {
  readonly isGiven: boolean;
  readonly run: string;
  readonly runs: Runs;
  readonly votes: Votes;
}

/** A voter's state, as reported to a member that is recovering its votes. */
export interface ToldVotes {
  /** True if the voter may have cast votes that it no longer remembers. */
  readonly isFresh: boolean;
  readonly votes: Votes;
}

export const isAbove = (one: Ballot, other: Ballot | undefined): boolean =>
  other === undefined ||
  one.round > other.round ||
  (one.round === other.round && one.by > other.by);

/**
 * Returns true if the reports of other voters include every decision that a restarted voter took
 * part in. `others` is the total number of other voters.
 */
export function canRecover(reports: readonly { isFresh: boolean }[], others: number): boolean {
  const knowing = reports.filter(({ isFresh }) => !isFresh).length;
  return knowing * 2 > others || reports.length >= others;
}

export interface VoterParts {
  /** The votes that the previous process persisted, or undefined if they are unknown. */
  readonly persisted: Votes | undefined;
  /** Persists the votes if the node has a disk, and resolves when they are durable. */
  keep(votes: Votes): Promise<void>;
  readonly invariant?: Invariant | undefined;
}

export class Voter {
  readonly #parts: VoterParts;
  #votes: Votes;
  #isFresh: boolean;

  constructor(parts: VoterParts) {
    this.#parts = parts;
    this.#votes = parts.persisted ?? { version: 0 };
    this.#isFresh = parts.persisted === undefined;
  }

  get told(): ToldVotes {
    return { isFresh: this.#isFresh, votes: this.#votes };
  }

  /**
   * Promises to reject all lower ballots, and returns the earlier votes. Returns undefined if the
   * voter has already promised an equal or higher ballot, or may not vote yet.
   */
  async promise(version: number, ballot: Ballot): Promise<Votes | undefined> {
    const before = this.#of(version);
    if (this.#isFresh || !isAbove(ballot, before.promised)) return undefined;
    await this.#set({ ...before, promised: ballot });
    return before;
  }

  async accept({ ballot, document }: Accepted): Promise<Votes | undefined> {
    const before = this.#of(document.version);
    if (this.#isFresh || (before.promised !== undefined && isAbove(before.promised, ballot))) {
      return undefined;
    }
    const { version } = document;
    const votes = { version, promised: ballot, accepted: { ballot, document } };
    await this.#set(votes);
    return votes;
  }

  /**
   * Recovers this voter's state from the other voters' reports. `others` is the total number of
   * other voters. Returns true if this voter may now vote.
   */
  async recover(told: readonly ToldVotes[], others: number): Promise<boolean> {
    if (!this.#isFresh || !canRecover(told, others)) return !this.#isFresh;
    const version = Math.max(0, ...told.map(({ votes }) => votes.version));
    let votes: Votes = { version };
    for (const other of told) {
      if (other.votes.version !== version) continue;
      const { promised, accepted } = other.votes;
      if (promised !== undefined && isAbove(promised, votes.promised))
        votes = { ...votes, promised };
      if (accepted !== undefined && isAbove(accepted.ballot, votes.accepted?.ballot)) {
        votes = { ...votes, accepted };
      }
    }
    await this.#set(votes);
    this.#isFresh = false;
    return true;
  }

  #of(version: number): Votes {
    return this.#votes.version === version ? this.#votes : { version };
  }

  #set(votes: Votes): Promise<void> {
    const { invariant } = this.#parts;
    if (invariant !== undefined) checkVotes(invariant, this.#of(votes.version), votes);
    this.#votes = votes;
    return this.#parts.keep(votes);
  }
}

/** Checks a change of a voter's votes on one version. */
function checkVotes(invariant: Invariant, before: Votes, after: Votes): void {
  const isAtLeast = (one: Ballot | undefined, other: Ballot | undefined) =>
    other === undefined ||
    (one !== undefined && (one.round - other.round || one.by - other.by) >= 0);
  const [old, { promised, accepted, version }] = [before.accepted, after];
  const ballots = { version, promised, accepted: accepted?.ballot };
  invariant(isAtLeast(promised, before.promised), "a topology promise never decreases", {
    ...ballots,
    before: before.promised,
  });
  invariant(isAtLeast(promised, accepted?.ballot), "an accepted ballot has been promised", ballots);
  invariant(
    isAtLeast(accepted?.ballot, old?.ballot),
    "an accepted ballot never decreases",
    ballots,
  );
  if (old === undefined || accepted === undefined || !isAtLeast(old.ballot, accepted.ballot))
    return;
  const isSame = JSON.stringify(old.document) === JSON.stringify(accepted.document);
  invariant(isSame, "a ballot proposes one topology", ballots);
}

export interface BallotParts {
  /** The indexes of all voters. */
  readonly voters: readonly number[];
  /**
   * Asks a voter for its promise. Resolves to undefined if it does not respond or does not vote.
   */
  promise(voter: number, version: number, ballot: Ballot): Promise<Vote | undefined>;
  accept(voter: number, accepted: Accepted): Promise<Vote | undefined>;
  readonly invariant?: Invariant | undefined;
}

/**
 * Runs one ballot. Returns the decided document, which is either `document` or a proposal that a
 * voter had already accepted. Returns undefined if there was no majority, in which case the outcome
 * is unknown.
 */
export async function decide(
  document: TopologyDocument,
  ballot: Ballot,
  { voters, promise, accept, invariant }: BallotParts,
): Promise<TopologyDocument | undefined> {
  const { version } = document;
  const promises = await Promise.all(voters.map((voter) => promise(voter, version, ballot)));
  const given = validVotes(voters, promises);
  if (given.length * 2 <= voters.length) return undefined;
  let accepted: Accepted = { ballot: { round: -1, by: -1 }, document };
  for (const { votes } of given) {
    if (votes.accepted !== undefined && isAbove(votes.accepted.ballot, accepted.ballot)) {
      accepted = votes.accepted;
    }
  }
  const proposed = { ballot, document: accepted.document };
  invariant?.(
    2 * new Set(voters.filter((_, i) => promises[i]?.isGiven)).size > voters.length,
    "a topology is proposed only after a majority has promised",
    { version, ballot, voters },
  );
  invariant?.(
    isAbove(ballot, accepted.ballot) && proposed.document.version === version,
    "a proposer adopts only an earlier ballot on the same version",
    { version, ballot, adopted: accepted.ballot },
  );
  const answers = await Promise.all(voters.map((voter) => accept(voter, proposed)));
  return validVotes(voters, answers).length * 2 > voters.length ? proposed.document : undefined;
}

/** Returns the granted votes, except those from processes that another voter knows have exited. */
export function validVotes<V extends Omit<Vote, "votes">>(
  voters: readonly number[],
  votes: readonly (V | undefined)[],
): V[] {
  // Most voters share the same run ids, so check each distinct set only once.
  const known = [...new Set(votes.flatMap((vote) => (vote === undefined ? [] : [vote.runs])))];
  return votes.filter((vote, i): vote is V => {
    if (vote?.isGiven !== true) return false;
    return known.every((runs) => (runs[voters[i]!] ?? vote.run) === vote.run);
  });
}
