// Bundles an application with a local database, and runs it in a browser.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { build } from "vite";
import { expect, it, type TestContext } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { checkApp, INDEX, writeApp } from "./package/local-app.ts";
import { sharedBrowser } from "./package/offline-tabs.ts";

const newProfile = sharedBrowser();

/** Returns the folder of a project that has Ringlet installed, and the folder for its build. */
function project(): [root: string, output: string] {
  const root = testDirectory();
  for (const name of ["node_modules", "dist"]) mkdirSync(join(root, name));
  symlinkSync(fileURLToPath(new URL("../..", import.meta.url)), join(root, "node_modules/ringlet"));
  writeApp(root, "ringlet/local");
  writeFileSync(join(root, "dist/index.html"), INDEX);
  return [root, join(root, "dist")];
}

const load = (context: TestContext, folder: "bundlers" | "bundlers-full", name: string) =>
  createRequire(join(requirePackages(context, folder), "/"))(name);

it("esbuild bundles a local database", async (context) => {
  const [root, outdir] = project();
  const { warnings } = await load(context, "bundlers", "esbuild").build({
    entryPoints: ["main.js", "worker.js"].map((name) => join(root, name)),
    ...{ outdir, bundle: true, splitting: true, format: "esm", logLevel: "silent" },
  });
  expect(warnings).toEqual([]);
  await checkApp(await newProfile(context), outdir);
});

it("Vite bundles a local database", async (context) => {
  const [root, output] = project();
  await build({ root, configFile: false, logLevel: "error", build: { assetsDir: "" } });
  await checkApp(await newProfile(context), output);
});

it("webpack bundles a local database", async (context) => {
  const [root, output] = project();
  const { compilation } = await promisify(load(context, "bundlers-full", "webpack"))({
    ...{ mode: "production", context: root, entry: "./main.js", output: { path: output } },
    // Neither affects the code that is loaded, and minifying takes long.
    ...{ optimization: { minimize: false }, performance: false },
  });
  expect([...compilation.errors, ...compilation.warnings].map(String)).toEqual([]);
  writeFileSync(join(output, "index.html"), INDEX.replace('type="module"', "defer"));
  await checkApp(await newProfile(context), output);
});
