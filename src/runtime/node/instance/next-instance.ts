/** Implements joinCluster() under Next.js. See docs/cluster/frameworks.md. */
import { isNextHelper, standInOptions } from "../next-process.ts";
import { startOnce } from "../start-once.ts";
import { startInstance, startStandIn } from "./instance.ts";
import type { ClusterInstance, JoinClusterOptions } from "./instance-api.ts";
import { prepareNextStop } from "./next-signals.ts";

export function joinInNext(options: JoinClusterOptions): Promise<ClusterInstance> {
  const { dynListen, cluster, data, discover, bucket } = options;
  return startOnce({
    kind: "nextInstances",
    // Two instances of a process differ in their peer address, their directory or their bucket.
    name: JSON.stringify([dynListen ?? cluster?.listen, data, discover === undefined, bucket]),
    options,
    whenChanged:
      "the instance is already running with a different value: restart Next.js to apply the change",
    start: () => start(options),
  });
}

async function start(options: JoinClusterOptions): Promise<ClusterInstance> {
  const isDevelopment = process.env.NODE_ENV === "development";
  const isLocal = isDevelopment && options.discover === undefined;
  // In development, the variables that name the cluster or the bucket are usually not set.
  const lacksBucket = "bucket" in options && !(options.bucket || options.data || options.dir);
  if (isNextHelper() || (isLocal && (options.bootstrap !== undefined || lacksBucket))) {
    const hasPort = Boolean(options.listen) || options.port !== undefined;
    const standIn = await startStandIn(standInOptions(options, hasPort));
    // It has nothing to hand over, so Next.js stays in charge of the signals.
    return Object.assign(standIn, { handleSignals() {} });
  }
  // startInstance() refuses a production server instead.
  prepareNextStop(isDevelopment && !isLocal ? EXITS_AT_ONCE : undefined);
  return startInstance(options);
}

const EXITS_AT_ONCE =
  "Next.js will exit on SIGTERM without waiting for the handover, so a deployment can lose all data. Set NEXT_MANUAL_SIG_HANDLE=true in the environment of the process (not in a .env file), and call handleSignals() on the instance: see docs/cluster/frameworks.md.";
