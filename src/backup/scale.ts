// A private store in which an import measures how much memory its keys will take in the target.

import { ANY_NODE } from "../client/request-limits.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { commands } from "../commands/commands.ts";
import { withWords } from "../commands/kernel-words.ts";
import { CommandTable } from "../engine/command-table.ts";
import { type FeedClient, KernelDriver } from "../engine/kernel-driver.ts";
import { runCommand } from "../engine/run-command.ts";
import { frameDatabase } from "../link/frame.ts";
import type { Command } from "../native-snapshot/commands/read-commands.ts";
import { applyRecord } from "../native-snapshot/merge-states.ts";
import { RdbError } from "../rdb/rdb-error.ts";
import { redisValues } from "../rdb/redis-values.ts";
import { webRuntime } from "../runtime/web/web-runtime.ts";
import { ClientState } from "../server/client-state.ts";
import { CommandError } from "../store/command.ts";
import { EmbeddedStore, OutOfMemory } from "../store/embedded-store.ts";
import { DATABASES, type KernelExports, MAX_DATABASES } from "../store/kernel/kernel.ts";

/** The size at which the store is emptied. */
const FULL_BYTES = 16 * 1024 * 1024;

/** The index of a ring takes up to this share more than it is charged, just after it has grown. */
const RING_INDEX_EXCESS = 0.25;
/** Covers the difference between many small stores and one large store. */
const SPREAD_MARGIN = 0.002;

/** Returns a new instance of the ring kernel if `isRing`, and otherwise of the standalone one. */
export type LoadKernel = (isRing: boolean) => KernelExports;

type Feed = (database: number, requests: Uint8Array) => void;

export class Scale {
  readonly isRing: boolean;
  readonly #kernel: KernelExports;
  readonly #now: number;
  readonly #table = new CommandTable(commands, []);
  #store: EmbeddedStore;
  #startBytes = 0;
  /** The used and the wasted bytes of the stores that have been emptied. */
  #earlier = { usedBytes: 0, wastedBytes: 0 };
  /** Undefined until feed() needs it for the current store. */
  #feeder: Feed | undefined;

  /** `isRing` selects the memory layout of ring databases. `now` is in ms since the epoch. */
  constructor(isRing: boolean, now: number, loadKernel: LoadKernel) {
    this.isRing = isRing;
    this.#kernel = loadKernel(isRing);
    this.#now = now;
    this.#store = this.#emptyStore();
  }

  /** Runs a command that writes the current key. A command that fails adds nothing. */
  run(database: number, command: Command): void {
    const store = this.#store;
    const reply = new RespWriter();
    this.#guard(() => {
      withWords(store, command, (args) => {
        runCommand(store, this.#table.find(args), args, reply, { database: this.#own(database) });
      });
      store.afterCommand();
    });
  }

  /** Like run(), for encoded commands. These may belong to several keys. */
  feed(database: number, requests: Uint8Array): void {
    this.#feeder ??= this.#newFeeder();
    this.#feeder(this.#own(database), requests);
  }

  /** Returns the database to measure in. A node that lacks the original refuses the import anyway. */
  #own(database: number): number {
    return database % this.#store.databases.length;
  }

  #newFeeder(): Feed {
    const store = this.#store;
    const driver = new KernelDriver(store);
    const kernelConnection = store.kernel.connectionOpen() >>> 0;
    const facts = { id: 0, remoteAddress: "", localAddress: "", connectedAt: 0 };
    const session = new ClientState(store, kernelConnection, facts, true);
    const client: FeedClient = {
      kernelConnection,
      protocol: 2,
      closing: false,
      send: () => {},
      execute: (args, reply) => {
        const { database } = session;
        this.#guard(() => runCommand(store, this.#table.find(args), args, reply, { database }));
        return undefined;
      },
    };
    return (database, requests) => {
      session.database = database;
      driver.feed(client, [requests], requests.length);
    };
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (error instanceof OutOfMemory) throw tooLarge();
      if (!(error instanceof CommandError)) throw error;
    }
  }

  /** Applies a record of the current key. */
  apply(frame: Uint8Array): void {
    // Only a ring lacks databases, and it refuses the import anyway.
    if (frameDatabase(frame) >= this.#store.databases.length) return;
    if (applyRecord(this.#store, frame) === "noMemory") throw tooLarge();
    this.#store.afterCommand();
  }

  /** Ends the current key, and returns how many bytes it takes. */
  finishKey(): number {
    const used = this.#store.counter("usedBytes");
    const bytes = used - this.#startBytes;
    if (used > FULL_BYTES) {
      this.#earlier = this.#totals();
      this.#store = this.#emptyStore();
      this.#feeder = undefined;
    }
    this.#startBytes = this.#store.counter("usedBytes");
    return Math.max(0, bytes);
  }

  /** Returns the size of the pages of all keys so far, divided by their bytes. See MAX_SPREAD. */
  spread(): number {
    const { usedBytes, wastedBytes } = this.#totals();
    return 1 + SPREAD_MARGIN + wastedBytes / Math.max(1, usedBytes);
  }

  #totals() {
    const store = this.#store;
    // A node compacts its pages before it refuses a write.
    store.kernel.shrinkTo(0);
    const indexExcess = this.isRing ? RING_INDEX_EXCESS * store.counter("indexBytes") : 0;
    return {
      usedBytes: this.#earlier.usedBytes + store.counter("usedBytes"),
      wastedBytes:
        this.#earlier.wastedBytes + Math.max(0, store.kernel.wastedBytes()) + indexExcess,
    };
  }

  #emptyStore(): EmbeddedStore {
    const store = new EmbeddedStore(this.#kernel, webRuntime.randomBytes(16), {
      tombstones: this.isRing,
      databases: this.isRing ? DATABASES : MAX_DATABASES,
      maxBulkBytes: ANY_NODE.maxArgumentBytes,
    });
    store.useRingFormat();
    store.setNow(this.#now);
    store.valueFormat = redisValues;
    return store;
  }
}

const tooLarge = () =>
  new RdbError("RDB_DOES_NOT_FIT", "one of its keys takes more memory than any node has");
