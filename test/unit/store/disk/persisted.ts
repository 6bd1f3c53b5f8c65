/** A store with a client and a disk, which can crash or lose power at any time. */

import { latin1 } from "../../../../src/base/latin1.ts";
import { SILENT } from "../../../../src/base/logger.ts";
import { SimDisk } from "../../../../src/sim/disk.ts";
import { Random } from "../../../../src/sim/random.ts";
import { FILTER_TYPE } from "../../../../src/store/bloom/type.ts";
import type { Owner } from "../../../../src/store/disk/files.ts";
import {
  type FsyncMode,
  PersistedTable,
  type PersistedTableParts,
} from "../../../../src/store/disk/persisted-table.ts";
import { type Restored, restoreTable } from "../../../../src/store/disk/restore.ts";
import { Elements } from "../../../../src/store/elements.ts";
import type { EmbeddedStore } from "../../../../src/store/embedded-store.ts";
import { KIND } from "../../../../src/store/kernel/kernel-types.ts";
import { resultOf } from "../../../../src/store/slices/computation.ts";
import { TestRuntime } from "../../server/node-under-test.ts";
import { Harness, type HarnessOptions } from "../harness.ts";

export const OWNER: Owner = { cluster: "", node: "a node that is alone" };

export interface KeptOptions extends HarnessOptions {
  readonly disk?: SimDisk;
  readonly owner?: Owner;
  readonly fsync?: FsyncMode;
  readonly minChangedBytes?: number;
  readonly reserveBytes?: number;
  readonly singleFile?: PersistedTableParts["singleFile"];
}

/** One process of a node. */
export class PersistedStore {
  readonly disk: SimDisk;
  readonly harness: Harness;
  readonly runtime = new TestRuntime();
  readonly restored: Restored;
  readonly table: PersistedTable;
  fsync: FsyncMode;
  #isAlive = true;

  constructor(options: KeptOptions = {}) {
    this.disk = options.disk ?? newDisk();
    this.fsync = options.fsync ?? "everysec";
    this.harness = new Harness(options);
    const { store } = this.harness;
    const disk = this.disk.lend(this.runtime, () => this.#isAlive);
    const owner = options.owner ?? OWNER;
    this.restored = resultOf(restoreTable(store, disk, owner, SILENT));
    this.table = new PersistedTable(
      {
        store,
        disk,
        owner,
        runtime: this.runtime,
        log: SILENT,
        fsync: () => this.fsync,
        minChangedBytes: () => options.minChangedBytes ?? 1024 * 1024,
        reserveBytes: options.reserveBytes ?? 4096,
        singleFile: options.singleFile,
      },
      this.restored,
      { epoch: undefined, since: undefined, ranges: undefined },
    );
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Kills the process. */
  kill(): void {
    this.#isAlive = false;
  }

  /** Prepares the disk, as a starting node does. */
  async begin(): Promise<void> {
    await this.until(this.table.begin());
  }

  /** Shuts the process down gracefully. */
  async close(): Promise<void> {
    await this.until(this.table.close());
    this.kill();
  }

  /** Advances the time until `work` has finished. */
  async until(work: Promise<void>): Promise<void> {
    let isDone = false;
    const done = work.finally(() => {
      isDone = true;
    });
    while (!isDone) await this.runtime.advance(1);
    await done;
  }

  /** Returns all client-visible data as text. */
  content(): string {
    const { store } = this.harness;
    const lines: string[] = [];
    for (const database of store.databases) {
      let cursor = 0;
      do {
        const { entries, next } = database.walk(cursor);
        for (const entry of entries) {
          const value = database.isObject(entry)
            ? elementsOf(store, database.index, database.key(entry))
            : textOf(database.value(entry));
          const key = textOf(database.key(entry));
          lines.push(`${database.index} ${key} ${database.expiry(entry)} ${value}`);
        }
        cursor = next;
      } while (cursor !== 0);
    }
    return lines.sort().join("\n");
  }
}

export const newDisk = (seed = "disk"): SimDisk => new SimDisk(new Random(seed));

function elementsOf(store: EmbeddedStore, database: number, key: Uint8Array): string {
  const elements = new Elements(store, database, store.place(key));
  const told = elements.read(0, elements.size).map(({ name, value }) => {
    const { pointer, length } = store.place(name);
    const expiry = elements.kind === KIND.hash ? store.types!.fieldExpiry(pointer, length) : 0;
    return `${textOf(name)}=${textOf(value)}@${expiry}`;
  });
  const isOrdered = ![KIND.hash, KIND.set, FILTER_TYPE.kind].includes(elements.kind);
  return `${elements.kind} ${(isOrdered ? told : told.sort()).join(" ")}`;
}

const textOf = (bytes: Uint8Array): string => latin1(bytes);
