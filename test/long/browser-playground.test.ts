// Uses examples/playground in a browser, as static files under a sub-path.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { EXAMPLES } from "../../src/console/playground/examples.ts";
import { testDirectory } from "../system/helpers/certificates.ts";
import { sharedBrowser } from "./package/offline-tabs.ts";
import type { Page } from "./package/page.ts";

const newProfile = sharedBrowser();

/** Writes the site to a folder, serves it, and resolves to the page's address. */
async function serveSite(): Promise<string> {
  const root = testDirectory();
  const script = fileURLToPath(new URL("../../examples/playground/site.mjs", import.meta.url));
  execFileSync(process.execPath, [script, "--out", join(root, "a/b")]);
  const server = createServer(({ url = "/" }, response) => {
    const file = join(root, url.replace(/\/$/, "/index.html"));
    response.setHeader("content-type", file.endsWith(".js") ? "text/javascript" : "text/html");
    if (existsSync(file)) response.end(readFileSync(file));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/a/b/`;
}

const texts = (page: Page, selector: string) =>
  expect.poll(() =>
    page.evaluate(
      `[...document.querySelectorAll(${JSON.stringify(selector)})].map((e) => e.textContent)`,
    ),
  );

const storedHistory = (page: Page) =>
  page.evaluate("localStorage.getItem('ringlet-playground-history')");

const LAST_ENTRY = ".transcript > :last-child > :is(strong, pre)";

async function run(page: Page, line: string, output: unknown): Promise<void> {
  await page.fill("#command", line);
  await page.press("#command", "Enter");
  await texts(page, LAST_ENTRY).toEqual([line, output]);
}

it("the playground runs its examples, updates another tab, and exports, resets and imports its data", async (context) => {
  const [url, profile] = [await serveSite(), await newProfile(context)];
  const other = await profile.visit(url);
  await texts(other, "[aria-label=Keys] .more").toEqual(["0 keys"]);
  const page = await profile.visit(url);
  for (const title of Object.keys(EXAMPLES)) await page.click(`.examples :text-is("${title}")`);
  await texts(page, LAST_ENTRY).toEqual([
    EXAMPLES.Search!.at(-1),
    expect.stringMatching(/^1\) \(integer\) 2\n2\) "book:1"/),
  ]);
  await texts(page, ".transcript .error").toEqual([]);
  await texts(page, ".transcript pre").toEqual(
    expect.arrayContaining([
      '1) "jobs"\n2) "send the invoice"',
      '1) "message"\n2) "news"\n3) "Redis runs in this tab"',
      '1) (integer) 1\n2) "allowed"',
    ]),
  );
  await texts(page, ".code pre").toEqual([expect.stringContaining('execute(["INCR", "visits"]')]);
  await texts(page, ".jobs .data").toEqual(["SUBSCRIBE news"]);
  await page.press("#command", "Escape");
  await texts(page, ".jobs .data").toEqual([]);

  const markup = '<img src=x onerror="throw 1">';
  await run(page, `SET '${markup}' '${markup}'`, "OK");
  await texts(other, ".keys li:first-child .data").toEqual([markup]);
  await expect.poll(() => storedHistory(other)).toContain(markup);
  await page.click(`.keys :text-is(${JSON.stringify(markup)})`);
  await texts(page, ".value .data").toEqual([markup, markup]);
  await run(other, "ECHO other", '"other"');
  for (const line of ["AUHT hunter2", "CONFIG SET masterauth hunter2"]) {
    await page.fill("#command", line);
    await page.press("#command", "Enter");
  }
  await texts(page, LAST_ENTRY).toEqual(["CONFIG SET masterauth (redacted)", "OK"]);
  await expect.poll(() => storedHistory(page)).toMatch(/\nSET '<img.*\nECHO other$/);
  await page.reload();
  await page.press("#command", "ArrowUp");
  await page.press("#command", "ArrowUp");
  await expect.poll(() => page.evaluate("document.activeElement.value")).toContain(markup);
  await page.fill("#command", "json.arrap");
  await page.press("#command", "Tab");
  await texts(page, ".hint code").toEqual([expect.stringMatching(/^JSON.ARRAPPEND key /)]);
  await run(page, "help strlen", expect.stringMatching(/^STRLEN key\n {2}Returns/));
  await page.click(`.keys :text-is(${JSON.stringify(markup)})`);
  await run(page, `DEL '${markup}'`, "(integer) 1");
  await run(page, `SADD '${markup}' "\\xff"`, "(integer) 1");
  await texts(page, ".value .data").toEqual([markup, '"\\xff"']);

  // The test takes the file instead of the browser's download manager.
  await page.evaluate(`void (HTMLAnchorElement.prototype.click = () => {},
    URL.createObjectURL = (file) => ((globalThis.file = file), "data:,"))`);
  await page.click("#export");
  await texts(page, ".notice").toEqual([expect.stringMatching(/^Exported playground.rdb/)]);
  const bytes = await page.evaluate("file.arrayBuffer().then((all) => [...new Uint8Array(all)])");
  await page.click("#reset");
  await page.press("#confirm", "Enter");
  await texts(page, ".notice").toEqual([expect.stringMatching(/^Deleted all keys/)]);
  await texts(page, "[aria-label=Keys] .more").toEqual(["0 keys"]);
  expect(await page.evaluate("document.activeElement.id")).toBe("reset");
  await texts(other, ".transcript strong").toEqual([]);
  await run(other, "PING", "PONG");
  expect(await storedHistory(other)).toBe("PING");
  await other.close();
  await run(page, "FT._LIST", "(empty array)");

  const path = join(testDirectory(), "dump.rdb");
  writeFileSync(path, "not an RDB file");
  await page.setInputFiles("#file", path);
  await texts(page, ".notice.bad").toHaveLength(1);
  await texts(page, ".actions[aria-busy=false]").toHaveLength(1);
  writeFileSync(path, Buffer.from(bytes as number[]));
  await page.setInputFiles("#file", path);
  await texts(page, ".notice").toEqual([expect.stringMatching(/^Imported \d+ keys/)]);
  await run(page, `SMEMBERS '${markup}'`, '1) "\\xff"');
  await page.setViewportSize({ width: 360, height: 700 });
  await expect
    .poll(() => page.evaluate("document.documentElement.scrollWidth <= innerWidth"))
    .toBe(true);
});
