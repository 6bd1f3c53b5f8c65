// Checks the docs against the code and against each other. `npm run docs` writes their generated
// parts.
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import {
  ALL_SNAPSHOT_FLAGS,
  DEV_FLAGS,
  FLAGS,
  GROUP_FLAGS,
  MEMBER_FLAGS,
  MIGRATE_FLAGS,
  PLAN_FLAGS,
  RECOVER_FLAGS,
  REPAIR_FLAGS,
  SHARD_FLAGS,
  STATUS_FLAGS,
} from "../../src/cli/arguments/flags.ts";
import { BUCKET_FLAGS } from "../../src/cli/bucket/bucket-flags.ts";
import { COMPARE_FLAGS } from "../../src/cli/compare/compare-flags.ts";
import { SHELL_FLAGS } from "../../src/cli/shell/shell-flags.ts";
import { type Argument, parseSyntax } from "../../src/commands/syntax.ts";
import { readConfiguration } from "../../src/conf/configuration.ts";
import type { StatsSource } from "../../src/doors/admin-http/page.ts";
import { statsHandler } from "../../src/doors/admin-http/stats.ts";
import { allCommands, commandGroups } from "../../tools/docs/command-tables.ts";
import { generatedParts, withGeneratedParts } from "../../tools/docs/generated.ts";
import { anchorsOf, linksOf } from "../../tools/docs/links.ts";
import { allMetrics } from "../../tools/docs/metric-definitions.ts";
import { isForDevelopers, pageNames, pathOf, pathsUnder } from "../../tools/docs/pages.ts";
import { settingTables } from "../../tools/docs/setting-tables.ts";

/** Flags of other programs that pages name: deno, npm, Node.js. */
const OF_OTHERS = /^--(allow-|bun|max-old-space-size|experimental-|help|version)/;
const FLAGS_OF_ALL = [
  FLAGS,
  DEV_FLAGS,
  SHELL_FLAGS,
  STATUS_FLAGS,
  GROUP_FLAGS,
  RECOVER_FLAGS,
  MEMBER_FLAGS,
  PLAN_FLAGS,
  MIGRATE_FLAGS,
  REPAIR_FLAGS,
  SHARD_FLAGS,
  ALL_SNAPSHOT_FLAGS,
  BUCKET_FLAGS,
  COMPARE_FLAGS,
];
const isKnown = (flag: string) =>
  OF_OTHERS.test(flag) || FLAGS_OF_ALL.flat().some(({ name }) => `--${name}` === flag);

/** The names of the metrics, with and without the suffix of their samples. */
const METRICS = allMetrics.flatMap(({ family, name }) => [family, name]);

const read = (name: string) => readFileSync(pathOf(name), "utf8");
const names = pageNames();
/** The pages for users: the README and the manual. */
const guides = names.filter((name) => /^(README\.md$|docs\/)/.test(name));
const developerPages = names.filter(isForDevelopers);

describe.each(names)("%s", (name) => {
  it("has up-to-date generated tables and examples (if not: npm run docs)", () => {
    const page = read(name);
    const expected = withGeneratedParts(page);
    if (process.env.npm_lifecycle_event === "docs") writeFileSync(pathOf(name), expected);
    else expect(page).toBe(expected);
  });

  it("has no broken links or anchors", () => {
    const broken = linksOf(read(name)).filter(({ path, anchor }) => {
      const target = path === "" ? pathOf(name) : new URL(path, pathOf(name));
      if (!existsSync(target)) return true;
      return anchor !== "" && !anchorsOf(readFileSync(target, "utf8")).has(anchor);
    });
    expect(broken).toEqual([]);
  });
});

it("limits the README to 135 lines", () => {
  expect(read("README.md").trimEnd().split("\n").length).toBeLessThanOrEqual(135);
});

it("lists every page for users in the manual's index", () => {
  const index = "docs/README.md";
  const listed = linksOf(read(index)).map(({ path }) => new URL(path, pathOf(index)).href);
  const unlisted = guides.filter((name) => !listed.includes(pathOf(name).href));
  expect(unlisted).toEqual(["README.md", index]);
});

it.each(guides)("%s names only flags that exist", (name) => {
  const page = read(name);
  const inText = [...page.matchAll(/`(--[a-z][a-z0-9-]+)/g)].map(([, flag]) => flag!);
  const commands = [
    ...page.matchAll(/^.*\bringlet (?:serve|dev|status|ring|group|repair|snapshot|migrate)\b.*$/gm),
  ];
  const inCommands = commands.flatMap(([line]) => line.match(/(?<= )--[a-z][a-z0-9-]+/g) ?? []);
  const unknown = [...inText, ...inCommands].filter((flag) => !isKnown(flag));
  expect(unknown).toEqual([]);
});

it.each(guides)("%s names only metrics that exist", (name) => {
  const named = read(name).match(/(?<![\w.])ringlet_[a-z0-9_]+…?/g) ?? [];
  const unknown = named.filter((metric) =>
    metric.endsWith("…")
      ? !METRICS.some((known) => known.startsWith(metric.slice(0, -1)))
      : !METRICS.includes(metric.replace(/_(bucket|count|sum)$/, "")),
  );
  expect(unknown).toEqual([]);
});

it.each(guides)("%s shows only configuration files that are valid", (name) => {
  // The files of Kubernetes, OpenTelemetry and Compose are recognized by their first key.
  for (const [, text] of read(name).matchAll(
    /^```ya?ml\n(?!apiVersion|receivers:|services:)([\s\S]*?)^```$/gm,
  )) {
    expect(readConfiguration(text!).diagnostics).toEqual([]);
  }
});

it("other-engines.md names only source and test files that exist", () => {
  const rows = read("test/other-engines.md").matchAll(/^\|.*\|(.*)\|(.*)\|$/gm);
  const filesIn = (cell: string, folder: string) =>
    [...cell.matchAll(/`([\w./-]+\.\w+)`/g)].map(([, path]) => `${folder}/${path}`);
  const files = [...rows].flatMap(([, where = "", test = ""]) => [
    ...filesIn(where, "src"),
    ...filesIn(test, "test"),
  ]);
  expect(files.length).toBeGreaterThan(50);
  expect(files.filter((file) => !existsSync(pathOf(file)))).toEqual([]);
});

it("the pages for developers name only source files and folders that exist", () => {
  const existing = [
    ...["src", "assembly", "test", "bench", "tools"].flatMap((folder) => pathsUnder(folder)),
    ...readdirSync(pathOf(".")),
    ...readdirSync(pathOf("bin")).map((name) => `bin/${name}`),
  ]
    .map((path) => `/${path}/`)
    .join("\n");
  // A page may give only the end of a path. The folders that the build creates are left out.
  const named = developerPages
    .filter((page) => /^(ARCHITECTURE|CONTRIBUTING|(?!test\/fixtures).*README)\.md$/.test(page))
    .flatMap((page) =>
      [
        ...read(page).matchAll(
          /`(?!build\/|dist\/|assembly\/generated)([\w./-]+(?:\.ts|\.mjs|\/))`/g,
        ),
      ].map(([, path]) => ({ page, path: path!.replace(/\/$/, "") })),
    );
  expect(named.length).toBeGreaterThan(300);
  expect(named.filter(({ path }) => !existing.includes(`/${path}/`))).toEqual([]);
});

it("ARCHITECTURE.md lists every page beside the code", () => {
  const listed = linksOf(read("ARCHITECTURE.md")).map(({ path }) => path);
  const pages = developerPages.filter((name) => /^(?!test\/fixtures).*\/README\.md$/.test(name));
  expect(pages).toContain("src/raft/README.md");
  expect(pages.filter((name) => !listed.includes(name))).toEqual([]);
});

it("the pages of the package link to no page for developers, which the package lacks", () => {
  const absent = developerPages.map((name) => pathOf(name).href);
  const links = names
    .filter((page) => !isForDevelopers(page))
    .flatMap((page) => linksOf(read(page)).map(({ path }) => ({ page, path })));
  const found = links.filter(({ page, path }) => absent.includes(new URL(path, pathOf(page)).href));
  expect(found).toEqual([]);
});

it("http-endpoints.md mentions every HTTP endpoint", async () => {
  const help = await statsHandler({} as StatsSource)(new Request("http://localhost/help"), {
    isLocal: true,
    remoteAddress: "127.0.0.1:1",
  });
  const paths = (await help.text()).trim().split("\n");
  const page = read("docs/reference/http-endpoints.md");
  expect(paths.length).toBeGreaterThan(10);
  // A part in braces is a placeholder whose values the page lists.
  expect(paths.filter((path) => !page.includes(path.replace(/\{.*/, "")))).toEqual([]);
});

it.each(allCommands)("%s has a `syntax` that fits its arity", (name, { arity, syntax }) => {
  const fixed = name.split(" ").length;
  const help =
    'Write the arguments into its row, as Redis\'s documentation has them, such as `syntax: "key [COUNT count]"`; "" for none. src/commands/syntax.ts explains it.';
  expect(syntax ?? (arity === fixed ? "" : undefined), `${name}: ${help}`).toBeDefined();
  const least = fixed + sum(parseSyntax(syntax ?? "").map(fewestWords));
  expect(least, `${name}: "${syntax}" does not fit the arity ${arity}`).toBe(Math.abs(arity));
});

/** How many words an argument takes at least. */
function fewestWords({ type, token, optional, arguments: parts = [] }: Argument): number {
  if (optional) return 0;
  const inParts = parts.map(fewestWords);
  if (type === "pure-token") return 1;
  const value = type === "oneof" ? Math.min(...inParts) : type === "block" ? sum(inParts) : 1;
  return Math.max(1, value + (token === undefined ? 0 : 1));
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

it("shows every table of flags and commands on exactly one page", () => {
  const shown = names.flatMap((name) => generatedParts(read(name)));
  const tables = [
    ...settingTables.map((table) => `settings ${table}`),
    ...commandGroups.map((group) => `commands ${group}`),
  ];
  expect(shown.filter((part) => /^(settings|commands) /.test(part)).sort()).toEqual(tables.sort());
});
