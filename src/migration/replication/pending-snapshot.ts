// Stores a primary's snapshot in the data directory while a replica replaces its keys with it. If
// the process dies in that time, the next start loads the file, so the node always has a whole copy.

import { open } from "node:fs/promises";
import { join } from "node:path";
import { importPath } from "../../backup/load-files.ts";
import { MigrationError } from "../../backup/migration-errors.ts";
import { progressIn } from "../../backup/progress.ts";
import { NodeConnection } from "../../backup/rdb/node-connection.ts";
import { clear } from "../../backup/rdb/node-data.ts";
import { PIECE_BYTES, type RdbFile } from "../../backup/rdb/rdb-file.ts";
import { messageOf, RingletError } from "../../base/errors.ts";
import { ClientConnections } from "../../client/client-connections.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { PENDING_SNAPSHOT } from "../../runtime/node/disk/data-folder.ts";
import { DiskFolder } from "../../runtime/node/disk/disk-folder.ts";
import { removeSync, renameSync } from "../../runtime/node/files/busy-files.ts";
import { loadCodec } from "../../runtime/node/wasm/whole-codec.ts";
import { syncAll } from "../../server/sync-disks.ts";

/** Does nothing on a node without persistence. */
export class PendingSnapshot {
  readonly #served: ServedNode;
  readonly #folder: string;
  readonly #path: string;

  constructor(served: ServedNode) {
    this.#served = served;
    this.#folder = served.node.settings.get("dataFolder");
    this.#path = join(this.#folder, PENDING_SNAPSHOT);
  }

  /** Stores the snapshot durably. Rejects with MigrationError DISK_FAILED. */
  async store(snapshot: RdbFile): Promise<void> {
    if (this.#folder === "") return;
    const draft = `${this.#path}.tmp`;
    try {
      const file = await open(draft, "w", 0o600);
      try {
        for (let at = 0; at < snapshot.size; at += PIECE_BYTES) {
          await file.writeFile(snapshot.read(at, PIECE_BYTES));
        }
        await file.sync();
      } finally {
        await file.close();
      }
      renameSync(draft, this.#path);
      await this.#syncNames();
    } catch (cause) {
      for (const path of [draft, this.#path]) removeSync(path, { force: true });
      const text = `the primary's snapshot cannot be stored in ${this.#folder}: ${messageOf(cause)}`;
      throw new MigrationError("DISK_FAILED", text, { cause });
    }
  }

  /** Deletes the file once its keys are durable. */
  async complete(): Promise<void> {
    await ((await syncAll(this.#served.dispatcher)) ? this.remove() : this.setAside());
  }

  async remove(): Promise<void> {
    if (this.#folder === "") return;
    removeSync(this.#path, { force: true });
    await this.#syncNames();
  }

  /** Keeps a snapshot whose keys are not all on disk, under a name that no start loads. */
  async setAside(): Promise<void> {
    if (this.#folder === "") return;
    const path = join(this.#folder, `redis-import.${Date.now()}.rdb`);
    renameSync(this.#path, path);
    await this.#syncNames();
    this.#served.node.log.warn(
      "The primary's snapshot was kept. Load it with ringlet snapshot import, or delete it.",
      { path },
    );
  }

  /** Replaces the keys of a starting node with the stored snapshot. Rejects with RingletError. */
  async loadAtStart(): Promise<void> {
    const served = this.#served;
    const { log } = served.node;
    const refusal = (reason: string, cause?: unknown) =>
      new RingletError(
        "REDIS_IMPORT_UNFINISHED",
        `the node stopped while it was loading its primary's snapshot, ${this.#path}, which is unchanged: ${reason}`,
        { cause },
      );
    if (served.dispatcher.state.replicaOf === undefined) {
      throw refusal("start it once as a standalone node without strict databases");
    }
    log.warn("The node stopped while it was loading its primary's snapshot, and loads it again.");
    const codec = loadCodec();
    const client = new ClientConnections({ ...served.clientParts(codec), name: "import" }).open({});
    const node = new NodeConnection(client, "the node", progressIn(log, "Import progress"));
    try {
      await clear(node);
      await importPath(served, this.#path, node, { codec });
      if (!(await syncAll(served.dispatcher))) throw new Error("free space on its disk");
    } catch (cause) {
      throw refusal(messageOf(cause), cause);
    } finally {
      node.close();
    }
    await this.remove();
  }

  #syncNames(): Promise<void> {
    return new DiskFolder(this.#folder).syncNames();
  }
}
