// The table of `ringlet` commands, with their summaries, flags and examples.

import type { Flag } from "../../base/settings/flag.ts";
import { BUCKET_FLAGS } from "../bucket/bucket-flags.ts";
import { COMPARE_FLAGS } from "../compare/compare-flags.ts";
import { SHELL_FLAGS } from "../shell/shell-flags.ts";
import {
  ALL_SNAPSHOT_FLAGS,
  ASK_FLAGS,
  DEV_FLAGS,
  FLAGS,
  GROUP_FLAGS,
  MAKE_STRICT_FLAGS,
  MEMBER_FLAGS,
  MIGRATE_FLAGS,
  PLAN_FLAGS,
  RECOVER_FLAGS,
  REPAIR_FLAGS,
  SHARD_FLAGS,
  STATUS_FLAGS,
} from "./flags.ts";

export interface Command {
  /** A one-sentence description. */
  readonly summary: string;
  readonly flags: readonly Flag[];
  /** The flags shown in the short help, for a command with many flags. */
  readonly first?: readonly string[];
  /** The arguments in the first line of the help text, after the subcommands. Default: [flags]. */
  readonly usage?: string;
  /** The subcommands. */
  readonly actions?: readonly string[];
  /** Whether the command also runs without a subcommand. */
  readonly runsWithoutAction?: boolean;
  /** Subcommands that also work as top-level commands, such as `ringlet leave`. */
  readonly shortcuts?: readonly string[];
  /** The flag whose value can also be given as a positional argument. */
  readonly takes?: string;
  /** Whether the command reads its positional arguments itself. */
  readonly hasOperands?: boolean;
  /** Names that users might guess for this command. Used for suggestions. */
  readonly alsoCalled?: readonly string[];
  /** Example command lines for the help text. */
  readonly examples: readonly string[];
  /** Paragraphs for the end of the help text. */
  readonly notes?: readonly string[];
}

export const COMMANDS = {
  serve: {
    summary: "Run a node. SIGINT and SIGTERM stop it gracefully.",
    flags: FLAGS,
    first: [
      "listen",
      "bind",
      "data",
      "requirepass",
      "maxmemory",
      "members",
      "peers",
      "strict",
      "join",
      "stats-listen",
    ],
    usage: "[redis.conf] [flags]",
    alsoCalled: ["start", "run", "server", "node"],
    examples: [
      "ringlet serve --port 7000 --data ./data --maxmemory 1gb",
      "ringlet serve redis.conf",
      "ringlet serve --members 8 --data ./data",
      "# A strict cluster (Raft): on each machine, with RINGLET_CLUSTER_SECRET\n  # and RINGLET_REQUIREPASS set. Add --strict no for a ring.",
      "ringlet serve --bind 10.0.0.1 --peers 10.0.0.1,10.0.0.2,10.0.0.3 --data ./data",
      "ringlet serve --bind 10.0.0.4 --join 10.0.0.1 --data ./data",
    ],
  },
  dev: {
    summary: "Run a three-node test cluster on this machine.",
    flags: DEV_FLAGS,
    alsoCalled: ["demo", "try"],
    examples: ["ringlet dev", "ringlet dev --strict no", "ringlet dev --demo repair"],
  },
  cli: {
    summary: "Send commands to a node or to Redis, or open a shell.",
    flags: SHELL_FLAGS,
    first: ["node", "host", "port", "database", "user", "askpass", "tls", "cacert", "raw", "stdin"],
    usage: "[flags] [command [argument ...]]",
    alsoCalled: ["shell", "repl", "client", "connect", "redis-cli", "ping", "get", "set"],
    examples: [
      "ringlet cli",
      "ringlet cli INCR visits",
      "ringlet cli -p 8103 -n 1 LRANGE jobs 0 -1",
      "ringlet cli < commands.txt",
      "ringlet cli --instance 10.0.0.1 DBSIZE",
      "ringlet cli rediss://cache.example.com:6379 SUBSCRIBE news",
      "ringlet cli https://my-redis.example.workers.dev GET greeting",
    ],
  },
  ring: {
    summary: "Show token ownership, or plan a membership change.",
    flags: [...ASK_FLAGS, ...PLAN_FLAGS],
    first: [
      "node",
      "stats",
      "cacert",
      "cert",
      "key",
      "add",
      "remove",
      "hash",
      "lose-copy",
      "lose-writes",
    ],
    actions: ["plan", "commit"],
    runsWithoutAction: true,
    alsoCalled: ["nodes", "members", "tokens"],
    examples: [
      "ringlet ring --node 10.0.0.1",
      "ringlet ring plan --add 10.0.0.4:8101 --remove 10.0.0.3:8101",
      "ringlet ring plan --hash slot",
      "ringlet ring commit",
    ],
  },
  status: {
    summary: "Show the health of a node or cluster, and its members.",
    flags: STATUS_FLAGS,
    usage: "[address] [flags]",
    takes: "node",
    alsoCalled: ["info", "health"],
    examples: [
      "ringlet status",
      "ringlet status --node 10.0.0.1",
      "ringlet status --instance 10.0.0.1 --cluster-secret-file secret",
      "ringlet status rediss://:password@cache.example.com:8102 --cacert ca.pem",
      "ringlet status https://my-redis.example.workers.dev",
    ],
  },
  group: {
    summary: "Show or change the voters and leader of a Raft group.",
    flags: GROUP_FLAGS,
    actions: ["status", "add", "remove", "lead", "recover"],
    examples: [
      "ringlet group status",
      "ringlet group add --member localdc/rack4/0 --node 10.0.0.1",
    ],
  },
  member: {
    summary: "Decommission, remove or replace a member.",
    flags: MEMBER_FLAGS,
    first: [
      "node",
      "member",
      "by",
      "detach",
      "lose-group",
      "lose-copy",
      "lose-writes",
      "cacert",
      "cert",
      "key",
    ],
    actions: ["status", "leave", "remove", "replace", "cancel"],
    shortcuts: ["leave", "remove", "replace"],
    usage: "[member] [flags]",
    takes: "member",
    alsoCalled: ["decommission"],
    examples: [
      "ringlet serve --bind 10.0.0.4 --join 10.0.0.1",
      "ringlet member leave 10.0.0.4:8101",
      "ringlet member replace 10.0.0.3:8101 --by 10.0.0.5:8101",
      "ringlet member status --node 10.0.0.1",
    ],
  },
  recover: {
    summary: "Recover from the permanent loss of machines.",
    flags: RECOVER_FLAGS,
    alsoCalled: ["recovery"],
    examples: [
      "ringlet recover --lost 10.0.0.3 --by 10.0.0.4 --node 10.0.0.1",
      "ringlet recover --lost 10.0.0.2,10.0.0.3 --node 10.0.0.1",
      "ringlet recover --lost dc2 --node 10.0.0.1",
      "ringlet recover --lost 10.0.0.2,10.0.0.3 --instance 10.0.0.1",
    ],
  },
  repair: {
    summary: "Compare a node with its replicas and repair differences.",
    flags: REPAIR_FLAGS,
    usage: "[address] [flags]",
    takes: "node",
    examples: ["ringlet repair", "ringlet repair --node 10.0.0.1"],
  },
  "make-strict": {
    summary: "Make an empty database of a running cluster strict.",
    flags: MAKE_STRICT_FLAGS,
    usage: "<database> [flags]",
    takes: "database",
    alsoCalled: ["strict", "makestrict"],
    examples: ["ringlet make-strict 1", "ringlet make-strict 1 --node 10.0.0.1"],
  },
  shard: {
    summary: "Show the strict shards, or split one in two.",
    flags: SHARD_FLAGS,
    actions: ["status", "split", "cancel"],
    usage: "[shard] [flags]",
    takes: "shard",
    alsoCalled: ["shards", "split", "reshard"],
    examples: ["ringlet shard status", "ringlet shard split 0 --node 10.0.0.1"],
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
    usage: "[file] [flags]",
    takes: "file",
    alsoCalled: ["backup", "restore", "export", "import"],
    examples: [
      "ringlet snapshot import dump.rdb",
      "ringlet snapshot import appendonlydir --node 10.0.0.1",
      "ringlet snapshot export dump.rdb redis://:password@10.0.0.1:8102",
      "ringlet snapshot export dump.rdb https://my-redis.example.workers.dev",
      "ringlet snapshot export dump.rdb --target redis",
      "ringlet snapshot export --file a.snapshot --entropy-allow-plain yes",
      "ringlet snapshot import --file a.snapshot --entropy-allow-plain yes",
    ],
  },
  migrate: {
    summary: "Copy a running Redis, Valkey or Ringlet without downtime.",
    flags: MIGRATE_FLAGS,
    first: [
      "from",
      "target",
      "replace",
      "force",
      "full-check",
      "short-check",
      "node",
      "cacert",
      "cert",
      "key",
    ],
    actions: ["status", "cutover"],
    runsWithoutAction: true,
    alsoCalled: ["replicaof", "follow"],
    examples: [
      "ringlet migrate --from redis://10.0.0.9:6379 --node 10.0.0.1",
      "ringlet migrate --from 10.0.0.1:8102 --node 10.0.0.9:6379 --target valkey",
      "ringlet migrate status --node 10.0.0.1",
      "ringlet migrate cutover --node 10.0.0.1",
    ],
  },
  compare: {
    summary: "Compare the data of two Ringlet, Redis or Valkey servers.",
    flags: COMPARE_FLAGS,
    first: [
      "match",
      "one-way",
      "show-values",
      "json",
      "expiry-tolerance",
      "max-listed",
      "keys-only",
      "a-cacert",
      "b-cacert",
      "a-instance",
    ],
    usage: "<A> <B> [flags]",
    hasOperands: true,
    alsoCalled: ["diff", "verify", "cmp"],
    examples: [
      "ringlet compare redis://10.0.0.9:6379 10.0.0.1:8102",
      "ringlet compare 10.0.0.1 https://my-redis.example.workers.dev --json",
      "ringlet compare 10.0.0.9:6379 10.0.0.1 --match 'user:*' --one-way",
      "ringlet compare --a-instance 10.0.0.1 127.0.0.1:7011",
    ],
    notes: [
      "A and B are each a host, host:port, the path of a Unix socket or a URL, of any one member. The passwords come from the URLs, from RINGLET_A_PASSWORD and RINGLET_B_PASSWORD, or for both from RINGLET_PASSWORD.",
      "The exit code is 0 if the data is equal, 1 if it differs, and 2 if the comparison could not start or could not verify everything.",
    ],
  },
  bucket: {
    summary: "Check a bucket, or restore its data to a point in time.",
    flags: BUCKET_FLAGS,
    actions: ["status", "restore"],
    usage: "[url] [flags]",
    takes: "bucket",
    alsoCalled: ["buckets", "s3"],
    examples: [
      "ringlet bucket status s3://backups/prod --verify",
      "ringlet bucket restore s3://backups/prod --to latest.rdb",
      'ringlet bucket restore s3://backups/prod --at "10m ago" --to s3://backups/new',
      "ringlet bucket restore dump.rdb --to s3://my-app/ringlet",
    ],
  },
} as const satisfies Readonly<Record<string, Command>>;

export type CommandName = keyof typeof COMMANDS;

export const COMMAND_NAMES = Object.keys(COMMANDS) as readonly CommandName[];
