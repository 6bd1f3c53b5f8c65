/** Settings for membership gossip and failure detection. */
import type { Setting } from "./setting.ts";

export const MEMBER_SETTINGS = {
  memberGossipMs: {
    type: "integer",
    unit: "ms",
    default: 200,
    min: 10,
    max: 60_000,
    flag: "member-gossip-ms",
    atRunTime: true,
    description: "How often a member compares its knowledge of the others with two of them.",
  },
  memberFanout: {
    type: "choice",
    default: "sqrt",
    choices: ["bounded", "sqrt", "unbounded"],
    flag: "member-fanout",
    atRunTime: true,
    description:
      "To how many members a member passes on news at once. bounded: --member-fanout-bound; sqrt: the square root of their number; unbounded: all.",
  },
  memberFanoutBound: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 1023,
    flag: "member-fanout-bound",
    atRunTime: true,
    description: "How many members get news at once with --member-fanout bounded.",
  },
  memberProbeMs: {
    type: "integer",
    unit: "ms",
    default: 1000,
    min: 100,
    max: 600_000,
    flag: "member-probe-ms",
    atRunTime: true,
    description:
      "How often each member is pinged. One that answers nobody for a little more than twice this time is declared dead: it is asked last, and still counts in quorums.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
