// Checks the bucket settings against each other and against the node's mode, without I/O.
import { SettingError } from "../../../base/settings/setting-error.ts";
import { SETTINGS, type SettingValues } from "../../../base/settings/setting-table.ts";
import type { BucketUse } from "../../../bucket/status.ts";
import { DATABASES } from "../../../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../../../store/strict-setting.ts";
import { parseBucketKey, parseBucketUrl } from "./bucket-options.ts";

export interface BucketSettings extends BucketUse {
  /** The normalized URL, which has no credentials. */
  readonly url: string;
  readonly key: string | undefined;
  /** Undefined keeps the bucket's retention. */
  readonly retentionMs: number | undefined;
  readonly wantsHandover: boolean;
  /** How long a stopping node waits for its last upload. */
  readonly stopTimeoutMs: number;
}

export interface ReadBucketSettings {
  readonly bucket: BucketSettings;
  /** The settings for the node. They lack the key, so that no command can reveal it. */
  readonly settings: Partial<SettingValues>;
}

export const NOT_FOR_RINGS =
  "a ring cannot use a bucket, because no member has every acknowledged write: remove the bucket, or make all databases strict (--strict all, or the option strict)";

const DAY_MS = 86_400_000;
/** A home has the only copy, so it waits for as long as Kubernetes' default grace period allows. */
const STOP_TIMEOUT_MS = { home: 25_000, backup: 10_000 } as const;

/** Throws RingletError BAD_SETTING. */
export function readBucketSettings(
  given: Partial<SettingValues>,
  { isMember, hasBackend }: { readonly isMember: boolean; readonly hasBackend: boolean },
): ReadBucketSettings {
  const { bucketKey, leaveTimeoutMs, strictDatabases = "", ...settings } = given;
  if (!given.bucket) throw withoutBucket(given);
  const refuse = (reason: string) => new SettingError("bucket", reason);
  if (hasBackend) {
    throw refuse("in proxy mode the backend stores the data: remove the bucket or the backend");
  }
  if (given.members || given.strictShards) {
    const what = given.members ? "--members" : "strict shards";
    throw refuse(`with ${what}, no member has all the data: remove one of the two options`);
  }
  const role = isMember || given.dataFolder ? "backup" : "home";
  const strictCount = strictDatabasesIn(strictDatabases).size;
  const isStrict = role === "backup" && strictCount === DATABASES;
  // Without the flag, a member learns its mode only when it starts.
  if (isMember && !isStrict && given.strictDatabases !== undefined) throw refuse(NOT_FOR_RINGS);
  // The default applies only to homes, because a backup never delays a reply.
  const bucketSync =
    given.bucketSync ?? (role === "home" ? SETTINGS.bucketSync.default : "everysec");
  const isSynchronous = bucketSync === "always";
  const wantsHandover = given.bucketTakeover === true;
  if (role === "backup" && strictCount > 0 && !isStrict) {
    throw refuse(
      "a node with some strict databases cannot be backed up: remove the bucket or strict, or set strict to all",
    );
  }
  if (role === "backup" && (isSynchronous || wantsHandover)) {
    throw new SettingError(
      isSynchronous ? "bucketSync" : "bucketTakeover",
      isMember
        ? `the bucket is only the backup of a cluster, which ${isSynchronous ? "never delays a reply" : "chooses its writer itself"}: remove this option`
        : `the node has the data directory ${given.dataFolder}, so the bucket is only its backup, which ${isSynchronous ? "never delays a reply" : "is never handed over"}: remove this option. To make the bucket the data's home, remove data and dir instead`,
    );
  }
  // A synchronous home is linearizable without Raft, so the node gets no strict databases.
  if (role === "home" && strictCount > 0 && !isSynchronous) {
    throw new SettingError(
      "strict",
      "with bucketSync (--bucket-sync) set to everysec, a home can lose the last writes in a crash, which strict databases must not: remove one of the two options",
    );
  }
  const { url } = parseBucketUrl(given.bucket);
  // An application does not otherwise read variables, but must never store data unencrypted by mistake.
  const key = bucketKey ?? process.env.RINGLET_BUCKET_KEY;
  const retentionDays = settings.bucketRetentionDays;
  return {
    bucket: {
      role,
      url,
      key: key === undefined ? undefined : parseBucketKey(key),
      isSynchronous,
      wantsHandover,
      retentionMs: retentionDays === undefined ? undefined : retentionDays * DAY_MS,
      // A member needs `leaveTimeoutMs` for leaving, which takes much longer.
      stopTimeoutMs: (isMember ? undefined : leaveTimeoutMs) ?? STOP_TIMEOUT_MS[role],
    },
    settings: {
      ...settings,
      ...(isStrict && { strictDatabases }),
      ...(isMember && leaveTimeoutMs !== undefined && { leaveTimeoutMs }),
      bucket: url,
      bucketSync,
    },
  };
}

function withoutBucket(given: Partial<SettingValues>): SettingError {
  const [name] = Object.entries(given).find(([one, value]) => one.startsWith("bucket") && value)!;
  const what = name === "bucketKey" ? "the key (RINGLET_BUCKET_KEY)" : "this option";
  return new SettingError(name, `no bucket is set: also set bucket (--bucket), or remove ${what}`);
}
