// Aligns rows of text in columns that are sized to their contents and separated by two spaces.

type Rows = readonly (readonly string[])[];

export const columnWidths = (rows: Rows): number[] =>
  rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));

/** Returns a line for each row. `painted` may add characters that take no space, such as colours. */
export function alignedColumns(
  rows: Rows,
  painted: (cell: string, column: number, row: number) => string = (cell) => cell,
): string {
  const widths = columnWidths(rows);
  const line = (cells: readonly string[], row: number) =>
    cells
      .map((cell, column) => painted(cell, column, row) + " ".repeat(widths[column]! - cell.length))
      .join("  ")
      .trimEnd();
  return `${rows.map(line).join("\n")}\n`;
}
