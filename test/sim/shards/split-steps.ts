/** The moments of a split at which the simulator injects a fault, and how it recognizes them. */
import { SPLIT_KIND } from "../../../src/strict/log/entry.ts";
import type { ShardedWorld, ShardProcess } from "./sharded-world.ts";

/** A split that has been requested. */
export interface WatchedSplit {
  readonly world: ShardedWorld;
  readonly id: number;
  /** The places of the members of the shard that is split, and of the new shard. */
  readonly old: readonly string[];
  readonly joining: readonly string[];
  /** The number of the new shard. */
  readonly added: number;
}

type Test = (process: ShardProcess, split: WatchedSplit) => boolean;

const some =
  (side: "old" | "joining", test: Test) =>
  (split: WatchedSplit): boolean =>
    split[side].some((place) => {
      const process = split.world.at(place);
      return process !== undefined && test(process, split);
    });

const hasDecided: Test = ({ machine }, { id }) => machine.slots?.version === id;
const hasForked: Test = ({ machine }, { added }) => machine.slots?.shard === added;

/** For each step, in order, a function that returns true once some member has reached it. */
export const SPLIT_STEPS: Readonly<Record<string, (split: WatchedSplit) => boolean>> = {
  requested: () => true,
  announced: some("joining", ({ shards }) => shards.map.followed !== undefined),
  marked: some("joining", ({ shards }) => shards.splits.isCopy),
  joined: some("joining", ({ member }) => member.own.raft !== undefined),
  copied: some("joining", ({ machine }) => machine.store !== undefined),
  holding: some("old", ({ shards }) => shards.splits.isHolding),
  appended: some("old", ({ member: { own }, machine }) => {
    const entries = own.raft?.log.slice(machine.index + 1, Number.POSITIVE_INFINITY) ?? [];
    return entries.some((entry) => entry.kind === "command" && entry.command[0] === SPLIT_KIND);
  }),
  applied: some("old", hasDecided),
  recorded: ({ world, added }) => world.documents.newest.shards!.length > added,
  learned: some("joining", ({ shards }) => shards.map.own !== undefined),
  forked: some("joining", hasForked),
  unmarked: some("joining", (one, split) => hasForked(one, split) && !one.shards.splits.isCopy),
  elected: some("joining", ({ member }) => member.leads),
  cleaned: some("joining", (one, split) => hasForked(one, split) && !one.machine.store!.hidden),
};
