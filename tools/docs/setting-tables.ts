// Generates the flag tables in docs/: the flags of `ringlet serve` with the matching createNode()
// options, and the flags of the other commands.
import { CLIENT_SETTINGS } from "../../src/base/settings/client-settings.ts";
import { DATA_SETTINGS } from "../../src/base/settings/data-settings.ts";
import { ENTROPY_SETTINGS } from "../../src/base/settings/entropy-settings.ts";
import { type Flag, optionOf, usageOf } from "../../src/base/settings/flag.ts";
import { GROUP_SETTINGS } from "../../src/base/settings/group-settings.ts";
import { LATENCY_SETTINGS } from "../../src/base/settings/latency-settings.ts";
import { LINK_SETTINGS } from "../../src/base/settings/link-settings.ts";
import { MAP_SETTINGS } from "../../src/base/settings/map-settings.ts";
import { MEMBER_SETTINGS } from "../../src/base/settings/member-settings.ts";
import { RING_SETTINGS } from "../../src/base/settings/ring-settings.ts";
import { SCRIPT_SETTINGS } from "../../src/base/settings/script-settings.ts";
import { SEARCH_SETTINGS } from "../../src/base/settings/search-settings.ts";
import type { Setting } from "../../src/base/settings/setting.ts";
import {
  ACCESS_FLAGS,
  DEV_FLAGS,
  FLAGS,
  GROUP_FLAGS,
  MIGRATE_FLAGS,
  NODE_FLAG,
  RECOVER_FLAGS,
  SERVE_FLAGS,
  SHARD_FLAGS,
  SNAPSHOT_FLAGS,
  STATUS_FLAGS,
} from "../../src/cli/arguments/flags.ts";
import { BUCKET_FLAGS } from "../../src/cli/bucket/bucket-flags.ts";
import { COMPARE_FLAGS } from "../../src/cli/compare/compare-flags.ts";
import { SHELL_FLAGS } from "../../src/cli/shell/shell-flags.ts";
import { AUTOPILOT_FLAGS, CLUSTER_FLAGS } from "../../src/conf/cluster-settings.ts";
import { markdownTable } from "./table.ts";

/** Flags that apply only to the CLI and have no createNode() option. */
const OF_THE_COMMAND: readonly string[] = ["test-conf", "logfile"];

/** The flags of `ringlet serve`, by topic. */
const OF_SERVE: Readonly<Record<string, readonly Flag[]>> = {
  doors: SERVE_FLAGS,
  cluster: CLUSTER_FLAGS,
  autopilot: AUTOPILOT_FLAGS,
  clients: flagsOf(CLIENT_SETTINGS),
  data: flagsOf(DATA_SETTINGS),
  scripts: flagsOf(SCRIPT_SETTINGS),
  search: flagsOf(SEARCH_SETTINGS),
  latency: flagsOf(LATENCY_SETTINGS),
  ring: flagsOf(RING_SETTINGS),
  links: flagsOf(LINK_SETTINGS),
  members: flagsOf(MEMBER_SETTINGS),
  map: flagsOf(MAP_SETTINGS),
  snapshots: flagsOf(ENTROPY_SETTINGS),
  groups: flagsOf(GROUP_SETTINGS),
};

/** The flags that all commands for operators share. They are listed once. */
const CONNECTION_FLAGS: readonly Flag[] = [NODE_FLAG, ...ACCESS_FLAGS];

/** The flags of the other commands, by command. */
const OF_OTHERS: Readonly<Record<string, readonly Flag[]>> = {
  connection: CONNECTION_FLAGS,
  "ringlet-cli": ownFlags(SHELL_FLAGS),
  "ringlet-dev": DEV_FLAGS,
  "ringlet-status": ownFlags(STATUS_FLAGS),
  "ringlet-group": ownFlags(GROUP_FLAGS),
  "ringlet-recover": ownFlags(RECOVER_FLAGS),
  "ringlet-migrate": ownFlags(MIGRATE_FLAGS),
  "ringlet-compare": COMPARE_FLAGS,
  "ringlet-shard": ownFlags(SHARD_FLAGS),
  "ringlet-snapshot": ownFlags(SNAPSHOT_FLAGS),
  "ringlet-bucket": BUCKET_FLAGS,
};

/** The names of all tables. */
export const settingTables: readonly string[] = [
  ...Object.keys(OF_SERVE),
  ...Object.keys(OF_OTHERS),
];

/** Returns the named table. Throws if the name is unknown. */
export function settingsTable(name: string): string {
  const ofOther = OF_OTHERS[name];
  if (ofOther !== undefined) {
    const rows = ofOther.map((flag) => [usage(flag), flag.default, flag.description]);
    return markdownTable(["flag", "default", "what it does"], rows);
  }
  const flags = OF_SERVE[name];
  if (flags === undefined) throw new Error(`there is no table of settings called ${name}`);
  const rows = flags.map((flag) => [usage(flag), optionsOf(flag), flag.default, flag.description]);
  return markdownTable(["flag", "option", "default", "what it does"], rows);
}

function usage(flag: Flag): string {
  return `\`${usageOf(flag)}\``;
}

function ownFlags(flags: readonly Flag[]): readonly Flag[] {
  return flags.filter((flag) => !CONNECTION_FLAGS.some(({ name }) => name === flag.name));
}

function flagsOf(settings: Readonly<Record<string, Setting>>): readonly Flag[] {
  const names = Object.values(settings).map(({ flag }) => flag);
  return FLAGS.filter(({ name }) => names.includes(name));
}

/**
 * Returns the createNode() option for a flag. Membership options can also be nested under
 * `cluster`.
 */
function optionsOf({ name }: Flag): string {
  if (OF_THE_COMMAND.includes(name)) return "";
  const within = CLUSTER_FLAGS.find((flag) => flag.name === name)?.option;
  const own = `\`${optionOf(name)}\``;
  return within === undefined ? own : `${own}, \`cluster.${within}\``;
}
