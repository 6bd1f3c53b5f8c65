/**
 * Generates runs in which a part of the cluster is degraded while the rest stays healthy. Timeouts
 * keep their defaults, and faults are long and never overlap, so that the checkers can also require
 * progress and bound the traffic between datacenters.
 */
import type { Fault } from "./faults/fault.ts";
import { CALM_PATH } from "./network.ts";
import { type NodePlace, places } from "./places.ts";
import { type ClientPlan, type Focus, type RunPlan, twoInEachRack } from "./plan.ts";
import { Random } from "./random.ts";
import { drawWorkload } from "./workload/commands.ts";

/** The parts of a plan that differ between scenarios. */
type Scene = Pick<RunPlan, "places" | "settings" | "disks" | "workload" | "faults" | "durationMs">;
type Slowness = "slow-network" | "slow-processor" | "slow-disk" | "send-only";

/** The time before the first fault, which shows the healthy latency, in ms. */
const HEALTHY_MS = 2000;
/** The duration of a fault, in ms. It exceeds the time that the cluster has to adapt. */
const FAULT_MS = 7500;

export const SCENARIOS: Readonly<Record<string, (random: Random) => Scene>> = {
  "slow-network": (random) => slowMembers(random, "slow-network", false),
  "slow-processor": (random) => slowMembers(random, "slow-processor", false),
  "slow-disk": (random) => slowMembers(random, "slow-disk", false),
  "send-only": (random) => slowMembers(random, "send-only", false),
  "strict-slow-network": (random) => slowMembers(random, "slow-network", true),
  "strict-slow-processor": (random) => slowMembers(random, "slow-processor", true),
  "strict-slow-disk": (random) => slowMembers(random, "slow-disk", true),
  "strict-send-only": (random) => slowMembers(random, "send-only", true),
  "wrong-clocks": wrongClocks,
  "narrow-link": narrowLink,
  "datacenter-cut": datacenterCut,
  "wiped-member": wipedMember,
};

/** Generates the plan for a seed. Consecutive seeds go through the scenarios of the focus. */
export function drawDegradedPlan(seed: string, focus: Focus): RunPlan {
  const random = new Random(seed).fork("degraded plan");
  const names = focus.scenarios?.length ? focus.scenarios : Object.keys(SCENARIOS);
  const scenario = names.at((Number.parseInt(seed, 10) || 0) % names.length)!;
  const scene = SCENARIOS[scenario]!(random.fork("scene"));
  const near = { ...CALM_PATH, latencyMs: random.pick([0.1, 0.5]) };
  const far = { ...CALM_PATH, latencyMs: random.pick([10, 60, 60, 120]), jitterMs: 1 };
  return {
    ...scene,
    scenario,
    cluster: { hash: "murmur" },
    paths: { near, far, client: CALM_PATH },
    clients: scene.places.map(clientOf),
    clocks: {},
    mayLoseMajority: false,
  };
}

function clientOf({ host }: NodePlace, index: number): ClientPlan {
  return {
    host: `10.8.0.${index + 1}`,
    targets: [host],
    levels: { read: "DC_QUORUM", write: "DC_QUORUM" },
    thinkMs: 80,
    pipeline: 1,
    unanswered: 1,
    roamChance: 0,
  };
}

/** Slows three members in turn. Among three, one of them is sure to be the executor or leader. */
function slowMembers(random: Random, kind: Slowness, isStrict: boolean): Scene {
  const racks = places({ east: 3 });
  const at = !isStrict && random.chance(0.25) ? twoInEachRack(racks) : racks;
  const turnMs = FAULT_MS + random.pick([500, 3000]);
  const slowed = random.shuffled(at).slice(0, 3);
  const faults = slowed.map(({ host }, turn): Fault => {
    const when = { node: host, atMs: HEALTHY_MS + turn * turnMs, forMs: FAULT_MS };
    if (kind === "send-only") return { kind, ...when };
    if (kind === "slow-processor")
      return { kind, ...when, share: 0.05, periodMs: random.pick([100, 400, 1000]) };
    return { kind, ...when, byMs: random.pick([150, 300, 700]) };
  });
  const disks = kind === "slow-disk" || random.chance(0.3);
  const others = isStrict ? [] : (["getset", "hset", "hget", "incr", "mset"] as const);
  const workload = drawWorkload(random, ["set", "get", "delete", ...others]);
  return {
    places: at,
    settings: { ...(disks && { fsync: "always" }), ...(isStrict && { strictDatabases: "0" }) },
    disks,
    workload: { ...workload, registers: 20, valueBytes: 100, severalKeys: 2 },
    faults,
    durationMs: HEALTHY_MS + 3 * turnMs,
  };
}

function wrongClocks(random: Random): Scene {
  const datacenter = random.pick(["east", "west"]);
  const byMs = random.pick([-30_000, 30_000]);
  const when = { atMs: HEALTHY_MS, forMs: FAULT_MS };
  const scene = datacenters(random, { kind: "clock-shift", ...when, datacenter, byMs });
  return { ...scene, workload: { ...scene.workload, registers: 20, valueBytes: 100 } };
}

/** Limits the links to less than the clients of one datacenter write. */
function narrowLink(random: Random): Scene {
  const bytesPerSecond = random.pick([30_000, 60_000]);
  const when = { atMs: HEALTHY_MS, forMs: 2 * FAULT_MS };
  return datacenters(random, { kind: "narrow-link", ...when, bytesPerSecond });
}

function datacenterCut(random: Random): Scene {
  const when = { atMs: HEALTHY_MS, forMs: random.pick([1, 2]) * FAULT_MS };
  const scene = datacenters(random, { kind: "datacenter-cut", ...when, datacenter: "west" });
  return { ...scene, disks: random.chance(0.3) };
}

/** Restarts a member without a disk, once the cluster holds enough data for a copy to show. */
function wipedMember(random: Random): Scene {
  const node = random.pick(places({ east: 3 })).host;
  return datacenters(random, { kind: "crash", how: "process", node, atMs: 12_000, forMs: 200 });
}

/** Two or three datacenters, whose clients write large values and rarely overwrite them. */
function datacenters(random: Random, fault: Extract<Fault, { forMs: number }>): Scene {
  const workload = drawWorkload(random, ["set", "get"]);
  return {
    places: places({ east: 3, west: 3, ...(random.chance(0.25) && { north: 3 }) }),
    settings: {},
    workload: { ...workload, registers: 500, valueBytes: 10_000 },
    faults: [fault],
    durationMs: fault.atMs + fault.forMs,
  };
}
