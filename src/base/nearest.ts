/** Suggests the intended word for a misspelled name. */

/** The minimum input length for a prefix match, and for a substring match. */
const SHORTEST_BEGINNING = 2;
const SHORTEST_PART = 3;

/**
 * Returns the closest of `words`, or undefined if none is close. Ignores case, hyphens and
 * underscores. The first word wins a tie.
 */
export function nearest(word: string, words: Iterable<string>): string | undefined {
  const meant = lettersOf(word);
  const known = [...words].map((name) => ({ name, letters: lettersOf(name) }));
  let found: string | undefined;
  let least = Math.min(meant.length < 12 ? 3 : 4, Math.floor(meant.length / 3) + 1);
  for (const { name, letters } of known) {
    const distance = distanceOf(meant, letters, least);
    if (distance >= least) continue;
    least = distance;
    found = name;
  }
  if (found !== undefined || meant.length < SHORTEST_BEGINNING) return found;
  const longestFirst = known.toSorted((a, b) => b.letters.length - a.letters.length);
  return (
    known.find(({ letters }) => letters.startsWith(meant)) ??
    longestFirst.find(
      ({ letters }) => letters.length > SHORTEST_PART && meant.startsWith(letters),
    ) ??
    known.find(({ letters }) => meant.length >= SHORTEST_PART && letters.includes(meant))
  )?.name;
}

/** Returns a suggestion to append to an error message, or an empty string if no choice is close. */
export function nearestOf(value: string, choices: readonly string[]): string {
  const near = nearest(value, choices);
  return near === undefined ? "" : `; the closest match is ${near}`;
}

const lettersOf = (word: string): string => word.toLowerCase().replace(/(?<=[a-z\d])[-_\s]+/g, "");

/**
 * Returns the edit distance between two words, capped at `most`. Swapping adjacent letters counts
 * as one edit.
 */
function distanceOf(a: string, b: string, most: number): number {
  if (Math.abs(a.length - b.length) >= most) return most;
  let before: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      const changed = row[j]! + (a[i] === b[j] ? 0 : 1);
      const isSwap = i > 0 && j > 0 && a[i] === b[j - 1] && a[i - 1] === b[j];
      const swapped = isSwap ? before[j - 1]! + 1 : changed;
      next.push(Math.min(changed, swapped, row[j + 1]! + 1, next[j]! + 1));
    }
    before = row;
    row = next;
  }
  return Math.min(row[b.length]!, most);
}
