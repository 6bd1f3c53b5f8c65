// Decides where `ringlet serve` stores its data if no flag or file names a place, and refuses a start
// whose storage was asked for but is missing.

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Logger } from "../../base/logger.ts";
import { nearest } from "../../base/nearest.ts";
import { variableOf } from "../../base/settings/flag.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { clientListenersOf } from "../../conf/client-listeners.ts";
import type { NodeConfiguration } from "../../conf/node-configuration.ts";
import { DEFAULT_FOLDER } from "../../conf/redis/redis-configuration.ts";
import { usesBucket } from "../../runtime/node/node-options.ts";
import { unknownAmong } from "../arguments/environment.ts";
import { FLAGS } from "../arguments/flags.ts";
import { type GivenFlags, UsageError } from "../arguments/given.ts";

export interface Storage {
  /** The data directory, if the node has one. */
  readonly dataFolder: string | undefined;
  /** The flags that would turn the directory off. Undefined if the user has named the directory. */
  readonly memoryFlags: string | undefined;
}

const NO_SAVE = '--save ""';

/** `settings` are those of the flags, the variables and the file. Throws UsageError. */
export function chooseStorage(
  given: GivenFlags,
  conf: NodeConfiguration,
  settings: Partial<SettingValues>,
  discovers: boolean,
): Storage {
  const { dataFolder, bucket } = settings;
  const asGiven = { dataFolder: dataFolder || undefined, memoryFlags: undefined };
  if (conf.yaml?.backend !== undefined) return asGiven;
  refuseMisspelled(given, settings);
  if (dataFolder) {
    const isNamed = given.last(flagOf("data")) !== undefined || conf.entries.has("data");
    return isNamed ? asGiven : { dataFolder, memoryFlags: `${NO_SAVE} --appendonly no` };
  }
  if (usesBucket(settings)) return asGiven;
  if (bucket !== undefined) throw new UsageError(EMPTY_BUCKET);
  if (conf.declinesFolder) return asGiven;
  if (dataFolder !== undefined) throw new UsageError(EMPTY_PATH);
  if (discovers) throw new UsageError(NO_CHOICE);
  // No client finds a server again after a restart on another port.
  if (clientListenersOf(conf.listeners).ports[0]?.port === 0) return asGiven;
  return { dataFolder: resolve(DEFAULT_FOLDER), memoryFlags: NO_SAVE };
}

const IN_MEMORY = `${NO_SAVE} to hold the data only in memory`;
const EMPTY_PATH = `the path of the data directory (--data or RINGLET_DATA) is empty, so the data would be lost when the server stops: give a path, or pass ${IN_MEMORY}`;
const EMPTY_BUCKET = `the bucket URL (--bucket or RINGLET_BUCKET) is empty, and there is no data directory: give a URL, or remove the flag or variable. Without it, pass --data <path> to store the data in a directory, or ${IN_MEMORY}`;
const NO_CHOICE = `--discover needs to know where to store the data: pass --data <path> or --bucket <url>, or ${IN_MEMORY}, where it is lost when all instances stop`;

const flagOf = (name: string) => FLAGS.find((flag) => flag.name === name)!;

/** Throws UsageError for an unknown variable that was most likely meant to name the storage. */
function refuseMisspelled(given: GivenFlags, settings: Partial<SettingValues>): void {
  for (const { from, value } of unknownAmong(given.environment)) {
    const flag = storageFlagNear(from);
    if (flag === undefined) continue;
    // A flag would override the right variable too, and a script may pass the value on.
    const used = flag === "data" ? settings.dataFolder : settings.bucket;
    if (given.last(flagOf(flag))?.from === `--${flag}` || used?.includes(value.trim())) continue;
    throw new UsageError(
      `the variable ${from} is unknown, so the data would not be stored where it says: rename it to ${variableOf(flag)}, or unset it`,
    );
  }
}

/** Recognizes a typing error in the name of a variable, or an added word for a place. */
function storageFlagNear(variable: string): "data" | "bucket" | undefined {
  const letters = variable.slice(variableOf("").length).toLowerCase().replace(/[-_]/g, "");
  if (/^(dir|directory|(storage|persistence)(dir|path))$/.test(letters)) return "data";
  const stem = letters
    .replace(/(dir|directory|folder|path|volume|location|url|uri|(?<!data)name)$/, "")
    .replace(/^s3/, "");
  // Without these conditions, longer names and words such as "socket" would also be near.
  const flags = (["data", "bucket"] as const).filter(
    (flag) => flag[0] === stem[0] && Math.abs(flag.length - stem.length) <= 1,
  );
  return flags.find((flag) => nearest(stem, [flag]) !== undefined);
}

/** Tells the user of an empty default directory about the file that redis-server would have loaded. */
export function warnOfUnreadDump({ memoryFlags }: Partial<Storage>, log: Logger): void {
  if (memoryFlags !== NO_SAVE || !existsSync("dump.rdb")) return;
  log.warn(
    "The node has no keys, and has not loaded the dump.rdb in its working directory. To load it, run: ringlet snapshot import dump.rdb",
  );
}
