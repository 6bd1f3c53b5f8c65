// Generates the tables of the reference of error codes.
import { ERROR_CODES } from "./error-codes.ts";
import { markdownTable } from "./table.ts";

/** Returns the table of one section. */
export function errorTable(section: string): string {
  const rows = ERROR_CODES[section];
  if (rows === undefined) throw new Error(`there is no section of error codes called ${section}`);
  return markdownTable(
    ["code", "cause and remedy"],
    rows.map(([codes, text]) => [`\`${codes.replaceAll(" ", "`, `")}\``, text]),
  );
}
