/**
 * The negative controls of the bucket's simulator: each rule of the protocol is broken on purpose,
 * and a checker must notice. `npm run histories -- --bucket` runs the histories that must pass.
 */
import { afterAll, expect, it } from "vitest";
import { eventLoopTurns } from "../../src/runtime/node/turns.ts";
import { Sometimes } from "../../src/sim/sometimes.ts";
import { breadth } from "../breadth.ts";
import { seedsToSearch } from "../seed.ts";
import { runBucket } from "../sim/bucket/bucket-run.ts";
import { type Change, Mutants } from "../unit/mutant.ts";
import { firstOfEachChecker } from "./controls.ts";

const settle = eventLoopTurns();
const mutants = new Mutants("bucket-histories");
afterAll(() => mutants.remove());

it("histories of homes and backups pass, and meet the situations that matter", async () => {
  const met = new Sometimes();
  for (let seed = 1000; seed < 1018; seed++) {
    const { problems, sometimes } = await runBucket({ seed: String(seed), settle });
    expect(problems, `seed ${seed}`).toEqual([]);
    met.add(sometimes);
  }
  expect(met.entries().map(([situation]) => situation)).toEqual(
    expect.arrayContaining([
      "backup: current",
      "became synchronous",
      "fenced",
      "gap between periods",
      "gap in a home",
      "handed over",
      "late request",
      "lost reply",
      "object deleted",
      "released",
      "reply dropped",
      "restore to a mark",
      "restore to a time",
    ]),
  );
});

it("a seed always gives the same history", async () => {
  const run = async () => {
    const events: string[] = [];
    await runBucket({ seed: "1", settle, record: (line) => events.push(line) });
    return events.join("\n");
  };
  expect(await run()).toBe(await run());
});

interface Control extends Change {
  readonly checker: string;
  /** A seed that has exposed the change. The test prints another one if it has to search. */
  readonly seed: number;
  /** Removes a second protection that would hide the change, or makes a rare fault frequent. */
  readonly also?: Change;
}

const IGNORES_RIVALS: Change = {
  file: "bucket/log-guard.ts",
  from: "if (rival === undefined) break;",
  to: "break;",
};

const CONTROLS: Record<string, Control> = {
  "start records are collected": {
    file: "bucket/collect.ts",
    from: "if (bytes !== startBytes) yield name;",
    to: "yield name;",
    also: IGNORES_RIVALS,
    checker: "one writer",
    seed: 0,
  },
  "a new writer does not list the later slots": {
    file: "bucket/takeover.ts",
    from: "isStored && (await lastListedAfter(session, start.slot)) === 0",
    to: "isStored",
    checker: "durable",
    seed: 0,
  },
  "the store ignores conditions after the probe": {
    file: "test/sim/bucket/memory-store.ts",
    from: "if (this.#objects.has(name)) return false;",
    to: 'if (this.#objects.has(name) && name.startsWith("probe/")) return false;',
    also: IGNORES_RIVALS,
    checker: "one writer",
    seed: 4,
  },
  "a writer serves without a lease": {
    file: "bucket/log-writer.ts",
    from: " && this.#lease.isValid",
    to: "",
    checker: "one writer",
    seed: 3,
  },
  "a successor waits for less than the lease": {
    file: "bucket/lease.ts",
    from: "TAKEOVER_MS = 11_000",
    to: "TAKEOVER_MS = 4000",
    checker: "one writer",
    seed: 30,
  },
  "the lease counts from the reply": {
    file: "bucket/lease.ts",
    from: "this.#answered)) this.#extend(sent);",
    to: "this.#answered)) this.#extend(instantOf(bucket.runtime));",
    checker: "one writer",
    seed: 63,
  },
  "an ask is answered without a record": {
    file: "bucket/lease.ts",
    from: "this.#latest = found;",
    to: "this.#latest = this.#answered = found;",
    checker: "one writer",
    seed: 24,
  },
  "a successor starts although the log has grown": {
    file: "bucket/takeover.ts",
    from: "at: this.#now };\n      this.#askedAt = undefined;",
    to: "at: this.#now };",
    checker: "one writer",
    seed: 3,
  },
  "every conflict counts as the writer's own record": {
    file: "bucket/append.ts",
    from: "return areEqualBytes(found, sealed);",
    to: "return true;",
    also: IGNORES_RIVALS,
    checker: "one writer",
    seed: 3,
  },
  "a manifest is written before the log covers its pages": {
    file: "bucket/log-writer.ts",
    from: "await session.wait(() => stored);",
    to: "replacesTable ? await session.wait(() => stored) : this.#last;",
    checker: "whole",
    seed: 0,
  },
  "a writer serves while it releases": {
    file: "bucket/home.ts",
    from: "if (writer.isReleasing || !writer.hasLease) return false;",
    to: "if (!writer.hasLease) return false;",
    checker: "durable",
    seed: 9,
  },
  "the lease ignores the wall clock": {
    file: "bucket/lease.ts",
    from: " && Math.abs(realNowOf(runtime) - wall) < LEASE_MS",
    to: "",
    checker: "one writer",
    seed: 3,
  },
  "a home never refuses writes": {
    file: "bucket/home.ts",
    from: "MAX_LAG_MS = 10_000",
    to: "MAX_LAG_MS = 1e9",
    also: {
      file: "test/sim/bucket/scene.ts",
      from: "random.pick(kinds)",
      to: '"outage of writes"',
    },
    checker: "bounded loss",
    seed: 105,
  },
  "a synchronous home replies before the upload": {
    file: "bucket/home.ts",
    from: "if (this.#isSynchronous || writer.hasGap) return true;",
    to: "if (writer.hasGap) return true;",
    checker: "durable",
    seed: 1,
  },
  "a home appends changes while it closes a gap": {
    file: "bucket/log-writer.ts",
    from: '(this.#gap === "closing" && !this.#isHome)',
    to: 'this.#gap === "closing"',
    checker: "whole",
    seed: 1,
  },
  "a backup does not record its gaps": {
    file: "bucket/log-writer.ts",
    from: "pending.add([]).isAfterGap = true;",
    to: "pending.add([]);",
    checker: "whole",
    seed: 32,
  },
  "a lagging member takes over a backup": {
    file: "bucket/backup.ts",
    from: "raftIndex() >= head.raftIndex",
    to: "true",
    checker: "durable",
    seed: 14,
  },
  "a node with other data continues a backup": {
    file: "bucket/backup.ts",
    from: "head.dataset !== dataset && !isAdopted",
    to: "false",
    checker: "durable",
    seed: 2,
  },
  "times in the log follow a clock that is set back": {
    file: "bucket/pending-changes.ts",
    from: "Math.max(Math.floor(this.#clock.now()), this.#lastTime + 1)",
    to: "this.#clock.now()",
    checker: "point in time",
    seed: 1,
  },
};

/** How many seeds a control may try. */
const SEARCH = 1000;
const ALL = Object.entries(CONTROLS);

it.each(breadth(firstOfEachChecker(ALL), ALL))("a checker notices if %s", async (name, control) => {
  const mutant = await mutants.load(
    control.also ? [control, control.also] : control,
    "test/sim/bucket/bucket-run.ts",
  );
  const run = mutant.runBucket as typeof runBucket;
  const others = new Set<string>();
  for (const seed of seedsToSearch(0, SEARCH, control.seed)) {
    const { problems } = await run({ seed: String(seed), settle });
    for (const { checker } of problems) others.add(checker);
    if (!problems.some(({ checker }) => checker === control.checker)) continue;
    if (seed !== control.seed) console.log(`"${name}" was found at seed ${seed}`);
    return;
  }
  expect.fail(`no history failed the checker "${control.checker}", only: ${[...others]}`);
});
