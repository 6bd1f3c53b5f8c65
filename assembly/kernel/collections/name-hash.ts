// The hash that says where the name of an element belongs in a tree.

import { elementHash } from "../records/key-hash";
import { SCORES } from "./kinds";

/**
 * Bytes that stand for a longer member in a tree of scores: the hash of the member, and more.
 * Shorter ones are there whole.
 */
export const DIGEST_BYTES: u32 = 17;

export function nameHash(kind: u32, name: u32, length: u32): u64 {
  return kind == SCORES && length == DIGEST_BYTES ? load<u64>(name) : elementHash(name, length);
}
