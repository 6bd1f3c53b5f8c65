// Ranges of stamps (hybrid logical clock timestamps).

/** An inclusive range of stamps. */
export interface StampRange {
  readonly since: bigint;
  readonly until: bigint;
  /** The index of the member that created the stamps. If undefined, any member matches. */
  readonly by?: number | undefined;
}

/** Returns the smallest range that contains all given ranges, or undefined if none is given. */
export function spanOf(...ranges: readonly (StampRange | undefined)[]): StampRange | undefined {
  let span: { -readonly [fact in keyof StampRange]: StampRange[fact] } | undefined;
  for (const range of ranges) {
    if (range === undefined) continue;
    span ??= { ...range };
    if (range.since < span.since) span.since = range.since;
    if (range.until > span.until) span.until = range.until;
    if (range.by !== span.by) span.by = undefined;
  }
  return span;
}
