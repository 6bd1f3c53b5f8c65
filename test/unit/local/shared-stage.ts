/** The tabs of a stored local database, in a simulated browser with virtual time. */
import { expect, onTestFinished } from "vitest";
import type { RingletError } from "../../../src/base/errors.ts";
import { SILENT } from "../../../src/base/logger.ts";
import type { Runtime } from "../../../src/base/runtime.ts";
import type { CommandArgument } from "../../../src/client/pipelined-client.ts";
import type { FeatureLoaders } from "../../../src/local/late-features.ts";
import { LocalDatabase } from "../../../src/local/local-database.ts";
import { startLocalNode } from "../../../src/local/local-node.ts";
import { openSharedTab } from "../../../src/local/shared/shared-tab.ts";
import { TabCode } from "../../../src/local/shared/tab-code.ts";
import type { PageStore } from "../../../src/offline/platform.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { persistFunctions } from "../../../src/scripts/persisted-functions.ts";
import { persistScripts } from "../../../src/scripts/persisted-scripts.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { World } from "../../../src/sim/world.ts";
import { SimBrowser } from "../../sim/browser.ts";
import { openKernel } from "../store/store-under-test.ts";

const codec = loadCodec();

const FEATURES: FeatureLoaders = {
  lua: async () => async (dispatcher, persistence) => {
    dispatcher.scripts = nodeCommands.scripts!(dispatcher)!;
    await persistScripts(dispatcher.scripts, persistence!, SILENT);
    await persistFunctions(dispatcher.scripts, persistence!);
  },
  search: async () => async (dispatcher) => nodeCommands.search!(dispatcher),
  languages: async () => async () => {},
  values: async () => async () => {},
};

export interface Tab {
  readonly db: LocalDatabase;
  readonly process: SimProcess;
  /** Runs a command to its end, and returns its reply as text, or the code of its error. */
  run(...command: CommandArgument[]): Promise<unknown>;
  /** Fires the event that precedes freezing, or the one that follows it. */
  suspend(isSuspended: boolean): void;
}

export class SharedStage {
  readonly world: World;
  /** Has the store and the witness. */
  readonly browser: SimBrowser;
  /** Called with each value that a transaction puts. An error that it throws fails the transaction. */
  onPut: (key: string, value: unknown) => void = () => {};
  /** If true, a tab is not notified when its lock is stolen. */
  hidesLockLoss = false;
  /** The build that new tabs get, and whether its Lua can be downloaded. */
  site = { build: "first", isAvailable: true };
  /** A SimBrowser has one lock and one channel, so each name has its own. */
  readonly #named = new Map<string, SimBrowser>();
  #tabs = 0;

  constructor(seed = "tabs") {
    this.world = new World({ seed, settle: () => new Promise(setImmediate) });
    this.browser = new SimBrowser(this.world, "store");
    onTestFinished(() => expect(this.world.failures).toEqual([]));
  }

  /** Returns the browser that has the lock and the channel with this name. */
  named(name: string): SimBrowser {
    if (!this.#named.has(name)) this.#named.set(name, new SimBrowser(this.world, name));
    return this.#named.get(name)!;
  }

  /** Replaces the site's files. */
  deploy(build: string): void {
    this.site.isAvailable = false;
    this.site = { build, isAvailable: true };
  }

  open(): Promise<Tab> {
    return this.run(this.opening());
  }

  async opening(): Promise<Tab> {
    const process = this.world.process(`tab ${++this.#tabs}`);
    const runtime: Runtime = {
      now: () => process.now(),
      monotonic: () => process.monotonic(),
      randomBytes: (length) => process.randomBytes(length),
      after: (ms, task) => process.after(ms, task),
      every: (ms, task) => process.every(ms, task),
      endOfTurn: (task) => void Promise.resolve().then(task),
    };
    const { store, witness } = this.browser.open(process);
    let suspend = (_isSuspended: boolean) => {};
    const { site } = this;
    const lua = () => (site.isAvailable ? FEATURES.lua() : Promise.reject(new Error("404")));
    const code = new TabCode(site.build, { ...FEATURES, lua });
    const access = await openSharedTab({
      code,
      name: "notes",
      runtime,
      store: this.#observed(store),
      witness,
      lock: (name) => ({
        request: (request) => {
          const lost = () => this.hidesLockLoss || request.lost();
          return this.named(name)
            .open(process)
            .lock.request({ ...request, lost });
        },
      }),
      channel: (name) => this.named(name).open(process).channel,
      onSuspend: (listener) => {
        suspend = listener;
        return () => {};
      },
      startNode: (storage) => {
        const parts = { runtime, log: SILENT, settings: {}, features: code.features };
        return startLocalNode({ ...parts, kernel: openKernel("types"), ...storage });
      },
    });
    const loadTransfer = () => Promise.reject(new Error("the stage has no RDB files"));
    const db = new LocalDatabase({ runtime, codec, access, loadTransfer });
    const run = (...command: CommandArgument[]) =>
      this.run(outcomeOf(db.execute(command, { as: "text" })));
    return { db, process, run, suspend: (isSuspended) => suspend(isSuspended) };
  }

  /** Kills a tab, and opens another one. */
  reload(tab: Tab): Promise<Tab> {
    tab.process.kill();
    return this.open();
  }

  /** Advances time until a promise settles. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await this.until(() => isSettled);
    return promise;
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.world.until(condition, 120_000), `timed out: ${condition}`).toBe(true);
  }

  #observed(store: PageStore): PageStore {
    const transact: PageStore["transact"] = (mode, body) =>
      store.transact(mode, (transaction) =>
        body({
          ...transaction,
          put: (key, value) => {
            this.onPut(key, value);
            transaction.put(key, value);
          },
        }),
      );
    return { ...store, transact };
  }
}

/** Resolves to the result of a call, or to the code of its error. */
export const outcomeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: RingletError) => error.code ?? error);

/** Returns the number of data bytes in a stored record. */
export const bytesIn = (value: unknown): number =>
  ((value as { tail?: Uint8Array }).tail ?? (value as Uint8Array)).length;
