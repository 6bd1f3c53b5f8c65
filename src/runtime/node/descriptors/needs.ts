/** Tracks the listeners and links of all nodes in the process, which share its file descriptors. */
import { ALL_NEEDS, budgetOf, type DescriptorNeeds } from "../../../base/descriptor-budget.ts";
import { processWide } from "../process-wide.ts";
import { descriptorLimit } from "./limit.ts";

const declared = () => processWide("descriptorNeeds", () => new Set<DescriptorNeeds>());

/** Counts `needs`, whose fields may change, until `closed` resolves. */
export function declareNeeds(needs: DescriptorNeeds, closed: Promise<unknown>): void {
  declared().add(needs);
  void closed.then(() => declared().delete(needs));
  for (const listener of descriptorLimit().listeners) listener();
}

/** A process without a node, such as the supervisor of `--members`, has all reserves. */
export function processNeeds(): DescriptorNeeds {
  const all = [...declared()];
  if (all.length === 0) return ALL_NEEDS;
  return {
    hasLinks: all.some(({ hasLinks }) => hasLinks),
    hasOperators: all.some(({ hasOperators }) => hasOperators),
    explicitClients: Math.max(...all.map(({ explicitClients }) => explicitClients)),
  };
}

/**
 * Returns the division of the process's file descriptors. `forwarded` is the number of clients that may
 * need a second connection, through which they are forwarded.
 */
export const processBudget = (forwarded?: number) =>
  budgetOf(descriptorLimit().value, forwarded, processNeeds());
