// Simulates membership changes. No data may be lost under faults, and no client may get an error
// when one member dies during a change.
import { expect, it } from "vitest";
import { isError } from "../../src/sim/client/replies.ts";
import { drawPlan, type Focus } from "../../src/sim/plan.ts";
import { Random } from "../../src/sim/random.ts";
import { runSimulation } from "../../src/sim/run.ts";
import { drawShortPlan } from "../../src/sim/short-plan.ts";
import { platformUnderTest } from "../unit/sim/platform.ts";
import { settle } from "../unit/sim/settle.ts";

const platform = platformUnderTest();

/** Each client writes often, and mostly keys that nobody else writes at that moment. */
const CALM: Focus = {
  level: "DC_QUORUM",
  durationMs: 4000,
  clients: { count: 6, thinkMs: 6 },
  changes: true,
  faults: [],
  skewMs: 0,
  shape: { east: 3 },
  disks: false,
  commands: ["set", "get"],
  path: { latencyMs: 0.1, jitterMs: 0.2, tailChance: 0, bandwidth: 100_000, windowBytes: 262_144 },
  settings: {
    pingIntervalMs: 100,
    linkTimeoutMs: 1500,
    reconnectMinMs: 10,
    reconnectMaxMs: 100,
    requestTimeoutMs: 3000,
    maxPendingRequests: 100_000,
    maxLinkPendingRequests: 65_536,
  },
  workload: { registers: 2000, valueBytes: 50 },
};

it.each([1, 2])(
  "no request fails if a member dies during a membership change (seed %i)",
  async (n) => {
    const seed = String(n);
    const drawn = drawPlan(seed, { focus: CALM });
    const random = new Random(`death ${seed}`);
    const changes = drawn.changes!.filter(({ kind }) => kind === "join" || kind === "leave");
    const atMs = random.pick(changes).atMs + random.between(0, 1200);
    const node = random.pick(drawn.places).host;
    const death = { kind: "crash", atMs, forMs: 300, node, how: "process", isExact: true } as const;
    const plan = { ...drawn, changes, faults: [death] };
    const { problems, operations } = await runSimulation({ seed, platform, settle, plan });
    expect(problems).toEqual([]);
    const failed = operations.filter((one) => one.node !== node && isError(one.reply));
    expect(failed).toEqual([]);
    expect(operations.length).toBeGreaterThan(100);
  },
);

it.each([1, 2])("members join and leave under faults (seed %i)", async (n) => {
  const focus: Focus = { changes: true, durationMs: 2000, shape: { east: 3 }, disks: n % 2 === 0 };
  const { problems } = await runSimulation({ seed: `faults ${n}`, platform, settle, focus });
  expect(problems).toEqual([]);
});

it("a small cluster loses nothing, whatever fails during a membership change", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const plan = drawShortPlan(String(seed));
    const report = await runSimulation({ seed: String(seed), platform, settle, plan });
    expect(report.problems, `seed ${seed}`).toEqual([]);
  }
});
