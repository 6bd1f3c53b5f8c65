// Marks: what tells the keys of a connection's commands apart. A slot keeps that of its one key in
// the place of its last attachment, and those of several that it writes in an attachment; of
// several that it reads, it has the keys.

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

/** The mark of a key by its hash: never 0, nor even. */
// @ts-ignore: decorator
@inline
export function keyMark(database: u32, hash: u32): u32 {
  return (hash + database * 0x9e3779b1) | 1;
}

/** Notes the mark of the one key of a slot that has no attachments. */
// @ts-ignore: decorator
@inline
export function slotSetMark(slot: u32, mark: u32): void {
  store<u32>(slot, mark, AT_EXTRA);
}

/** An attachment with room for so many marks, none in it yet; 0 without memory. */
export function marksOf(count: u32): u32 {
  const marks = attachmentTake(ATTACHMENT_MARKS, count << 2);
  if (marks != 0) attachmentSetLength(marks, 0);
  return marks;
}

/** Adds the mark of a key that was written. */
export function putMark(marks: u32, mark: u32): void {
  const length = attachmentLength(marks);
  store<u32>(attachmentBody(marks) + length, mark);
  attachmentSetLength(marks, length + 4);
}

/** Whether a slot has the key of a mark. */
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

/** `keys`: as ATTACHMENT_KEYS has them. */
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
