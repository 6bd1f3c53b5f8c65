// The group and flags shared by the DEBUG subcommands.

export const DEBUG = {
  group: "server",
  flags: ["admin", "noscript", "loading", "stale"],
} as const;
