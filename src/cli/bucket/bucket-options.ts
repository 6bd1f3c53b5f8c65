// Reads the options of `ringlet bucket`. URLs, keys and times are parsed when the command has loaded.

import type { ExportTarget } from "../../backup/rdb/for-server.ts";
import type { Flag } from "../../base/settings/flag.ts";
import { type GivenFlags, readChoice, UsageError } from "../arguments/given.ts";
import { BUCKET_FLAGS } from "./bucket-flags.ts";

export interface StatusOptions {
  readonly action: "status";
  readonly source: string;
  readonly verifies: "all" | "latest" | "nothing";
}

export interface RestoreOptions {
  readonly action: "restore";
  /** Each is a URL or the path of a file. */
  readonly source: string;
  readonly to: string;
  readonly at: string | undefined;
  readonly replaces: boolean;
  readonly allowsOlder: boolean;
  readonly allowsPartial: boolean;
  readonly server: ExportTarget;
}

export type BucketOptions = StatusOptions | RestoreOptions;

/** Returns true unless the text is a path. A single letter before the colon is a Windows drive. */
export const isUrl = (text: string): boolean => /^[\s"'“‘]*[a-z][a-z\d+]+:/i.test(text);

/** Reads the options of a valid subcommand, `action`. Throws UsageError. */
export function readBucket(action: string, given: GivenFlags): BucketOptions {
  const [bucket, verify, verifyLatest, at, to, replace, allowOlder, allowPartial, target] =
    BUCKET_FLAGS;
  const has = (flag: Flag) => given.last(flag) !== undefined;
  const refuse = (flags: readonly Flag[], purpose: string) => {
    const flag = flags.find(has);
    if (flag !== undefined) throw new UsageError(`--${flag.name} is for ${purpose}: leave it out`);
  };
  const [source = "", other] = given.all(bucket).map(({ value }) => value);
  if (source.trim() === "") {
    throw new UsageError(
      `give the URL of a bucket, or set RINGLET_BUCKET: ringlet bucket ${action} s3://name/prefix`,
    );
  }
  if (other !== undefined) {
    throw new UsageError("give one bucket to read. The target of a restore follows --to");
  }
  if (action === "status") {
    refuse([at, to, replace, allowOlder, allowPartial, target], "ringlet bucket restore");
    if (has(verify)) {
      refuse([verifyLatest], "a quicker check than --verify, which includes the latest state");
      return { action, source, verifies: "all" };
    }
    return { action, source, verifies: has(verifyLatest) ? "latest" : "nothing" };
  }
  refuse([verify, verifyLatest], "ringlet bucket status");
  const destination = given.last(to)?.value ?? "";
  if (destination.trim() === "") {
    throw new UsageError(
      "give an RDB file or an empty prefix to restore into: --to dump.rdb, or --to s3://name/new-prefix",
    );
  }
  if (isUrl(destination)) refuse([replace, target], "a restore into an RDB file");
  if (!has(at)) refuse([allowOlder], "a restore with --at");
  if (!isUrl(source)) refuse([at], "a restore from the URL of a bucket");
  return {
    action: "restore",
    source,
    to: destination,
    at: given.last(at)?.value,
    replaces: has(replace),
    allowsOlder: has(allowOlder),
    allowsPartial: has(allowPartial),
    server: readChoice(given.lastOrDefault(target), ["redis", "valkey"]),
  };
}
