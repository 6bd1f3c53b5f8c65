/** Refuses a bucket key that comes from an unset variable. */
import { SettingError } from "../../base/settings/setting-error.ts";
import { isNextHelper } from "./next-process.ts";
import type { NodeOptions } from "./node-options.ts";

/**
 * `given` has the options as the application has passed them, including undefined values. Throws
 * SettingError.
 */
export function requireBucketKey(given: object, { settings }: NodeOptions): void {
  if (!settings.bucket || !("bucketKey" in given)) return;
  const key = settings.bucketKey ?? process.env.RINGLET_BUCKET_KEY;
  // The helper processes of Next.js never open the bucket.
  if (key !== undefined || isNextHelper()) return;
  throw new SettingError(
    "bucketKey",
    "the key is undefined, so the data would be stored unencrypted; nothing was written. Set the key, or omit bucketKey for a bucket without encryption",
  );
}
