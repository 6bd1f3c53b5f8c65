/** Settings for search queries. */
import type { Setting } from "./setting.ts";

export const SEARCH_SETTINGS = {
  searchDefaultDialect: {
    type: "integer",
    unit: "",
    default: 1,
    min: 1,
    max: 4,
    flag: "search-default-dialect",
    redisNames: ["search-default-dialect"],
    atRunTime: true,
    isClusterWide: true,
    description: "The dialect of search queries that have no DIALECT option.",
  },
  searchTimeoutMs: {
    type: "integer",
    unit: "ms",
    default: 10_000,
    min: 0,
    max: 86_400_000,
    flag: "search-timeout",
    redisNames: ["search-timeout"],
    atRunTime: true,
    isClusterWide: true,
    description:
      "Time limit of search queries that have no TIMEOUT option. With 0 or more than 60000, the limit is 60 seconds.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
