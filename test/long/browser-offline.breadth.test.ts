// Runs ringlet/offline in a browser through bundlers, and in situations that take long to detect.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { build as buildWithVite } from "vite";
import { expect, it, type TestContext } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import {
  freeze,
  openIn,
  optionsFor,
  reload,
  run,
  setOffline,
  sharedBrowser,
  startWebNode,
} from "./package/offline-tabs.ts";
import { BROWSER } from "./package/page.ts";

const newProfile = sharedBrowser();

const load = (context: TestContext, folder: string, name: string) =>
  createRequire(join(requirePackages(context, folder), "/"))(name);

/** Each function bundles `entry` into the file main.js in `folder`. */
const BUNDLERS = {
  async esbuild(context: TestContext, entry: string, folder: string) {
    const options = { entryPoints: [entry], bundle: true, minify: true, outdir: folder };
    expect((await load(context, "bundlers", "esbuild").build(options)).warnings).toEqual([]);
  },
  async webpack(context: TestContext, entry: string, path: string) {
    const options = { mode: "production", entry, output: { path }, performance: false };
    const { compilation } = await promisify(load(context, "bundlers-full", "webpack"))(options);
    expect([...compilation.errors, ...compilation.warnings].map(String)).toEqual([]);
  },
  async vite(_: TestContext, input: string, outDir: string) {
    const rollupOptions = { input, output: { entryFileNames: "main.js" } };
    const root = join(input, "..");
    await buildWithVite({ root, logLevel: "error", build: { outDir, rollupOptions } });
  },
};

it.for(["esbuild", "webpack", "vite"] as const)("works through %s", async (name, context) => {
  const folder = testDirectory();
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(fileURLToPath(new URL("../..", import.meta.url)), `${folder}/node_modules/ringlet`);
  const entry = join(folder, "main.mjs");
  writeFileSync(entry, 'import { openPage } from "ringlet/offline"; self.openPage = openPage;');
  await BUNDLERS[name](context, entry, join(folder, "out"));
  const script = readFileSync(join(folder, "out/main.js"), "utf8");

  const tab = await (await newProfile(context)).blankTab(script);
  const options = JSON.stringify(await optionsFor(await startWebNode(), "ada"));
  const result = await tab.evaluate(`openPage(${options}).then(async (page) => {
    await page.execute(["SADD", "app:open:tags", "a"]);
    await page.synced();
    return [page.pending, page.rejected, page.read(["SCARD", "app:open:tags"])];
  })`);
  expect(result).toEqual([0, [], 1]);
});

// Only Chromium's debugger also stops the messages from other tabs.
it.runIf(BROWSER === "chromium")(
  "takes the connection from a frozen tab, which catches up when it resumes",
  async (context) => {
    const options = await optionsFor(await startWebNode(), "ada");
    const profile = await newProfile(context);
    const frozen = await profile.pageTab(options);
    const increment = 'await page.execute(["INCR", "app:open:n"]); await page.synced()';
    await run(frozen, increment);
    const active = await profile.pageTab(options);
    const resume = await freeze(frozen);
    await run(active, increment);
    const summary = `return [page.pending, read("GET", "app:open:n"),
    sockets.filter((socket) => socket.readyState === socket.OPEN).length]`;
    expect(await run(active, summary)).toEqual([0, "2", 1]);

    await resume();
    await run(frozen, increment);
    await expect.poll(() => run(frozen, summary)).toEqual([0, "3", 0]);
    await expect.poll(() => run(active, summary)).toEqual([0, "3", 1]);
  },
);

it("reports a blocked upgrade, and a database of a newer version", async (context) => {
  const options = await optionsFor(await startWebNode(), "ada");
  const tab = await (await newProfile(context)).pageTab(options);
  await run(
    tab,
    `const name = "ringlet-offline:ringlet";
     const request = indexedDB.open(name);
     await new Promise((resolve) => { request.onsuccess = resolve; });
     globalThis.blocker = request.result;
     await new Promise((resolve) => { indexedDB.open(name, 2).onblocked = resolve; });`,
  );
  expect(await run(tab, 'await page.set("app:open:a", "1")')).toBe("STORE_TOO_NEW");
  const open = `await ringlet.openPage(${JSON.stringify(options)})`;
  expect(await run(tab, open)).toBe("STORE_BLOCKED");
  await run(tab, "blocker.close()");
  expect(await run(tab, open)).toBe("STORE_TOO_NEW");
});

it("reports pending writes that were deleted while no tab was open", async (context) => {
  const options = await optionsFor(await startWebNode(), "ada");
  const profile = await newProfile(context);
  const tab = await profile.pageTab(options);
  await setOffline(tab, true);
  await run(tab, 'await page.set("app:open:a", "lost")');
  await reload(tab);
  await run(tab, 'indexedDB.deleteDatabase("ringlet-offline:ringlet")');
  await openIn(tab, options);
  const codes = "return page.rejected.map(({ error }) => error.code)";
  expect(await run(tab, codes)).toEqual(["STORE_DELETED"]);
});
