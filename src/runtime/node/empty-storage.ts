// Warns of an empty bucket URL or path that does not stop the start. See requireStorageChoice().
import { type NodeOptions, usesBucket } from "./node-options.ts";
import { warnVisibly } from "./visible-warning.ts";

/** `given` has the options as the application has passed them, including undefined values. */
export function warnOfEmptyStorage(given: object, options: NodeOptions): void {
  const { settings, backend, declinesFolder, log } = options;
  if (usesBucket(settings) || backend !== undefined) return;
  if ("bucket" in given || settings.bucket !== undefined) {
    const effect = settings.dataFolder ? "is not backed up" : "is only in memory";
    warnVisibly(
      log,
      "RINGLET_BUCKET",
      `The bucket URL (bucket, --bucket or RINGLET_BUCKET) is empty, so no bucket is used, and the data ${effect}. Set the URL, or remove the option.`,
    );
  } else if (settings.dataFolder === "" && !declinesFolder) {
    warnVisibly(
      log,
      "RINGLET_DATA",
      "The path of the data directory (data) is empty, so the data is only in memory. A production server refuses to start without the path.",
    );
  }
}
