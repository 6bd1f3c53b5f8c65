/** Builds the topology document with which the survivors continue without a vote. */
import type { DocumentMember, ForcedSteps, StoredRecovery, TopologyDocument } from "../document.ts";
import { nextStep, withoutChange } from "../edits.ts";
import { rackOf } from "../plans.ts";
import { withShardHeirs } from "./lost-shards.ts";

/**
 * The number of versions that a new epoch skips. The removed members may have decided further
 * versions among themselves, and the new epoch must win every comparison with those.
 */
const EPOCH_VERSIONS = 1_000_000;

/** Returns true if a recovery completes the change in progress, and false if it undoes it. */
export function completesChange({ change }: TopologyDocument, lost: readonly number[]): boolean {
  if (change?.step !== "reading") return change?.step === "settling";
  // The former owners still receive all writes, so they can take back the ranges of a lost joiner.
  const isLost = (index: number) => lost.includes(index);
  return !change.comes.some(isLost) || change.goes.some(isLost) || change.givenUp !== undefined;
}

/**
 * Returns the oldest version that a linked member may use once `document` has replaced `before`. A
 * recovery skips versions, but is a single step unless it also ends a change in progress.
 */
export function oldestLinkedVersion(document: TopologyDocument, before: TopologyDocument): number {
  const isRecovery =
    document.began === before.version + 1 && document.version === before.version + EPOCH_VERSIONS;
  return isRecovery && before.change === undefined ? before.version : document.version - 1;
}

/** Returns the document after the change in progress has been completed or undone. */
export function settled(document: TopologyDocument, lost: readonly number[]): TopologyDocument {
  const { change } = document;
  if (change === undefined) return document;
  if (completesChange(document, lost)) {
    return nextStep({ ...document, change: { ...change, step: "settling" } });
  }
  const former = change.step === "reading" ? change : undefined;
  return withoutChange({
    ...document,
    change: { ...change, step: "copying" },
    members: document.members.map((member) => ({
      ...member,
      rack: former?.racks?.[member.index] ?? member.rack,
      tokens: former?.beside[member.index] ?? member.tokens,
    })),
  });
}

/**
 * Returns the first document of a new epoch, without the members whose indexes are in `lost`. The
 * survivors keep their tokens, so none of them gives up a range that it may hold the last copy of.
 */
export function forcedDocument(
  document: TopologyDocument,
  lost: readonly number[],
  { id, groups }: Pick<StoredRecovery, "id"> & Pick<ForcedSteps, "groups">,
): TopologyDocument {
  const before = settled(document, lost);
  const isLost = ({ index }: DocumentMember) => lost.includes(index);
  const damagedRacks = new Set(before.members.filter(isLost).map(rackOf));
  const after = nextStep({
    ...before,
    version: document.version + EPOCH_VERSIONS - 1,
    change: { id, since: 0, what: "", step: "settling", comes: [], goes: lost, beside: {} },
  });
  const heirs = after.members.flatMap((one) => (damagedRacks.has(rackOf(one)) ? one.index : []));
  return {
    ...withShardHeirs(after),
    began: document.version + 1,
    epoch: (document.epoch ?? 0) + 1,
    recovery: {
      id,
      lost: document.members.filter(isLost).map((member) => member.id),
      forced: { groups, heirs },
    },
  };
}
