/** Messages of a member of the strict databases. `name` is the display name of the group. */
export const memberTexts = (name: string) => ({
  begins: (founders: readonly string[]) => `The ${name} begin on ${founders.join(", ")}.`,
  foreign: (node: string) =>
    `This node ignores ${node}, which has strict databases of another cluster. Either two clusters were joined, or one of the two nodes has kept data of another cluster.`,
});

export const HAS_WRONG_DATA =
  "the strict databases of this node differ from those of other members, and it is copying theirs: use another member, or try again";
