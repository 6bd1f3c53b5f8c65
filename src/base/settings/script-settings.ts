/** Settings for Lua scripts. */
import { MIB, type Setting } from "./setting.ts";

export const SCRIPT_SETTINGS = {
  busyReplyMs: {
    type: "integer",
    unit: "ms",
    default: 5000,
    min: 0,
    max: 86_400_000,
    flag: "busy-reply-threshold",
    redisNames: ["busy-reply-threshold", "lua-time-limit"],
    atRunTime: true,
    description:
      "A script may run for so long before other clients are answered BUSY and can end it with SCRIPT KILL. 0: they wait however long it takes.",
  },
  scriptMemoryBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: 16 * MIB,
    max: 1024 * MIB,
    flag: "script-memory",
    atRunTime: false,
    description:
      "Memory that scripts may use together. A script that needs more ends with an error.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
