// The names of the built-in Raft groups.

/** The group of all collections that do not specify one. */
export const DEFAULT_GROUP = "default";

/** The name by which operators refer to the group of the strict databases. */
export const STRICT_GROUP = "strict";
