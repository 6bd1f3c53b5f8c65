// Measures the cost of writes to a stored local database, and of opening it, at two data sizes. It
// runs in Chromium with a profile on disk.

import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type BenchSection, type Goal, goalCell } from "./section.ts";

const ROOT = new URL("../../", import.meta.url);
const PLAYWRIGHT = fileURLToPath(
  new URL("test/packages/runtimes/node_modules/playwright-core", ROOT),
);
const SIZES = [10_000, 100_000] as const;
const GOAL_RATIO = 1.5;
const FLAGS = ["--no-sandbox", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];

interface Figures {
  readonly awaitedMs: number;
  readonly batchedMicros: number;
  readonly batchedBytes: number;
  readonly openMs: number;
}

/** Runs in the page, and resolves to Figures. Each key is overwritten twice, to include compaction. */
const MEASURE = `async (keys) => {
  const { openLocal } = await import("/local.js");
  const open = () => openLocal({ name: "keys" + keys });
  const value = () => crypto.getRandomValues(new Uint8Array(100));
  const timed = async (task) => {
    const start = performance.now();
    await task();
    return performance.now() - start;
  };
  let db = await open();
  const writeAll = async () => {
    for (let at = 0; at < keys; at += 1000) {
      await Promise.all(Array.from({ length: 1000 }, (_, i) => db.set("key:" + (at + i), value())));
    }
  };
  await writeAll();
  let bytes = 0;
  const { put } = IDBObjectStore.prototype;
  IDBObjectStore.prototype.put = function (record, key) {
    bytes += (record.tail ?? record).length;
    return put.call(this, record, key);
  };
  const batchedMs = await timed(async () => { await writeAll(); await writeAll(); });
  IDBObjectStore.prototype.put = put;
  const awaitedMs = await timed(async () => {
    for (let i = 0; i < 300; i++) await db.set("key:" + i, value());
  });
  await db.close();
  const openMs = await timed(async () => { db = await open(); });
  await db.close();
  const writes = 2 * keys;
  return { awaitedMs: awaitedMs / 300, batchedMicros: 1000 * batchedMs / writes, batchedBytes: bytes / writes, openMs };
}`;

export async function localStorageBench(): Promise<BenchSection> {
  const chromium = (process.env.PATH ?? "")
    .split(delimiter)
    .map((folder) => join(folder, "chromium"))
    .find((path) => existsSync(path));
  if (chromium === undefined || !existsSync(PLAYWRIGHT)) {
    const note =
      "local-storage was skipped: install chromium, and run npm ci --prefix test/packages/runtimes.";
    return { tables: [], goals: [], notes: [note] };
  }
  const [small, large] = (await measure(chromium)) as [Figures, Figures];
  const goals: Goal[] = [];
  const row = (name: string, figure: keyof Figures, digits: number, hasGoal = true) => {
    const ratio = large[figure] / small[figure];
    const goal = {
      what: `stored local database with ten times the data: ${name}`,
      value: `${ratio.toFixed(2)} times`,
      limit: `≤ ${GOAL_RATIO} times`,
      met: ratio <= GOAL_RATIO,
    };
    if (hasGoal) goals.push(goal);
    const cells = [small, large].map((figures) => figures[figure].toFixed(digits));
    return [name, ...cells, goalCell(hasGoal ? goal : undefined)];
  };
  const rows = [
    row("a `SET` that is awaited alone, ms", "awaitedMs", 1),
    row("a `SET` among 1,000 at once, µs", "batchedMicros", 0),
    row("bytes written per such `SET`", "batchedBytes", 0),
    row("`openLocal()`, ms", "openMs", 0, false),
  ];
  const columns = ["", ...SIZES.map((keys) => `${keys.toLocaleString("en")} keys`), "goal"];
  return {
    tables: [{ title: "A local database in IndexedDB", columns, rows }],
    goals,
    notes: ["Values have 100 bytes. The figures for 1,000 writes at once include compaction."],
  };
}

async function measure(executablePath: string): Promise<Figures[]> {
  const server = createServer(({ url = "" }, response) => {
    const isScript = /^\/local[\w-]*\.js$/.test(url);
    response.setHeader("content-type", isScript ? "text/javascript" : "text/html");
    response.end(isScript ? readFileSync(new URL(`dist/lib${url}`, ROOT)) : "");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const profile = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const { chromium } = createRequire(import.meta.url)(PLAYWRIGHT);
  let browser: { newPage(): Promise<Page>; close(): Promise<void> } | undefined;
  try {
    browser = await chromium.launchPersistentContext(profile, { executablePath, args: FLAGS });
    const page = await browser!.newPage();
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    // The first run warms the compiler up.
    await page.evaluate(`(${MEASURE})(5000)`);
    const figures: Figures[] = [];
    for (const keys of SIZES) figures.push(await page.evaluate(`(${MEASURE})(${keys})`));
    return figures;
  } finally {
    await browser?.close();
    server.close();
    rmSync(profile, { recursive: true, force: true });
  }
}

interface Page {
  goto(url: string): Promise<unknown>;
  evaluate(expression: string): Promise<Figures>;
}
