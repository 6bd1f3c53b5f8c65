/**
 * Follows a split on a member of the new shard. The member first copies the log of the old shard as
 * a learner. When the topology document reports the outcome, it either discards the copy or *forks*
 * it: it cuts the log at the split, appends two entries that every member of the new shard derives
 * from the document, and continues in the new group with the same table and files.
 *
 * A marker on disk says that the files are such a copy, so a restart resumes at the right step.
 */
import { sameBytes } from "../../base/same-bytes.ts";
import { sleep } from "../../base/sleep.ts";
import type { ShardOrigin } from "../../cluster/membership/document.ts";
import { haveMajority } from "../../group/membership/voters.ts";
import type { Entry } from "../../raft/entry.ts";
import type { Raft } from "../../raft/raft.ts";
import { encodeSplit } from "../log/entry.ts";
import type { SplitParts } from "./split-parts.ts";
import { encodeStep } from "./split-step.ts";

/** The polling interval while the last entries before the split are applied, in ms. */
const APPLY_MS = 1;

export class OwnCopy {
  readonly #parts: SplitParts;
  /** The id of the split for which the log is a copy. Undefined if it is not a copy. */
  #copyOf: number | undefined;
  /** True until the member has started, and while its log is being replaced. */
  #isBusy = true;

  constructor(parts: SplitParts) {
    this.#parts = parts;
  }

  /** True if the log is a copy, and so must not be used to found a group. */
  get isCopy(): boolean {
    return this.#copyOf !== undefined;
  }

  /** The id of the split for which this member is copying now. */
  get split(): number | undefined {
    return this.#isBusy || this.#copyOf !== this.#wanted ? undefined : this.#copyOf;
  }

  /** Must be called before the log is loaded. Deletes the files of a split that was cancelled. */
  async prepare(): Promise<void> {
    const { store } = this.#parts;
    this.#copyOf = store?.copyOf;
    if (!this.isCopy || this.#copyOf === this.#wanted || this.#copyOf === this.#origin?.id) return;
    await this.#discard();
  }

  started(): void {
    this.#isBusy = false;
    this.follow();
  }

  /** Brings the log and the channel in line with the topology document. */
  follow(): void {
    const { channel, map, member } = this.#parts;
    if (this.#isBusy) return;
    if (this.#copyOf === this.#wanted) {
      channel.switchTo(map.followed?.number);
      return;
    }
    channel.switchTo(undefined);
    this.#isBusy = true;
    this.#change().then(() => this.started(), member.fail);
  }

  /**
   * Starts the first election of a new shard without a timeout. No member has been its leader, so
   * there is no lease to respect.
   */
  step(raft: Raft): void {
    const { map, member } = this.#parts;
    const origin = map.own?.origin;
    if (raft.term !== origin?.term || this.#isBusy) return;
    const { voters } = origin;
    const isFirst = raft.id === voters[map.own!.number % voters.length];
    if (!isFirst || !haveMajority(voters, member.own.present)) return;
    raft.step({ type: "take-over", from: raft.id, to: raft.id, term: raft.term });
  }

  /** The id of the split in which the document lists this member as joining. */
  get #wanted(): number | undefined {
    const { map, keeper } = this.#parts;
    return map.followed === map.own ? undefined : keeper.document.split?.id;
  }

  get #origin(): ShardOrigin | undefined {
    return this.#parts.map.own?.origin;
  }

  async #change(): Promise<void> {
    const { keeper, store, member, log, map } = this.#parts;
    const [wanted, origin] = [this.#wanted, this.#origin];
    // After a restart, the files must not be ahead of the document that explains them.
    await keeper.persist();
    if (this.#copyOf === undefined) {
      await member.rejoin(async () => {
        await store?.markCopy(wanted);
        this.#copyOf = wanted;
        return undefined;
      });
      log.info("This member copies a shard, to take over half of its slots.");
    } else if (this.#copyOf === origin?.id && (await this.#fork(origin))) {
      this.#copyOf = undefined;
      const { number, slots } = map.own!;
      log.info("This member is now in a new shard.", { shard: number, slots: String(slots) });
    } else {
      await member.rejoin(() => this.#discard());
      log.info("This member has discarded its copy of a shard.");
    }
  }

  async #discard(): Promise<undefined> {
    const { store } = this.#parts;
    await store?.discard();
    await store?.markCopy(undefined);
    this.#copyOf = undefined;
  }

  /**
   * Returns false if this member no longer has the log with which it was counted. It must then copy
   * the state of the new shard, like any member that has lost its log.
   */
  async #fork(origin: ShardOrigin): Promise<boolean> {
    const { member, machine, store, runtime, map } = this.#parts;
    const { raft } = member.own;
    if (raft === undefined || ![...origin.voters, ...origin.learners].includes(raft.id))
      return false;
    const shard = map.own!.number;
    const entries = firstEntries(origin, shard);
    if (machine.slots?.shard !== shard && !hasEntry(raft, entries[0])) {
      if (machine.index > origin.index || !raft.log.holds(origin)) return false;
      raft.log.commit(origin.index);
      member.hurry();
      while (machine.index < origin.index) {
        if (member.isClosed || member.checks!.isWrong) return false;
        await sleep(runtime, APPLY_MS);
      }
      const { index, term } = origin;
      const snapshot = { at: { index, term }, configuration: raft.log.configurationAt(index) };
      const state = { term, vote: undefined, committed: entries[1].index };
      await member.rejoin(async () => {
        // Both entries are one record, which replaces any later entries of the old shard.
        store?.append({ state, entries, snapshot: undefined, isOptional: false });
        await store?.sync();
        return { id: raft.id, founders: member.own.founders!, state, snapshot, parts: [], entries };
      });
    }
    await store?.markCopy(undefined);
    return true;
  }
}

/** Returns the entries with which the log of a new shard continues after the split. */
function firstEntries(
  { id, index, term, voters, learners, slots }: ShardOrigin,
  shard: number,
): [Entry & { kind: "command" }, Entry] {
  const step = encodeStep({ kind: "decide", id, owns: { shard, ranges: slots } });
  const command = encodeSplit(0, { index: 0, digest: 0 }, step);
  const configuration = { voters, outgoing: [], learners };
  return [
    { index: index + 1, term, kind: "command", command },
    { index: index + 2, term, kind: "configuration", configuration },
  ];
}

function hasEntry({ log }: Raft, { index, command }: Entry & { kind: "command" }): boolean {
  if (index <= log.start.index || index > log.last.index) return false;
  const [found] = log.slice(index, 0);
  return found?.kind === "command" && sameBytes(found.command, command);
}
