// Checks that built files with third-party code carry its licence notices.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { LIB } from "../local/opened.ts";

const LUA = ["PUC-Rio", "Emscripten", "musl", "dlmalloc", "Permission is hereby granted"];
const STEMMERS = ["Martin Porter", "Rust Project", "dlmalloc", "wasm-bindgen", "Redistribution"];

const files = readdirSync(LIB).map((name) => ({
  name,
  code: readFileSync(join(LIB, name), "utf8"),
}));

it.each([
  [/^local-lua-/, "", LUA],
  [/^local-languages-/, "", STEMMERS],
  [/^local-search-/, "", ["porter2"]],
  [/^playground\.js/, "", ["preact"]],
  [/^ws\.js/, "", ["Einar Otto Stangvik"]],
  [/\.js$/, "luaWasm = ", LUA],
  [/\.js$/, "stemmersWasm = ", STEMMERS],
])("the files %s that contain %j have their licence notices", (pattern, text, wanted) => {
  const notices = files
    .filter(({ name, code }) => pattern.test(name) && code.includes(text))
    .flatMap(({ code }) => code.match(/^\/\*! .*?\*\//gms) ?? [])
    .join("\n");
  for (const words of wanted) expect(notices).toContain(words);
});
