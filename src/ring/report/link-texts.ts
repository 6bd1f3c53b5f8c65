// Describes the broken and slow links between running members.

import type { RingDescription } from "./view.ts";

/** More links are counted instead of being named. */
const MAX_NAMED = 2;

export const LINK_REMEDY =
  "The members at both ends of a broken or slow link are running: check the firewall, routes, packet loss and bandwidth between them.";

/** Returns the clauses about the links for the verdict. */
export function linkClauses({ members, badLinks = [] }: RingDescription): string[] {
  const nameOf = (index: number) => {
    const member = members.find((one) => one.index === index);
    return member?.clientAddress ?? member?.address;
  };
  const clauses = badLinks.map(
    ({ between, state }) => `the link between ${between.map(nameOf).join(" and ")} is ${state}`,
  );
  if (clauses.length <= MAX_NAMED) return clauses;
  return [clauses[0]!, `${clauses.length - 1} more links are broken or slow`];
}
