// The simulator's checkers share no code with what they check: a mistake in a shared rule would
// make both wrong in the same way. They state for themselves what a level promises and which
// commands look at nothing, and name no types of the engine either.
import { importedFile, isErased } from "./layers.ts";
import { type Source, type Violation, violation } from "./source.ts";

/** Where checkers are. */
const CHECKERS = ["sim/checkers/", "sim/group/linearizable.ts"];

/**
 * What the files that checkers use may run, besides the simulator's own code: how bytes are text.
 */
const SHARED: ReadonlySet<string> = new Set(["base/latin1.ts"]);

/** Checks what checkers import, and what is run of that, however far behind it. */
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
