// The negative controls of the histories in which strict members restart without disks.
import { afterAll, describe, expect, it } from "vitest";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import type { runRestarts } from "../sim/strict/restarts-run.ts";
import { type Change, isOfChecker, Mutants } from "../unit/mutant.ts";

/** Rules that are broken on purpose, each with a seed that shows it, and the expected finding. */
const BROKEN: Record<string, Change & { readonly seed: number; readonly finding: RegExp }> = {
  "a majority is enough to restart empty": {
    seed: 3,
    file: "raft/configuration.ts",
    from: 'if (all.some((id) => votes.get(id) === false)) return "lost";\n  return all.every(',
    to: "const ayes = all.filter((id) => votes.get(id) === true).length;\n  return ayes >= majority(all.length) || all.every(",
    finding: /started empty at .* had a log/,
  },
  "members restart empty although one is unreachable": {
    seed: 3,
    file: "group/membership/lost-log.ts",
    from: "return !isChanging && members.every((name) => names.includes(name));",
    to: "return true;",
    finding: /started empty at .* had a log/,
  },
  "the voters found a new group without a learner": {
    seed: 47,
    file: "strict/member.ts",
    from: "needsAll: store === undefined,",
    to: "",
    finding: /started empty at .* had a log/,
  },
  "the leader of an empty log has no table to give": {
    seed: 2,
    file: "strict/log/log-writer.ts",
    from: "machine.createTable(runtime.randomBytes(SECRET_BYTES), versions.common, slots);",
    to: "",
    finding: /does not serve/,
  },
  "a new leader still fetches the snapshot of the old one": {
    seed: 55,
    file: "strict/member.ts",
    from: "if (leader === raft.id) this.#stream.cancelOffer();",
    to: "",
    finding: /does not serve/,
  },
  "a member stops without waiting for the others": {
    seed: 1,
    file: "group/membership/last-copy.ts",
    from: "return mustWait ? this.#poll(request) : undefined;",
    to: "return undefined;",
    finding: /has lost acknowledged writes/,
  },
};

/** One control for each checker: of empty starts, of availability, and of acknowledged writes. */
const ONE_PER_CHECKER = [
  "members restart empty although one is unreachable",
  "the leader of an empty log has no table to give",
  "a member stops without waiting for the others",
];

describe("the checkers detect that", () => {
  const mutants = new Mutants("restarts");
  afterAll(() => mutants.remove());

  it.each(breadth(ONE_PER_CHECKER, Object.keys(BROKEN)))("%s", async (rule) => {
    const { finding, ...change } = BROKEN[rule]!;
    const mutant = await mutants.load(change, "test/sim/strict/restarts-run.ts");
    const run = mutant.runRestarts as typeof runRestarts;
    let isFound = false;
    for (const seed of seedsToSearch(0, 100, change.seed)) {
      const { problems } = await run({ seed: String(seed), makeKernel: loadTypes });
      isFound = problems.filter(isOfChecker).some((problem) => finding.test(problem));
      if (isFound) break;
    }
    expect(isFound).toBe(true);
  });
});
