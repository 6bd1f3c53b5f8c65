// Derives the plan of a round from its seed: the mode of the cluster, and one or two faults. The
// seed fixes the plan and the data, but not the timing.
import { RandomSource } from "../unit/store/random-source.ts";

export const MODES = ["strict", "ring"] as const;
export type Mode = (typeof MODES)[number];

/**
 * The kinds of faults, with what they affect and the range of their duration in seconds. Some faults
 * show only after 10 s, and TCP recovers too slowly from a loss of packets of 25 s or more.
 */
const KINDS = {
  kill: { affects: "machine", seconds: [2, 15] },
  restart: { affects: "machine", seconds: [0, 2] },
  freeze: { affects: "machine", seconds: [2, 15] },
  outage: { affects: "machine", seconds: [2, 18] },
  "broken-link": { affects: "link", seconds: [14, 20] },
  "one-way-link": { affects: "link", seconds: [14, 20] },
  "slow-link": { affects: "link", seconds: [18, 24] },
  "slow-disk": { affects: "disk", seconds: [14, 20] },
  "hung-disk": { affects: "disk", seconds: [18, 24] },
  "full-disk": { affects: "disk", seconds: [14, 18] },
  "slow-command": { affects: "clients", seconds: [0, 0] },
  "stalled-clients": { affects: "clients", seconds: [6, 14] },
  "vanished-clients": { affects: "clients", seconds: [4, 8] },
} as const;

export type FaultKind = keyof typeof KINDS;
export const FAULT_KINDS = Object.keys(KINDS) as FaultKind[];

export const isRestart = (kind: string): boolean => kind === "kill" || kind === "restart";

export interface PlannedFault {
  readonly kind: FaultKind;
  /** The role of the member at the start of the round: 0 is the leader of a strict cluster. */
  readonly role: number;
  /** The roles at the other end of the affected links. A one-way link loses packets from them. */
  readonly peers: readonly number[];
  /** The delay after the round's first fault has begun. */
  readonly afterMs: number;
  readonly durationMs: number;
  /** From 0 to 1. Chooses how slow a link or disk is, and whether a hung disk also blocks writes. */
  readonly severity: number;
}

export interface Plan {
  readonly seed: number;
  readonly mode: Mode;
  /** Without disks, a round has one kill or one restart, which then takes all members in turn. */
  readonly hasDisks: boolean;
  readonly faults: readonly PlannedFault[];
}

const SECOND_FAULT_CHANCE = 1 / 3;
const MAX_SECOND_FAULT_DELAY_MS = 5000;

/**
 * Consecutive seeds take their first faults from a shuffled deck, so that a short run meets every
 * kind. The mode changes with each deck, because a change needs a new cluster. In every other pair of
 * decks, the rounds that begin with a kill or a restart have no disks.
 */
export function planOf(seed: number): Plan {
  const deck = Math.floor(seed / FAULT_KINDS.length);
  const kind = shuffled(FAULT_KINDS, new RandomSource(~deck))[seed % FAULT_KINDS.length]!;
  const random = new RandomSource(Math.imul(seed, 0x9e3779b1));
  const first = planFault(kind, 0, random);
  const hasDisks = !isRestart(kind) || Math.floor(deck / MODES.length) % 2 === 0;
  // Without disks, a second fault could rightly cost the cluster its data.
  const hasSecond = hasDisks && random.chance(SECOND_FAULT_CHANCE);
  const faults = hasSecond ? [first, secondFault(first, random)] : [first];
  return { seed, mode: MODES[deck % MODES.length]!, hasDisks, faults };
}

/** Returns a fault that neither undoes the first one nor needs the same part of a machine. */
function secondFault(first: PlannedFault, random: RandomSource): PlannedFault {
  const { affects } = KINDS[first.kind];
  for (;;) {
    const afterMs = random.below(Math.min(first.durationMs, MAX_SECOND_FAULT_DELAY_MS) + 1);
    const fault = planFault(random.pick(FAULT_KINDS), afterMs, random);
    if (KINDS[fault.kind].affects !== affects) return fault;
    if ((affects === "machine" || affects === "disk") && fault.role !== first.role) return fault;
  }
}

function planFault(kind: FaultKind, afterMs: number, random: RandomSource): PlannedFault {
  const { affects, seconds } = KINDS[kind];
  // Half of all faults hit the leader.
  const role = random.pick([0, 0, 1, 2]);
  const others = [0, 1, 2].filter((other) => other !== role);
  const slowsAllLinks = kind === "slow-link" && random.chance(0.5);
  const peers = affects !== "link" ? [] : slowsAllLinks ? others : [random.pick(others)];
  const durationMs = 1000 * seconds[0] + 100 * random.below(10 * (seconds[1] - seconds[0]) + 1);
  return { kind, role, peers, afterMs, durationMs, severity: random.below(101) / 100 };
}

function shuffled<Item>(items: readonly Item[], random: RandomSource): Item[] {
  const left = [...items];
  return items.map(() => left.splice(random.below(left.length), 1)[0]!);
}

/** Returns the plan as one line. */
export function describePlan({ seed, mode, hasDisks, faults }: Plan): string {
  const names = mode === "strict" ? ["the leader", "follower 1", "follower 2"] : ["A", "B", "C"];
  const texts = faults.map(({ kind, role, peers, afterMs, durationMs }) => {
    const links = peers.length === 0 ? "" : ` with ${peers.map((at) => names[at]).join(" and ")}`;
    const delay = afterMs === 0 ? "" : `after ${(afterMs / 1000).toFixed(1)} s `;
    const duration = durationMs === 0 ? "" : ` for ${durationMs / 1000} s`;
    if (!hasDisks && kind === "restart") return `rolling restart from ${names[role]}`;
    return `${delay}${kind} at ${names[role]}${links}${duration}`;
  });
  return `seed ${seed}, ${mode}${hasDisks ? "" : " without disks"}: ${texts.join(", and ")}`;
}
