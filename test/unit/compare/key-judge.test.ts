// The rules by which `ringlet compare` judges a key from repeated reads of both sides.
import { it } from "vitest";
import { Findings } from "../../../src/migration/compare/findings.ts";
import { KeyJudge } from "../../../src/migration/compare/key-judge.ts";
import {
  type KeyState,
  MISSING,
  TORN,
  unreadable,
} from "../../../src/migration/compare/key-state.ts";

const value = (digest: number, expiry = 0): KeyState => ({ digest: BigInt(digest), expiry });
const [ONE, TWO, DENIED] = [value(1), value(2), unreadable("denied")];
const FAR = 2 ** 46;

/** Each side returns its states in turn, and then repeats the last one. */
it.concurrent.for<[string, KeyState[], KeyState[], string]>([
  ["a copy that lags", [TWO], [ONE, TWO], "equal"],
  ["a copy that lags behind several writes", [ONE, TWO], [MISSING, ONE, TWO], "equal"],
  ["a key that expires between the two reads", [ONE, MISSING], [MISSING], "gone"],
  ["a lost key", [ONE], [MISSING], "missingInB"],
  [
    "a lost key that is still written",
    [1, 2, 3, 4, 5].map((n) => value(n)),
    [MISSING],
    "missingInB",
  ],
  [
    "a key that comes and goes",
    [ONE, MISSING, ONE, MISSING, ONE],
    [MISSING, ONE, MISSING, ONE, MISSING],
    "changing",
  ],
  ["a key that differs after its last write", [ONE, TWO], [value(3)], "value"],
  ["a key that keeps changing in A", [1, 2, 3, 4, 5].map((n) => value(n)), [value(9)], "changing"],
  ["a key that keeps changing in B", [value(9)], [1, 2, 3, 4, 5].map((n) => value(n)), "changing"],
  [
    "a key whose expiry keeps changing",
    [1, 2, 3, 4, 5].map((n) => value(1, n * 1e6)),
    [ONE],
    "changing",
  ],
  ["a value that changes during each read", [TORN], [TORN], "changing"],
  ["a key that neither side can read", [DENIED], [DENIED], "unreadable"],
  ["a key that may not exist", [DENIED], [MISSING], "unreadable"],
  ["a lost key of an unknown type", [unreadable("module", "TSDB")], [MISSING], "missingInB"],
  ["expiry times within the tolerance", [value(1, 5000)], [value(1, 5100)], "equal"],
  ["expiry times beyond the tolerance", [value(1, 5000)], [value(1, 5101)], "expiry"],
  ["an expiry on one side", [value(1, 50)], [ONE], "expiry"],
  ["a rounded expiry in the far future", [value(1, FAR + 127)], [value(1, FAR)], "equal"],
])("%s", async ([, a, b, expected], { expect }) => {
  const findings = new Findings(10);
  const next = (states: KeyState[]) => (states.length > 1 ? states.shift()! : states[0]!);
  const [key, clocks] = [Uint8Array.of(1), { original: 0, copy: 0 }];
  const read = async () => [{ key, a: next(a), b: next(b), clocks }];
  const judge = new KeyJudge(0, read, findings, { toleranceMs: 100 });
  await judge.firstLook([key]);
  while (judge.waitingKeys > 0) await judge.lookAgain();
  const { equalKeys: equal, goneKeys: gone, differences, unverified } = findings;
  const counts = Object.entries({ equal, gone, ...differences.counts, ...unverified.counts });
  expect(counts.filter(([, count]) => count > 0)).toEqual([[expected, 1]]);
  expect(findings.result === "equal").toBe(expected === "equal" || expected === "gone");
});
