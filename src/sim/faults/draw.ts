/**
 * Generates the faults of a run. Each run picks a random subset of the fault kinds and a rate for
 * each. A run with many faults of one kind finds bugs that a run with a few of every kind misses.
 */
import type { NodePlace } from "../cluster.ts";
import type { Random } from "../random.ts";
import type { Degradation, Fault, FaultKind, PartitionFault, PartitionShape } from "./fault.ts";

export interface FaultSurroundings {
  readonly places: readonly NodePlace[];
  /** Number of clients. */
  readonly clients: number;
  /** Length of the period in which faults occur, in ms. */
  readonly durationMs: number;
  /** The fault kinds to use. Defaults to a random subset. */
  readonly kinds?: readonly FaultKind[] | undefined;
  /** Multiplier for the fault rate. Defaults to 1. */
  readonly intensity?: number | undefined;
}

/** The kinds of faults that are mixed at random. Degradations have plans of their own. */
type RandomKind = Exclude<FaultKind, Degradation["kind"]>;

/** Maximum rate of each fault kind, per second. */
const MOST_PER_SECOND: Readonly<Record<RandomKind, number>> = {
  cut: 4,
  "client-cut": 4,
  stall: 3,
  partition: 1,
  pause: 1,
  crash: 0.5,
  "clock-jump": 0.7,
  "clock-drift": 0.5,
  "clock-correct": 0.7,
  refuse: 0.5,
};
/** Probability that a run includes a given fault kind. */
const KIND_CHANCE = 0.4;
/** Mean and maximum duration of a temporary fault, in ms. */
const MEAN_FAULT_MS = 700;
const MOST_FAULT_MS = 8000;

function requireRandom(kind: FaultKind): asserts kind is RandomKind {
  if (Object.hasOwn(MOST_PER_SECOND, kind)) return;
  throw new RangeError(
    `faults of the kind "${kind}" are not drawn at random: select a scenario with focus.scenarios, or generate the faults with focus.drawFaults`,
  );
}

/** Generates the faults of a run, sorted by time. */
export function drawFaults(random: Random, around: FaultSurroundings): Fault[] {
  for (const kind of around.kinds ?? []) requireRandom(kind);
  const faults: Fault[] = [];
  for (const kind of Object.keys(MOST_PER_SECOND) as RandomKind[]) {
    const own = random.fork(kind);
    const isDrawn = own.chance(KIND_CHANCE);
    if (!(around.kinds?.includes(kind) ?? isDrawn)) continue;
    const perSecond = own.between(0.1, 1) * MOST_PER_SECOND[kind] * (around.intensity ?? 1);
    const meanMs = 1000 / perSecond;
    for (let atMs = own.exponential(meanMs); atMs < around.durationMs;) {
      const fault = drawFault(kind, atMs, own, around);
      if (fault !== undefined) faults.push(fault);
      atMs += own.exponential(meanMs);
    }
  }
  return faults.sort((one, other) => one.atMs - other.atMs);
}

/**
 * Timing of lapses, in ms: their interval, how long one replica lags, and when and for how long
 * another replica is down.
 */
const LAPSE = {
  everyMs: 1300,
  lagMs: 1000,
  earliestMs: 300,
  latestMs: 500,
  downMs: 10,
} as const;

/**
 * Generates lapses. In a lapse, the writes that one node coordinates are delayed on their way to a
 * second node, so the quorum depends on a third node. The third node crashes after acknowledging
 * them, and restarts at once while the second node still lags.
 */
export function drawLapses(random: Random, { places, durationMs }: FaultSurroundings): Fault[] {
  const faults: Fault[] = [];
  const { everyMs, lagMs: forMs, earliestMs, latestMs, downMs } = LAPSE;
  for (let atMs = 0; atMs + everyMs <= durationMs; atMs += everyMs) {
    const [from, to, node] = random.shuffled(hostsOf(places)) as [string, string, string];
    faults.push({ kind: "stall", atMs, forMs, from, to });
    const crashMs = atMs + random.between(earliestMs, latestMs);
    faults.push({ kind: "crash", atMs: crashMs, forMs: downMs, node, how: "process" });
  }
  return faults;
}

/**
 * Timing of blackouts, in ms: their interval, the spread between the first and last node, and their
 * duration.
 */
const BLACKOUT = { everyMs: 1500, withinMs: 1, forMs: 50 } as const;

/** Generates blackouts, in which all nodes lose power at almost the same moment. */
export function drawBlackouts(random: Random, { places, durationMs }: FaultSurroundings): Fault[] {
  const { everyMs, withinMs, forMs } = BLACKOUT;
  const faults: Fault[] = [];
  for (let at = everyMs; at < durationMs; at += everyMs) {
    for (const node of hostsOf(places)) {
      const atMs = at + random.between(0, withinMs);
      faults.push({ kind: "crash", atMs, forMs, node, how: "power", isExact: true });
    }
  }
  return faults;
}

/** Interval and duration of silences, in ms. The duration is shorter than the link timeout. */
const SILENCE = { everyMs: 300, forMs: 200 } as const;

/**
 * Generates silences, in which the traffic from one original member to all other original members
 * stalls. Its traffic to joining members is unaffected.
 */
export function drawSilences(random: Random, around: FaultSurroundings): Fault[] {
  const faults: Fault[] = [];
  const { everyMs, forMs } = SILENCE;
  for (let atMs = 0; atMs + everyMs <= around.durationMs; atMs += everyMs) {
    const [from, ...others] = random.shuffled(hostsOf(around.places));
    for (const to of others) faults.push({ kind: "stall", atMs, forMs, from: from!, to });
  }
  return faults;
}

/**
 * Generates a partition between the first two members, which both still reach the others. Each then
 * considers itself the executor.
 */
export function drawRivals(_: Random, { places, durationMs }: FaultSurroundings): Fault[] {
  const [one, other] = hostsOf(places);
  const blocked = apart([one!], [other!]);
  return [{ kind: "partition", atMs: 0, forMs: durationMs, shape: "bridge", blocked }];
}

/** Interval and duration of the stalls that cause takeovers, in ms. */
const TAKEOVER = { everyMs: 200, forMs: 100 } as const;

/**
 * Generates rivals that take the claim from each other without a handover. The traffic from the first
 * to the third member stalls repeatedly, so its writes arrive after the second has taken over.
 */
export function drawTakeovers(random: Random, around: FaultSurroundings): Fault[] {
  const faults = drawRivals(random, around);
  const [from, , to] = hostsOf(around.places) as [string, string, string];
  const { everyMs, forMs } = TAKEOVER;
  for (let atMs = everyMs; atMs + forMs <= around.durationMs; atMs += everyMs) {
    faults.push({ kind: "stall", atMs, forMs, from, to });
  }
  return faults;
}

/** Generates one fault of the given kind. Returns undefined if the cluster is too small for it. */
export function drawFault(
  kind: FaultKind,
  atMs: number,
  random: Random,
  { places, clients }: FaultSurroundings,
): Fault | undefined {
  requireRandom(kind);
  const hosts = places.map((place) => place.host);
  const [one, other] = random.shuffled(hosts);
  const node = one!;
  const forMs = Math.min(MOST_FAULT_MS, random.exponential(MEAN_FAULT_MS));
  switch (kind) {
    case "cut": {
      const how = random.pick(["reset", "reset", "fin", "half-open", "silent"] as const);
      return { kind, atMs, between: [node, other!], how };
    }
    case "client-cut": {
      const how = random.pick(["reset", "fin", "half-open"] as const);
      return { kind, atMs, client: random.below(clients), how };
    }
    case "stall":
      return { kind, atMs, forMs, from: node, to: other! };
    case "partition":
      return drawPartition(random, places, atMs, forMs);
    case "pause":
      return { kind, atMs, forMs, node };
    case "crash":
      return { kind, atMs, forMs, node, how: random.pick(["process", "power"]) };
    case "clock-jump":
      return { kind, atMs, node, byMs: drawJump(random) };
    case "clock-drift":
      return { kind, atMs, forMs, node, rate: random.pick([0.5, 0.9, 0.99, 1.01, 1.1, 2]) };
    case "clock-correct":
      return { kind, atMs, node };
    case "refuse":
      return { kind, atMs, forMs, node };
  }
}

/**
 * Returns a clock jump of at most ten minutes, often close to the maximum skew that nodes tolerate.
 */
function drawJump(random: Random): number {
  const most = random.pick([50, 2000, 9000, 12_000, 600_000]);
  return Math.round(random.between(-most, most));
}

function drawPartition(
  random: Random,
  places: readonly NodePlace[],
  atMs: number,
  forMs: number,
): PartitionFault | undefined {
  const shapes: PartitionShape[] = ["isolate", "halves", "one-way", "bridge", "ring"];
  const datacenters = new Set(places.map((place) => place.datacenter));
  if (datacenters.size > 1) shapes.push("datacenters");
  const shape = random.pick(shapes);
  const blocked = BLOCKED[shape](random, places);
  return blocked.length === 0 ? undefined : { kind: "partition", atMs, forMs, shape, blocked };
}

type Directions = (readonly [from: string, to: string])[];

const BLOCKED: Readonly<
  Record<PartitionShape, (random: Random, places: readonly NodePlace[]) => Directions>
> = {
  isolate: (random, places) => {
    const [isolated, ...others] = random.shuffled(hostsOf(places));
    return apart([isolated!], others);
  },
  halves: (random, places) => {
    const hosts = random.shuffled(hostsOf(places));
    const size = 1 + random.below(hosts.length - 1);
    return apart(hosts.slice(0, size), hosts.slice(size));
  },
  "one-way": (random, places) => {
    const hosts = random.shuffled(hostsOf(places));
    const size = 1 + random.below(hosts.length - 1);
    return oneWay(hosts.slice(0, size), hosts.slice(size));
  },
  bridge: (random, places) => {
    const [, ...hosts] = random.shuffled(hostsOf(places));
    const size = Math.ceil(hosts.length / 2);
    return apart(hosts.slice(0, size), hosts.slice(size));
  },
  ring: (random, places) => {
    const hosts = random.shuffled(hostsOf(places));
    return hosts.flatMap((from, i) =>
      hosts.flatMap((to, k) => {
        const distance = Math.abs(i - k);
        const isNear = distance <= 1 || distance === hosts.length - 1;
        return isNear ? [] : [[from, to] as const];
      }),
    );
  },
  datacenters: (random, places) => {
    const [name] = random.shuffled(places.map((place) => place.datacenter));
    const inside = places.filter((place) => place.datacenter === name);
    const outside = places.filter((place) => place.datacenter !== name);
    return apart(hostsOf(inside), hostsOf(outside));
  },
};

function hostsOf(places: readonly NodePlace[]): string[] {
  return places.map((place) => place.host);
}

function oneWay(from: readonly string[], to: readonly string[]): Directions {
  return from.flatMap((one) => to.map((other) => [one, other] as const));
}

function apart(some: readonly string[], others: readonly string[]): Directions {
  return [...oneWay(some, others), ...oneWay(others, some)];
}
