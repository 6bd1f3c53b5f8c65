/**
 * Runs replicas in the simulator under faults. As negative controls, the checkers must detect each
 * rule of the server and the replica that is broken on purpose.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../src/runtime/node/wasm/lua.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { FAULTS, type FaultName } from "../sim/replica/faults.ts";
import type { ReplicaRunOptions, runReplicas } from "../sim/replica/replica-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";
import { firstOfEachChecker } from "./controls.ts";

/** `from` and `to` are expressions. */
interface Control extends Change {
  readonly faults: readonly FaultName[];
  /** The checker that must report a problem. */
  readonly checker: string;
  /** Default: a standalone node. */
  readonly mode?: "strict";
  /** A seed that shows the control, if seed 1 does not. */
  readonly seed?: number;
}

const GATE = "replica/read-gate.ts";
const COMMANDS = "server/commands/ringlet/copy.ts";

const CONTROLS: Record<string, Control> = {
  "the replica ignores the wall clock": {
    file: GATE,
    from: "Math.abs(realNowOf(runtime) - wall)",
    to: "0",
    faults: ["sleep"],
    checker: "stale",
  },
  "the member confirms a copy without a read index": {
    file: COMMANDS,
    from: "await strict.isCaughtUp()",
    to: "true",
    faults: ["partition"],
    checker: "stale",
    mode: "strict",
  },
  "replies do not wait for the copy": {
    file: "replica/client-replica.ts",
    from: "this.#gate.hold(isStillMain(), deliver)",
    to: "deliver()",
    faults: ["clock drift"],
    checker: "own",
  },
  "a barrier does not wait for the pending changes": {
    file: "server/offline/prefix-feed.ts",
    from: "this.#push(true)",
    to: "undefined",
    faults: ["clock drift"],
    checker: "past",
  },
  "the replies and messages of other connections do not wait for the copy": {
    file: GATE,
    from: "this.#others.push({ needs: this.#sent + 1, deliver })",
    to: "deliver()",
    faults: ["clock drift"],
    checker: "message",
  },
  "the replica applies the parts of a commit one by one": {
    file: "replica/copy-link.ts",
    from: 'name === "part" && this.isLoaded',
    to: "false",
    faults: ["large transaction"],
    checker: "atomic",
  },
  "the replica takes every token as reached": {
    file: "replica/client-replica.ts",
    from: "own.index >= wanted.index",
    to: "true",
    faults: ["clock drift"],
    checker: "token",
  },
  "the replica ignores the expiry of keys": {
    file: "replica/local-copy.ts",
    from: "database.expiry(entry)",
    to: "0",
    faults: ["no network"],
    checker: "expiry",
  },
  "the replica ignores the expiry of fields": {
    file: "replica/local-copy.ts",
    from: "database.hasExpiringFields(entry)",
    to: "false",
    faults: ["no network"],
    checker: "expiry",
  },
  "the server does not check a new ticket": {
    file: "server/replica/replica-feed.ts",
    from: "this.#session = session",
    to: "this.#session = { id: session.id, authenticated: true }",
    faults: ["revoked rights"],
    checker: "rights",
  },
  "the server does not report a restore": {
    file: COMMANDS,
    from: "isLost(host, database, known)",
    to: "false",
    faults: ["restore"],
    checker: "reset",
  },
  "the member does not compare the replica's position with its log": {
    file: COMMANDS,
    from: "isOtherEntry || known.index > strict.machine.index",
    to: "false",
    faults: ["restore"],
    checker: "reset",
    mode: "strict",
  },
  "the replica keeps the keys that were deleted while it was away": {
    file: "replica/copy-link.ts",
    from: "this.#copy!.removeObsolete(body.bytes)",
    to: "undefined",
    faults: ["restore"],
    checker: "equal",
  },
};

/** The situations that the runs must reach. */
const SITUATIONS = ["a read is local", "a read of a key that may have expired is remote"];
const ALL_FAULTS = Object.keys(FAULTS) as FaultName[];
const CLUSTER_FAULTS: FaultName[] = ["partition", "crash", "restore"];
/** The number of seeds in which a control must be detected. */
const SEARCHED = 20;

const mutants = new Mutants("replica");
const parts = { platform: platformUnderTest(), settle, loadTypes, lua: loadLua };
let bundled: typeof runReplicas;

// Bundling costs more than a run, so one bundle has all controls, and a global selects one of them.
beforeAll(async () => {
  const changes = Object.entries(CONTROLS).map(([name, { file, from, to }]) => ({
    file,
    from,
    to: `(globalThis.brokenRule === ${JSON.stringify(name)} ? ${to} : ${from})`,
  }));
  const mutant = await mutants.load(changes, "test/sim/replica/replica-run.ts");
  bundled = mutant.runReplicas as typeof runReplicas;
});
afterAll(() => {
  vi.unstubAllGlobals();
  mutants.remove();
});

function run(seed: number, options: Partial<ReplicaRunOptions>, brokenRule?: string) {
  vi.stubGlobal("brokenRule", brokenRule);
  return bundled({ seed: String(seed), mode: "standalone", ...parts, ...options });
}

describe("replicas keep their guarantees", () => {
  it.each(["standalone", "strict"] as const)("under faults in %s mode", async (mode) => {
    const met = new Set<string>();
    const faults = mode === "strict" ? breadth(CLUSTER_FAULTS, ALL_FAULTS) : ALL_FAULTS;
    for (let seed = 1; seed <= breadth(1, 20); seed++) {
      const { problems, sometimes } = await run(seed, { mode, faults, count: faults.length });
      expect(problems, `seed ${seed}`).toEqual([]);
      for (const [situation] of sometimes.entries()) met.add(situation);
    }
    expect([...met]).toEqual(expect.arrayContaining([...SITUATIONS, "a replica reports a reset"]));
  });

  it("in the same run for the same seed", async () => {
    const options = { faults: ["crash"], count: 1 } as const;
    expect((await run(1, options)).hash).toBe((await run(1, options)).hash);
  });
});

describe("the checkers detect that", () => {
  const all = Object.entries(CONTROLS);

  it.each(breadth(firstOfEachChecker(all), all))("%s", async (name, control) => {
    const { faults, checker, mode = "standalone" } = control;
    const found = new Set<string>();
    for (const seed of seedsToSearch(1, SEARCHED, control.seed)) {
      const { problems } = await run(seed, { faults, mode, count: 1 }, name);
      for (const problem of problems) found.add(problem.checker);
      if (found.has(checker)) break;
    }
    expect([...found]).toContain(checker);
  });
});
