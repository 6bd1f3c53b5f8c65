// Warns of a bucket option without a URL, which usually comes from an unset variable.
import { type NodeOptions, usesBucket } from "./node-options.ts";
import { warnVisibly } from "./visible-warning.ts";

/** `given` has the options as the application has passed them, including undefined values. */
export function warnOfEmptyBucket(given: object, { settings, log }: NodeOptions): void {
  const isNamed = "bucket" in given || settings.bucket !== undefined;
  if (!isNamed || usesBucket(settings)) return;
  const effect = settings.dataFolder ? "is not backed up" : "is only in memory";
  warnVisibly(
    log,
    "RINGLET_BUCKET",
    `The bucket URL (bucket, --bucket or RINGLET_BUCKET) is empty, so no bucket is used, and the data ${effect}. Set the URL, or remove the option.`,
  );
}
