// Loads the libraries that the benchmarks compare with.

import { createRequire } from "node:module";
import { MissingProgramError } from "./processes.ts";
import type { BenchSection } from "./section.ts";

export function requirePeer<Module>(name: string, folder = "search-peers"): Module {
  const require = createRequire(new URL(`../../bench/packages/${folder}/`, import.meta.url));
  try {
    return require(name) as Module;
  } catch (cause) {
    const install = `npm install --no-package-lock --prefix bench/packages/${folder}`;
    throw new MissingProgramError(`cannot load ${name}. Run: ${install}`, { cause });
  }
}

/** Replaces a benchmark by a note if a peer or its data is missing, so that the others still run. */
export async function unlessMissing(section: Promise<BenchSection>): Promise<BenchSection> {
  try {
    return await section;
  } catch (error) {
    if (!(error instanceof MissingProgramError)) throw error;
    return { tables: [], notes: [`A benchmark was skipped: ${error.message}`], goals: [] };
  }
}
