// Benchmarks moving a database of real size in and out, beside Valkey.

import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BenchOptions, Mode } from "../options.ts";
import { MissingProgramError, type Processes } from "../processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "../section.ts";
import type { BenchTable } from "../table.ts";
import { findValkey } from "../valkey-cluster.ts";
import { textIndex, vectorIndex } from "./data.ts";
import { BulkRun } from "./measure.ts";

interface Row {
  readonly what: string;
  /** In seconds. Valkey has no search. */
  readonly valkey?: number;
  readonly ringlet: number;
  /** The goal for Ringlet's time over Valkey's. */
  readonly limit?: number;
  /** For a verified import: the seconds that the same keys take from a file without digests. */
  readonly unverified?: number;
}

const TARGETS: Readonly<Record<Mode, { name: string; imports: number; exports: number }>> = {
  standalone: { name: "a standalone node", imports: 3, exports: 2 },
  strict: { name: "three strict members", imports: 8, exports: 3 },
  ring: { name: "a ring of three", imports: 11, exports: 4 },
};
/** The goal for the time per key at the largest size, over that at the smallest. */
const MAX_GROWTH = 1.25;
/** The goal for the time of a verified import, over that of an import without digests. */
const MAX_VERIFIED = 1.2;
const TEXT_DOCUMENTS = 200_000;
const VECTORS = 50_000;

export async function bulkBench(
  processes: Processes,
  { backupKeys, modes }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const valkey = findValkey();
  if (valkey === undefined)
    throw new MissingProgramError("valkey-server not found: install Valkey");
  const tables: BenchTable[] = [];
  const goals: Goal[] = [];
  const first = new Map<string, number>();
  for (const keys of backupKeys) {
    const root = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
    try {
      const run = new BulkRun(processes, valkey, root);
      const isFirst = keys === backupKeys[0];
      await run.generate(keys, isFirst);
      const size = `${keys.toLocaleString("en")} keys`;
      const rows: string[][] = [];
      for await (const row of measured(run, modes, isFirst)) {
        const { what, valkey, ringlet, limit, unverified } = row;
        say(`bulk, ${size}: ${what}: ${ringlet.toFixed(1)} s, Valkey ${valkey?.toFixed(1) ?? "-"}`);
        const ratio = valkey && ringlet / valkey;
        const goal = limit
          ? goalAtMost(`${size}: ${what}, over Valkey`, ratio!, limit, "")
          : undefined;
        if (goal !== undefined) goals.push(goal);
        if (unverified !== undefined) {
          const name = `${size}: ${what}, over Valkey's file`;
          goals.push(goalAtMost(name, ringlet / unverified, MAX_VERIFIED, " times", 2));
        }
        if (isFirst) first.set(what, ringlet / keys);
        else {
          const growth = ringlet / keys / first.get(what)!;
          goals.push(goalAtMost(`${size}: ${what}, time per key`, growth, MAX_GROWTH, " times", 2));
        }
        const cells = [valkey, ringlet, ratio].map((figure) => figure?.toFixed(1) ?? "-");
        rows.push([what, ...cells, goalCell(goal)]);
      }
      const title = `${size}, in an RDB file of ${Math.round(statSync(run.dump).size / 1e6)} MB`;
      tables.push({ title, columns: ["", "Valkey, s", "Ringlet, s", "ratio", "goal"], rows });
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  }
  const note =
    "Single runs, with --data. Imports are compared with Valkey's start, and exports with its SAVE. Valkey's digest of every file that Ringlet wrote equals that of the original.";
  return { tables, goals, notes: [note] };
}

/** The append-only file and the indexes are measured only at the first size. */
async function* measured(
  run: BulkRun,
  modes: readonly Mode[],
  isFirst: boolean,
): AsyncGenerator<Row> {
  const { start, save } = await run.startAndSave();
  yield { what: "first start on the RDB file", ...start, limit: 2.5 };
  yield { what: "first copy of `REPLICAOF`", ...(await run.firstCopy()), limit: 2 };
  yield { what: "`SAVE`", ...save, limit: 1.5 };
  for (const mode of modes) {
    const { name, imports, exports } = TARGETS[mode];
    const { imported, exported, restored } = await run.importAndExport(mode);
    yield { what: `import into ${name}`, valkey: start.valkey, ringlet: imported, limit: imports };
    const what = `import of Ringlet's file into ${name}`;
    yield { what, valkey: start.valkey, ringlet: restored, limit: imports, unverified: imported };
    yield { what: `export from ${name}`, valkey: save.valkey, ringlet: exported, limit: exports };
  }
  if (!isFirst) return;
  yield { what: "first start on an append-only file without a base", ...(await run.replay()) };
  for (const [name, index] of [
    [`a text index of ${TEXT_DOCUMENTS.toLocaleString("en")} documents`, textIndex(TEXT_DOCUMENTS)],
    [`an HNSW index of ${VECTORS.toLocaleString("en")} vectors`, vectorIndex(VECTORS)],
  ] as const) {
    yield { what: `restart until ${name} answers`, ringlet: await run.restartWith(index) };
  }
}
