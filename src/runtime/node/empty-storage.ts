// Warns of an empty data directory or bucket option, which usually comes from an unset variable.
import { type NodeOptions, usesBucket } from "./node-options.ts";
import { warnVisibly } from "./visible-warning.ts";

/** `given` has the options as the application has passed them, including undefined values. */
export function warnOfEmptyStorage(given: object, options: NodeOptions): void {
  const { settings, backend, redisFiles, log } = options;
  if (usesBucket(settings)) return;
  if ("bucket" in given || settings.bucket !== undefined) {
    const effect = settings.dataFolder ? "is not backed up" : "is only in memory";
    warnVisibly(
      log,
      "RINGLET_BUCKET",
      `The bucket URL (bucket, --bucket or RINGLET_BUCKET) is empty, so no bucket is used, and the data ${effect}. Set the URL, or remove the option.`,
    );
  } else if (settings.dataFolder === "" && backend === undefined && redisFiles === undefined) {
    warnVisibly(
      log,
      "RINGLET_DATA",
      "The path of the data directory (data, --data or RINGLET_DATA) is empty, so the data is only in memory, and is lost when the process exits. Set the path, or remove the option.",
    );
  }
}
