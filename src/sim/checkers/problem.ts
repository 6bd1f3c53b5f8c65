// The result type shared by all checkers.

/** A violation found by a checker. */
export interface Problem {
  /** The name of the checker, which identifies the violated guarantee. */
  readonly checker: string;
  /** A human-readable description. */
  readonly text: string;
  /** IDs of the operations that show the violation. */
  readonly operations: readonly number[];
}
