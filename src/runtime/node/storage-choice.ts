/** Refuses an embedded node that would lose its data without the user's choice. */
import { SettingError } from "../../base/settings/setting-error.ts";
import { refuseFolderInBuildOutput } from "./next-output.ts";
import { isNext, isNextDevOrBuild } from "./next-process.ts";
import { type NodeOptions, usesBucket } from "./node-options.ts";

/**
 * `given` has the options as the application has passed them, including undefined values. Throws
 * SettingError.
 */
export function requireStorageChoice(given: object, options: NodeOptions): void {
  const { settings, backend, cluster, declinesFolder } = options;
  if (settings.dataFolder && isNext()) refuseFolderInBuildOutput(settings.dataFolder);
  if (settings.dataFolder || usesBucket(settings) || backend !== undefined) return;
  const hasEmptyBucket = "bucket" in given || settings.bucket !== undefined;
  if (declinesFolder && !hasEmptyBucket) return;
  const emptyPath =
    PATH_OPTIONS.find((name) => name in given) ?? (settings.dataFolder === "" ? "data" : undefined);
  if (!hasEmptyBucket && emptyPath === undefined) {
    if (cluster !== undefined) throw new SettingError("data", NO_CHOICE);
    // A stock redis.conf has appendfsync too, so only the options count.
    const syncing = SYNC_OPTIONS.find((name) => (given as Record<string, unknown>)[name]);
    if (syncing !== undefined && settings.fsync !== "no") throw new SettingError(syncing, NO_DISK);
    return;
  }
  // The variables that name the storage are usually set only for the production server.
  if (isNextDevOrBuild()) return;
  throw hasEmptyBucket
    ? new SettingError("bucket", EMPTY_BUCKET)
    : new SettingError(emptyPath!, EMPTY_PATH);
}

const PATH_OPTIONS = ["data", "dir"];
const SYNC_OPTIONS = ["fsync", "appendfsync"];

const NO_CHOICE =
  "a cluster member needs to know where to store its data: set data to the path of a directory, or set data: false to hold the data only in memory, where it is lost when all members stop";
const NO_DISK =
  "the node has no data directory to sync, so the data would be lost when the process exits: set data to the path of a directory, or set data: false to hold the data only in memory";
const EMPTY_PATH =
  "the path is empty or undefined, so the data would be lost when the process exits: set the path of a directory, or set data: false to hold the data only in memory";
const EMPTY_BUCKET =
  "the URL is empty or undefined, so the data would be lost when the process exits: set the URL of a bucket. To hold the data only in memory, omit bucket and set data: false";
