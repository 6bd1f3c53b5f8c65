// Phrases in error replies that say what happened to a write. RESP errors have no other fields, so
// clients recognize the outcome by these phrases. Released clients depend on the exact wording.

/** Ends the error if some replicas may have stored the write. */
export const UNKNOWN = ": the outcome of the write is unknown";
/** Ends the error if one part of a command failed and another part was written. */
export const HALF_WRITTEN = "; other keys of the command have been written";
/** The error for a delayed command that was not run because its client had closed the connection. */
export const ABANDONED =
  "CLUSTERDOWN the connection was closed while this member was stalled or cut off; the command was not run";
/** Appears in the error if the command failed because of an internal error. */
export const MAY_HAVE_CHANGED = "it may have changed part of what it was to change";
