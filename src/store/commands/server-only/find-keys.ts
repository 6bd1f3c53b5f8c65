// Finds the keys of commands whose arguments say where they are.

/** Returns the indexes of the keys among the arguments; the name of the command has index 0. */
export type FindKeys = (args: readonly string[]) => number[];

/**
 * The argument at `at` is the number of keys, and the keys follow it. None if there are fewer
 * arguments.
 */
export function counted(at: number): FindKeys {
  return (args) => {
    const count = Number(args[at]);
    if (!Number.isSafeInteger(count) || count < 1 || at + count >= args.length) return [];
    return Array.from({ length: count }, (_, i) => at + 1 + i);
  };
}

/** The first argument, where the result goes, and the keys that are counted at `at`. */
export function countedBehindTarget(at: number): FindKeys {
  const sources = counted(at);
  return (args) => {
    const found = sources(args);
    return found.length === 0 ? [] : [1, ...found];
  };
}

/** Options, and how many arguments belong to each. */
const WITH_ARGUMENTS: ReadonlyMap<string, number> = new Map([
  ["limit", 2],
  ["get", 1],
  ["by", 1],
]);

/** The first argument, and the one behind the last STORE or STOREDIST. Options begin at `from`. */
export function withTarget(from: number): FindKeys {
  return (args) => {
    let stored: number | undefined;
    for (let i = from; i < args.length - 1; i++) {
      const word = args[i]!.toLowerCase();
      if (word === "store" || word === "storedist") stored = ++i;
      else i += WITH_ARGUMENTS.get(word) ?? 0;
    }
    return stored === undefined ? [1] : [1, stored];
  };
}

/** The first half of the arguments behind STREAMS. */
export const ofStreams: FindKeys = (args) => {
  const first = args.findIndex((argument) => argument.toLowerCase() === "streams") + 1;
  if (first === 0) return [];
  const count = Math.floor((args.length - first) / 2);
  return Array.from({ length: count }, (_, i) => first + i);
};
