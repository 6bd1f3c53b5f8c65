// Reads the locations and keys of the buckets that `ringlet bucket` uses, and opens them.

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, sep } from "node:path";
import type { Progress } from "../../backup/progress.ts";
import { messageOf } from "../../base/errors.ts";
import { SILENT } from "../../base/logger.ts";
import { Bucket } from "../../bucket/bucket.ts";
import {
  type BucketLocation,
  parseBucketKey,
  parseBucketUrl,
  unwrapped,
} from "../../runtime/node/bucket/bucket-options.ts";
import { openBucket } from "../../runtime/node/bucket/open-bucket.ts";
import { addressOf } from "../../runtime/node/bucket/s3-access.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { KEY_VARIABLE, TARGET_KEY_VARIABLE } from "../arguments/environment.ts";
import { type Environment, UsageError } from "../arguments/given.ts";

/** The context that all steps of one subcommand use. */
export interface Job {
  readonly environment: Environment;
  readonly progress: Progress;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
}

export interface Place {
  readonly location: BucketLocation;
  readonly key: string | undefined;
}

/** How long a request is repeated while the store is unavailable, in ms. A slow store gets longer. */
const RETRY_MS = 10_000;

/** Throws RingletError BAD_SETTING. */
export const readSource = (url: string, environment: Environment): Place => ({
  location: parseBucketUrl(url),
  key: keyIn(environment, KEY_VARIABLE),
});

/** Throws UsageError, or RingletError BAD_SETTING. */
export function readTarget(url: string, environment: Environment, source?: Place): Place {
  let location: BucketLocation;
  try {
    location = parseBucketUrl(url);
  } catch (cause) {
    throw new UsageError(`--to cannot be used. ${messageOf(cause)}`, { cause });
  }
  if (/\.rdb$/i.test(location.url.split("?")[0]!)) {
    throw new UsageError(
      "a URL after --to names a new prefix. For an RDB file, give a path: --to dump.rdb",
    );
  }
  if (source !== undefined) requireApart(source.location, location, environment);
  const own = environment[TARGET_KEY_VARIABLE];
  if (own === undefined) return { location, key: keyIn(environment, KEY_VARIABLE) };
  const isPlain = unwrapped(own).toLowerCase() === "none";
  return { location, key: isPlain ? undefined : keyIn(environment, TARGET_KEY_VARIABLE) };
}

/** Runs `work` on a bucket, and closes it afterwards. A missing directory is created or an error. */
export async function withBucket<T>(
  { location, key }: Place,
  directory: "must exist" | "is created",
  { environment, progress }: Job,
  work: (bucket: Bucket) => Promise<T>,
): Promise<T> {
  const mustExist = directory === "must exist";
  const opened = await openBucket({ url: location.url, key, environment, mustExist });
  const log = { ...SILENT, warn: (message: string) => progress.note(message) };
  for (const warning of opened.warnings) log.warn(warning);
  try {
    return await work(new Bucket({ ...opened, runtime: nodeRuntime, log, retryMs: RETRY_MS }));
  } finally {
    opened.close();
  }
}

/** An empty variable is refused, so that a missing secret never leads to unencrypted data. */
function keyIn(environment: Environment, variable: string): string | undefined {
  const given = environment[variable];
  try {
    return given === undefined ? undefined : parseBucketKey(given);
  } catch (cause) {
    throw new UsageError(messageOf(cause).replace(/\(bucketKey.*?\)/, `in ${variable}`), { cause });
  }
}

function requireApart(source: BucketLocation, target: BucketLocation, environment: Environment) {
  const [from, to] = [folderOf(source, environment), folderOf(target, environment)];
  if (from.startsWith(to) || to.startsWith(from)) {
    throw new UsageError(
      `${target.url} overlaps the source ${source.url}. Nothing was written. Restore into a new prefix beside the source`,
    );
  }
  if (source.kind !== "s3" || source.endpoint === undefined || target.kind !== "s3") return;
  if (target.region === undefined && addressOf(target, environment).isAws) {
    throw new UsageError(
      `the source has an endpoint and the target has none, so the data would go to AWS. Add endpoint=${source.endpoint} to the target's URL, or a region such as region=eu-west-1 for AWS`,
    );
  }
}

/** Returns a text that is the same for all URLs of a prefix, and that begins those of its children. */
function folderOf(location: BucketLocation, environment: Environment): string {
  if (location.kind === "directory") return realPath(location.path) + sep;
  const { base, isAws } = addressOf({ ...location, style: "path" }, environment);
  return `${isAws ? location.bucket : base}/${location.prefix}`;
}

/** Resolves the symbolic links in a path whose last parts may not exist. */
function realPath(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
}
