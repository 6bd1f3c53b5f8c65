/**
 * Checks that a Bloom filter has no false negatives. It must report an acknowledged item at the end,
 * and to every command that had to see the write. The checker knows only commands and replies.
 */
import { itemsOf, type KeyContents } from "./contents.ts";
import type { Violation } from "./last-write.ts";
import { describeStep, type Step, type Timing } from "./steps.ts";

/** A command's result for one item. */
interface Answer {
  readonly step: Step;
  readonly item: string;
  readonly isAdd: boolean;
  readonly wasMissing: boolean;
}

export function answersOf(step: Step): Answer[] {
  const [name, , ...args] = step.command;
  if (step.outcome !== "ok" || name === "DEL") return [];
  const isAdd = name !== "BF.MEXISTS";
  const replies = name === "BF.ADD" ? [step.reply] : itemsOf(step.reply);
  return args.slice(args.indexOf("ITEMS") + 1).flatMap((item, at) => {
    if (typeof replies[at] !== "number") return [];
    return { step, item, isAdd, wasMissing: replies[at] === (isAdd ? 1 : 0) };
  });
}

export function checkFilter(
  steps: readonly Step[],
  final: KeyContents | undefined,
  timing: Timing,
): Violation | undefined {
  const deletions = steps.filter(
    ({ command, outcome }) => command[0] === "DEL" && outcome !== "fail",
  );
  const answers = steps.flatMap(answersOf);
  for (const { step, item, isAdd, wasMissing } of answers) {
    // An add of a known item writes nothing, so it does not win against a concurrent deletion.
    const isEarlier = (deletion: Step) =>
      timing.sees(step, deletion) || (wasMissing && timing.precedes(deletion, step));
    if (!isAdd || !timing.isDurable(step) || !deletions.every(isEarlier)) continue;
    const text = `false negative: ${describeStep(step)} added ${item}`;
    const miss = answers.find(
      (other) => other.item === item && other.wasMissing && timing.sees(other.step, step),
    );
    if (miss !== undefined)
      return {
        text: `${text}, and ${describeStep(miss.step)} missed it`,
        steps: [step, miss.step],
      };
    if (final !== undefined && !itemsOf(final.value).includes(item))
      return { text: `${text}, which is missing at the end`, steps: [step] };
  }
  return undefined;
}
