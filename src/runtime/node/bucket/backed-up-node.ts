/**
 * Starts a standalone node that has a data directory and a backup.
 *
 * The directory records the id of its dataset, and the URL of the bucket that it has last started
 * with. A node that has keys, or has used this bucket before, starts without asking the bucket. Any
 * other node may have lost its disk, so it starts only beside an empty bucket or its own backup. It
 * adopts the output of a restore, which it writes to its disk before it serves a client.
 */
import { RingletError } from "../../../base/errors.ts";
import { toHex } from "../../../base/hex.ts";
import { Settings } from "../../../base/settings/settings.ts";
import { notABackup, timeText } from "../../../bucket/errors.ts";
import type { RecordHeader } from "../../../bucket/format.ts";
import { readHead } from "../../../bucket/head.ts";
import { loadAt, requireMatch } from "../../../bucket/restore.ts";
import { functionsIn } from "../../../bucket/table/server-values.ts";
import { type LoadedData, TableLoader } from "../../../bucket/table/table-loader.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { NodeParts } from "../../../node-lifecycle/node.ts";
import { openTable } from "../../../node-lifecycle/open-disk-table.ts";
import { storeFunctions } from "../../../scripts/persisted-functions.ts";
import { flagOf, restoreSettings, settingsIn, usersIn } from "../../../server/archived-values.ts";
import { storeUsers } from "../../../server/users/users.ts";
import { DataDamage } from "../../../store/disk/damage.ts";
import type { Disk } from "../../../store/disk/disk.ts";
import { EmbeddedStore } from "../../../store/embedded-store.ts";
import { AREA, type Persistence } from "../../../store/persistence.ts";
import { watchExit } from "../instance/exit-watch.ts";
import { listenAcrossNodes } from "../net/lasting-stats.ts";
import type { Node } from "../node-api.ts";
import type { NodeOptions } from "../node-options.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { doorTls } from "../tls/settings.ts";
import { loadTypes } from "../wasm/types-kernel.ts";
import type { BucketHooks } from "./bucket-hooks.ts";
import type { BucketLink } from "./bucket-link.ts";
import { NodeBackup } from "./node-backup.ts";
import { attachBucket, probeRoutes } from "./observe.ts";
import { type DirectoryGuard, guardDirectory } from "./old-directory.ts";
import { restoreCommand } from "./restore-command.ts";
import { logUndoOfFlushes } from "./undo-flush.ts";

/** Rejects like createNode(). */
export async function startWithBackup(
  link: BucketLink,
  given: NodeOptions,
  startNode: (options: NodeOptions) => Promise<Node>,
): Promise<Node> {
  const start = new BackupStart(link, given);
  const attempt = () => startNode({ ...given, bucket: start });
  const node = await attempt().catch((error) => {
    if (error === RESTART) return attempt();
    if (error instanceof DataDamage) {
      link.log.error(
        `The data directory is damaged. To get the data from the backup, run ${restoreCommand(link.url, nodeRuntime.now())}, and start the node with that new bucket and an empty data directory.`,
      );
    }
    throw error;
  });
  start.backUp();
  const unwatch = watchExit(() => {}, node.close);
  void node.closed.then(() => {
    unwatch();
    link.close();
  });
  return node;
}

/** The backup's metadata in the data directory, as JSON. Earlier releases ignore the record. */
interface BackupRecord {
  readonly dataset: string;
  /** The dataset of the restore that the node has adopted. */
  readonly adopts?: string | undefined;
  /** Missing while an adoption is unfinished. The table may then be incomplete. */
  readonly url?: string;
}

const RECORD_KEY = Uint8Array.of(AREA.bucket);
const ID_BYTES = 16;

/** Ends a start with an empty table, so that the next one begins with the restored table. */
const RESTART = Symbol("restart");

class BackupStart implements BucketHooks {
  readonly #link: BucketLink;
  readonly #given: NodeOptions;
  #restored: { readonly loaded: LoadedData; readonly dataset: string } | undefined;
  #record: BackupRecord | undefined;
  #backup: NodeBackup | undefined;
  #guard: DirectoryGuard | undefined;

  constructor(link: BucketLink, given: NodeOptions) {
    this.#link = link;
    this.#given = given;
  }

  nodeParts(disk: Disk | undefined): Partial<NodeParts> {
    if (this.#restored === undefined) return {};
    const { loaded } = this.#restored;
    // The files are still read, to continue their numbers.
    const makeStore = () => new EmbeddedStore(loadTypes(), nodeRuntime.randomBytes(ID_BYTES));
    return {
      kernel: loaded.kernel,
      loaded,
      table: (node) => openTable(disk!, { ...node, makeStore }, { replacement: loaded.store }),
    };
  }

  async restore(served: ServedNode, persistence: Persistence): Promise<undefined> {
    if (this.#restored === undefined) return;
    const { loaded, dataset: adopts } = this.#restored;
    await storeFunctions(persistence, functionsIn(loaded.values));
    await storeUsers(persistence, usersIn(loaded.values));
    restoreSettings(served.dispatcher, loaded.values);
    for (const [name, value] of settingsIn(loaded.values)) {
      if (value === this.#given.settings[name]) continue;
      this.#link.log.warn(
        "A restored setting is in effect only until the node stops. To keep it, add it to the node's options.",
        { setting: flagOf(name), value },
      );
    }
    this.#record = { dataset: newDataset(), adopts };
  }

  async begin(served: ServedNode, persistence: Persistence): Promise<void> {
    const { url, log } = this.#link;
    if (this.#restored === undefined) {
      const bytes = await persistence.get(RECORD_KEY);
      this.#record = bytes && JSON.parse(new TextDecoder().decode(bytes));
      if (this.#mustAsk(served)) await this.#whileAnsweringProbes(() => this.#ask(persistence));
    } else {
      await served.node.persisted!.writeTable();
      log.info("The restored data is now in the data directory.");
    }
    if (this.#record?.url !== url) {
      await this.#store(persistence, { dataset: newDataset(), ...this.#record, url });
    }
    this.#restored = undefined;
    this.#guard = await guardDirectory(url, served, persistence);
    const backup = new NodeBackup(this.#link, served);
    this.#backup = backup;
    attachBucket(served, () => backup.status, backup.check);
    logUndoOfFlushes(this.#link, served.dispatcher, (mayCut) => backup.markRestorePoint(mayCut));
  }

  /** Call it when the node has started, so that the backup contains no part of an import. */
  backUp(): void {
    const { dataset, adopts } = this.#record!;
    this.#backup!.start({ ...this.#guard, dataset, adopts, isSoleWriter: true });
  }

  async close(): Promise<void> {
    await this.#backup?.stop();
  }

  get #isAdopting(): boolean {
    return this.#record !== undefined && this.#record.url === undefined;
  }

  #mustAsk({ node }: ServedNode): boolean {
    if (this.#isAdopting) return true;
    const isEmpty = node.store.databases.every(({ size }) => size === 0);
    return isEmpty && this.#record?.url !== this.#link.url;
  }

  /** Returns if the node may start as it is. Throws RESTART if it has loaded a restore. */
  async #ask(persistence: Persistence): Promise<void> {
    const { bucket, url, log } = this.#link;
    const { signal, settings } = this.#given;
    const folder = settings.dataFolder!;
    log.info("The data directory has no keys, so the node checks the bucket before it starts.");
    const head = await readHead(bucket, signal);
    if (head?.role === "restore") {
      log.info("The bucket holds restored data, which the node loads into its data directory.");
      const parts = {
        runtime: nodeRuntime,
        log: this.#given.log,
        settings: new Settings(settings),
        denseBytes: this.#link.denseBytes,
      };
      const loader = new TableLoader({ ...parts, kernel: loadTypes() });
      const loaded = await loadAt(bucket, loader, { signal });
      requireMatch(url, loaded);
      const { record } = loaded;
      if (record.dataset !== head.dataset) throw lostDisk(folder, url, record);
      // From here on, a crash must repeat the adoption.
      await this.#store(persistence, { dataset: newDataset() });
      this.#restored = { loaded: loader.finish(), dataset: head.dataset };
      throw RESTART;
    }
    if (this.#isAdopting) {
      throw new RingletError(
        "BUCKET_ROLE",
        `${folder} holds a part of restored data, but ${url} is not the output of a restore. Nothing was written. Start the node with the prefix that it was loading, or with an empty data directory.`,
      );
    }
    if (head?.role === "home") throw notABackup(url, head);
    if (head !== undefined && head.dataset !== this.#record?.dataset) {
      throw lostDisk(folder, url, head);
    }
  }

  async #whileAnsweringProbes(task: () => Promise<void>): Promise<void> {
    const { statsListen, log } = this.#given;
    if (statsListen === undefined) return task();
    const settings = new Settings(this.#given.settings);
    const status = () => this.#link.status({ state: "starting" });
    const route = probeRoutes(status, () => undefined);
    const tls = doorTls(settings, log);
    const listener = await listenAcrossNodes(statsListen, { settings, tls, route });
    await task().finally(() => listener.close());
  }

  #store(persistence: Persistence, record: BackupRecord): Promise<void> {
    this.#record = record;
    const value = new TextEncoder().encode(JSON.stringify(record));
    return persistence.write([{ kind: "put", key: RECORD_KEY, value }], true);
  }
}

const newDataset = (): string => toHex(nodeRuntime.randomBytes(ID_BYTES));

const lostDisk = (folder: string, url: string, { writer, time }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_DATASET",
    `The data directory ${folder} has no keys, but ${url} holds a backup that ${writer.description} last wrote at ${timeText(time)}. The node did not start, and the backup is unchanged. If the directory's volume is not mounted, mount it. If its data is lost, run ${restoreCommand(url, time)}, and start the node with that new bucket. To start empty instead, use a new prefix.`,
  );
