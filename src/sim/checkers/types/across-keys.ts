/** Checks the promises that involve two keys: pipeline order, transactions and LMOVE. */
import { type Contents, itemsOf, pairsOf } from "./contents.ts";
import type { Violation } from "./last-write.ts";
import { describeStep, type Step, shareQuorum, type Timing } from "./steps.ts";

/**
 * Checks that a pipeline takes effect in order. A writer stores data and then announces it at another
 * key. A reader that finds the announcement must then find the data.
 */
export function checkPipelineOrder(steps: readonly Step[]): Violation | undefined {
  const tokenOf = ({ command }: Step) => /v\d+$/.exec(command.at(-1)!)?.[0];
  const isData = ({ command }: Step) => command[1]!.includes("#data");
  const isWrite = ({ command }: Step) => command[0]!.endsWith("SET") || command[0] === "RPUSH";
  const dataWrites = new Map(
    steps.filter((step) => isData(step) && isWrite(step)).map((step) => [tokenOf(step), step]),
  );
  for (const [i, read] of steps.entries()) {
    if (isWrite(read) || !isData(read) || read.reply !== null) continue;
    const signal = steps[i - 1]!;
    const write = dataWrites.get(tokenOf(read));
    if (signal.outcome !== "ok" || signal.reply === null) continue;
    if (write?.outcome !== "ok" || !shareQuorum(write, read)) continue;
    const text = `${describeStep(signal)} found the announcement, and then ${describeStep(read)} did not find the data`;
    return { text, steps: [write, steps[steps.indexOf(write) + 1], signal, read] };
  }
  return undefined;
}

/** Checks that each transaction wrote both of its keys or neither, whatever its outcome. */
export function checkTransactions(
  steps: readonly Step[],
  contents: Contents,
  timing: Timing,
): Violation | undefined {
  for (const step of steps) {
    const [name, key = "", value = ""] = step.command;
    if (name !== "HSET" || step.transaction === undefined || timing.precedesLoss(step)) continue;
    const hasFirst = pairsOf(contents.get(key)?.value).some(([field]) => field === value);
    const hasSecond = itemsOf(contents.get(key.replace("#first", "#second"))?.value).includes(
      value,
    );
    if (hasFirst !== hasSecond)
      return {
        text: `only half of the transaction with ${describeStep(step)} remains`,
        steps: [step],
      };
  }
  return undefined;
}

/**
 * Checks that LMOVE loses no element, even if its outcome is unknown. Each pushed value must have been
 * popped, or must be in the source or the destination.
 */
export function checkMoves(
  key: string,
  steps: readonly Step[],
  contents: Contents,
  timing: Timing,
): Violation | undefined {
  const found = new Set([key, `${key}#done`].flatMap((each) => itemsOf(contents.get(each)?.value)));
  let mayVanish = 0;
  for (const step of steps) {
    const [name = ""] = step.command;
    if (!name.endsWith("POP") && !(name === "LMOVE" && timing.precedesLoss(step))) continue;
    if (step.outcome === "ok") found.add(step.reply!);
    else if (step.outcome === "unknown") mayVanish++;
  }
  const lost = steps
    .filter((step) => step.command[0]!.endsWith("PUSH") && timing.isDurable(step))
    .flatMap(({ command }) => command.slice(2).filter((value) => !found.has(value)));
  if (lost.length <= mayVanish) return undefined;
  const moves = steps.filter(({ command }) => command[0] === "LMOVE");
  return { text: `${lost} are in neither list and were not popped`, steps: moves };
}
