// The group and flags shared by the CLIENT subcommands.

export const CLIENT = {
  group: "connection",
  flags: ["noscript", "loading", "stale"],
} as const;

export const CLIENT_ADMIN = {
  group: "connection",
  flags: ["admin", "noscript", "loading", "stale"],
} as const;
