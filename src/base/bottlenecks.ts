// The findings of a node about slow writes, which status, INFO, the metrics and the log all report.

/** The resources that can delay writes. */
export const BOTTLENECKS = ["disk", "memory", "processor", "network"] as const;

export type Bottleneck = (typeof BOTTLENECKS)[number];

/** All fields are omitted if there is nothing to report. */
export interface WriteFindings {
  /** Set while writes of this node's clients take a second or more, or time out. */
  readonly slowWrites?: "slow" | "timing-out" | undefined;
  /** The slow resources of this node. They may delay the clients of other members, or nobody. */
  readonly bottlenecks?: readonly Bottleneck[] | undefined;
  /** The script or pause that blocks all client writes here. */
  readonly blockedBy?: WriteBlockers | undefined;
}

export interface WriteBlockers {
  /** Set while a script or a function runs for longer than busy-reply-threshold. */
  readonly script?: "script" | "function" | undefined;
  /** Set during CLIENT PAUSE. */
  readonly pause?:
    | {
        readonly mode: "write" | "all";
        /** In ms since the Unix epoch. */
        readonly endsAt: number;
        /** True once the pause has lasted for longer than a cut-over or a failover does. */
        readonly isLong: boolean;
      }
    | undefined;
}

export const scriptRemedy = (script: "script" | "function"): string =>
  `Stop the ${script} with ${script.toUpperCase()} KILL. If that replies UNKILLABLE, wait for its end, or use SHUTDOWN NOSAVE.`;

export const pauseRemedy = (mode: "write" | "all"): string =>
  mode === "write"
    ? "End the pause with CLIENT UNPAUSE."
    : "A pause of all commands also delays CLIENT UNPAUSE: wait for its end, or restart the node.";

/** The end of a pause, as a time in UTC. */
export const untilText = (endsAt: number): string =>
  `until ${new Date(endsAt).toISOString().replace(/\.\d+Z$/, "Z")}`;

/**
 * Returns the bottlenecks of a cluster, each with the nodes that report it. A slow disk or process
 * also delays pings, so the network is named only if no node has another bottleneck.
 */
export function causesAmong<Node extends WriteFindings>(all: readonly Node[]) {
  const causes = BOTTLENECKS.map((bottleneck) => ({
    bottleneck,
    nodes: all.filter(
      ({ bottlenecks }) => Array.isArray(bottlenecks) && bottlenecks.includes(bottleneck),
    ),
  })).filter(({ nodes }) => nodes.length > 0);
  return causes.filter(({ bottleneck }, index) => bottleneck !== "network" || index === 0);
}

/** The requests that have entered a queue, and those that have left it in about the same order. */
export interface QueueProgress {
  readonly begun: number;
  readonly ended: number;
}
