// Instances whose bucket holds the backup of a lost cluster must not create an empty one.
import { expect, it } from "vitest";
import { Bootstrapper } from "../../../src/autopilot/bootstrap.ts";

const VETO = { code: "BUCKET_DATASET", reason: "restore the backup" };

/** Lets instances see each other for a minute. Returns the last decision of each. */
function decisions(bootstrap, vetoes) {
  let now = 0;
  const runtime = { monotonic: () => now, randomBytes: (length) => new Uint8Array(length) };
  const discovery = { askedAt: 0 };
  const all = vetoes.map(
    (veto, i) =>
      new Bootstrapper({ runtime, bootstrap, given: {}, veto: () => veto }, `${i}`, discovery),
  );
  let results = [];
  for (; now < 60_000; discovery.askedAt = now += 1000) {
    const reports = all.map(({ proposal, pledge, veto }, i) => ({
      id: `${i}`,
      sequence: now,
      proposes: proposal,
      pledge,
      hasVeto: veto && true,
    }));
    results = all.map((one, i) => one.decide({ reports: reports.toSpliced(i, 1), silent: [] }));
  }
  return results.map((result) => result.code ?? "creates");
}

it.for([{ expect: 3 }, { claim: () => true }, false])(
  "a veto overrides bootstrap %j",
  (bootstrap) => {
    expect(decisions(bootstrap, [VETO, VETO, VETO])).toEqual(Array(3).fill(VETO.code));
  },
);

it("instances with a veto support the first instance that has none", () => {
  expect(decisions({ expect: 3 }, [VETO, VETO, undefined])).toEqual([
    "BOOTSTRAPPING",
    "BOOTSTRAPPING",
    "creates",
  ]);
});
