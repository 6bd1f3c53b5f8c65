// Evaluates the `save` rules of redis.conf.

export interface SaveRule {
  readonly seconds: number;
  readonly changes: number;
}

/** Parses pairs of seconds and changes, as in "3600 1 300 100". */
export function parseSaveRules(text: string): SaveRule[] {
  return Array.from(text.matchAll(/(\d+)\s+(\d+)/g), ([, seconds, changes]) => ({
    seconds: Number(seconds),
    changes: Number(changes),
  }));
}

/**
 * Returns the number of changes that make a save due, `elapsedMs` after the last save. Infinity if no
 * rule applies yet. A cluster member does not see every change, so it needs none for its longest rule.
 */
export function changesForSave(
  rules: readonly SaveRule[],
  elapsedMs: number,
  isMember: boolean,
): number {
  const applying = rules.filter(({ seconds }) => seconds * 1000 <= elapsedMs);
  if (isMember && applying.length > 0 && applying.length === rules.length) return 0;
  return Math.min(...applying.map(({ changes }) => changes));
}
