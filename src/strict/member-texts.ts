/** What a member of the strict databases says in the log of its node about the others. `name`: as people know them. */
export const memberTexts = (name: string) => ({
  begins: (founders: readonly string[]) => `The ${name} begin on ${founders.join(", ")}.`,
  foreign: (node: string) =>
    `This node ignores ${node}, which has strict databases of another cluster. Either two clusters were joined, or one of the two nodes has kept data of another cluster.`,
});

export const HAS_WRONG_DATA =
  "the strict databases of this node differ from those of other members, and it is copying theirs: use another member, or try again";
