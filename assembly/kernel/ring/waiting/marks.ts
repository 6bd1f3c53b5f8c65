// Marks are 32-bit fingerprints that identify the keys of a connection's pending commands. A slot
// for a single key stores the mark as the terminator of its attachment list. A multi-key write
// stores its marks in an attachment, and a multi-key read stores the keys themselves.

import { database } from "../../commands/command";
import { keyHash } from "../../records/key-hash";
import {
  ATTACHMENT_KEYS,
  ATTACHMENT_MARKS,
  attachmentBody,
  attachmentKind,
  attachmentLength,
  attachmentNext,
  attachmentSetLength,
  attachmentTake,
  isAttachment,
} from "./attachments";
import { AT_EXTRA, slotExtra } from "./slot";

/** Returns the mark for a key's hash. A mark is always odd, and therefore never 0. */
// @ts-ignore: decorator
@inline
export function keyMark(database: u32, hash: u32): u32 {
  return (hash + database * 0x9e3779b1) | 1;
}

/** Stores the mark of a single-key slot. The slot must have no attachments. */
// @ts-ignore: decorator
@inline
export function slotSetMark(slot: u32, mark: u32): void {
  store<u32>(slot, mark, AT_EXTRA);
}

/** Allocates an empty attachment with space for `count` marks. Returns 0 if out of memory. */
export function marksOf(count: u32): u32 {
  const marks = attachmentTake(ATTACHMENT_MARKS, count << 2);
  if (marks != 0) attachmentSetLength(marks, 0);
  return marks;
}

/** Appends the mark of a written key to an attachment from marksOf(). */
export function putMark(marks: u32, mark: u32): void {
  const length = attachmentLength(marks);
  store<u32>(attachmentBody(marks) + length, mark);
  attachmentSetLength(marks, length + 4);
}

/** Returns true if one of the slot's keys has the given mark. */
export function slotHasKey(slot: u32, mark: u32): bool {
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    const kind = attachmentKind(at);
    if (kind == ATTACHMENT_MARKS && hasMark(at, mark)) return true;
    if (kind == ATTACHMENT_KEYS && readsKey(attachmentBody(at), mark)) return true;
    at = attachmentNext(at);
  }
  return at == mark;
}

function hasMark(marks: u32, mark: u32): bool {
  const end = attachmentBody(marks) + attachmentLength(marks);
  for (let at = attachmentBody(marks); at < end; at += 4) if (load<u32>(at) == mark) return true;
  return false;
}

/** Returns true if one of `keys`, the body of an ATTACHMENT_KEYS, has the given mark. */
function readsKey(keys: u32, mark: u32): bool {
  let key = keys + 4;
  for (let left = load<u32>(keys); left != 0; left--) {
    const length = load<u32>(key) & ~KEY_ALIVE;
    if (keyMark(database, keyHash(key + 4, length)) == mark) return true;
    key += 4 + length;
  }
  return false;
}

const KEY_ALIVE: u32 = 1 << 31;
