// Starts Chromium with access to this machine only, runs a script in a page, and collects its
// result.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

const FLAGS = [
  "--no-sandbox",
  "--disable-background-networking",
  "--disable-component-update",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

/** The part of Playwright's API that the tests use. */
interface Playwright {
  readonly chromium: {
    launch(options: { executablePath: string; args: readonly string[] }): Promise<Browser>;
  };
}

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
  on(event: "pageerror", listener: (error: Error) => void): void;
  on(event: "console", listener: (message: { text(): string }) => void): void;
  on(event: "request", listener: (request: { url(): string }) => void): void;
  evaluate(expression: string): Promise<unknown>;
  fill(selector: string, text: string): Promise<void>;
  click(selector: string): Promise<void>;
  selectOption(selector: string, value: string): Promise<unknown>;
  setViewportSize(size: { width: number; height: number }): Promise<void>;
  emulateMedia(media: { colorScheme: "light" | "dark" }): Promise<void>;
  press(selector: string, key: string): Promise<void>;
  close(): Promise<void>;
  context(): BrowserContext;
}

/** Starts Chromium. `runtimes` is the folder in which playwright-core is installed. */
export function launchChromium(runtimes: string, executablePath: string): Promise<Browser> {
  const { chromium }: Playwright = createRequire(join(runtimes, "package.json"))("playwright-core");
  return chromium.launch({ executablePath, args: FLAGS });
}

/**
 * Runs a module script in Chromium. Resolves to the global `checks` that the script sets, or
 * rejects with its error.
 */
export async function runInPage(
  runtimes: string,
  executablePath: string,
  script: string,
): Promise<unknown> {
  const server = createServer((request, response) => {
    const isPage = request.url === "/";
    response.setHeader("content-type", isPage ? "text/html" : "text/javascript");
    response.end(
      isPage ? '<script type="module" src="/script.js"></script>' : readFileSync(script),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const browser = await launchChromium(runtimes, executablePath);
  try {
    const page = await browser.newPage();
    const failed = new Promise((_, reject) => page.on("pageerror", reject));
    failed.catch(() => {});
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    return await Promise.race([failed, page.evaluate("globalThis.checks")]);
  } finally {
    await browser.close();
    server.close();
  }
}
