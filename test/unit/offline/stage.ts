/** A standalone node and browsers with offline pages, on the simulator's network and clock. */
import { expect, onTestFinished } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { SILENT } from "../../../src/base/logger.ts";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { ServedNode } from "../../../src/doors/served-node.ts";
import { RingletNode } from "../../../src/node-lifecycle/node.ts";
import { openOfflinePage } from "../../../src/offline/page.ts";
import type { OfflinePage } from "../../../src/offline/page-api.ts";
import { type OfflinePageOptions, readPageOptions } from "../../../src/offline/page-options.ts";
import { nodeCommands } from "../../../src/runtime/node/all-commands.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import { type SimProcess, START_MS } from "../../../src/sim/process.ts";
import { World } from "../../../src/sim/world.ts";
import type { ByteStream } from "../../../src/transport/stream.ts";
import { SimBrowser } from "../../sim/browser.ts";
import { UNSIGNED_TICKETS, unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { TestClient } from "../server/node-under-test.ts";
import type { Argument } from "../store/harness.ts";
import { openKernel } from "../store/store-under-test.ts";

const codec = loadCodec();
const ADDRESS = { host: "server", port: 8102 };
const PASSWORD = "secret";

/** The code of a server and of a page. A test can replace it with that of another release. */
export const THIS_BUILD = {
  ServedNode,
  RingletNode,
  nodeCommands,
  openOfflinePage,
  readPageOptions,
  newKernel: () => openKernel("types"),
};
export type Build = typeof THIS_BUILD;

export interface Tab {
  readonly page: OfflinePage;
  readonly process: SimProcess;
}

export class Stage {
  readonly world = new World({ seed: "offline", settle: () => new Promise(setImmediate) });
  readonly network = new Network(this.world, { path: () => CALM_PATH });
  /** The number of connections that pages have tried to open. */
  dials = 0;
  pageBuild = THIS_BUILD;
  readonly #offline = new Set<string>();
  readonly #hosts = new Map<SimBrowser, string>();
  #server!: SimProcess;
  #served!: ServedNode;
  #direct!: TestClient;
  #processes = 0;

  constructor(settings: Partial<SettingValues> = {}, build = THIS_BUILD) {
    this.startServer(settings, build);
    onTestFinished(() => expect(this.world.failures).toEqual([]));
  }

  /** Replaces the server with one that has no data. */
  startServer(settings: Partial<SettingValues> = {}, build = THIS_BUILD): void {
    this.#server?.kill();
    const runtime = this.world.process(`server ${++this.#processes}`);
    const kernel = build.newKernel();
    const served = new build.ServedNode({
      node: new build.RingletNode({
        runtime,
        kernel,
        log: SILENT,
        settings: { password: PASSWORD, ...settings },
      }),
      facts: {
        version: "0.0.0-test",
        platform: "test",
        processId: 1,
        residentBytes: () => 0,
        cpuSeconds: () => ({ user: 0, system: 0 }),
      },
      shutdown: () => {},
      tickets: UNSIGNED_TICKETS,
      commands: build.nodeCommands,
    });
    this.#server = runtime;
    this.#served = served;
    this.#direct = new TestClient("127.0.0.1:50000");
    void served.listen((accept: (stream: ByteStream) => void) => {
      accept(this.#direct);
      return this.network.transport(runtime, ADDRESS.host).listen(ADDRESS, accept);
    });
    this.server("AUTH", PASSWORD);
  }

  /** Runs a command on the server, as another client. */
  server(...words: Argument[]): unknown {
    return this.#direct.run(...words);
  }

  /** Makes the server answer writes with a temporary error, or accept them again. */
  refuseWrites(refuses: boolean): void {
    this.#served.dispatcher.store.refuseWrites(refuses ? "MISCONF the disk is full" : undefined);
  }

  ticket(sub: string, ringlet: object = { read: ["*"], write: ["*"] }, seconds = 3600): string {
    return unsignedTicket(sub, ringlet, START_MS + this.world.nowMs + seconds * 1000);
  }

  browser(): SimBrowser {
    const host = `browser-${this.#hosts.size}`;
    const browser = new SimBrowser(this.world, host);
    this.#hosts.set(browser, host);
    return browser;
  }

  /** Opens a tab with a page for the prefix "a:". `clockMs` is the error of the tab's clock. */
  async open(
    browser: SimBrowser,
    options: Partial<OfflinePageOptions> = {},
    clockMs = 0,
  ): Promise<Tab> {
    const host = this.#hosts.get(browser)!;
    const process = this.world.process(`tab ${++this.#processes}`);
    process.clock.jump(this.world.nowMs, clockMs);
    const transport = this.network.transport(process, host);
    const dial = async () => {
      this.dials++;
      if (this.#offline.has(host)) throw new RingletError("DIAL_FAILED", "there is no network");
      return transport.dial(ADDRESS, 5000);
    };
    const build = this.pageBuild;
    const platform = { ...browser.open(process), codec, kernel: build.newKernel(), dial };
    const given = {
      connect: "ws://server",
      prefixes: "a:",
      name: "ringlet",
      password: PASSWORD,
      ...options,
    };
    const opening = build.openOfflinePage(platform, build.readPageOptions(given));
    return { page: await this.run(opening), process };
  }

  /** Opens a tab, and waits until it is online. */
  async online(...args: Parameters<Stage["open"]>): Promise<Tab> {
    const tab = await this.open(...args);
    await this.run(tab.page.synced());
    return tab;
  }

  /** Makes the browser's packets, or only the server's packets to it, disappear. */
  silence(browser: SimBrowser, what: "all" | "replies" = "all"): void {
    const host = this.#hosts.get(browser)!;
    if (this.network.isBlocked(ADDRESS.host, host)) return;
    this.network.block(ADDRESS.host, host);
    if (what === "all") this.network.block(host, ADDRESS.host);
  }

  /** Disconnects the browser, and waits until its pages have noticed that. */
  async goOffline(browser: SimBrowser): Promise<void> {
    this.#offline.add(this.#hosts.get(browser)!);
    this.silence(browser);
    browser.wake();
    await this.world.advance(7500);
  }

  goOnline(browser: SimBrowser): void {
    const host = this.#hosts.get(browser)!;
    this.#offline.delete(host);
    this.network.unblock(ADDRESS.host, host);
    this.network.unblock(host, ADDRESS.host);
    browser.wake();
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
}

/** Runs a read in a page, and returns its reply as text. */
export const read = (page: OfflinePage, ...words: string[]) => page.read(words, { as: "text" });
