/** The public joinCluster(). Its implementation is loaded on first use. */
import type { ClusterInstance, JoinClusterOptions } from "./instance-api.ts";

/**
 * Makes this process an instance of a cluster that manages its own membership. Up to `replicas`
 * instances store the data, and the others forward commands to them. Await `ready()` before you
 * take traffic, and `close()` on SIGTERM. There is no client port unless you set `listen`.
 *
 * Rejects with the errors of createNode(). An instance that finds no cluster does not fail: it
 * waits, and reports the reason in `status()`.
 *
 * @example
 * const node = await joinCluster({ discover: "app.internal", secret, bootstrap, strict: "all" });
 * await node.ready();
 */
export async function joinCluster(options: JoinClusterOptions): Promise<ClusterInstance> {
  const { startInstance } = await import("./instance.ts");
  return startInstance(options);
}
