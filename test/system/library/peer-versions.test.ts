// Ringlet must install beside any version of its optional peers, because most applications that
// have one of them never import the entry point that uses it.
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { testDirectory } from "../helpers/certificates.ts";
import { LIB } from "../local/opened.ts";

function writePackage(folder: string, fields: object): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify(fields));
}

it("npm installs the package beside an old prerelease of every peer", () => {
  const folder = testDirectory();
  const { name, version, peerDependencies, peerDependenciesMeta } = manifest;
  const packages = [
    ...Object.keys(peerDependencies).map((peer) => ({ name: peer, version: "0.0.1-canary.1" })),
    { name, version, peerDependencies, peerDependenciesMeta },
  ];
  for (const each of packages) writePackage(join(folder, each.name), each);
  const specifiers = packages.map((each) => [each.name, `file:../${each.name}`]);
  const cwd = join(folder, "app");
  writePackage(cwd, { dependencies: Object.fromEntries(specifiers) });
  const flags = ["--install-links", "--strict-peer-deps", "--offline", "--no-audit", "--json"];
  const output = execFileSync("npm", ["install", ...flags, "--loglevel=error"], { cwd });
  expect(JSON.parse(String(output)).added).toBe(packages.length);
});

it("useRead() explains that React 17 is too old", () => {
  const cwd = testDirectory();
  writePackage(join(cwd, "node_modules/react"), { name: "react" });
  writeFileSync(join(cwd, "node_modules/react/index.js"), 'exports.version = "17.0.2";');
  copyFileSync(join(LIB, "react.js"), join(cwd, "hook.mjs"));
  const program = 'import("./hook.mjs").then(({ useRead }) => useRead()).catch(console.log)';
  expect(String(execFileSync(process.execPath, ["-e", program], { cwd }))).toContain(
    "useRead() needs React 18 or newer, but this application has React 17.0.2",
  );
});
