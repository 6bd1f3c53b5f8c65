// The entry point to buckets on Node.js, Deno and Bun. Load it with import(), on first use. Checks
// of options need only bucket-options.ts.
import type { ObjectStore } from "../../../bucket/object-store.ts";
import type { Sealer } from "../../../bucket/sealer.ts";
import { parseBucketKey, parseBucketUrl } from "./bucket-options.ts";
import { DirectoryStore } from "./directory-store.ts";
import { EnvelopeSealer } from "./envelope-sealer.ts";
import { chooseProxy } from "./proxy-choice.ts";
import { addressOf, credentialsOf, type Environment } from "./s3-access.ts";
import { ignoredSettings } from "./s3-warnings.ts";

export interface BucketOptions {
  /** `s3://name/prefix?endpoint=…&region=…` or `file:///path`. */
  readonly url: string;
  /** The encryption key. Without it, objects are not encrypted. */
  readonly key?: string | undefined;
  /** The source of the AWS and proxy variables, normally `process.env`. A directory reads none. */
  readonly environment: Environment;
  /**
   * Makes a missing directory an error, for callers that expect existing data. By default, the
   * first request creates it. An S3 bucket must always exist.
   */
  readonly mustExist?: boolean | undefined;
  /** True if a request that waits for its reply must not keep the process alive. */
  readonly letsProcessExit?: boolean | undefined;
}

export interface OpenedBucket {
  readonly store: ObjectStore;
  readonly sealer: Sealer;
  /** The HTTP URL of an S3 bucket, or undefined for a directory. */
  readonly address: URL | undefined;
  /** Messages for the user about settings that have no effect. */
  readonly warnings: readonly string[];
  /** Closes the connections to the store, which fails the requests in flight. */
  close(): void;
}

/**
 * Returns the store and the sealer of a bucket. It sends no request, so it succeeds while the store
 * is down. A writer calls probeStore() next. Rejects with RingletError BAD_SETTING or
 * BUCKET_CREDENTIALS.
 */
export async function openBucket(options: BucketOptions): Promise<OpenedBucket> {
  const { url, key, environment, mustExist = false } = options;
  const location = parseBucketUrl(url);
  const sealer = new EnvelopeSealer(location.url, key === undefined ? key : parseBucketKey(key));
  if (location.kind === "directory") {
    const store = new DirectoryStore(location, mustExist);
    return { store, sealer, address: undefined, warnings: [], close() {} };
  }
  const address = addressOf(location, environment);
  const credentials = await credentialsOf(location, environment);
  const base = new URL(address.base);
  const proxy = chooseProxy(location, base, environment);
  const warnings = await ignoredSettings(location, address, environment);
  const isLocal = /^(localhost|127\.[\d.]+|\[::1\])$/.test(base.hostname);
  if (proxy.advice !== undefined && !isLocal) warnings.push(proxy.advice);
  const { S3Store } = await import("./s3-store.ts");
  const store = new S3Store(location, address, credentials, proxy, options.letsProcessExit);
  return { store, sealer, address: base, warnings, close: () => store.close() };
}
