/** The public joinCluster(). Its implementation is loaded on first use. */

import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../../client/call-options.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { isNext } from "../next-process.ts";
import type { ClusterInstance, JoinClusterOptions } from "./instance-api.ts";

/** Makes this process an instance whose calls return the format `as` by default. */
export function joinCluster<F extends AnyFormat = "bytes">(
  options: JoinClusterOptions & As<F>,
): Promise<ClusterInstance<DefaultFormat<F>>>;
/**
 * Makes this process an instance of a cluster that manages its own membership. Up to `replicas`
 * instances store the data, and the others forward commands to them. Call `handleSignals()` at
 * once, and await `ready()` before you take traffic. There is no client port unless you set `listen`.
 *
 * With `bucket` and `secret` instead of `discover`, the data has its home in the bucket, and survives
 * the loss of all instances. One instance is the owner. After its crash, commands wait for about 11 s,
 * and no acknowledged write is lost unless `bucketSync` is "everysec".
 *
 * Under Next.js, later calls return the instance of the first, and a build gets an empty standalone
 * node. See docs/cluster/frameworks.md.
 *
 * Rejects with the errors of createNode(). An instance that finds no cluster does not fail: it
 * waits, and reports the reason in `status()`.
 *
 * @example
 * const node = await joinCluster({ discover: "app.internal", secret, bootstrap, strict: "all" });
 * node.handleSignals();
 * await node.ready();
 *
 * @example
 * const node = await joinCluster({ bucket: "s3://my-app/ringlet", secret });
 */
export function joinCluster<F extends AnyFormat = "bytes">(
  options: JoinClusterOptions & AsOrBytes<F>,
): Promise<ClusterInstance<DefaultFormat<F>>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function joinCluster<_F extends AnyFormat = "bytes">(
  options: JoinClusterOptions & AsBytes,
): Promise<ClusterInstance>;
export async function joinCluster(options: JoinClusterOptions): Promise<unknown> {
  if (isNext() && typeof options === "object" && options !== null) {
    return (await import("./next-instance.ts")).joinInNext(options);
  }
  const { startInstance } = await import("./instance.ts");
  return startInstance(options);
}
