// Fails if a module imports a file or a name that does not exist. The compiler checks only src/ and
// test/sim/, and in a test, a missing name is simply undefined. Run it in the repository's root.
import { failingImports, readModules } from "./imports.mjs";

const faults = failingImports(readModules());
for (const fault of faults) console.error(fault);
process.exitCode = faults.length === 0 ? 0 : 1;
