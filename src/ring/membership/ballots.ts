/**
 * How the members agree on the next version of the topology: by one ballot after the other (Paxos),
 * each for one document, among those that own tokens in the present one. More than half of them
 * must take part, so that two operators never change it at once.
 *
 * A member that has lost its votes with its process takes no part before it has those of the
 * others: of more than half of them, or of all where more have lost theirs. A vote that it gave
 * before is void for everybody who knows its new process by then.
 */
import type { TopologyDocument } from "./document.ts";

/** Who counts votes, and which time: a greater one wins. */
export interface Ballot {
  readonly round: number;
  readonly by: number;
}

/** Above all others: in the place of a promise for a version that is decided. */
export const DECIDED: Ballot = { round: Number.MAX_SAFE_INTEGER, by: 0 };

export interface Accepted {
  readonly ballot: Ballot;
  readonly document: TopologyDocument;
}

/** What a member has promised and accepted for a version. */
export interface Votes {
  readonly version: number;
  readonly promised?: Ballot | undefined;
  readonly accepted?: Accepted | undefined;
}

/** The processes of members as one of them knows them, by index. */
export type Runs = Readonly<Record<string, string>>;

/** The answer of a voter: its process, and those that it knows. */
export interface Vote {
  readonly isGiven: boolean;
  readonly run: string;
  readonly runs: Runs;
  readonly votes: Votes;
}

/** A voter that tells what it has voted. */
export interface ToldVotes {
  /** It has lost votes that it may have given. */
  readonly isFresh: boolean;
  readonly votes: Votes;
}

export const isAbove = (one: Ballot, other: Ballot | undefined): boolean =>
  other === undefined ||
  one.round > other.round ||
  (one.round === other.round && one.by > other.by);

export interface VoterParts {
  /** What it had voted when its last process ended; undefined: nobody knows. */
  readonly persisted: Votes | undefined;
  /** Resolves when the votes outlive the process, where anything does. */
  keep(votes: Votes): Promise<void>;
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
   * Promises to take part in nothing below a ballot; undefined: it has promised more, or may not
   * vote.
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
   * Takes over what others have voted, `others` being how many there are. Whether it may vote from
   * now on.
   */
  async recover(told: readonly ToldVotes[], others: number): Promise<boolean> {
    const knowing = told.filter(({ isFresh }) => !isFresh).length;
    if (!this.#isFresh || (knowing * 2 <= others && told.length < others)) return !this.#isFresh;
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
    this.#votes = votes;
    return this.#parts.keep(votes);
  }
}

export interface BallotParts {
  /** Indexes of all who may vote. */
  readonly voters: readonly number[];
  /** Asks a voter; undefined: it does not answer, or does not vote. */
  promise(voter: number, version: number, ballot: Ballot): Promise<Vote | undefined>;
  accept(voter: number, accepted: Accepted): Promise<Vote | undefined>;
}

/**
 * Has the voters decide on a version: the document, or another one that some have accepted already.
 * Undefined: too few have taken part, and whether it is decided is unknown.
 */
export async function decide(
  document: TopologyDocument,
  ballot: Ballot,
  { voters, promise, accept }: BallotParts,
): Promise<TopologyDocument | undefined> {
  const { version } = document;
  const promises = await Promise.all(voters.map((voter) => promise(voter, version, ballot)));
  const given = valid(voters, promises);
  if (given.length * 2 <= voters.length) return undefined;
  let accepted: Accepted = { ballot: { round: -1, by: -1 }, document };
  for (const { votes } of given) {
    if (votes.accepted !== undefined && isAbove(votes.accepted.ballot, accepted.ballot)) {
      accepted = votes.accepted;
    }
  }
  const proposed = { ballot, document: accepted.document };
  const answers = await Promise.all(voters.map((voter) => accept(voter, proposed)));
  return valid(voters, answers).length * 2 > voters.length ? proposed.document : undefined;
}

/** Votes that are given, but for those of processes that another voter knows to be over. */
function valid(voters: readonly number[], votes: readonly (Vote | undefined)[]): Vote[] {
  // Most know the same.
  const known = [...new Set(votes.flatMap((vote) => (vote === undefined ? [] : [vote.runs])))];
  return votes.filter((vote, i): vote is Vote => {
    if (vote?.isGiven !== true) return false;
    return known.every((runs) => (runs[voters[i]!] ?? vote.run) === vote.run);
  });
}
