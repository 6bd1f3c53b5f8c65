// Generates the content that `npm run docs` inserts into pages: tables derived from the code, and
// programs copied from examples/. A page requests content with a pair of markers:
//
//     <!-- made by `npm run docs`: settings clients -->
//     <!-- end -->
import { existsSync, readFileSync } from "node:fs";
import { commandsTable, subcommandsTable } from "./command-tables.ts";
import { errorTable } from "./error-table.ts";
import { healthTable } from "./health-tables.ts";
import { metricTables } from "./metric-tables.ts";
import { settingsTable } from "./setting-tables.ts";

const PART = /(<!-- made by `npm run docs`: (\w+) (\S+) -->\n)[\s\S]*?(<!-- end -->)/g;

const ROOT = new URL("../../", import.meta.url);

/** The generators by name. Each receives the marker's argument and returns the text to insert. */
const MAKERS: Readonly<Record<string, (wanted: string) => string>> = {
  settings: settingsTable,
  commands: commandsTable,
  subcommands: subcommandsTable,
  metrics: metricTables,
  errors: errorTable,
  health: healthTable,
  example,
};

/**
 * Returns the page with all generated parts up to date. Throws if a marker requests something
 * unknown.
 */
export function withGeneratedParts(page: string): string {
  return page.replace(PART, (_, begin: string, maker: string, wanted: string, end: string) => {
    const make = MAKERS[maker];
    if (make === undefined) throw new Error(`no part of a page is called ${maker}`);
    return `${begin}${make(wanted)}\n${end}`;
  });
}

/** Returns the parts that a page requests, such as `settings clients`. */
export function generatedParts(page: string): string[] {
  return [...page.matchAll(PART)].map(([, , maker, wanted]) => `${maker} ${wanted}`);
}

/** Returns a program from examples/ as a code block, without its header comment. */
function example(path: string): string {
  const file = new URL(`examples/${path}`, ROOT);
  if (!existsSync(file)) throw new Error(`there is no examples/${path}`);
  const program = readFileSync(file, "utf8").replace(/^(\/\/.*\n)+/, "");
  return `\`\`\`js\n${program.trim()}\n\`\`\``;
}
