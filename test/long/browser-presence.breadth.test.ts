// Runs examples/browser-presence in browser tabs. One tab sleeps: its timers stop, and its
// connection dies silently.
import { createReadStream } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { startNode } from "../system/helpers/harness.ts";
import { CuttableProxy } from "../system/helpers/proxy.ts";
import { until } from "../system/helpers/until.ts";
import { packagedFiles } from "./package/installed.ts";
import { freeze } from "./package/offline-tabs.ts";
import { launchBrowser, onUncaught, type Page } from "./package/page.ts";

/** Serves the files of the package, as any file server would; resolves to its origin. */
async function serveFiles(): Promise<string> {
  const files = packagedFiles();
  const server = createServer(({ url = "/" }, response) => {
    const path = new URL(url, "http://any").pathname.replace(/\/$/, "/index.html").slice(1);
    const file = files.get(path);
    response.setHeader("content-type", path.endsWith(".js") ? "text/javascript" : "text/html");
    if (file === undefined) response.writeHead(404).end();
    else createReadStream(file).pipe(response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it("tabs see each other join and leave, and a tab reappears after it has slept", async (context) => {
  const origin = await serveFiles();
  const member = await startNode({
    flags: ["--web-listen", "127.0.0.1:0", "--web-origins", origin],
  });
  const [, port] = /web on http:\/\/127\.0\.0\.1:(\d+)/.exec(member.stdout)!;
  const proxy = await CuttableProxy.start(Number(port));
  const browser = await launchBrowser(context);
  onTestFinished(() => browser.close());
  const open = async (name: string, at: number | string) => {
    const page = await browser.newPage();
    onUncaught(page, (error) => expect.fail(String(error)));
    await page.goto(`${origin}/examples/browser-presence/?name=${name}&node=ws://127.0.0.1:${at}`);
    return page;
  };
  const sees = async (page: Page, ...names: readonly string[]) => {
    let seen: unknown;
    const list = '[...document.querySelectorAll("li")].map((item) => item.textContent).join()';
    await until(
      async () => {
        seen = await page.evaluate(list);
        return seen === names.join();
      },
      () => `${names.join()} are here, and the page shows ${seen}`,
    );
  };

  const ada = await open("Ada", port!);
  const grace = await open("Grace", proxy.port);
  await sees(ada, "Ada", "Grace");
  await sees(grace, "Ada", "Grace");

  const resume = await freeze(grace);
  proxy.pass("nothing");
  await sees(ada, "Ada");
  const joan = await open("Joan", port!);
  await sees(ada, "Ada", "Joan");

  await resume();
  await sees(grace, "Ada", "Grace", "Joan");
  await sees(ada, "Ada", "Grace", "Joan");

  await joan.close();
  await sees(ada, "Ada", "Grace");
});
