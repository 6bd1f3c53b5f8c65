/**
 * Runs offline pages in the simulator under faults. As negative controls, the checkers must detect
 * each rule of the server and the page that is broken on purpose.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../src/runtime/node/wasm/lua.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import type { FaultName } from "../sim/offline/faults.ts";
import type { OfflineRunOptions, runOffline } from "../sim/offline/offline-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";
import { firstOfEachChecker } from "./controls.ts";

/** `from` and `to` are expressions. */
interface Control extends Change {
  readonly faults: readonly FaultName[];
  /** The checker that must report a problem. */
  readonly checker: string;
  /** A seed that shows the control, if seed 1 does not. */
  readonly seed?: number;
}

const CONTROLS: Record<string, Control> = {
  "the server runs a write again": {
    file: "store/changes/devices.ts",
    from: "number > this.#devices.get(id)!.applied",
    to: "true",
    faults: ["delayed requests"],
    checker: "once",
  },
  "the server skips a missing write": {
    file: "store/changes/devices.ts",
    from: "number > device.applied + 1",
    to: "false",
    faults: ["memory limit"],
    checker: "lost",
  },
  "the server does not persist devices": {
    file: "store/changes/devices.ts",
    from: "store.changes.putWithChanges(frame)",
    to: "undefined",
    faults: ["crash"],
    checker: "reports",
  },
  "the server does not check writes against the ticket": {
    file: "server/offline/device-write.ts",
    from: "host.access.require(session, row, args, session.database)",
    to: "undefined",
    faults: ["clock jump"],
    checker: "tickets",
  },
  "the server does not check prefixes against the ticket": {
    file: "server/commands/ringlet/sync.ts",
    from: 'prefixesOf(args).map((name) => ({ kind: "prefix", name }))',
    to: "[]",
    faults: ["clock jump"],
    checker: "tickets",
  },
  "the server does not report rejections": {
    file: "server/offline/page-feed.ts",
    from: "number > this.#reported",
    to: "false",
    faults: ["clock jump"],
    checker: "lost",
  },
  "the server does not report keys that were deleted meanwhile": {
    file: "server/offline/digest-set.ts",
    from: "this.#isMatched[at] === 0",
    to: "false",
    faults: ["no network"],
    checker: "atomic",
    seed: 2,
  },
  "the server sends changes before they are on disk": {
    file: "store/disk/held-stream.ts",
    from: "this.#settling.isSettled",
    to: "true",
    faults: ["crash"],
    checker: "past",
  },
  "the page does not replay its writes after a change": {
    file: "offline/view.ts",
    from: "[...affected]",
    to: "[]",
    faults: ["clock jump"],
    checker: "own",
  },
  "the page replays its writes in reverse": {
    file: "offline/view.ts",
    from: "a.order - b.order",
    to: "b.order - a.order",
    faults: ["no network"],
    checker: "order",
  },
  "the page sends the writes of a forgotten device again": {
    file: "offline/ledger.ts",
    from: "Math.max(sent, base + applied)",
    to: "confirmed",
    faults: ["lost replies", "evicted device"],
    checker: "once",
  },
  "the page trusts its clock": {
    file: "offline/local-data.ts",
    from: "this.ledger.facts.clockOffset",
    to: "0",
    faults: ["clock jump"],
    checker: "equal",
  },
  "the page does not notice that its store was deleted": {
    file: "offline/page.ts",
    from: "lostWrites(witness.read())",
    to: "undefined",
    faults: ["no network", "deleted store"],
    checker: "lost",
  },
};

/** The situations that the runs must reach. */
const SITUATIONS = [
  "a write is rejected with NOPERM",
  "a write is rejected with ERR",
  "a call is refused with STORE_FULL",
  "a ticket has expired",
  "a prefix is refused",
];
const RARE_SITUATIONS = [
  "a write is rejected with DEVICE_FORGOTTEN",
  "a write is rejected with STORE_DELETED",
  "a write waits for memory",
  "a write arrives before its turn",
  "a commit arrives in parts",
  "a crash comes before append",
  "a crash comes before sync",
  "the server asks for a resync",
];
/** The number of seeds in which a control must be detected. */
const SEARCHED = 30;

const mutants = new Mutants("offline");
const parts = { platform: platformUnderTest(), settle, loadTypes, lua: loadLua };
let bundled: typeof runOffline;

// Bundling costs more than a run, so one bundle has all controls, and a global selects one of them.
beforeAll(async () => {
  const changes = Object.entries(CONTROLS).map(([name, { file, from, to }]) => ({
    file,
    from,
    to: `(globalThis.brokenRule === ${JSON.stringify(name)} ? ${to} : ${from})`,
  }));
  const mutant = await mutants.load(changes, "test/sim/offline/offline-run.ts");
  bundled = mutant.runOffline as typeof runOffline;
});
afterAll(() => {
  vi.unstubAllGlobals();
  mutants.remove();
});

function run(seed: number, options: Partial<OfflineRunOptions> = {}, brokenRule?: string) {
  vi.stubGlobal("brokenRule", brokenRule);
  return bundled({ seed: String(seed), ...parts, ...options });
}

describe("offline pages", () => {
  it("apply every write once on a standalone node, and converge", async () => {
    const met = new Set<string>();
    for (let seed = 1; seed <= breadth(5, 80); seed++) {
      const { problems, sometimes } = await run(seed);
      expect(problems, `seed ${seed}`).toEqual([]);
      for (const [situation] of sometimes.entries()) met.add(situation);
    }
    const expected = [...SITUATIONS, ...breadth([], RARE_SITUATIONS)];
    expect(expected.filter((situation) => !met.has(situation))).toEqual([]);
  });

  it("apply every write once in a strict database whose leader changes", async () => {
    let leaderFaults = 0;
    for (let seed = 1; seed <= breadth(1, 4); seed++) {
      const faults = seed === 1 ? (["crash", "partition"] as const) : undefined;
      const { problems, sometimes } = await run(seed, { isStrict: true, faults });
      expect(problems, `seed ${seed}`).toEqual([]);
      leaderFaults += sometimes.of("a fault hits the leader");
    }
    expect(leaderFaults).toBeGreaterThan(0);
  });

  it("give the same run for the same seed", async () => {
    const options = { faults: ["killed tab", "crash", "clock jump"] } as const;
    expect((await run(1, options)).hash).toBe((await run(1, options)).hash);
  });
});

describe("the checkers detect that", () => {
  const all = Object.entries(CONTROLS);

  it.each(breadth(firstOfEachChecker(all), all))("%s", async (name, control) => {
    const { faults, checker } = control;
    const found = new Set<string>();
    for (const seed of seedsToSearch(1, SEARCHED, control.seed)) {
      const { problems } = await run(seed, { faults }, name);
      for (const problem of problems) found.add(problem.checker);
      if (found.has(checker)) break;
    }
    expect([...found]).toContain(checker);
  });
});
