// Starts Chromium or Firefox with access to this machine only.
// RINGLET_BROWSER=firefox selects Firefox.
import { createRequire } from "node:module";
import { userInfo } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { requirePackages, requireProgram } from "../../system/helpers/programs.ts";

/** The browser of this run. Only Chromium has `newCDPSession()`. */
export const BROWSER = process.env.RINGLET_BROWSER ?? "chromium";

/** Chromium reads only the last list of features, so this one repeats those that Playwright needs. */
const DISABLED_FEATURES = [
  "AimEnabled",
  "AvoidCorsURLLoaderRestartOnRedirect",
  "AvoidUnnecessaryBeforeUnloadCheckSync",
  "DestroyProfileOnBrowserClose",
  "HttpsFirstBalancedModeAutoEnable",
  "HttpsUpgrades",
  "LensOverlay",
  "MediaRouter",
  "NetworkTimeServiceQuerying",
  "OptimizationHints",
  "PaintHolding",
  "PreconnectToSearch",
  "ThirdPartyStoragePartitioning",
  // Each profile would start processes in advance, and render the hidden popups of its address bar.
  "SpareRendererForSitePerProcess",
  "WebUIOmniboxAimPopup",
  "WebUIOmniboxPopup",
];

const CHROMIUM_FLAGS = [
  `--disable-features=${DISABLED_FEATURES}`,
  "--disable-gpu",
  "--no-sandbox",
  "--disable-background-networking",
  "--disable-component-update",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

/** Playwright's own preferences already turn off updates, telemetry and Safe Browsing. */
const FIREFOX_PREFERENCES = {
  "network.dns.disabled": true,
  "network.trr.mode": 5,
  "network.proxy.type": 0,
  "network.captive-portal-service.enabled": false,
  "dom.push.connection.enabled": false,
  "browser.region.network.url": "",
  "services.settings.server": "data:,#remote-settings-dummy/v1",
  // Spare processes only cost processor time.
  "dom.ipc.processPrelaunch.enabled": false,
};

/** The part of Playwright's API that the tests use. */
type Playwright = Record<"chromium" | "firefox", { launch(options: object): Promise<Browser> }>;

export interface Browser {
  newPage(): Promise<Page>;
  newContext(): Promise<BrowserContext>;
  close(): Promise<void>;
}

/** A browser profile. Its pages share their storage. */
export interface BrowserContext {
  newPage(): Promise<Page>;
  newCDPSession(page: Page): Promise<{ send(method: string, options: object): Promise<unknown> }>;
  setOffline(isOffline: boolean): Promise<void>;
  route(pattern: string, handler: (route: Route) => unknown): Promise<unknown>;
  close(): Promise<void>;
}

interface Route {
  request(): { url(): string };
  fulfill(response: { contentType: string; body: string }): Promise<void>;
}

export interface Page {
  goto(url: string): Promise<unknown>;
  reload(): Promise<unknown>;
  bringToFront(): Promise<void>;
  on(event: "pageerror", listener: (error: Error) => void): void;
  on(event: "console", listener: (message: { text(): string }) => void): void;
  on(event: "request", listener: (request: { url(): string }) => void): void;
  evaluate(expression: string): Promise<unknown>;
  fill(selector: string, text: string): Promise<void>;
  click(selector: string): Promise<void>;
  setInputFiles(selector: string, path: string): Promise<void>;
  selectOption(selector: string, value: string): Promise<unknown>;
  setViewportSize(size: { width: number; height: number }): Promise<void>;
  emulateMedia(media: { colorScheme: "light" | "dark" }): Promise<void>;
  press(selector: string, key: string): Promise<void>;
  close(): Promise<void>;
  context(): BrowserContext;
}

/** Starts the browser. `preferences` are added to those of Firefox. */
export function launchBrowser(context: TestContext, preferences: object = {}): Promise<Browser> {
  const playwrightIn = (folder: string): Playwright =>
    createRequire(join(requirePackages(context, folder), "package.json"))("playwright-core");
  if (BROWSER === "chromium") {
    const executablePath = requireProgram(context, "chromium");
    return playwrightIn("runtimes").chromium.launch({ executablePath, args: CHROMIUM_FLAGS });
  }
  if (BROWSER !== "firefox") throw new Error("RINGLET_BROWSER must be chromium or firefox");
  return playwrightIn("firefox-full").firefox.launch({
    // This channel drives an unpatched Firefox through WebDriver BiDi.
    channel: "moz-firefox",
    executablePath: requireProgram(context, "firefox-esr"),
    firefoxUserPrefs: { ...FIREFOX_PREFERENCES, ...preferences },
    env: {
      ...process.env,
      // Firefox then aborts rather than connect to a public address.
      MOZ_DISABLE_NONLOCAL_CONNECTIONS: "1",
      // Firefox refuses to run as root in another user's home, as in GitHub's containers.
      HOME: userInfo().homedir,
    },
  });
}

/** Firefox reports a failed WebSocket connection like an uncaught error. */
const FAILED_WEBSOCKET =
  /^(Firefox can’t establish a connection to the server at|The connection to) ws:/;

/** Calls `listener` for each uncaught error of a page. */
export function onUncaught(page: Page, listener: (error: Error) => void): void {
  page.on("pageerror", (error) => {
    if (!FAILED_WEBSOCKET.test(`${error}`)) listener(error);
  });
}
