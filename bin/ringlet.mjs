#!/usr/bin/env node
// The `ringlet` command. In a checkout, it first installs and builds whatever is missing or has
// changed. An installed package is never built here, although Bun leaves the sources in it.
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const main = new URL("../dist/cli/main.js", import.meta.url);
const has = (path) => existsSync(new URL(`../${path}`, import.meta.url));
const isDependency = import.meta.url.includes("/node_modules/") && !has(".git");

if (has("src/cli/main.ts") && !isDependency) {
  process.argv.splice(2, 0, "--quiet", "--unchecked", "--run", fileURLToPath(main));
  await import("../tools/setup.mjs");
} else if (existsSync(main)) {
  await import(main.href);
} else {
  const remedy = has(".bun-tag")
    ? "Run `bun pm trust ringlet` in your project to build it."
    : "Install it again without --ignore-scripts, or run `npm pack` in a clone and install the .tgz file.";
  console.error(`ringlet: the package was installed from git, but was not built. ${remedy}`);
  process.exitCode = 2;
}
