// Writes benchmark results into the documentation, between the markers of each section.

import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { availableParallelism, cpus } from "node:os";
import type { BenchTable } from "./table.ts";

const DOCS = new URL("../../docs/", import.meta.url);
const PAGES = ["reference/performance.md", "../bench/README.md"];
/** Matches the columns that appear only in build/RESULTS.md. */
const UNPUBLISHED_COLUMN = /^goal$| busy$| behind /;

export interface Published {
  /** The section name used in the markers. */
  readonly name: string;
  /** The text between the markers. */
  readonly text: string;
  /** An SVG image, which is written beside the page as performance-<name>.svg. */
  readonly chart?: string;
  /** The figures of rows in the README's table of speed, by the text of each row's first cell. */
  readonly readmeRows?: Readonly<Record<string, readonly string[]>>;
}

/** Replaces a section of the documentation. Returns false if no page has markers for it. */
export function publish({ name, text, chart, readmeRows }: Published, docs: URL = DOCS): boolean {
  const [begin, end] = [`<!-- measured by npm run bench: ${name} -->\n`, `<!-- ${name}: end -->`];
  for (const path of PAGES) {
    const file = new URL(path, docs);
    const page = readFileSync(file, "utf8");
    const from = page.indexOf(begin) + begin.length;
    const to = page.indexOf(end, from);
    if (from < begin.length || to < 0) continue;
    if (chart !== undefined) writeFileSync(new URL(`performance-${name}.svg`, file), chart);
    writeFileSync(file, `${page.slice(0, from)}\n${wrapped(text.trim())}\n\n${page.slice(to)}`);
    if (readmeRows !== undefined) replaceRows(new URL("../README.md", docs), readmeRows);
    return true;
  }
  return false;
}

/** Replaces the figures of table rows. A figure that was not measured keeps its published value. */
function replaceRows(file: URL, rows: Readonly<Record<string, readonly string[]>>): void {
  const lines = readFileSync(file, "utf8").split("\n");
  for (const [label, figures] of Object.entries(rows)) {
    const at = lines.findIndex((line) => line.startsWith(`| ${label} |`));
    if (at < 0) throw new Error(`${file} has no table row "${label}"`);
    const before = lines[at]!.split("|").slice(2);
    const cells = figures.map((figure, i) => (figure === "NaN" ? before[i]!.trim() : figure));
    lines[at] = `| ${[label, ...cells].join(" | ")} |`;
  }
  writeFileSync(file, lines.join("\n"));
}

/**
 * Returns the section of a benchmark that has no text of its own. Returns undefined if there are no
 * tables, so that a benchmark whose peer is missing does not erase the published results.
 */
export function publishedTables(
  name: string,
  tables: readonly BenchTable[],
  flags: readonly string[],
): Published | undefined {
  if (tables.length === 0) return undefined;
  const blocks = tables.flatMap(({ title, columns, rows }) => [
    `${title}:`,
    plainTable(columns, rows),
  ]);
  return { name, text: measuredBy(name, flags) + blocks.join("\n\n") };
}

/** Wraps paragraphs at 120 columns, leaving tables unchanged. */
const wrapped = (text: string): string =>
  text
    .split("\n\n")
    .map((block) =>
      block.startsWith("|")
        ? block
        : block.replaceAll("\n", " ").replace(/(?=.{121})(.{1,120}) /g, "$1\n"),
    )
    .join("\n\n");

/** Returns the opening sentence of a published section, which names the command and the CPUs. */
export function measuredBy(name: string, flags: readonly string[]): string {
  const command = ["npm run bench -- --only", name, ...flags, "--publish"].join(" ");
  const processor = cpus()[0]?.model.replace(/\((?:R|TM)\)/g, "") ?? "unknown processor";
  const { version } = createRequire(import.meta.url)("ringlet/package.json");
  const versions = `Ringlet ${version} and Node.js ${Number.parseInt(process.versions.node, 10)}`;
  return `\`${command}\`, on ${availableParallelism()} × ${processor}, with ${versions}. `;
}

/** Formats a Markdown table without column padding, as in the documentation. */
export function plainTable(
  columns: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const shown = (cells: readonly string[]) =>
    cells.filter((_, i) => !UNPUBLISHED_COLUMN.test(columns[i] ?? ""));
  const line = (cells: readonly string[]) => `| ${shown(cells).join(" | ")} |`;
  return [line(columns), `|${"---|".repeat(shown(columns).length)}`, ...rows.map(line)].join("\n");
}
