// Checks the table of error codes against the sources.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { ERROR_CODES } from "../../tools/docs/error-codes.ts";
import { generatedParts } from "../../tools/docs/generated.ts";
import { pathOf } from "../../tools/docs/pages.ts";

/**
 * Codes reach errors through many helper functions, so every upper-case string with an underscore
 * counts as one. A single word counts only where an error is created.
 */
const CODE = /"([A-Z][A-Z\d]*(?:_[A-Z\d]+)+)"|(?:Error\(|super\(|\bcode:)\s*"([A-Z]{3,})"/g;

/** The strings that only look like Ringlet's codes. */
const OTHER_NAMES = [
  // Environment variables
  /^(AWS|S3|DYNOMITE|PUBLIC|REDISCLI)_|_PROXY$|^(LOCAL_IPV4|NODE_OPTIONS|NODE_EXTRA_CA_CERTS)$/,
  /^RINGLET_\w*(KEY|PASSWORD|REQUIREPASS|SECRET)$/,
  /^(REDIS|VALKEY)_(ARGS|PASSWORD)$|^SKIP_(DROP_PRIVS|FIX_PERMS)$/,
  // Codes of runtimes and libraries
  /^(ERR|EAI|HPE|WS_ERR|UNABLE_TO)_|^(ETIMEDOUT|PLUGIN_TIMINGS|RESOURCE_EXHAUSTION)$/,
  // The first words of error replies
  /^(BUSY|CROSSSLOT|MOVED|UNKNOWN)$/,
  // Words of protocols and commands
  /^(DC|EF|YIELD)_|_(FIELD|RO)$|^(CLIENT_ERROR|SERVER_ERROR|NOT_FOUND|NOT_STORED|WRITES_ONLY)$/,
  /^(ADHOC_BF|BATCH_SIZE|BLOCK_SIZE|DISTANCE_METRIC|HYBRID_POLICY|INITIAL_CAP|RANDOM_SAMPLE)$/,
  /^(SHARD_K_RATIO|VECTOR_RANGE)$/,
  // A file of Next.js
  /^BUILD_ID$/,
  // Exports of WebAssembly modules
  /^(INPUT_BYTES|MAX_KEY_BYTES|NEEDS_HOST|NEEDS_INPUT|NOTABLE_KEY)$/,
];

const read = (name: string) => readFileSync(pathOf(name), "utf8");
const sources = readdirSync(pathOf("src/"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".ts") && !/^sim\b|generated/.test(name))
  .map((name) => `src/${name}`)
  .concat("tools/bundle.mjs")
  .map((name) => ({ name, text: read(name) }));
const documented = Object.values(ERROR_CODES).flatMap((rows) =>
  rows.flatMap(([codes]) => codes.split(" ")),
);

it("has every code of the sources (if not: add a row to tools/docs/error-codes.ts)", () => {
  const known = new Set(documented);
  const found = sources.flatMap(({ name, text }) =>
    Array.from(text.matchAll(CODE), ([, long, short]) => ({ code: (long ?? short)!, name })),
  );
  expect(found.length).toBeGreaterThan(1000);
  const missing = found.filter(
    ({ code }) => !known.has(code) && !OTHER_NAMES.some((pattern) => pattern.test(code)),
  );
  expect(missing).toEqual([]);
});

it("has no code that the sources lack", () => {
  const words = new Set(
    sources.flatMap(({ text }) => text.match(/(?<=["`])[A-Z][A-Z\d_]+/g) ?? []),
  );
  // s3-errors.ts adds the prefix at run time.
  const isUsed = (code: string) => words.has(code) || words.has(code.replace(/^BUCKET_/, ""));
  expect(documented.filter((code) => !isUsed(code))).toEqual([]);
});

it("shows every section on the page of error codes", () => {
  const sections = Object.keys(ERROR_CODES).map((section) => `errors ${section}`);
  expect(generatedParts(read("docs/reference/errors.md"))).toEqual(sections);
});
