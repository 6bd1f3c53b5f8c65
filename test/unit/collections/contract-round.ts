/**
 * Applies random changes to a collection from several concurrent writers, and compares the results
 * with a plain data structure.
 */
import { expect } from "vitest";
import type { Random } from "../../fuzz/random.ts";
import type { AnyCollection, CONTRACTS, Step } from "./contract.ts";

export type AnyContract = (typeof CONTRACTS)[number];

export interface Made {
  readonly step: Step<AnyCollection, unknown>;
  readonly result: { readonly version: number };
}

/** Starts up to `most` changes. All calls have been made when this returns. */
export function makeChanges(
  contract: AnyContract,
  random: Random,
  writers: readonly AnyCollection[],
  most: number,
): Promise<readonly Made[]> {
  const made = Array.from({ length: random.between(1, most) }, async (): Promise<Made> => {
    const step = contract.draw(random);
    return { step, result: await step.run(random.pick(writers)) };
  });
  return Promise.all(made);
}

/** Checks that each change, in version order, got the same answer as on the model. */
export function expectAnswers(made: readonly Made[], model: unknown): void {
  // A log entry holds the commands of one node, in call order.
  const inOrder = made.filter(({ step }) => !step.isEmpty);
  inOrder.sort((a, b) => a.result.version - b.result.version);
  for (const { step, result } of inOrder) {
    const { version, ...answer } = result;
    expect([step.name, answer]).toEqual([step.name, step.expect(model)]);
  }
}

/** Checks that a node has the same contents as the model. */
export async function expectContent(
  contract: AnyContract,
  reader: AnyCollection,
  model: unknown,
): Promise<void> {
  await reader.catchUp();
  expect(contract.contentOf(reader)).toEqual(contract.contentOfModel(model));
}
