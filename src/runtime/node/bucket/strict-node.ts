// Starts a member, or a standalone node, whose databases are all strict and have a backup.
import { SettingError } from "../../../base/settings/setting-error.ts";
import { sleep } from "../../../base/sleep.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { watchExit } from "../instance/exit-watch.ts";
import type { Node } from "../node-api.ts";
import type { NodeOptions } from "../node-options.ts";
import type { BucketHooks } from "./bucket-hooks.ts";
import type { BucketLink } from "./bucket-link.ts";
import { NOT_FOR_RINGS } from "./bucket-settings.ts";
import { ClusterBackup } from "./cluster-backup.ts";
import { guardDirectory } from "./old-directory.ts";

/** The interval at which a node that must import Redis's files checks its gate, in ms. */
const CHECK_MS = 50;

/** Rejects like createNode(). */
export async function startStrictWithBackup(
  link: BucketLink,
  given: NodeOptions,
  startNode: (options: NodeOptions) => Promise<Node>,
): Promise<Node> {
  const importsFiles = given.cluster === undefined && given.redisFiles !== undefined;
  const hooks = new StrictHooks(link, importsFiles ? given : undefined);
  const node = await startNode({ ...given, bucket: hooks });
  hooks.backup!.start();
  const unwatch = watchExit(() => {}, node.close);
  void node.closed.then(() => {
    unwatch();
    link.close();
  });
  return node;
}

export class StrictHooks implements BucketHooks {
  /** Undefined until the node has started. */
  backup: ClusterBackup | undefined;
  readonly #link: BucketLink;
  readonly #beforeImport: Pick<NodeOptions, "signal"> | undefined;

  /**
   * Pass `beforeImport` if the node may import Redis's files. It then checks its bucket first, and
   * the caller starts the backup afterwards.
   */
  constructor(link: BucketLink, beforeImport?: Pick<NodeOptions, "signal">) {
    this.#link = link;
    this.#beforeImport = beforeImport;
  }

  nodeParts() {
    return {};
  }

  async restore(): Promise<undefined> {}

  async begin(served: ServedNode, persistence?: Persistence): Promise<void> {
    const { strict, store, state, runtime } = served.dispatcher;
    // What the cluster has stored takes precedence over the options.
    if (strict?.shards !== undefined) {
      throw new SettingError(
        "bucket",
        "the cluster has strict shards, so no member has all the data: remove the bucket",
      );
    }
    if (!store.databases.every(({ index }) => strict?.covers(index))) {
      throw new SettingError("bucket", `the cluster has ring databases, and ${NOT_FOR_RINGS}`);
    }
    const guard =
      served.ring === undefined && persistence !== undefined
        ? await guardDirectory(this.#link.url, served, persistence)
        : undefined;
    this.backup = new ClusterBackup(this.#link, served, guard);
    if (this.#beforeImport === undefined) return this.backup.start();
    while (state.loading !== undefined) {
      this.#beforeImport.signal?.throwIfAborted();
      if (state.loading.error !== undefined) throw state.loading.error;
      await sleep(runtime, CHECK_MS);
    }
  }

  async close(): Promise<void> {
    await this.backup?.close();
  }
}
