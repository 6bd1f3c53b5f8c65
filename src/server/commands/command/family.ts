// The group and flags shared by the COMMAND subcommands.

export const COMMAND = { group: "server", flags: ["loading", "stale"] } as const;
