// A process's connection to its bucket, which outlives its nodes.
import type { Logger } from "../../../base/logger.ts";
import { Bucket } from "../../../bucket/bucket.ts";
import type { WriterInfo } from "../../../bucket/format.ts";
import { type BucketStatus, bucketStatus, type WriterStatus } from "../../../bucket/status.ts";
import { bucketShare } from "../../../store/container-sizes.ts";
import type { NodeOptions } from "../node-options.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { PROCESS_FACTS } from "../process-facts.ts";
import { containerBytesFor, loadBytesFor } from "../server-container.ts";
import { DEFAULT_LOG, printMessage, warnVisibly, withFields } from "../visible-warning.ts";
import type { BucketSettings } from "./bucket-settings.ts";
import { openBucket } from "./open-bucket.ts";

export interface BucketLink extends Omit<BucketSettings, "key"> {
  readonly bucket: Bucket;
  /** The HTTP URL of an S3 bucket, or undefined for a directory. */
  readonly address: URL | undefined;
  /** For messages about the bucket, which the user sees even if the application has no logger. */
  readonly log: Logger;
  /** See TableLoaderParts.denseBytes. */
  readonly denseBytes: number | undefined;
  readonly writer: WriterInfo;
  status(writer: WriterStatus): BucketStatus;
  close(): void;
}

/** Logs the bucket's role, and sends no request. Rejects like openBucket(). */
export async function linkBucket(
  settings: BucketSettings,
  given: Pick<NodeOptions, "log" | "settings" | "isCommand">,
  runtime = nodeRuntime,
): Promise<BucketLink> {
  const { key, ...use } = settings;
  const { store, sealer, address, warnings, close } = await openBucket({
    url: use.url,
    key,
    environment: process.env,
    letsProcessExit: runtime.holdProcess !== undefined,
  });
  const log = given.log === DEFAULT_LOG ? STANDARD_ERROR : given.log;
  const limitBytes = given.isCommand ? containerBytesFor(given.settings) : undefined;
  const bufferShare = bucketShare(limitBytes ?? Infinity);
  const bucket = new Bucket({ store, sealer, runtime, log, bufferShare });
  log.info(roleText(use), { encrypted: key !== undefined });
  for (const warning of warnings) log.warn(warning);
  return {
    ...use,
    bucket,
    address,
    log,
    denseBytes: limitBytes && loadBytesFor(given.settings, 1),
    writer: { description: `${PROCESS_FACTS.host} (pid ${process.pid})` },
    status: (writer) => bucketStatus(bucket, use, writer),
    close,
  };
}

function roleText({ role, url, isSynchronous }: Omit<BucketSettings, "key">): string {
  if (role === "backup") return `The bucket ${url} is the backup of the data.`;
  const promise = isSynchronous
    ? "Each write is uploaded before its reply"
    : "Writes are uploaded once a second, so a crash can lose the last ones";
  return `The bucket ${url} is the home of the data, because there is no data directory. ${promise}.`;
}

const warn: Logger["warn"] = (message, fields) =>
  warnVisibly(DEFAULT_LOG, "RINGLET_BUCKET", withFields(message, fields));

/** The options `log` and `logLevel` replace it. */
const STANDARD_ERROR: Logger = {
  debug() {},
  info: printMessage,
  warn,
  error: warn,
};
