/**
 * What scripts write, in log version 1. A leader notes it of each entry that it applies, and tells the others together with the news that the entry is committed. They do
 * these writes in the place of the script, which takes much less time. Who has not heard of them, or wants the replies, runs the script.
 */
import { Copies } from "../base/copies.ts";
import type { OwnMember } from "../group/own-member.ts";
import type { WrittenEntry } from "../group/written-entry.ts";
import type { Message } from "../raft/message.ts";
import type { LogIndex, NodeId, Position } from "../raft/position.ts";
import type { ScriptRun } from "./script-run.ts";

type Writes = WrittenEntry["scripts"];

/** What a member that applies an entry does about its scripts. */
export interface EntryScripts {
  /** Log version 1: what the leader has told of them; undefined: nothing. */
  readonly told?: Writes | undefined;
  /** Log version 1: where it is noted what they write; undefined: nobody asks. */
  readonly noted?: (Uint8Array | undefined)[] | undefined;
  /** Log version 2: runs them, or applies their outcome. */
  readonly run?: ScriptRun;
}

/** Entries that are remembered at most, and bytes of their writes: who lags behind further runs the scripts. */
const MOST_ENTRIES = 256;
const MOST_BYTES = 8 * 1024 * 1024;

export class ScriptWrites {
  /** What this member has noted as a leader, and what it was told, each with the oldest first. */
  readonly #noted = new Remembered();
  readonly #heard = new Remembered();
  readonly #copies = new Copies();
  /** Up to where each member was told of commits. */
  readonly #toldTo = new Map<NodeId, LogIndex>();

  /** Has an entry applied. `leads`: others want to know of its scripts. */
  around<Result>(
    { index, term }: Position,
    leads: boolean,
    apply: (scripts: EntryScripts) => Result,
  ): Result {
    const noted: (Uint8Array | undefined)[] | undefined = leads ? [] : undefined;
    const result = apply({ told: this.#heard.take(index, term), noted });
    if (noted?.some((one) => one !== undefined) === true) {
      this.#noted.add({ at: { index, term }, scripts: noted });
    }
    return result;
  }

  /** Sends a message; what its receiver has to know before it hears of commits goes first. */
  send(own: Pick<OwnMember, "sendTo" | "sendMessage">, message: Message): void {
    if (message.type === "append") {
      const news = this.#newsFor(message.to, message.committed);
      for (const { at, scripts } of news) own.sendTo(message.to, { type: "written", at, scripts });
    }
    own.sendMessage(message);
  }

  #newsFor(member: NodeId, committed: LogIndex): readonly WrittenEntry[] {
    const before = this.#toldTo.get(member) ?? 0;
    if (committed <= before) return NOTHING;
    this.#toldTo.set(member, committed);
    return this.#noted.between(before, committed);
  }

  /** The leader has told what the scripts of an entry have written. The bytes need not stay. */
  heard({ at, scripts }: WrittenEntry): void {
    this.#heard.add({ at, scripts: scripts.map((one) => one && this.#copies.of(one)) });
  }
}

const NOTHING: readonly WrittenEntry[] = [];

class Remembered {
  #entries: WrittenEntry[] = [];
  #bytes = 0;

  add(entry: WrittenEntry): void {
    this.#entries.push(entry);
    this.#bytes += bytesOf(entry);
    while (this.#entries.length > MOST_ENTRIES || this.#bytes > MOST_BYTES) this.#dropFirst();
  }

  between(after: LogIndex, to: LogIndex): readonly WrittenEntry[] {
    if (this.#entries.length === 0) return NOTHING;
    return this.#entries.filter(({ at }) => at.index > after && at.index <= to);
  }

  /** What is known of an entry; all before it is forgotten. */
  take(index: LogIndex, term: number): Writes | undefined {
    let scripts: Writes | undefined;
    while (this.#entries.length !== 0 && this.#entries[0]!.at.index <= index) {
      const first = this.#dropFirst();
      if (first.at.index === index && first.at.term === term) scripts = first.scripts;
    }
    return scripts;
  }

  #dropFirst(): WrittenEntry {
    const first = this.#entries.shift()!;
    this.#bytes -= bytesOf(first);
    return first;
  }
}

const bytesOf = ({ scripts }: WrittenEntry): number =>
  scripts.reduce((sum, one) => sum + (one?.length ?? 0), 0);
