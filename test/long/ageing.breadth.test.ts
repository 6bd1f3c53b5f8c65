// Checks that memory, disk and work per command level off while the live data is constant, before,
// during and after the outage of a member. RINGLET_AGEING=<pattern> selects workloads by name, and
// prints the samples.
import { afterAll, describe, expect, it } from "vitest";
import { LogLimits } from "../../src/strict/log/log-limits.ts";
import { AgedCluster, type Mode, type Sample } from "./ageing/aged-cluster.ts";
import { WORKLOADS, type Workload } from "./ageing/workloads.ts";

const KIB = 1024;
const SELECTION = process.env.RINGLET_AGEING;
const STEADY = Object.entries(WORKLOADS)
  .filter(([name]) => new RegExp(SELECTION ?? "").test(name))
  .map(([, workload]) => workload);

const MODES = {
  "a standalone node": { members: { east: 1 } },
  "a ring": { members: { east: 3 }, samplePeriods: 2 },
  "a ring in two datacenters": { members: { east: 2, west: 2 }, samplePeriods: 2 },
  "a ring cache": { members: { east: 3 }, settings: { cache: true }, samplePeriods: 2 },
  "strict databases": { members: { east: 3 }, settings: { strictDatabases: "all" } },
  shards: { members: { east: 6 }, settings: { strictDatabases: "all", strictShards: true } },
} satisfies Record<string, Mode>;

type Measure = keyof Sample;

/** The highest value that does not count as growth, given an earlier value. */
const LIMITS: Record<Measure, (earlier: number, mode: Mode) => number> = {
  memory: (bytes) => bytes * 1.15,
  // Compaction leaves up to 4 MiB of dead records, so small data can take this much.
  pages: (bytes) => Math.max(bytes * 1.25, 7168 * KIB),
  // A strict member also retains the previous log file if it has entries after the snapshot.
  disk: (bytes, { settings }) => Math.max(bytes * 1.25, settings?.strictDatabases ? 416 * KIB : 0),
  heap: (bytes) => bytes + 1536 * KIB,
  buffers: (bytes) => bytes + 4096 * KIB,
  kernelSteps: (steps) => steps * 1.2,
  hostSteps: (steps) => steps * 1.2,
  traffic: (bytes) => bytes * 1.2,
};
const ALL = Object.keys(LIMITS) as Measure[];
const WORK: Measure[] = ["kernelSteps", "hostSteps", "traffic"];

// No setting lowers the 16 MiB of Raft log that a member retains. A spy would record its calls,
// and so make the heap grow.
const retainedBytes = Object.getOwnPropertyDescriptor(LogLimits.prototype, "retainedBytes")!;
Object.defineProperty(LogLimits.prototype, "retainedBytes", { get: () => 128 * KIB });
afterAll(() => void Object.defineProperty(LogLimits.prototype, "retainedBytes", retainedBytes));

/** Ages a cluster, and returns a line for each measure that has grown. */
async function growthOf(mode: Mode, workloads: readonly Workload[]): Promise<string[]> {
  const findings: string[] = [];
  function compare(when: string, measures: Measure[], earlier: Sample, later: Sample): void {
    if (SELECTION !== undefined) console.table({ [when]: earlier, later });
    for (const name of measures) {
      if (later[name] <= LIMITS[name](earlier[name], mode)) continue;
      findings.push(`${name} grew ${when}, from ${earlier[name]} to ${later[name]}`);
    }
  }

  const { samplePeriods = 1 } = mode;
  const cluster = new AgedCluster(mode, workloads);
  try {
    await cluster.start();
    await cluster.run(1);
    const young = await cluster.measure(samplePeriods);

    await cluster.killMember();
    if (mode.members.east !== 1) {
      await cluster.run(1);
      const early = await cluster.measure(samplePeriods);
      await cluster.run(2 - samplePeriods);
      // A ring must retain its tombstones and hints for the absent member.
      const measures = mode.settings?.strictDatabases ? ALL : WORK;
      compare("during the outage", measures, early, await cluster.measure(samplePeriods));
    }

    await cluster.startStopped();
    await cluster.run(2);
    const recovered = await cluster.measure(samplePeriods);
    await cluster.run(5 - samplePeriods);
    const old = await cluster.measure(samplePeriods);
    compare("after the outage", ALL, recovered, old);
    compare("over the whole run", ["memory", "disk", ...WORK], young, old);
  } finally {
    cluster.end();
  }
  return findings;
}

describe("with constant live data", { timeout: 600_000 }, () => {
  it.each(Object.entries(MODES))("memory, disk and work level off in %s", async (_, mode) => {
    expect(await growthOf(mode, STEADY)).toEqual([]);
  });
});

describe("negative controls", () => {
  const measuresIn = (findings: string[]) => new Set(findings.map((line) => line.split(" ")[0]));

  it("detects a ring that does not free its tombstones", async () => {
    const settings = { repairSettleMs: 3_600_000 };
    const mode = { ...MODES["a ring"], settings };
    const measures = measuresIn(await growthOf(mode, [WORKLOADS.cache!]));
    expect(measures).toContain("memory");
    expect(measures).toContain("disk");
  });

  it("detects growth in every measure", async () => {
    const retained: unknown[] = [];
    const leaking: Workload = {
      round(n) {
        retained.push(new Uint8Array(8 * KIB), Array(512).fill(n));
        return [n % 20 === 0 ? ["KEYS", "k*"] : ["SET", `key:${n}`, "v".repeat(4 * KIB)]];
      },
    };
    const findings = await growthOf(MODES["a standalone node"], [leaking]);
    expect(measuresIn(findings)).toEqual(new Set(ALL));
  });
});
