// The licence notices of third-party code in bundled files. Users copy these files out of the
// package, so each file carries its own notices, in comments that bundlers preserve.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const read = (file) => readFileSync(new URL(`../${file}`, import.meta.url), "utf8");

const DIST = fileURLToPath(new URL("../dist/", import.meta.url)).replaceAll("\\", "/");
const PACKAGE = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//;

/** Matches the modules that hold third-party WebAssembly as text, for Node.js or for browsers. */
const EMBEDDED_WASM = /(?<=^\0wasm:)(?:lua|stemmers)$|(?<=\/)(?:lua|stemmers)(?=-text\.js$)/;

/** Returns the notices for a chunk. Pass this function as rolldown's `postBanner`. */
export function noticesOf({ moduleIds }) {
  const notices = moduleIds.flatMap((id) => noticeOf(id.replaceAll("\\", "/")) ?? []);
  return [...new Set(notices)].sort().join("\n");
}

function noticeOf(id) {
  const wasm = EMBEDDED_WASM.exec(id)?.[0];
  if (wasm !== undefined) return `/*! ${read(`tools/${wasm}-licence.txt`)}*/`;
  // Ringlet's own folder may be inside a node_modules folder too.
  if (id.startsWith(DIST)) return undefined;
  const name = PACKAGE.exec(id)?.[1];
  if (name === undefined) return undefined;
  return `/*! ${name}\n${read(`node_modules/${name}/LICENSE`)}*/`;
}
