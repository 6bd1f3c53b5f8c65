// Recognizes a hash that is still stored although all of its fields have expired.

import { recordValue } from "../records/record";
import { openElement, valueAt, valueLength } from "./element";
import { elementAt } from "./leaf";
import { leaf, leafEnd, TREE_COUNT } from "./nodes";
import { readScore } from "./order";
import { hasExpiringFields, SCORES_AT, TREE_AT } from "./shape";
import { place, seekEnd } from "./tree";

/** Returns true if every field of a record's hash had expired at `time`. */
export function isOver(record: u32, time: u64): bool {
  if (!hasExpiringFields(record)) return false;
  const root = recordValue(record);
  if (load<u32>(root, SCORES_AT + TREE_COUNT) != load<u32>(root, TREE_AT + TREE_COUNT)) return false;
  seekEnd(root + SCORES_AT, true);
  openElement(elementAt(leaf, leafEnd, place - 1), true);
  return readScore(valueAt, valueLength) <= <f64>time;
}
