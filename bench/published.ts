// What a benchmark writes into docs/performance.md, between the marks of its part.

import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";

const PAGE = new URL("../../docs/performance.md", import.meta.url);

export interface Published {
  /** The part, as its marks name it. */
  readonly name: string;
  /** All that is between them. */
  readonly text: string;
  /** An SVG image, which is written to docs/performance-<name>.svg. */
  readonly chart?: string;
}

/** Puts a part into the page, in the place of what was there. Throws where the page does not have its marks. */
export function publish({ name, text, chart }: Published): void {
  if (chart !== undefined) writeFileSync(new URL(`performance-${name}.svg`, PAGE), chart);
  const page = readFileSync(PAGE, "utf8");
  const [begin, end] = [`<!-- measured by npm run bench: ${name} -->\n`, `<!-- ${name}: end -->`];
  const from = page.indexOf(begin) + begin.length;
  const to = page.indexOf(end, from);
  if (from < begin.length || to < 0) throw new Error(`docs/performance.md has no marks of ${name}`);
  writeFileSync(PAGE, `${page.slice(0, from)}\n${wrapped(text.trim())}\n\n${page.slice(to)}`);
}

/** Fills the lines of paragraphs up to 120 columns; tables stay as they are. */
const wrapped = (text: string): string =>
  text
    .split("\n\n")
    .map((block) =>
      block.startsWith("|")
        ? block
        : block.replaceAll("\n", " ").replace(/(?=.{121})(.{1,120}) /g, "$1\n"),
    )
    .join("\n\n");

/** The command and the processors of a part that writes its own results, as its text begins. */
export function measuredBy(name: string, isQuick: boolean): string {
  const command = `npm run bench -- --only ${name}${isQuick ? " --quick" : ""} --publish`;
  const processor = cpus()[0]?.model.replace(/\((?:R|TM)\)/g, "") ?? "unknown processor";
  return `\`${command}\`, on ${availableParallelism()} × ${processor}. `;
}

/** A table as the pages have it: its columns are not padded. */
export function plainTable(
  columns: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [line(columns), `|${"---|".repeat(columns.length)}`, ...rows.map(line)].join("\n");
}
