/**
 * Checks many histories of strict databases under faults. As a negative control, the same histories
 * must expose each rule that is broken on purpose.
 */
import { afterAll, describe, expect, it } from "vitest";
import { type Logger, SILENT } from "../../src/base/logger.ts";
import { CrossDatabaseGuard } from "../../src/engine/cross-database-guard.ts";
import { START } from "../../src/raft/position.ts";
import { Raft } from "../../src/raft/raft.ts";
import { nodeRuntime } from "../../src/runtime/node/node-runtime.ts";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../src/runtime/node/wasm/lua.ts";
import { SimDisk } from "../../src/sim/disk.ts";
import { Random } from "../../src/sim/random.ts";
import type { EmbeddedStore } from "../../src/store/embedded-store.ts";
import { MemoryPersistence } from "../../src/store/memory-persistence.ts";
import { StrictStore } from "../../src/strict/disk/strict-store.ts";
import { addLogScripts } from "../../src/strict/scripts/scripts.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { runStrict, SHORT_MS } from "../sim/strict/strict-run.ts";
import { type Change, isOfChecker, Mutants } from "../unit/mutant.ts";

const SEEDS = 12;
/** Returns `few`, or in the full run `count` consecutive seeds. Even seeds have disks. */
const seeds = (few: number[], count = SEEDS) => breadth(few, seedsToSearch(1000, count));

const addScripts = (store: EmbeddedStore, log: Logger): void =>
  void addLogScripts(store, log, new CrossDatabaseGuard(new Set()), loadLua);

const LEDGER = { addScripts, hasLedger: true, durationMs: 2000 };

it("strict histories are linearizable and converge while members join and leave", async () => {
  const met = new Set<string>();
  for (const seed of seeds([1003, 1006])) {
    const durable = seed % 2 === 0;
    const options = { seed: String(seed), makeKernel: loadTypes, durable, changes: true };
    const { problems, changes } = await runStrict(options);
    expect(problems, `seed ${seed}`).toEqual([]);
    for (const change of changes.keys()) met.add(change);
  }
  expect([...met]).toEqual(expect.arrayContaining(["join", "leave", "remove"]));
});

it("strict histories are linearizable and converge", async () => {
  let taken = 0;
  for (const seed of seeds([1000, 1001])) {
    const durable = seed % 2 === 0;
    const { problems, states } = await runStrict({
      seed: String(seed),
      makeKernel: loadTypes,
      durable,
    });
    expect(problems, `seed ${seed}`).toEqual([]);
    taken += states;
  }
  // Members have lacked what was gone from the log.
  expect(taken).toBeGreaterThan(0);
});

it("strict histories with scripts are linearizable and converge", async () => {
  for (const seed of seeds([1000, 1001], 2 * SEEDS)) {
    const options = { seed: String(seed), makeKernel: loadTypes, durable: seed % 2 === 0 };
    const { problems } = await runStrict({ ...options, addScripts, durationMs: SHORT_MS });
    expect(problems, `seed ${seed}`).toEqual([]);
  }
});

it("histories of hashes, lists and transactions are linearizable while clocks jump and disks are full", async () => {
  for (const seed of seeds([1001])) {
    const options = { seed: String(seed), makeKernel: loadTypes, durable: true, isWide: true };
    expect((await runStrict(options)).problems, `seed ${seed}`).toEqual([]);
  }
});

it("all members store the result that a nondeterministic script returned", async () => {
  // test/unit/strict/histories.test.ts runs such scripts without disks.
  for (const seed of seeds([1000])) {
    const options = { seed: String(seed), makeKernel: loadTypes, durable: seed % 2 === 0 };
    const { problems } = await runStrict({ ...options, ...LEDGER });
    expect(problems, `seed ${seed}`).toEqual([]);
  }
});

it("negative control: nondeterministic scripts make members diverge at log version 1", async () => {
  const run = await runStrict({ seed: "1000", makeKernel: loadTypes, ...LEDGER, maxLogVersion: 1 });
  expect(run.problems).toContainEqual(expect.stringMatching(/^member \d has .* for v\d+, not /));
});

const BROKEN: Record<
  string,
  Change & { readonly seed?: number } & Partial<
      Record<"changes" | "scripts" | "isWide" | "hasPipelines" | "isShort", boolean>
    >
> = {
  "the time of the log is the wall clock of the leader": {
    seed: 1001,
    isWide: true,
    file: "strict/log/log-clock.ts",
    from: "const passed = now - this.#since;",
    to: "const passed = this.#parts.wall() - this.#time;",
  },
  "voters before and after a change decide separately": {
    seed: 1006,
    changes: true,
    file: "raft/configuration.ts",
    from: "const outgoing = added + removed > 1 ? from.voters : [];",
    to: "const outgoing: readonly NodeId[] = [];",
  },
  "followers elect another leader while a lease holds": {
    seed: 1006,
    file: "raft/lease.ts",
    from: "return this.#terms !== undefined && this.#terms.now() < this.#until;",
    to: "return false;",
  },
  "a leader answers reads without a lease": {
    seed: 1006,
    file: "strict/member.ts",
    from: "this.#parts.machine.index >= this.#leader.leadsFrom && raft.holdsLease;",
    to: "true;",
  },
  "a snapshot omits its client sessions": {
    seed: 1020,
    file: "strict/machine/machine.ts",
    from: "this.#sessions = sessions;",
    to: "",
  },
  "an entry has a different time on each member": {
    file: "strict/machine/machine.ts",
    from: "this.#time = Math.max(this.#time, entry.time);",
    to: "this.#time = Math.max(this.#time, entry.time) + Math.floor(Math.random() * 3);",
  },
  "a snapshot claims more entries than were applied": {
    file: "strict/machine/machine.ts",
    from: "this.unlogged.restore(unlogged);\n        this.#noteIndex(index);",
    to: "this.unlogged.restore(unlogged);\n        this.#noteIndex(index + 1);",
  },
  "each member draws different random numbers": {
    file: "strict/machine/machine.ts",
    from: "randomSeed(BigInt(index));",
    to: "randomSeed(BigInt(Math.floor(Math.random() * 2 ** 50)));",
  },
  "all segments of a pipeline run in its first database": {
    isShort: true,
    hasPipelines: true,
    file: "strict/log/entry.ts",
    from: "flags | (database << 8), end - start",
    to: "flags | (proposal.database << 8), end - start",
  },
  "a pipeline that was sent is reported as not run": {
    seed: 1006,
    hasPipelines: true,
    file: "strict/clients/framed-runs.ts",
    from: "proposals.failureFor(client, error, count);",
    to: 'new TextEncoder().encode("-TRYAGAIN nothing was run\\r\\n".repeat(count));',
  },
  "batches are applied out of turn": {
    file: "strict/machine/machine.ts",
    from: 'if (batch !== undefined && turn === "now" && !isStale)',
    to: "if (batch !== undefined)",
  },
};

/** One control for each checker: of linearizability, of the members' states, of their sets, and of pipelines. */
const ONE_PER_CHECKER = [
  "a leader answers reads without a lease",
  "an entry has a different time on each member",
  "each member draws different random numbers",
  "all segments of a pipeline run in its first database",
];

describe("the checkers detect that", () => {
  const mutants = new Mutants("strict");
  afterAll(() => mutants.remove());

  it.each(breadth(ONE_PER_CHECKER, Object.keys(BROKEN)))("%s", async (rule) => {
    const mutant = await mutants.load(BROKEN[rule]!, "test/sim/strict/strict-run.ts");
    const run = mutant.runStrict as typeof runStrict;
    const { changes = false, scripts = false, isWide = false } = BROKEN[rule]!;
    let found = 0;
    for (const seed of seedsToSearch(1000, 2 * SEEDS, BROKEN[rule]!.seed)) {
      const durable = seed % 2 === 0;
      const options = { seed: String(seed), makeKernel: loadTypes, durable, changes, isWide };
      const report = await run({
        ...options,
        ...(scripts && { addScripts }),
        ...(BROKEN[rule]!.hasPipelines && { hasPipelines: true }),
        ...(BROKEN[rule]!.isShort && { durationMs: SHORT_MS }),
      }).catch((error: unknown) => ({
        problems: [String(error)],
      }));
      found += report.problems.filter(isOfChecker).length;
      if (found > 0) break;
    }
    expect(found).toBeGreaterThan(0);
  });

  it("a vote is not persisted", async () => {
    expect(await votesTwice(StrictStore)).toBe(false);
    const change = {
      file: "strict/disk/records.ts",
      from: ".name(vote ?? NO_VOTE)",
      to: ".name(NO_VOTE)",
    };
    const mutant = await mutants.load(change, "strict/disk/strict-store.ts");
    expect(await votesTwice(mutant.StrictStore as typeof StrictStore)).toBe(true);
  });
});

/**
 * Whether a member that starts again votes for another one in the same term. Histories hardly ever
 * show it: leases forbid most such votes, too.
 */
async function votesTwice(Store: typeof StrictStore): Promise<boolean> {
  const disk = new SimDisk(new Random("votes"));
  const persistence = new MemoryPersistence();
  const founders = { voters: ["a", "b", "c"], outgoing: [], learners: [] };
  const open = () =>
    new Store({
      disk: disk.lend(nodeRuntime),
      persistence,
      fullName: "strict",
      runtime: nodeRuntime,
      log: SILENT,
      fsync: () => "always",
      isSoleFounder: false,
      acceptsLoss: false,
    });
  const voteOf = async (candidate: string): Promise<boolean> => {
    const store = open();
    const kept = await store.load();
    if (kept === undefined) await store.begin("a", founders);
    const snapshot = { at: START, configuration: founders };
    const state = { term: 0, vote: undefined, committed: 0 };
    const raft = new Raft({ id: "a", seed: 1, snapshot, state, entries: [], ...kept });
    const wish = { type: "ask-vote", isPre: false, isForced: false, last: START } as const;
    raft.step({ ...wish, from: candidate, to: "a", term: 1 });
    const { persist, replies } = raft.ready()!;
    if (persist !== undefined) store.append(persist);
    await store.sync();
    return replies.some((reply) => reply.type === "vote" && reply.isGranted);
  };
  expect(await voteOf("b")).toBe(true);
  return voteOf("c");
}
