// The hash that determines the position of an element's name in a tree.

import { elementHash } from "../records/key-hash";
import { SCORES } from "./kinds";

/**
 * Size of the digest that replaces a long member in a tree of scores. The digest starts with the
 * member's hash. Shorter members are stored whole.
 */
export const DIGEST_BYTES: u32 = 17;

export function nameHash(kind: u32, name: u32, length: u32): u64 {
  return kind == SCORES && length == DIGEST_BYTES ? load<u64>(name) : elementHash(name, length);
}
