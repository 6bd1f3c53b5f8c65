/**
 * Generates random histories of a Raft group. Messages are reordered, delayed, duplicated or lost,
 * members crash at any point and restart, the membership changes, and snapshots are taken. Raft's
 * safety properties are checked on all members after every step.
 */
import type { Entry } from "../../../src/raft/entry.ts";
import type { Message } from "../../../src/raft/message.ts";
import type { LogIndex, NodeId, Term } from "../../../src/raft/position.ts";
import { Random } from "../../fuzz/random.ts";
import { Group, type GroupOptions, type Member, text } from "./group.ts";

const FOUNDERS = ["a", "b", "c"];
const ALL = [...FOUNDERS, "d", "e"];

/** The frequency of each event per thousand steps. */
const USUAL = {
  deliver: 300,
  handle: 450,
  tick: 130,
  start: 30,
  propose: 40,
  read: 20,
  crash: 3,
  cut: 2,
  change: 6,
  transfer: 3,
  snapshot: 5,
  lose: 3,
  repeat: 10,
};
type Rates = Record<keyof typeof USUAL, number>;
/**
 * Weights that vary the mix of events between runs. Some bugs need many events of one kind, and
 * others need none of another.
 */
const MORE_OR_LESS = [0, 1, 1, 1, 5];

/** Counts the situations that a history reached. Histories that never reach them prove nothing. */
export interface Met {
  elections: number;
  committed: number;
  reads: number;
  crashes: number;
  changes: number;
  snapshots: number;
}

export function runChaos(Class: GroupOptions["raft"], seed: number, steps: number): Met {
  return new Chaos(Class, seed).run(steps);
}

class Chaos {
  readonly #random: Random;
  readonly #group: Group;
  readonly #promises = new Promises();
  readonly #met: Met = {
    elections: 0,
    committed: 0,
    reads: 0,
    crashes: 0,
    changes: 0,
    snapshots: 0,
  };
  #cut = new Set<NodeId>();
  readonly #rates: Rates;
  readonly #sum: number;
  #names = 0;

  constructor(Class: GroupOptions["raft"], seed: number) {
    this.#random = new Random(seed);
    const configuration = { voters: FOUNDERS, outgoing: [], learners: [] };
    const limits = { electionTicks: 5, maxAppendBytes: 200, maxAppendsInFlight: 3 };
    // Every fourth history has no persistence, so a member that died could only return as a new
    // member.
    const isVolatile = seed % 4 === 0;
    this.#group = new Group({ raft: Class, configuration, limits, seed, isVolatile });
    // Every second history has a fixed membership, so that each member sees more events.
    const isFixed = seed % 2 === 0;
    if (!isFixed) for (const id of ALL.slice(FOUNDERS.length)) this.#group.add(id);
    const { deliver, handle, tick, start, ...others } = USUAL;
    const drawn = Object.entries(others).map(([what, rate]) => [
      what,
      rate * this.#pick(MORE_OR_LESS),
    ]);
    this.#rates = { deliver, handle, tick, start, ...Object.fromEntries(drawn) };
    if (isFixed) this.#rates.change = 0;
    if (isVolatile) this.#rates.crash = 0;
    this.#sum = Object.values(this.#rates).reduce((sum, rate) => sum + rate, 0);
  }

  run(steps: number): Met {
    for (let step = 0; step < steps; step++) {
      const member = this.#pick(this.#members);
      const touched = this.#step(member);
      if (touched !== undefined) this.#promises.hold(touched);
    }
    const { terms, committed } = this.#promises;
    return { ...this.#met, elections: terms, committed };
  }

  /** Runs one random event, and returns the member that it affected. */
  #step(member: Member): Member | undefined {
    const { raft, isUp } = member;
    const what = this.#draw();
    if (what === "deliver") return this.#deliver();
    if (what === "start") return this.#start();
    if (what === "cut") this.#cut = new Set(this.#random.oneIn(2) ? [member.id] : []);
    if (what === "lose") this.#group.network.splice(this.#someMessage, 1);
    if (what === "repeat") this.#group.network.push(...this.#group.network.slice(-1));
    if (!isUp) return undefined;
    if (what === "handle") this.#handle(member);
    if (what === "tick") raft.tick();
    if (what === "propose") raft.propose([text(`${this.#names++}`)]);
    if (what === "read") this.#read(member);
    if (what === "transfer") raft.transfer(this.#pick(ALL));
    if (what === "change") this.#change(member);
    if (what === "snapshot") this.#snapshot(member);
    if (what === "crash") {
      this.#met.crashes++;
      this.#group.crash(member);
    }
    return member;
  }

  /** Processes all or part of a member's Ready. The member may crash after any part. */
  #handle(member: Member): void {
    const isWhole = !this.#random.oneIn(4);
    while (this.#group.handle(member) && isWhole);
  }

  #draw(): keyof Rates {
    let left = this.#random.below(this.#sum);
    for (const [what, rate] of Object.entries(this.#rates)) {
      left -= rate;
      if (left < 0) return what as keyof Rates;
    }
    return "deliver";
  }

  #deliver(): Member | undefined {
    const [message] = this.#group.network.splice(this.#someMessage, 1);
    if (message === undefined || this.#isCut(message)) return undefined;
    this.#group.deliver(message);
    return this.#group.member(message.to);
  }

  /** Picks a message, usually the oldest. */
  get #someMessage(): number {
    return this.#random.oneIn(4) ? this.#random.below(this.#group.network.length) : 0;
  }

  get #members(): readonly Member[] {
    return [...this.#group.members.values()];
  }

  #isCut({ from, to }: Message): boolean {
    return this.#cut.has(from) !== this.#cut.has(to);
  }

  #start(): Member | undefined {
    const down = this.#members.filter(({ isUp }) => !isUp);
    if (down.length === 0) return undefined;
    const member = this.#pick(down);
    this.#group.restart(member);
    return member;
  }

  /** Starts a read, which must see everything that was committed on any member when it started. */
  #read(member: Member): void {
    const id = this.#promises.readBegins();
    member.raft.readIndex(id);
    this.#met.reads++;
  }

  #change({ raft }: Member): void {
    const voters = ALL.filter(() => !this.#random.oneIn(3));
    if (voters.length === 0) return;
    const learners = ALL.filter((id) => !voters.includes(id) && this.#random.oneIn(2));
    if (raft.change({ voters, learners }).outcome === "appended") this.#met.changes++;
  }

  #snapshot(member: Member): void {
    this.#group.takeSnapshot(member, this.#random.below(4));
    this.#met.snapshots++;
  }

  #pick<One>(from: readonly One[]): One {
    return this.#random.pick(from);
  }
}

/** Checks the invariants that hold in every history. */
class Promises {
  readonly #leaders = new Map<Term, NodeId>();
  /** The content of each entry and the term of the entry before it, by index and term. */
  readonly #entries = new Map<string, string>();
  readonly #committed: string[] = [];
  /** The commit index at the start of each read. */
  readonly #reads: LogIndex[] = [];
  readonly #seen = new Map<Member, { committed: LogIndex; applied: LogIndex; raft: unknown }>();

  get terms(): number {
    return this.#leaders.size;
  }

  get committed(): number {
    return this.#committed.length;
  }

  readBegins(): number {
    return this.#reads.push(this.#committed.length) - 1;
  }

  hold(member: Member): void {
    if (!member.isUp) return;
    const { id, raft, reads } = member;
    const { log, term } = raft;
    if (raft.role === "leader") {
      const leader = this.#leaders.get(term) ?? id;
      if (leader !== id) throw new Error(`${leader} and ${id} lead in term ${term}`);
      this.#leaders.set(term, id);
    }
    const before = this.#seen.get(member);
    const isSame = before?.raft === raft;
    if (isSame && log.committed < before.committed) {
      throw new Error(
        `the commit index of ${id} went back from ${before.committed} to ${log.committed}`,
      );
    }
    const from = isSame ? before.committed : log.start.index;
    for (const entry of log.slice(Math.max(from, log.start.index) + 1, Number.POSITIVE_INFINITY)) {
      this.#holdEntry(id, entry, log.termAt(entry.index - 1)!, entry.index <= log.committed);
    }
    for (const entry of member.applied.slice(isSame ? before.applied : 0)) {
      this.#holdCommitted(id, entry);
    }
    this.#seen.set(member, { committed: log.committed, applied: member.applied.length, raft });
    for (const [read, index] of reads) {
      if (index < this.#reads[read]!) {
        throw new Error(`${id} reads at ${index}, and ${this.#reads[read]} was committed before`);
      }
    }
    reads.clear();
  }

  #holdEntry(id: NodeId, entry: Entry, termBefore: Term, isCommitted: boolean): void {
    const place = `${entry.index} of term ${entry.term}`;
    const what = `${contentOf(entry)} behind term ${termBefore}`;
    const known = this.#entries.get(place);
    if (known !== undefined && known !== what) {
      throw new Error(`entry ${place} is ${what} on ${id}, and ${known} elsewhere`);
    }
    this.#entries.set(place, what);
    if (isCommitted) this.#holdCommitted(id, entry);
  }

  #holdCommitted(id: NodeId, entry: Entry): void {
    const what = `${contentOf(entry)} of term ${entry.term}`;
    const known = this.#committed[entry.index - 1];
    if (known !== undefined && known !== what) {
      throw new Error(`${id} has committed ${what} at ${entry.index}, and ${known} was`);
    }
    this.#committed[entry.index - 1] = what;
  }
}

function contentOf(entry: Entry): string {
  switch (entry.kind) {
    case "command":
      return new TextDecoder().decode(entry.command);
    case "configuration":
      return JSON.stringify(entry.configuration);
    case "empty":
      return "nothing";
  }
}
