/** Checks what is promised about lists and consumer groups beyond the presence of their elements. */
import { deliveredIds, entriesOf, itemsOf, type KeyContents } from "./contents.ts";
import type { Violation } from "./last-write.ts";
import { describeStep, type Step, type Timing } from "./steps.ts";

/**
 * Checks that no value is in a list twice, that a push lies on its side of all older elements, and
 * that an inserted element lies on its side of the pivot.
 */
export function checkListOrder(
  steps: readonly Step[],
  { value }: KeyContents,
  timing: Timing,
): Violation | undefined {
  const list = itemsOf(value).map(String);
  const positions = new Map(list.map((item, i) => [item, i]));
  if (positions.size !== list.length) return { text: `a value occurs twice in ${list}`, steps: [] };
  const isMisplaced = (left: string | undefined, right: string | undefined) =>
    (positions.get(left!) ?? -1) > (positions.get(right!) ?? list.length);
  const pushes = steps.filter(({ command }) => command[0]!.endsWith("PUSH"));
  for (const step of steps) {
    const [name, , ...args] = step.command;
    const misplaced = { text: `${describeStep(step)} is misplaced in ${list}`, steps: [step] };
    if (name === "LINSERT") {
      const [side, pivot, inserted] = args;
      if (side === "BEFORE" ? isMisplaced(inserted, pivot) : isMisplaced(pivot, inserted))
        return misplaced;
    }
    if (!pushes.includes(step)) continue;
    const isInside = (pushed: string | undefined, older: string | undefined) =>
      name === "LPUSH" ? isMisplaced(pushed, older) : isMisplaced(older, pushed);
    if (args.some((pushed, i) => isInside(pushed, args[i - 1]))) return misplaced;
    const older = pushes.find(
      (other) =>
        (timing.sees(step, other) || timing.precedes(other, step)) &&
        isInside(args[0], other.command.at(-1)),
    );
    if (older !== undefined) return { ...misplaced, steps: [step, older] };
  }
  return undefined;
}

/** The pending and undelivered entries of a consumer group after the run. */
export interface Drained {
  /** The IDs of the pending entries that had a consumer. */
  readonly pending: readonly string[];
  /** The IDs of the entries that XREADGROUP then delivered. */
  readonly delivered: readonly string[];
}

/**
 * Checks that a group delivers every entry at least once. An entry that no client has acknowledged
 * must still be pending, or must still be delivered.
 */
export function checkDelivery(
  steps: readonly Step[],
  { value }: KeyContents,
  drained: Drained,
  timing: Timing,
): Violation | undefined {
  const reads = steps.filter(
    ({ command, outcome }) => command[0] === "XREADGROUP" && outcome !== "fail",
  );
  // If a member loses a delivery, a later delivery can still carry the group's last ID past it.
  const fragile = reads.filter((step) => !timing.isDurable(step) && timing.precedesLoss(step));
  const done = new Set([
    ...drained.pending,
    ...drained.delivered,
    ...fragile.flatMap(({ reply }) => deliveredIds(reply)),
    ...steps.flatMap(({ command }) => (command[0] === "XACK" ? command.slice(3) : [])),
  ]);
  const missed = entriesOf(value).filter(([id]) => !done.has(id));
  const unseen = fragile.filter(({ outcome }) => outcome === "unknown");
  const mostUnseen = unseen.reduce((sum, { command }) => sum + Number(command[5]), 0);
  if (missed.length <= mostUnseen) return undefined;
  const [id, added] = missed[0]!;
  const text = `the entry ${id} is not acknowledged, not pending, and not delivered any more`;
  return { text, steps: [...steps.filter(({ command }) => command.includes(added)), ...reads] };
}
