// Compares the processor time of awaited embedded calls with that of better-sqlite3 in memory.

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { EmbeddedRun } from "./embedded-calls.ts";
import type { BenchOptions } from "./options.ts";
import { measuredBy, plainTable } from "./published.ts";
import { type BenchSection, goalAtMost, goalCell } from "./section.ts";

const GOALS: Readonly<Record<string, number>> = { "get, text": 2.2, set: 1.3 };
/** better-sqlite3 crashes in older versions of Node.js. */
const MIN_NODE_VERSION = 22;

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));

export function embeddedBench(options: BenchOptions): BenchSection {
  const isNewEnough = Number.parseInt(process.versions.node, 10) >= MIN_NODE_VERSION;
  const node = isNewEnough
    ? process.execPath
    : pathOf("../../test/packages/runtimes-full/node_modules/node22/bin/node");
  if (!existsSync(node)) return skipped("npm ci --prefix test/packages/runtimes-full");
  if (!existsSync(pathOf("../../bench/packages/sqlite-peer/node_modules/better-sqlite3"))) {
    return skipped(
      "npm install --no-package-lock --ignore-scripts --prefix bench/packages/sqlite-peer",
    );
  }
  const args = [pathOf("embedded-calls.js"), String(3 * options.repetitions)];
  const run: EmbeddedRun = JSON.parse(execFileSync(node, args, { encoding: "utf8" }));
  const goals = [];
  const rows = [];
  for (const { name, ringletUs, sqliteUs } of run.rows) {
    const ratio = ringletUs / sqliteUs;
    const limit = GOALS[name];
    const what = `processor time of an embedded ${name}, over that of better-sqlite3`;
    const goal = limit === undefined ? undefined : goalAtMost(what, ratio, limit, "", 2);
    if (goal !== undefined) goals.push(goal);
    rows.push([name, ...[ringletUs, sqliteUs, ratio].map((n) => n.toFixed(2)), goalCell(goal)]);
  }
  const columns = ["call", "Ringlet", "better-sqlite3", "ratio", "goal"];
  const inChild = isNewEnough ? "" : ` and Node.js ${run.version}`;
  const method = `In memory, with 100-byte values${inChild}. Processor µs per call:`;
  const published = plainTable(
    columns,
    rows.filter(([name]) => name! in GOALS),
  );
  return {
    tables: [{ title: "Embedded calls", columns, rows }],
    goals,
    notes: [`${method} medians of alternating rounds. better-sqlite3 is synchronous.`],
    published: {
      name: "embedded",
      text: `${measuredBy("embedded", options.flags)}${method}\n\n${published}`,
    },
  };
}

const skipped = (install: string): BenchSection => ({
  tables: [],
  goals: [],
  notes: [`The benchmark of embedded calls was skipped. Run: ${install}`],
});
