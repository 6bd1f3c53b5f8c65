/** Processes that use one bucket in virtual time, without random faults. */
import { expect } from "vitest";
import type { Logger } from "../../../src/base/logger.ts";
import { Backup, type BackupOptions } from "../../../src/bucket/backup.ts";
import type { BucketParts } from "../../../src/bucket/bucket.ts";
import { type Home, type HomeOptions, openHome } from "../../../src/bucket/home.ts";
import { inspectBucket } from "../../../src/bucket/inspect.ts";
import { loadAt } from "../../../src/bucket/restore.ts";
import { eventLoopTurns } from "../../../src/runtime/node/turns.ts";
import { World } from "../../../src/sim/world.ts";
import { Machine } from "../../sim/bucket/machine.ts";
import { SimTable } from "../../sim/bucket/table.ts";

export const DAY_MS = 86_400_000;
const settle = eventLoopTurns();

export class Site {
  readonly world = new World({ seed: "1", settle });
  readonly objects = new Map<string, Uint8Array>();
  readonly logged: string[] = [];
  readonly #sizes: BucketParts["sizes"];
  #count = 0;

  constructor(sizes?: BucketParts["sizes"]) {
    this.#sizes = sizes;
  }

  machine(): Machine {
    const note = (message: string) => void this.logged.push(message);
    const log: Logger = { debug: note, info: note, warn: note, error: note };
    return new Machine(this.world, `p${++this.#count}`, this.objects, { sizes: this.#sizes, log });
  }

  names(prefix: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(prefix)).sort();
  }

  /** Advances the time until `promise` has settled. */
  async result<T>(promise: Promise<T>, ms = 120_000): Promise<T> {
    let isSettled = false;
    const note = () => (isSettled = true);
    promise.then(note, note);
    await this.until(() => isSettled, ms);
    return promise;
  }

  async until(condition: () => boolean, ms = 120_000): Promise<void> {
    expect(await this.world.until(condition, ms), `${condition}`).toBe(true);
    expect(this.world.failures).toEqual([]);
  }

  /** Begins to open the home. */
  candidate(options: Partial<HomeOptions> = {}, machine = this.machine()) {
    const table = new SimTable(machine);
    const opened = openHome(machine.bucket, {
      writer: { description: machine.process.name },
      loaded: table,
      archive: () => table,
      isSynchronous: false,
      retentionMs: 7 * DAY_MS,
      ...options,
    });
    const candidate = { machine, table, opened, home: undefined as Home | undefined };
    opened.then(
      (home) => (candidate.home = home),
      () => {},
    );
    return candidate;
  }

  async home(options: Partial<HomeOptions> = {}) {
    const { machine, table, opened } = this.candidate(options);
    const home = await this.result(opened);
    const store = async (value: number, key = 0) => {
      table.write([key], value);
      expect(await this.result(home.whenStored())).toBe(true);
      return home.head.time;
    };
    return { machine, table, home, store };
  }

  backup(options: Partial<BackupOptions> = {}, machine = this.machine()) {
    const table = new SimTable(machine);
    const backup = new Backup(machine.bucket, {
      dataset: "data",
      writer: { description: machine.process.name },
      archive: () => table,
      retentionMs: 7 * DAY_MS,
      ...options,
    });
    const reach = (state: Backup["state"]) => this.until(() => backup.state === state);
    return { machine, table, backup, reach };
  }

  /** Returns the restored value of key 0. */
  async restore(at?: number, allowsOlder = false): Promise<number> {
    const machine = this.machine();
    const table = new SimTable(machine);
    await this.result(loadAt(machine.bucket, table, { at, allowsOlder }));
    return table.values[0]!;
  }

  inspect() {
    return this.result(inspectBucket(this.machine().bucket));
  }
}

export const failure = (code: string, text: string | RegExp = "") => ({
  code,
  message: typeof text === "string" ? expect.stringContaining(text) : expect.stringMatching(text),
});
