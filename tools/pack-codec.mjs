// Packs ringlet-codec, which is ringlet/codec as a package without dependencies, from the build in
// dist/. `npm run pack:codec [folder]` writes the tarball to the folder, by default the current one.
import { execSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { root } from "./build.mjs";
import { bundleCodec } from "./bundle.mjs";
import { writeDeclarations } from "./declarations.mjs";

const [destination = ".", ...rest] = process.argv.slice(2);
if (destination.startsWith("-") || rest.length > 0) {
  console.error("usage: npm run pack:codec [folder for the tarball]");
  process.exit(2);
}

const ringlet = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const manifest = {
  name: "ringlet-codec",
  version: ringlet.version,
  description: "Parsers, writers and key hashes for the Redis, memcached and Dynomite protocols",
  keywords: ["redis", "resp", "memcached", "dynomite", "parser", "wasm"],
  license: ringlet.license,
  type: "module",
  sideEffects: false,
  engines: ringlet.engines,
  exports: {
    ".": ringlet.exports["./codec"],
    "./codec.wasm": ringlet.exports["./codec.wasm"],
    "./package.json": "./package.json",
  },
};

const folder = mkdtempSync(join(tmpdir(), "ringlet-codec-"));
try {
  await writePackage(folder);
  execSync("npm pack --loglevel=error", { cwd: folder });
  const tarball = `${manifest.name}-${manifest.version}.tgz`;
  cpSync(join(folder, tarball), resolve(destination, tarball));
  console.log(resolve(destination, tarball));
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function writePackage(folder) {
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  cpSync(join(root, "tools/codec-readme.md"), join(folder, "README.md"));
  for (const file of ["LICENSE", "dist/codec.wasm"]) cpSync(join(root, file), join(folder, file));
  mkdirSync(join(folder, "dist/lib"));
  for (const { fileName, code } of await bundleCodec()) {
    writeFileSync(join(folder, "dist", fileName), code);
  }
  writeDeclarations(folder);
}
