/**
 * This node's part in deciding on versions of the topology: its votes, and the ballots that it
 * holds, one thing at a time.
 */
import { digestOf } from "../placement/digest.ts";
import {
  DECIDED,
  decide,
  type Runs,
  type ToldVotes,
  type Vote,
  Voter,
  type Votes,
} from "./ballots.ts";
import type { TopologyDocument } from "./document.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { ToldVote, TopologyAnswers, TopologyMessage } from "./messages.ts";
import { keepVotes } from "./persisted.ts";

export interface DecisionParts
  extends Pick<TopologyKeeperParts, "runtime" | "peers" | "ring" | "votes" | "persistence"> {
  readonly document: () => TopologyDocument;
  /** Undefined: the member does not answer. */
  ask(index: number, message: TopologyMessage): Promise<unknown>;
  /** The members have decided on a document. */
  take(decided: TopologyDocument): void;
}

/**
 * The longest wait between two ballots, and how often it is looked at whether it is this one's
 * turn, in ms.
 */
const MAX_REST_MS = 150;
const TURN_MS = 25;

export class Decisions {
  readonly #parts: DecisionParts;
  readonly #voter: Voter;
  /** The answers that recover() has received, by member index. */
  readonly #heard = new Map<number, ToldVotes>();
  #round = 0;
  #isBusy = false;

  constructor(parts: DecisionParts) {
    const { votes, persistence } = parts;
    this.#parts = parts;
    // Without a disk, others tell what was voted.
    const keep = async (given: Votes) => {
      if (persistence !== undefined) await keepVotes(persistence, given);
    };
    this.#voter = new Voter({ persisted: votes, keep });
  }

  /** Whether this node asks for a decision, or for the votes of others. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** This node has started anew, and does not vote before it has heard what it may have voted. */
  get lacksVotes(): boolean {
    return this.#voter.told.isFresh;
  }

  /**
   * What this node has voted. Nobody votes any more on a version that it works with: that is
   * decided, and needs no document.
   */
  get told(): ToldVotes {
    const { isFresh, votes } = this.#voter.told;
    const isDecided =
      votes.accepted !== undefined && votes.version <= this.#parts.document().version;
    return { isFresh, votes: isDecided ? { version: votes.version, promised: DECIDED } : votes };
  }

  /** Does one thing at a time that others are asked for. */
  async alone<T>(work: () => Promise<T>): Promise<T> {
    while (this.#isBusy) await this.#rest(TURN_MS);
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#isBusy = false;
    }
  }

  /**
   * Has the members decide on the next version; the document that it is. Undefined: too few answer.
   */
  async decide(next: TopologyDocument, ballots: number): Promise<TopologyDocument | undefined> {
    const { runtime, ring, document, take } = this.#parts;
    const voters = document().members.filter(({ tokens }) => tokens.length !== 0);
    for (let left = ballots; left > 0; left--) {
      if (document().version >= next.version) return document();
      const ballot = { round: ++this.#round, by: ring.topology.self.index };
      const runs = this.#runs;
      const knows = this.#digest;
      const decided = await decide(next, ballot, {
        voters: voters.map(({ index }) => index),
        promise: (voter, version) =>
          this.#askVote(voter, { type: "promise", version, ballot, knows }, runs),
        accept: (voter, accepted) =>
          this.#askVote(voter, { type: "accept", accepted, knows }, runs),
      });
      if (decided !== undefined) {
        take(decided);
        return decided;
      }
      const [random = 0] = runtime.randomBytes(1);
      if (left > 1) await this.#rest((MAX_REST_MS * random) / 255);
    }
    return undefined;
  }

  /**
   * Gets the votes that this node may have given in an earlier process; whether it may vote from
   * now on.
   */
  async recover(): Promise<boolean> {
    const { ask, document, ring } = this.#parts;
    const others = document().members.filter(
      ({ tokens, index }) => tokens.length !== 0 && index !== ring.topology.self.index,
    );
    // Any answer since this process started counts, so unstable links need not all work at once.
    await Promise.all(
      others.map(async ({ index }) => {
        const told = (await ask(index, { type: "votes" })) as TopologyAnswers["votes"] | undefined;
        if (told !== undefined) this.#heard.set(index, told);
      }),
    );
    const answers = others.flatMap(({ index }) => this.#heard.get(index) ?? []);
    return this.#voter.recover(answers, others.length);
  }

  /** The vote of this node: only who has the present version votes on the next one. */
  async vote(
    message: TopologyMessage & { readonly type: "promise" | "accept" },
  ): Promise<ToldVote> {
    const { ring, document } = this.#parts;
    const version =
      message.type === "promise" ? message.version : message.accepted.document.version;
    let given: Votes | undefined;
    if (version === document().version + 1) {
      given =
        message.type === "promise"
          ? await this.#voter.promise(version, message.ballot)
          : await this.#voter.accept(message.accepted);
    }
    const votes = given ?? this.#voter.told.votes;
    // Who asks for a promise must hear what was accepted before; all others need no document.
    const isHeard = message.type === "promise" && given !== undefined;
    return {
      isGiven: given !== undefined,
      run: ring.runId,
      // Of a thousand members each would tell 25 KB.
      ...(message.knows !== this.#digest && { runs: this.#runs }),
      votes: isHeard ? votes : { version: votes.version, promised: votes.promised },
    };
  }

  /** `runs`: what the message says that this node knows. */
  async #askVote(voter: number, message: TopologyMessage, runs: Runs): Promise<Vote | undefined> {
    const vote = (await this.#parts.ask(voter, message)) as ToldVote | undefined;
    const { round = 0 } = vote?.votes.promised ?? {};
    if (round < DECIDED.round) this.#round = Math.max(this.#round, round);
    return vote && { ...vote, runs: vote.runs ?? runs };
  }

  /** The same for equal processes. */
  get #digest(): string {
    const { turn } = this.#parts.peers;
    if (this.#digestAt !== turn) {
      this.#digestAt = turn;
      this.#known = digestOf([[JSON.stringify(this.#runs)]]);
    }
    return this.#known;
  }
  #digestAt = -1;
  #known = "";

  /** Its own process, and those of the members that it is linked with. */
  get #runs(): Runs {
    const { peers, ring } = this.#parts;
    const others = peers.open.flatMap(({ member, state }) =>
      state === undefined ? [] : [[member.index, state.runId] as const],
    );
    return Object.fromEntries([[ring.topology.self.index, ring.runId], ...others]);
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.runtime.after(ms, resolve));
  }
}
