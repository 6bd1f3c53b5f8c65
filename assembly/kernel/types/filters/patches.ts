// Records the patches of the open Bloom filter, which replicas and the disk receive instead of blocks.

import { FILTER, FILTER_NAME_BYTES } from "../../../generated/filters";
import { isRecording } from "../../disk/tracking";
import { RING } from "../../features";
import { ENTRY_PATCH, journalElement, journalKey } from "../../records/journal";
import { record } from "../collection";
import { noteElement } from "../notes";
import { PATCH_POSITIONS_AT } from "./elements";

/** The journal's entry for a patch has its u64 stamp, and then these fields. */
export const JOURNALED_NODE_AT: u32 = 8;
export const JOURNALED_ID_AT: u32 = 12;
export const JOURNALED_PATCH_AT: u32 = 16;

const journaled: u32 = <u32>(
  memory.data(JOURNALED_PATCH_AT + PATCH_POSITIONS_AT + FILTER.maxHashes * 8, 8)
);

/** The space in which a command builds its patch. */
export const newPatch: u32 = journaled + JOURNALED_PATCH_AT;

export function recordPatch(id: u32, patch: u32, length: u32, stamp: u64, node: u32): void {
  store<u32>(journaled, id, JOURNALED_ID_AT);
  if (!RING) {
    noteElement(journaled + JOURNALED_ID_AT, FILTER_NAME_BYTES.patch, patch, length);
  } else if (isRecording() && journalKey(record, 0)) {
    store<u64>(journaled, stamp);
    store<u32>(journaled, node, JOURNALED_NODE_AT);
    if (patch != newPatch) memory.copy(newPatch, patch, length);
    journalElement(ENTRY_PATCH, journaled, JOURNALED_PATCH_AT + length);
  }
}
