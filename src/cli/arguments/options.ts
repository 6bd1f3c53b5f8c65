// Turns the command line and the environment into a command and its typed options.

import { LOG_LEVELS, type LogLevel } from "../../base/logger.ts";
import { readTextFile } from "../../runtime/node/files/named-file.ts";
import { type GroupOptions, readGroup } from "../admin/group.ts";
import { type MakeStrictOptions, readMakeStrict } from "../admin/make-strict.ts";
import { type MemberOptions, readMember, readPlan, refuseOthers } from "../admin/member.ts";
import { readRecover } from "../admin/recover.ts";
import { readShard, type ShardOptions } from "../admin/shard-options.ts";
import { type BucketOptions, readBucket } from "../bucket/bucket-options.ts";
import { type CompareOptions, readCompare } from "../compare/compare-options.ts";
import type { AskOptions } from "../connect/ask.ts";
import {
  NODE_SCHEME,
  type NodeAccess,
  readNodeAccess,
  readTls,
  WEB_SCHEME,
} from "../connect/node-access.ts";
import type { ReadFile } from "../serve/conf-file.ts";
import {
  readServe,
  refuseOtherPassword,
  type ServedConfFile,
  type ServeOptions,
} from "../serve/serve-options.ts";
import { readShell, type ShellOptions } from "../shell/shell-options.ts";
import { type MigrateOptions, readMigrate } from "../snapshot/migrate-options.ts";
import { readSnapshot, type SnapshotOptions } from "../snapshot/snapshot-options.ts";
import { readCommandLine } from "./command-line.ts";
import { COMMAND_NAMES, COMMANDS, type Command, type CommandName } from "./commands.ts";
import {
  DEV_FLAGS,
  INSTANCE_FLAGS,
  NODE_FLAG,
  PLAN_FLAGS,
  STATS_FLAG,
  STATUS_FLAGS,
} from "./flags.ts";
import {
  type Environment,
  GivenFlags,
  readChoice,
  readHostPort,
  readNumber,
  UsageError,
} from "./given.ts";
import { refuseMisspelledProtection } from "./misspelled-protection.ts";

/** A command with its options. */
export type Invocation =
  /** `of` is the command to describe, and `isWhole` requests all of its flags. */
  | {
      readonly command: "help";
      readonly of: CommandName | undefined;
      readonly isWhole: boolean;
    }
  | { readonly command: "version" }
  | { readonly command: "serve"; readonly options: ServeOptions }
  | {
      readonly command: "test-conf";
      readonly confFile: ServedConfFile;
      readonly options: ServeOptions;
    }
  | { readonly command: "dev"; readonly options: DevOptions }
  | { readonly command: "cli"; readonly options: ShellOptions }
  | { readonly command: "snapshot"; readonly options: SnapshotOptions }
  | { readonly command: "bucket"; readonly options: BucketOptions }
  | { readonly command: "group"; readonly options: GroupOptions }
  | { readonly command: "member"; readonly options: MemberOptions }
  | { readonly command: "recover"; readonly options: MemberOptions }
  | { readonly command: "migrate"; readonly options: MigrateOptions }
  | { readonly command: "compare"; readonly options: CompareOptions }
  | { readonly command: "make-strict"; readonly options: MakeStrictOptions }
  | { readonly command: "shard"; readonly options: ShardOptions }
  | { readonly command: "repair"; readonly options: NodeAccess }
  | { readonly command: "ring"; readonly options: AskOptions }
  | { readonly command: "status"; readonly options: AskOptions; readonly isVerbose: boolean };

export interface DevOptions {
  /** The number of nodes in each datacenter. */
  readonly nodes: number;
  /** Omitted for a single datacenter. */
  readonly datacenters?: number;
  /** The client port of the first node. */
  readonly port: number;
  /** The HTTP port of the first node. */
  readonly statsPort: number;
  /** The web port of the first node. Omitted if the nodes have none. */
  readonly webPort?: number;
  readonly logLevel: LogLevel;
  readonly demo: (typeof DEMOS)[number];
  /** Whether all databases are strict. */
  readonly isStrict: boolean;
}

/** The HTTP address that `ringlet ring` and `ringlet status` try if no node is named. */
const DEFAULT_STATS = { host: "127.0.0.1", port: 22_222 };

/** The demonstrations of `ringlet dev`. */
const DEMOS = ["none", "repair"] as const;
/** Minimum number of nodes that keeps a quorum while one node is down. */
const LEAST_DEMO_NODES = 3;

/** Maximum number of nodes for `ringlet dev`, which is the limit on racks per datacenter. */
export const MAX_DEV_NODES = 28;
const MAX_DEV_DATACENTERS = 9;

/**
 * Reads the arguments after the program name, the environment, and the configuration file that they
 * name. A flag overrides its environment variable, and an empty variable counts as unset. Throws
 * UsageError.
 */
export function readInvocation(
  args: readonly string[],
  environment: Environment,
  readFile: ReadFile = readTextFile,
): Invocation {
  if (args[0] === "cli") {
    const options = readShell(args.slice(1), environment);
    if (typeof options === "object") return { command: "cli", options };
    if (options === "version") return { command: "version" };
    return { command: "help", of: "cli", isWhole: options === "all flags" };
  }
  const urlFlag = args[0] === "bucket" ? "bucket" : "node";
  const keepsUrls = args.find((arg) => !arg.startsWith("-")) === "compare";
  const line = readCommandLine(
    keepsUrls ? args : args.map((arg, i) => withUrlFlag(urlFlag, arg, args[i - 1])),
  );
  if (line.asks === "help") return { command: "help", of: line.of, isWhole: line.isWhole };
  if (line.asks === "version") return { command: "version" };
  const { command, action, flags } = line;
  const given = new GivenFlags(flags, environment);
  switch (command) {
    case "serve": {
      const options = readServe(given, readFile);
      refuseMisspelledProtection(environment, options.settings);
      if (!flags.has("test-conf")) return { command, options };
      const { confFile } = options;
      if (confFile !== undefined) return { command: "test-conf", confFile, options };
      throw new UsageError("--test-conf needs a file: give --conf-file <path> too");
    }
    case "dev":
      // The child nodes inherit the environment.
      refuseOtherPassword(given, given.variable("RINGLET_REQUIREPASS")?.value);
      return { command, options: readDev(given) };
    case "group":
      return { command, options: readGroup(action, given) };
    case "member":
      return { command, options: readMember(action, given) };
    case "recover":
      return { command, options: readRecover(given) };
    case "snapshot":
      return { command, options: readSnapshot(action, given) };
    case "bucket":
      return { command, options: readBucket(action, given) };
    case "migrate":
      return { command, options: readMigrate(action, given) };
    case "compare":
      return { command, options: readCompare(line.operands, given) };
    case "make-strict":
      return { command, options: readMakeStrict(given) };
    case "shard":
      return { command, options: readShard(action, given) };
    case "repair":
      return { command, options: readNodeAccess(given) };
    case "ring":
      if (action === "plan" || action === "commit") {
        return { command: "member", options: readPlan(action, given) };
      }
      refuseOthers(given, PLAN_FLAGS, "ringlet ring");
      return { command, options: readAsk(given) };
    case "status":
      return {
        command,
        options: readAsk(given),
        isVerbose: given.last(STATUS_FLAGS[1]) !== undefined,
      };
  }
}

/**
 * Turns the URL of a node or bucket that is not the value of a flag into `--node=URL` or
 * `--bucket=URL`. Any other URL with credentials is treated alike, because the errors about these
 * flags do not show them.
 */
function withUrlFlag(urlFlag: "node" | "bucket", arg: string, previous = ""): string {
  const schemes = urlFlag === "node" ? [NODE_SCHEME, WEB_SCHEME] : [/^\w+:\/\//];
  const isKnown = schemes.some((scheme) => scheme.test(arg.replace(/^["']/, "")));
  if (!isKnown && !/^["']?[\w+]+:\/\/.*(?:@|\?\w+=)/s.test(arg)) return arg;
  const name = /^[-\u2010-\u2015\u2212]{1,2}([\w-]+)$/.exec(previous)?.[1];
  const isValue = COMMAND_NAMES.some((command) => {
    const { flags }: Command = COMMANDS[command];
    return flags.some((flag) => flag.name === name && flag.isSwitch !== true);
  });
  return isValue ? arg : `--${urlFlag}=${arg}`;
}

function readAsk(given: GivenFlags): AskOptions {
  const stats = given.last(STATS_FLAG);
  const named = given.last(NODE_FLAG) ?? given.last(INSTANCE_FLAGS[0]);
  if (named !== undefined) {
    if (stats?.from !== "--stats") return { access: readNodeAccess(given) };
    throw new UsageError(`${named.from} and --stats both name the node: give only one of them`);
  }
  if (stats === undefined) {
    const access = readNodeAccess(given);
    return { stats: DEFAULT_STATS, https: access.tls, access };
  }
  const { from, value } = stats;
  if (NODE_SCHEME.test(value) || /^\s*wss?:|[@?]/i.test(value)) {
    throw new UsageError(
      `${from} is for an HTTP address of the monitoring endpoints: give this URL with --node`,
    );
  }
  const scheme = /^https?:\/\//.exec(value)?.[0] ?? "";
  const https = readTls(given, scheme === "https://");
  if (scheme === "http://" && https !== undefined) {
    throw new UsageError(`${from} says http, and --cacert, --cert and --key are for https`);
  }
  return {
    stats: readHostPort({ from, value: value.slice(scheme.length).replace(/\/$/, "") }),
    https,
  };
}

function readDev(given: GivenFlags): DevOptions {
  const [nodes, sites, port, statsPort, logLevel, wanted] = DEV_FLAGS.map((flag) =>
    given.lastOrDefault(flag),
  );
  const demo = readChoice(wanted!, DEMOS);
  const datacenters = readNumber(sites!, 1, MAX_DEV_DATACENTERS);
  const [web, mode] = DEV_FLAGS.slice(-2).map((flag) => given.last(flag));
  const isStrict =
    mode === undefined
      ? demo === "none" && datacenters === 1
      : readChoice(mode, ["yes", "all", "no"]) !== "no";
  if (isStrict && demo !== "none") {
    throw new UsageError("--demo shows how a ring repairs itself: leave out --strict");
  }
  const mostNodes = Math.floor(MAX_DEV_NODES / datacenters);
  return {
    nodes: readNumber(nodes!, demo === "none" ? 1 : LEAST_DEMO_NODES, mostNodes),
    ...(datacenters > 1 && { datacenters }),
    port: readNumber(port!, 1, 65_535),
    statsPort: readNumber(statsPort!, 1, 65_535),
    ...(web !== undefined && { webPort: readNumber(web, 1, 65_535) }),
    logLevel: readChoice(logLevel!, LOG_LEVELS),
    demo,
    isStrict,
  };
}
