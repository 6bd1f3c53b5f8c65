// Opens ringlet/offline in browser tabs.
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { startNode } from "../../system/helpers/harness.ts";
import { issuerOf, SECRET } from "../../unit/server/tickets/issuer.ts";
import {
  BROWSER,
  type Browser,
  type BrowserContext,
  launchBrowser,
  onUncaught,
  type Page,
} from "./page.ts";

export const OFFLINE_FILE = new URL("../../../dist/lib/offline.js", import.meta.url);

/** The storage quota of a small profile. In Chromium, the test sets it through devtoolsOf(). */
export const SMALL_QUOTA_BYTES = 500_000;

/**
 * Shares one browser between the tests of a file. Returns a function that creates a profile, which
 * fails its test if a tab has an uncaught error.
 */
export function sharedBrowser(): (context: TestContext, size?: "small") => Promise<Profile> {
  let shared: Promise<Browser> | undefined;
  afterAll(async () => (await shared)?.close());
  return async (context, size) => {
    // Firefox reads its quota, in KiB, only when it starts.
    const quota = { "dom.quotaManager.temporaryStorage.fixedLimit": SMALL_QUOTA_BYTES >> 10 };
    const isOwn = size === "small" && BROWSER === "firefox";
    const browser = await (isOwn
      ? launchBrowser(context, quota)
      : (shared ??= launchBrowser(context)));
    const profile = new Profile(await browser.newContext());
    onTestFinished(async () => {
      await (isOwn ? browser : profile.context).close();
      expect(profile.errors).toEqual([]);
    });
    return profile;
  };
}

export class Profile {
  readonly context: BrowserContext;
  readonly errors: string[] = [];
  #origin: Promise<string> | undefined;

  constructor(context: BrowserContext) {
    this.context = context;
  }

  async visit(url: string): Promise<Page> {
    const tab = await this.context.newPage();
    onUncaught(tab, (error) => this.errors.push(`${error}\n${error.stack}`));
    await tab.goto(url);
    return tab;
  }

  /**
   * Opens a tab that loads `script` as the global `ringlet` from a plain script tag. Its global
   * `sockets` lists the WebSockets that it has created. All tabs of a profile have the same script.
   */
  async blankTab(script = readFileSync(OFFLINE_FILE, "utf8")): Promise<Page> {
    this.#origin ??= serve(script);
    return this.visit(await this.#origin);
  }

  /** Opens a blank tab with an offline page in its global `page`. */
  async pageTab(options: object): Promise<Page> {
    const tab = await this.blankTab();
    await openIn(tab, options);
    return tab;
  }
}

/** Serves the blank page, and resolves to its origin. */
async function serve(script: string): Promise<string> {
  const server = createServer(({ url }, response) => {
    response.setHeader("content-type", url === "/" ? "text/html" : "text/javascript");
    response.setHeader("cache-control", "max-age=3600");
    response.end(url === "/" ? BLANK_PAGE : script);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const offlineProfiles = new WeakSet<BrowserContext>();

/** Loads a blank tab again. It works offline, because the files are in the HTTP cache. */
export async function reload(tab: Page): Promise<void> {
  const url = String(await tab.evaluate("location.href"));
  await tab.goto("about:blank");
  // Firefox's emulation of a lost network also disables the cache. The blank tab connects to nothing.
  const needsNetwork = BROWSER === "firefox" && offlineProfiles.has(tab.context());
  if (needsNetwork) await tab.context().setOffline(false);
  await tab.goto(url);
  if (needsNetwork) await tab.context().setOffline(true);
}

/** Cuts or restores the network of a tab's profile. */
export async function setOffline(tab: Page, isOffline: boolean): Promise<void> {
  await tab.context().setOffline(isOffline);
  offlineProfiles[isOffline ? "add" : "delete"](tab.context());
  // Chromium sends no event on a machine that has only a loopback interface.
  await tab.evaluate(`dispatchEvent(new Event("${isOffline ? "offline" : "online"}"))`);
}

/** Connects to Chromium's debugging protocol. Resolves to undefined in Firefox. */
export async function devtoolsOf(tab: Page) {
  return BROWSER === "chromium" ? tab.context().newCDPSession(tab) : undefined;
}

/** Stops the scripts and timers of a tab, and resolves to a function that resumes them. */
export async function freeze(tab: Page): Promise<() => Promise<unknown>> {
  const devtools = await devtoolsOf(tab);
  if (devtools !== undefined) {
    // Chromium does not freeze a visible tab, and all of Playwright's tabs are visible. The debugger
    // stops the timers just as a suspended computer does.
    await devtools.send("Debugger.enable", {});
    await tab.evaluate("void setTimeout(() => { debugger; })");
    return () => devtools.send("Debugger.disable", {});
  }
  // Firefox suspends the timers and sockets of a page while it waits for a synchronous request.
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const requested = once(server, "request");
  await tab.evaluate(`void setTimeout(() => {
    const request = new XMLHttpRequest();
    request.open("GET", "http://127.0.0.1:${(server.address() as AddressInfo).port}", false);
    request.send();
  })`);
  const [, response] = await requested;
  return async () => response.setHeader("access-control-allow-origin", "*").end();
}

export const BLANK_PAGE = `<link rel="icon" href="data:,"><script type="module">
  import * as ringlet from "/offline.js";
  globalThis.ringlet = ringlet;
  globalThis.sockets = [];
  globalThis.WebSocket = class extends WebSocket {
    constructor(url) { super(url); sockets.push(this); }
  };
  globalThis.read = (...command) => page.read(command, { as: "text" });
</script>`;

/** Runs the body of an async function in a tab. An error that has a code is returned as the code. */
export function run(tab: Page, body: string): Promise<unknown> {
  return tab.evaluate(`(async () => { ${body} })().catch((error) => {
    if (error instanceof ringlet.RingletError) return error.code;
    throw error;
  })`);
}

export async function openIn(tab: Page, options: object): Promise<void> {
  const open = `globalThis.page = await ringlet.openPage(${JSON.stringify(options)})`;
  expect(await run(tab, open)).toBeUndefined();
}

/** Returns the options of a page that reads "app:*" and writes "app:open:*". */
export async function optionsFor(connect: string | string[], sub: string): Promise<object> {
  const ringlet = { read: ["app:*"], write: ["app:open:*"] };
  const password = await (await issuerOf("HS256")).sign({ sub, exp: 4e9, ringlet });
  return { connect, password, prefixes: ["app:"], name: "ringlet" };
}

/** Returns the flags of a node that accepts the tabs and their tickets. */
export function webFlags(port = 0): string[] {
  const keys = join(testDirectory(), "secret");
  writeFileSync(keys, SECRET);
  return ["--web-listen", `127.0.0.1:${port}`, "--web-origins", "*", "--ticket-keys", keys];
}

/** Starts a standalone node, and resolves to its WebSocket address. */
export async function startWebNode(): Promise<string> {
  const { stdout } = await startNode({ flags: webFlags() });
  return `ws://${/web on http:\/\/(127\.0\.0\.1:\d+)/.exec(stdout)![1]}`;
}
