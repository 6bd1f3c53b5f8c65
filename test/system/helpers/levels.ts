// The consistency levels of rings whose tests need a single replica to answer.

/** For createNode(). A ring of two racks from seeds does not start without levels. */
export const AT_ONE = { readConsistency: "dc_one", writeConsistency: "dc_one" } as const;

export const AT_ONE_FLAGS = ["--read-consistency", "dc_one", "--write-consistency", "dc_one"];
