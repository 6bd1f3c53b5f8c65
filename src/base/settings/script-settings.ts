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
      "How long a script can run before other clients receive a BUSY error and can stop it with SCRIPT KILL. With 0, other clients wait until the script finishes.",
  },
  scriptMemoryBytes: {
    type: "bytes",
    default: 256 * MIB,
    min: 16 * MIB,
    max: 1024 * MIB,
    flag: "script-memory",
    atRunTime: false,
    description:
      "Total memory limit for Lua scripts. A script that exceeds it fails with an error.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
