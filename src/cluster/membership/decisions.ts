/**
 * This node's role in the Paxos decisions on topology versions (ballots.ts). The node answers as a
 * voter, and runs its own ballots one at a time as a proposer.
 */
import { RingletError } from "../../base/errors.ts";
import { sleep } from "../../base/sleep.ts";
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
  /** Sends a request to a member. Resolves to undefined if the member does not respond. */
  ask(index: number, message: TopologyMessage): Promise<unknown>;
  /** Called with each document that has been decided. */
  take(decided: TopologyDocument): void;
}

/**
 * The maximum random delay between two ballots, and the polling interval of alone(), both in ms.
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
    // Without a disk, the votes are recovered from the other members after a restart.
    const keep = async (given: Votes) => {
      if (persistence === undefined) return;
      await keepVotes(persistence, given);
      if (given.promised !== undefined) await parts.ring.rollback?.markVote();
    };
    this.#voter = new Voter({ persisted: votes, keep, invariant: parts.runtime.invariant });
  }

  /** True while this node is running a ballot or recovering its votes. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** True if this node cannot vote yet, because it has not recovered its votes since it started. */
  get lacksVotes(): boolean {
    return this.#voter.told.isFresh;
  }

  /**
   * This node's votes, as reported to other members. A version that this node already uses is
   * reported as decided, without its document, so that the recipient cannot vote on it again.
   */
  get told(): ToldVotes {
    const { isFresh, votes } = this.#voter.told;
    const isDecided =
      votes.accepted !== undefined && votes.version <= this.#parts.document().version;
    return { isFresh, votes: isDecided ? { version: votes.version, promised: DECIDED } : votes };
  }

  /** Runs `work` exclusively, so that only one ballot or periodic recovery runs at a time. */
  async alone<T>(work: () => Promise<T>): Promise<T> {
    while (this.#isBusy) await sleep(this.#parts.runtime, TURN_MS);
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#isBusy = false;
    }
  }

  /**
   * Proposes the next version in up to `ballots` ballots. Returns the decided document, which may
   * differ from `next`, or undefined if no ballot reached a majority.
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
        invariant: runtime.invariant,
      });
      if (decided !== undefined) {
        take(decided);
        return decided;
      }
      const [random = 0] = runtime.randomBytes(1);
      if (left > 1) await sleep(this.#parts.runtime, (MAX_REST_MS * random) / 255);
    }
    return undefined;
  }

  /**
   * Recovers the votes that this node may have cast before it restarted. Returns true if the node
   * may now vote.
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
    return this.#voter.recover(answers, others.length).catch((error: unknown) => {
      // The member stays without a vote until its disk works again.
      if (error instanceof RingletError && error.code.startsWith("DISK_")) return false;
      throw error;
    });
  }

  /** Answers a Paxos request. A node votes only on the version that follows its current one. */
  async vote(
    message: TopologyMessage & { readonly type: "promise" | "accept" },
  ): Promise<ToldVote> {
    const { ring, document } = this.#parts;
    // The proposer, which may be this node, can use up its ballots before the next periodic recovery.
    if (this.lacksVotes && message.type === "promise") await this.recover();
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
    // Only a granted promise must include the previously accepted document.
    const isHeard = message.type === "promise" && given !== undefined;
    return {
      isGiven: given !== undefined,
      run: ring.runId,
      // Omit the run ids if the proposer knows the same ones. With 1,000 members, they would add 25
      // KB to every response.
      ...(message.knows !== this.#digest && { runs: this.#runs }),
      votes: isHeard ? votes : { version: votes.version, promised: votes.promised },
    };
  }

  /**
   * Requests a vote. `runs` are the run ids whose digest is in `message`. They are used if the
   * response omits its own.
   */
  async #askVote(voter: number, message: TopologyMessage, runs: Runs): Promise<Vote | undefined> {
    const vote = (await this.#parts.ask(voter, message)) as ToldVote | undefined;
    const { round = 0 } = vote?.votes.promised ?? {};
    if (round < DECIDED.round) this.#round = Math.max(this.#round, round);
    return vote && { ...vote, runs: vote.runs ?? runs };
  }

  /** A digest of the run ids that this node knows. */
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

  /** The run ids of this node and of the connected members. */
  get #runs(): Runs {
    const { peers, ring } = this.#parts;
    const others = peers.open.flatMap(({ member, state }) =>
      state === undefined ? [] : [[member.index, state.runId] as const],
    );
    return Object.fromEntries([[ring.topology.self.index, ring.runId], ...others]);
  }
}
