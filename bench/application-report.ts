// Lists the systems that application.ts measures, and turns its samples into a table and goals.

import { COMMANDS_IN_PASS } from "./application-traffic.ts";
import type { BenchOptions, Mode } from "./options.ts";
import { measuredBy, plainTable } from "./published.ts";
import { median } from "./quantile.ts";
import { type BenchSection, goalAtMost } from "./section.ts";

export interface Side {
  readonly name: string;
  /** Undefined for Valkey. */
  readonly mode?: Mode;
  /** The member to which the client connects. The default, 0, is the leader or the executor. */
  readonly member?: number;
  /** Whether Valkey has two replicas, and whether its client waits for one of them. */
  readonly hasReplicas?: boolean;
  readonly waits?: boolean;
  /** The sides with which this side is compared. The goals refer to the first. */
  readonly peers: readonly Side[];
}

export interface Sample {
  readonly side: Side;
  readonly kind: "cold" | "warm" | "publish";
  /** The processor time of a pass in ms, or for "publish" a ratio. */
  readonly value: number;
}

export const FIRST_WARM_PASS = 5;
export const ANNOUNCED_WRITES = 50;

const VALKEY: Side = { name: "Valkey", peers: [] };
const REPLICATED: Side = { name: "Valkey with two replicas", hasReplicas: true, peers: [] };
const WAITING: Side = { ...REPLICATED, name: `${REPLICATED.name} and \`WAIT 1\``, waits: true };
const STANDALONE: Side = { name: "standalone", mode: "standalone", peers: [VALKEY] };
const LEADER: Side = {
  name: "strict, at the leader",
  mode: "strict",
  peers: [REPLICATED, WAITING],
};
const EXECUTOR: Side = {
  name: "ring, at the executor",
  mode: "ring",
  peers: [REPLICATED, WAITING],
};
const REPLICA: Side = { ...EXECUTOR, name: "ring, at another member", member: 1 };
export const SIDES = [VALKEY, STANDALONE, REPLICATED, WAITING, LEADER, EXECUTOR, REPLICA];

const PASSES = ["cold", "warm"] as const;
const LIMITS = {
  cold: { standalone: 2.2, strict: 5, ring: 6 },
  warm: { standalone: 1.1, strict: 1.6, ring: 3 },
  publish: 3,
};
const COLUMNS = [
  "",
  "cold / warm, ms",
  "ratio to Valkey",
  "ratio to Valkey with `WAIT 1`",
  "`PUBLISH` in turn",
];

export function applicationSection(
  samples: readonly Sample[],
  options: BenchOptions,
): BenchSection {
  const sides = SIDES.filter((side) => samples.some((one) => one.side === side));
  const medianOf = (side: Side, kind: Sample["kind"]) =>
    median(samples.flatMap((one) => (one.side === side && one.kind === kind ? one.value : [])));
  const ratioOf = (side: Side, kind: Sample["kind"], peer = side.peers[0]!) =>
    medianOf(side, kind) / medianOf(peer, kind);

  const rows = sides.map((side) => [
    side.name,
    PASSES.map((kind) => medianOf(side, kind).toFixed(0)).join(" / "),
    ...[side.peers[0], side.peers[1]].map((peer) =>
      peer ? PASSES.map((kind) => ratioOf(side, kind, peer).toFixed(1)).join(" / ") : "–",
    ),
    side.mode ? medianOf(side, "publish").toFixed(1) : "–",
  ]);
  const goals = sides.flatMap((side) => {
    const { name, mode } = side;
    if (mode === undefined) return [];
    const goal = (what: string, value: number, limit: number) =>
      goalAtMost(`${what} (${name})`, value, limit, "×", 2);
    return [
      ...PASSES.map((kind) =>
        goal(`application traffic over Valkey, ${kind}`, ratioOf(side, kind), LIMITS[kind][mode]),
      ),
      goal("writes and PUBLISH in turn, over grouped", medianOf(side, "publish"), LIMITS.publish),
    ];
  });

  // The README gives the figure of the ring's more expensive member.
  const figures = (kind: Sample["kind"], peer?: Side) => {
    const ring = Math.max(ratioOf(EXECUTOR, kind, peer), ratioOf(REPLICA, kind, peer));
    const ratios = [ratioOf(STANDALONE, kind), ratioOf(LEADER, kind, peer), ring];
    return ratios.map((ratio) => ratio.toFixed(1));
  };
  const readmeRows = {
    "an application's small, mixed batches": figures("warm"),
    "the same, just after a start": figures("cold"),
    "these batches, if Valkey also waits for a replica": figures("warm", WAITING).with(0, "–"),
  };

  const title = `Processor time of all servers for a pass of ${COMMANDS_IN_PASS.toLocaleString("en")} commands`;
  const notes = notesOf(options);
  const text = [
    `${measuredBy("application", options.flags)}${title}:`,
    plainTable(COLUMNS, rows),
    ...notes,
  ].join("\n\n");
  return {
    tables: [{ title, columns: COLUMNS, rows }],
    notes,
    goals,
    published: { name: "application", text, readmeRows },
  };
}

const notesOf = ({ fills }: BenchOptions): string[] => [
  `One client sends one batch at a time, and all servers sync their data every second. *Cold* is the first pass after a start, and passes are *warm* from number ${FIRST_WARM_PASS} on. Each time is a median of ${fills}, and includes the second after the pass. An error reply, or replies of another total size than Valkey's, fail the run.`,
  "Clusters have three members, and are compared with Valkey and two replicas. The ring uses `DC_QUORUM`. With `WAIT 1` at the end of each batch that writes, Valkey also waits for a second copy.",
  `The last column is the time of a pipeline of ${ANNOUNCED_WRITES} writes, each followed by a \`PUBLISH\` without subscribers, divided by the time with all messages at the end.`,
];
