// The table of `ringlet` commands, with their summaries, flags and examples.

import type { Flag } from "../base/settings/flag.ts";
import {
  ALL_SNAPSHOT_FLAGS,
  ASK_FLAGS,
  DEV_FLAGS,
  FLAGS,
  GROUP_FLAGS,
  MEMBER_FLAGS,
  PLAN_FLAGS,
  REPAIR_FLAGS,
  STATUS_FLAGS,
} from "./flags.ts";

export interface Command {
  /** A one-sentence description. */
  readonly summary: string;
  readonly flags: readonly Flag[];
  /** The flags shown in the short help, for a command with many flags. */
  readonly first?: readonly string[];
  /** The subcommands. */
  readonly actions?: readonly string[];
  /** Whether the command also runs without a subcommand. */
  readonly runsWithoutAction?: boolean;
  /** Subcommands that also work as top-level commands, such as `ringlet leave`. */
  readonly shortcuts?: readonly string[];
  /** The flag whose value can also be given as a positional argument after the subcommand. */
  readonly takes?: string;
  /** Names that users might guess for this command. Used for suggestions. */
  readonly alsoCalled?: readonly string[];
  /** Example command lines for the help text. */
  readonly examples: readonly string[];
}

export const COMMANDS = {
  serve: {
    summary: "Run a node. SIGINT and SIGTERM stop it gracefully.",
    flags: FLAGS,
    first: [
      "listen",
      "data",
      "requirepass",
      "maxmemory",
      "conf-file",
      "stats-listen",
      "tokens",
      "rack",
      "dyn-listen",
      "dyn-seeds",
    ],
    alsoCalled: ["start", "run", "server", "node"],
    examples: [
      "ringlet serve --listen 127.0.0.1:7000 --data ./data --maxmemory 1gb",
      "ringlet serve --tokens 0 --rack rack1 --dyn-listen 10.0.0.1:8101 \\\n    --dyn-seeds 10.0.0.2:8101:rack2:localdc:0 \\\n    --dyn-seeds 10.0.0.3:8101:rack3:localdc:0",
      "ringlet serve redis.conf --port 7000",
      "ringlet serve --conf-file ringlet.yml",
    ],
  },
  dev: {
    summary: "Run a three-node test cluster on this machine.",
    flags: DEV_FLAGS,
    alsoCalled: ["demo", "try"],
    examples: ["ringlet dev", "ringlet dev --strict", "ringlet dev --demo repair"],
  },
  ring: {
    summary: "Show token ownership, or plan a membership change.",
    flags: [...ASK_FLAGS, ...PLAN_FLAGS],
    actions: ["plan", "commit"],
    runsWithoutAction: true,
    alsoCalled: ["nodes", "members", "tokens"],
    examples: [
      "ringlet ring --node 10.0.0.1",
      "ringlet ring plan --add 10.0.0.4:8101 --remove 10.0.0.3:8101",
      "ringlet ring commit",
    ],
  },
  status: {
    summary: "Show the health of a node or cluster, and its members.",
    flags: STATUS_FLAGS,
    alsoCalled: ["info", "health"],
    examples: [
      "ringlet status",
      "ringlet status --node 10.0.0.1",
      "ringlet status rediss://:password@cache.example.com:8102 --cacert ca.pem",
    ],
  },
  group: {
    summary: "Show or change the voters and leader of a Raft group.",
    flags: GROUP_FLAGS,
    actions: ["status", "add", "remove", "lead", "recover"],
    examples: [
      "ringlet group status",
      "ringlet group add --member localdc/rack4/0 --node 127.0.0.1:8102",
    ],
  },
  member: {
    summary: "Decommission, remove or replace a member.",
    flags: MEMBER_FLAGS,
    actions: ["status", "leave", "remove", "replace", "cancel"],
    shortcuts: ["leave", "remove", "replace"],
    takes: "member",
    alsoCalled: ["decommission"],
    examples: [
      "ringlet serve --join 10.0.0.1:8101 --dyn-listen 10.0.0.4:8101",
      "ringlet member leave 10.0.0.4:8101",
      "ringlet member replace 10.0.0.3:8101 --by 10.0.0.5:8101",
      "ringlet member status --node 10.0.0.1",
    ],
  },
  repair: {
    summary: "Compare a node with its replicas and repair differences.",
    flags: REPAIR_FLAGS,
    examples: ["ringlet repair --node 127.0.0.1:8102"],
  },
  snapshot: {
    summary: "Export or import a snapshot, an RDB file or an AOF.",
    flags: ALL_SNAPSHOT_FLAGS,
    first: [
      "file",
      "node",
      "target",
      "skip-functions",
      "cacert",
      "cert",
      "key",
      "to",
      "recon-key-file",
      "recon-iv-file",
    ],
    actions: ["export", "import"],
    takes: "file",
    alsoCalled: ["backup", "restore", "export", "import"],
    examples: [
      "ringlet snapshot import dump.rdb --node 127.0.0.1:8102",
      "ringlet snapshot import appendonlydir --node 127.0.0.1:8102",
      "ringlet snapshot export dump.rdb --target redis",
      "ringlet snapshot export --file a.snapshot --entropy-allow-plain yes",
      "ringlet snapshot import --file a.snapshot --entropy-allow-plain yes",
    ],
  },
} as const satisfies Readonly<Record<string, Command>>;

export type CommandName = keyof typeof COMMANDS;

export const COMMAND_NAMES = Object.keys(COMMANDS) as readonly CommandName[];
