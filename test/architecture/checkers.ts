// Enforces that the simulator's checkers share no code with the code that they check, because a
// mistake in a shared rule would make both wrong in the same way. Checkers have their own
// definitions of what each consistency level guarantees and of which commands do not read the old
// value. They do not import the engine's types either.
import { importedFile, isErased } from "./layers.ts";
import { type Source, type Violation, violation } from "./source.ts";

/** The paths of the checkers, relative to src/. */
const CHECKERS = ["sim/checkers/", "sim/group/linearizable.ts"];

/** The only code outside the simulator that checkers may run: conversion between bytes and text. */
const SHARED: ReadonlySet<string> = new Set(["base/latin1.ts"]);

/** Checks the imports of the checkers, and all code that those imports load transitively. */
export function checkCheckers(sources: readonly Source[]): Violation[] {
  const byPath = new Map(sources.map((source) => [source.path, source]));
  const found: Violation[] = [];
  const seen = new Set<Source>();
  const enter = (source: Source): void => {
    seen.add(source);
    const isChecker = CHECKERS.some((path) => source.path.startsWith(path));
    for (const one of source.imports) {
      const target = importedFile(source, one);
      if (target === undefined || (!isChecker && isErased(one))) continue;
      if (!target.startsWith("sim/") && !SHARED.has(target)) {
        const message = `a checker of the simulator would share ${target} with what it checks`;
        found.push(violation("checker-shares-code", source, one.at, message));
        continue;
      }
      const next = byPath.get(target);
      if (next !== undefined && !seen.has(next) && !isErased(one)) enter(next);
    }
  };
  for (const source of sources) {
    if (CHECKERS.some((path) => source.path.startsWith(path)) && !seen.has(source)) enter(source);
  }
  return found;
}
