// JSON Merge Patch (RFC 7396) on compact text.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { WorkBudget } from "./limits.ts";
import { membersOf, nameAt } from "./members.ts";
import { Children, CLOSE_OBJECT, COMMA, OPEN_OBJECT, type Span, typeOf } from "./text.ts";

/** Looking up and copying a member costs about as much as this many steps of a scan. */
const STEPS_PER_MEMBER = 8;

/** Applies a patch. Existing members stay in their places, and new members follow them. */
export function mergePatch(target: Uint8Array, patch: Uint8Array, budget: WorkBudget): Uint8Array {
  const output = new GrowingBytes(target.length + patch.length);

  const startMember = (text: Uint8Array, member: Children) => {
    if (output.bytes[output.length - 1] !== OPEN_OBJECT) output.addByte(COMMA);
    output.add(text.subarray(member.nameStart, member.start));
  };

  /** Writes the members of an old object, and removes their changes from `changes`. */
  const mergeExisting = (object: number, changes: Map<string, Span>) => {
    for (const member = new Children(target, object); member.next();) {
      budget.spend(STEPS_PER_MEMBER, member.end - member.nameStart);
      const name = nameAt(target, member.nameStart);
      const change = changes.get(name);
      changes.delete(name);
      if (change !== undefined && typeOf(patch, change) === "null") continue;
      startMember(target, member);
      if (change === undefined) output.add(target.subarray(member.start, member.end));
      else merge(member.start, change);
    }
  };

  const merge = (old: number | undefined, { start, end }: Span): void => {
    if (patch[start] !== OPEN_OBJECT) {
      output.add(patch.subarray(start, end));
      return;
    }
    const changes = membersOf(patch, start);
    budget.spend(changes.size * STEPS_PER_MEMBER, end - start);
    output.addByte(OPEN_OBJECT);
    if (old !== undefined && target[old] === OPEN_OBJECT) mergeExisting(old, changes);
    for (const member = new Children(patch, start); member.next();) {
      if (!changes.has(nameAt(patch, member.nameStart))) continue;
      if (typeOf(patch, member) === "null") continue;
      startMember(patch, member);
      merge(undefined, member);
    }
    output.addByte(CLOSE_OBJECT);
  };

  merge(0, { start: 0, end: patch.length });
  return output.taken;
}
