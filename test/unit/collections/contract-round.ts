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

/** Makes up to `most` changes; all of them have been called when this returns. */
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

/** Each was answered as the plain structure answers it, in the order of their versions. */
export function expectAnswers(made: readonly Made[], model: unknown): void {
  // One entry has commands of one node, in the order of their calls.
  const inOrder = made.filter(({ step }) => !step.isEmpty);
  inOrder.sort((a, b) => a.result.version - b.result.version);
  for (const { step, result } of inOrder) {
    const { version, ...answer } = result;
    expect([step.name, answer]).toEqual([step.name, step.expect(model)]);
  }
}

/** A node has what the plain structure has. */
export async function expectContent(
  contract: AnyContract,
  reader: AnyCollection,
  model: unknown,
): Promise<void> {
  await reader.catchUp();
  expect(contract.contentOf(reader)).toEqual(contract.contentOfModel(model));
}
