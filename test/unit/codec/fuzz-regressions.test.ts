/** Replays inputs on which the codec once disagreed with the reference parsers. */
import { it } from "vitest";
import { FUZZ_REGRESSIONS } from "../../fuzz/regressions.ts";
import { Coverage } from "../../fuzz/target.ts";
import { fuzzTargets } from "../../fuzz/targets.ts";

it.each(FUZZ_REGRESSIONS)("agree on $target with $about", ({ target: name, variant, hex }) => {
  const target = fuzzTargets().find((candidate) => candidate.name === name)!;
  const coverage = new Coverage([...target.states, ...target.codes]);
  target.check(Uint8Array.from(Buffer.from(hex, "hex")), variant, coverage);
});
