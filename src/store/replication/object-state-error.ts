// The error for a collection that another node has sent in a form that cannot be read.

import { RingletError } from "../../base/errors.ts";

/** A collection from another node is malformed, and was not applied (MALFORMED_OBJECT). */
export class ObjectStateError extends RingletError {}

export const malformedState = (reason: string): ObjectStateError =>
  new ObjectStateError(
    "MALFORMED_OBJECT",
    `the state of an object from another node is malformed: ${reason}; nothing of it was applied`,
  );
