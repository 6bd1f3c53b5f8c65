// Starts a node whose settings name a bucket. createNode() loads this module on first use.
import { isNext, isNextHelper, standInOptions } from "../next-process.ts";
import type { Node } from "../node-api.ts";
import { type NodeOptions, readNodeOptions } from "../node-options.ts";
import { startOnce } from "../start-once.ts";
import { startWithBackup } from "./backed-up-node.ts";
import { linkBucket } from "./bucket-link.ts";
import { readBucketSettings } from "./bucket-settings.ts";
import { startHome } from "./home-node.ts";

/** Rejects like createNode(). */
export function startWithBucket(
  given: NodeOptions,
  startNode: (options: NodeOptions) => Promise<Node>,
): Promise<Node> {
  const { bucket, settings } = readBucketSettings(given.settings, {
    isMember: given.cluster !== undefined,
    hasBackend: given.backend !== undefined,
  });
  const start = async () => {
    given.signal?.throwIfAborted();
    const link = await linkBucket(bucket, given.log);
    try {
      let startInRole = bucket.role === "home" ? startHome : startWithBackup;
      if (settings.strictDatabases !== undefined) {
        startInRole = (await import("./strict-node.ts")).startStrictWithBackup;
      }
      return await startInRole(link, { ...given, settings }, startNode);
    } catch (error) {
      link.close();
      throw error;
    }
  };
  if (given.isCommand || !isNext()) return start();
  // A build has production's variables, and must neither wait for its writer nor replace it.
  if (isNextHelper()) {
    return startNode(readNodeOptions(standInOptions(settings, given.listeners.ports.length > 0)));
  }
  // Next.js evaluates a module again for each change and for each bundle.
  return startOnce({
    kind: "nextBuckets",
    name: bucket.url,
    options: given.settings,
    whenChanged:
      "the node of this bucket is already running with a different value: restart Next.js to apply the change",
    start,
  });
}
