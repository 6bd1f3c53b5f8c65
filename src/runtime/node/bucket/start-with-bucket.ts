// Starts a node whose settings name a bucket. createNode() loads this module on first use.
import { isNext, isNextHelper, standInOptions } from "../next-process.ts";
import type { Node } from "../node-api.ts";
import { type NodeOptions, readNodeOptions } from "../node-options.ts";
import { startOnce } from "../start-once.ts";
import { startWithBackup } from "./backed-up-node.ts";
import { linkBucket } from "./bucket-link.ts";
import { parseBucketUrl } from "./bucket-options.ts";
import { readBucketSettings } from "./bucket-settings.ts";
import { startHome } from "./home-node.ts";

type StartNode = (options: NodeOptions) => Promise<Node>;

/** Rejects like createNode(). */
export function startWithBucket(given: NodeOptions, startNode: StartNode): Promise<Node> {
  return isNext() && !given.isCommand ? startInNext(given, startNode) : start(given, startNode);
}

function startInNext(given: NodeOptions, startNode: StartNode): Promise<Node> {
  const { settings, listeners, cluster, as, runtime } = given;
  const options = { ...settings, as };
  const hasPort = listeners.ports.length > 0;
  const startStandIn = () =>
    startNode({ ...readNodeOptions(standInOptions(options, hasPort)), runtime });
  // `next build` may run with the production bucket's URL, so it must not open the bucket.
  if (isNextHelper()) return startStandIn();
  const isLocal = process.env.NODE_ENV === "development";
  // Next.js evaluates a module again for each change and for each bundle.
  return startOnce({
    kind: "nextBuckets",
    name: settings.bucket ? parseBucketUrl(settings.bucket).url : "",
    options,
    whenChanged:
      "the node of this bucket is already running with a different value: restart Next.js to apply the change",
    async start() {
      // In development, the variable that names the bucket is usually not set.
      if (isLocal && !(settings.bucket || settings.dataFolder || cluster)) return startStandIn();
      const { prepareNextStop } = await import("../instance/next-signals.ts");
      prepareNextStop(isLocal ? undefined : EXITS_AT_ONCE);
      return start(given, startNode);
    },
  });
}

const EXITS_AT_ONCE =
  "Next.js will exit on SIGTERM without waiting for the last upload, so the bucket can lack the last writes, and is not released. Set NEXT_MANUAL_SIG_HANDLE=true in the environment of the process (not in a .env file): see docs/cluster/frameworks.md.";

async function start(given: NodeOptions, startNode: StartNode): Promise<Node> {
  const { bucket, settings } = readBucketSettings(given.settings, {
    isMember: given.cluster !== undefined,
    hasBackend: given.backend !== undefined,
  });
  given.signal?.throwIfAborted();
  const link = await linkBucket(bucket, given, given.runtime);
  try {
    let startInRole = bucket.role === "home" ? startHome : startWithBackup;
    if (settings.strictDatabases !== undefined || given.cluster !== undefined) {
      startInRole = (await import("./strict-node.ts")).startStrictWithBackup;
    }
    return await startInRole(link, { ...given, settings }, startNode);
  } catch (error) {
    link.close();
    throw error;
  }
}
