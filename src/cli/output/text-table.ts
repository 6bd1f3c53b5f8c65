// Formats text tables for a terminal.

import { alignedColumns, columnWidths } from "../../base/aligned-columns.ts";
import { type Paint, PLAIN } from "./colours.ts";
import { WIDTH, wrap } from "./wrap.ts";

export interface TableOptions {
  readonly paint?: Paint;
  /** Colours a cell. `head` is the name of its column. */
  readonly paintCell?: (head: string, cell: string) => string;
}

/**
 * Formats a table. If it is wider than the terminal, each row becomes a list under its first cell.
 */
export function textTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  { paint = PLAIN, paintCell = (_, cell) => cell }: TableOptions = {},
): string {
  if (!fitsWidth(head, rows)) return rows.map((row) => listOf(head, row)).join("");
  return alignedColumns([head, ...rows], (cell, column, row) =>
    row === 0 ? paint("bold", cell) : paintCell(head[column]!, cell),
  );
}

/** Returns true if textTable() prints these cells as a table, and not as lists. */
export function fitsWidth(head: readonly string[], rows: readonly (readonly string[])[]): boolean {
  const widths = columnWidths([head, ...rows]);
  return [head, ...rows].every((cells) => {
    const last = cells.findLastIndex((cell) => cell !== "");
    const before = widths.slice(0, last).reduce((sum, width) => sum + width + 2, 0);
    return before + (cells[last]?.length ?? 0) <= WIDTH;
  });
}

function listOf(head: readonly string[], [first, ...others]: readonly string[]): string {
  const details = others.flatMap((cell, i) =>
    cell === "" ? [] : `${head[i + 1]!.toLowerCase()} ${cell}`.trim(),
  );
  return `${first}\n${wrap(`  ${details.join(", ")}`, "  ")}\n`;
}
