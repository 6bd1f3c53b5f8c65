/** Messages of a member of the strict databases. `name` is the display name of the group. */
export const memberTexts = (name: string, hasDisk: boolean) => ({
  begins(founders: readonly string[]) {
    const who =
      founders.length === 1 ? "this node as the only member" : `members ${founders.join(", ")}`;
    // Members that have all restarted without disks cannot tell that from a first start.
    const empty = hasDisk ? "" : " They start empty, because this node has no data directory.";
    return `Founded the ${name} with ${who}.${empty}`;
  },
  foreign: (node: string) =>
    `This node ignores ${node}, which has the strict databases of another cluster. Either two clusters were joined, or one of the two nodes still has data from another cluster.`,
});

export const HAS_WRONG_DATA =
  "the strict databases of this node differ from those of other members, and it is copying theirs: use another member, or try again";

export const IS_SPARE = "this member is spare: it is in no shard, and stores no strict data";
