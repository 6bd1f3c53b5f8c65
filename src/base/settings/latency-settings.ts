/** Settings for the slow log, the other command logs, and latency statistics. */
import { MIB, MOST, type Setting } from "./setting.ts";

const THRESHOLD = { type: "integer", unit: "", min: -1, max: MOST, atRunTime: true } as const;
const LENGTH = { ...THRESHOLD, min: 0, default: 128 } as const;

export const LATENCY_SETTINGS = {
  slowlogMicroseconds: {
    ...THRESHOLD,
    default: 10_000,
    flag: "slowlog-log-slower-than",
    redisNames: ["slowlog-log-slower-than", "commandlog-execution-slower-than"],
    description:
      "Commands that take at least this many microseconds are added to the slow log. -1 disables the log. 0 logs every command, which lowers throughput.",
  },
  slowlogEntries: {
    ...LENGTH,
    flag: "slowlog-max-len",
    redisNames: ["slowlog-max-len", "commandlog-slow-execution-max-len"],
    description: "Maximum number of entries in the slow log.",
  },
  largeRequestBytes: {
    ...THRESHOLD,
    default: MIB,
    flag: "commandlog-request-larger-than",
    description:
      "Requests of at least this many bytes are added to the large-request log. -1 and 0 work as for the slow log.",
  },
  largeRequestEntries: {
    ...LENGTH,
    flag: "commandlog-large-request-max-len",
    description: "Maximum number of entries in the large-request log.",
  },
  largeReplyBytes: {
    ...THRESHOLD,
    default: MIB,
    flag: "commandlog-reply-larger-than",
    description:
      "Commands with a reply of at least this many bytes are added to the large-reply log. -1 and 0 work as for the slow log.",
  },
  largeReplyEntries: {
    ...LENGTH,
    flag: "commandlog-large-reply-max-len",
    description: "Maximum number of entries in the large-reply log.",
  },
  latencyMonitorMs: {
    ...THRESHOLD,
    unit: "ms",
    min: 0,
    default: 0,
    flag: "latency-monitor-threshold",
    description: "Commands that take at least this long are latency events. 0 records no events.",
  },
  latencyTracking: {
    type: "boolean",
    default: true,
    flag: "latency-tracking",
    atRunTime: true,
    description: "Records a histogram per command, for LATENCY HISTOGRAM and INFO latencystats.",
  },
  latencyPercentiles: {
    type: "text",
    default: "50 99 99.9",
    secret: false,
    flag: "latency-tracking-info-percentiles",
    atRunTime: true,
    description: "The percentiles in INFO latencystats, separated by spaces.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
