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
    description:
      "Interval at which a member compares its membership information with two other members. It is five times longer while nothing changes.",
  },
  memberFanout: {
    type: "choice",
    default: "sqrt",
    choices: ["bounded", "sqrt", "unbounded"],
    flag: "member-fanout",
    atRunTime: true,
    description:
      "Number of members to which a membership update is forwarded immediately. bounded: --member-fanout-bound. sqrt: the square root of the number of members. unbounded: all members.",
  },
  memberFanoutBound: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 1023,
    flag: "member-fanout-bound",
    atRunTime: true,
    description: "Number of members to which an update is forwarded if --member-fanout is bounded.",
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
      "Interval at which the failure detector pings each member. A member that responds to nobody for slightly more than twice this time is declared dead. A dead member is tried last, but still counts towards the quorum size.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
