// Negative controls for the simulated actions of operators: the checkers must detect a status that
// promises too much, and each protection that is removed on purpose.
import { afterAll, describe, expect, it } from "vitest";
import { nodeCommands } from "../../src/runtime/node/all-commands.ts";
import { breadth } from "../breadth.ts";
import { type OperatorsRunOptions, runOperators } from "../sim/operators/operators-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

interface Control extends Partial<OperatorsRunOptions> {
  readonly change?: Change | Change[];
  readonly finding: RegExp;
}

const OF_CHECKERS: Record<string, Control> = {
  "status promises availability without one member too many": {
    actions: ["stop-one"],
    distort: ({ availability, ...status }) => ({
      ...status,
      availability: { ...availability, members: availability.members! + 1 },
    }),
    finding: /^tolerance: .*status promised availability/,
  },
  "status promises that the data survives the loss of all members": {
    actions: ["clocks-forward"],
    erases: true,
    distort: (status) => ({ ...status, data: { ...status.data, members: 6 } }),
    finding: /^ledger: .*returned null/,
  },
  "status does not say how to correct the strict time": {
    mode: "strict",
    actions: ["clocks-forward"],
    distort: (status) => ({ ...status, summary: "Healthy" }),
    finding: /^time: /,
  },
  "a starting member trusts its clock": {
    actions: [],
    change: { file: "node-lifecycle/node.ts", from: "member?.doubtsClock", to: "false" },
    finding: /^expiry: .*gone before its true expiry/,
  },
  "moved members do not search the peer list": {
    actions: ["move-all"],
    change: {
      file: "node-lifecycle/start/moved-directory.ts",
      from: "addresses: listed,",
      to: "addresses: [],",
    },
    finding: /^liveness: .*Unavailable/,
  },
};

const OF_ACTIONS: Record<string, Control> = {
  "copies dial the stored addresses, and are admitted": {
    actions: ["copy-all"],
    change: [
      { file: "link/admission.ts", from: "mayRunTogether(present.peer, facts)", to: "false" },
      {
        file: "node-lifecycle/start/moved-directory.ts",
        from: "if (before === undefined) return",
        to: "return",
      },
    ],
    finding: /^ledger: /,
  },
  "a full member counts as a copy": {
    actions: ["fill-memory"],
    change: {
      file: "doors/member-health.ts",
      from: "= ring!.missedWrites;",
      to: "= { isOutOfMemory: false, lacksUnstored: false };",
    },
    finding: /^tolerance: .*status promised availability/,
  },
};

describe("the checkers detect that", () => {
  const mutants = new Mutants("operators");
  // A mutant has its own RingletError, which a script engine from outside it would not recognize.
  const platform = { ...platformUnderTest(), scripts: undefined };
  const parts = { platform, commands: nodeCommands, settle };
  const controls = { ...OF_CHECKERS, ...breadth({}, OF_ACTIONS) };
  afterAll(() => mutants.remove());

  it.each(Object.entries(controls))("%s", async (_, { change, finding, ...choices }) => {
    const mutant = change && (await mutants.load(change, "test/sim/operators/operators-run.ts"));
    const run = (mutant?.runOperators ?? runOperators) as typeof runOperators;
    const { problems } = await run({ seed: "4", mode: "ring", ...parts, ...choices });
    const findings = problems.map(({ checker, text }) => `${checker}: ${text}`);
    expect(findings).toContainEqual(expect.stringMatching(finding));
  });
});
