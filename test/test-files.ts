// Lists the test files of this repository.
import { readdirSync } from "node:fs";
import { join } from "node:path";

/** Returns their paths from the root. The packages in test/packages/ have tests of their own. */
export function testFiles(folder = "test"): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : testFiles(path);
    return path.endsWith(".test.ts") ? [path] : [];
  });
}
