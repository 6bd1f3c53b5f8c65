/** Builds a module of src/ with one rule broken on purpose, as a negative control for a checker. */
import { readFileSync, rmSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { pathToFileURL } from "node:url";
import { rolldown } from "rolldown";

const ROOT = join(import.meta.dirname, "../..");

const pathOf = (file: string) => join(ROOT, file.startsWith("test/sim/") ? "" : "src", file);

export interface Change {
  /** The path in src/, or a path that begins with test/sim/. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly from: string;
  readonly to: string;
}

/** Returns false for a violated invariant, which does not show that a checker works. */
export const isOfChecker = (problem: string): boolean => !problem.includes("invariant violated");

export class Mutants {
  readonly #folder: string;
  #count = 0;

  /** `name` is the folder for the mutants, and must be different for each test file. */
  constructor(name: string) {
    this.#folder = join(ROOT, "build/mutants", name);
  }

  /** Returns the exports of `module`, named as in Change, bundled with its imports and the changes. */
  async load(
    changes: Change | readonly Change[],
    module: string,
  ): Promise<Record<string, unknown>> {
    const sources = new Map<string, string>();
    for (const { file, from, to } of [changes].flat()) {
      const path = pathOf(file);
      const parts = (sources.get(path) ?? readFileSync(path, "utf8")).split(from);
      if (parts.length !== 2) throw new Error(`«${from}» is ${parts.length - 1} times in ${file}`);
      sources.set(path, parts.join(to));
    }
    const bundle = join(this.#folder, `${this.#count++}.mjs`);
    const build = await rolldown({
      input: pathOf(module),
      external: (specifier) => !specifier.startsWith(".") && !isAbsolute(specifier),
      plugins: [{ name: "mutate", load: (id) => sources.get(id) }],
    });
    try {
      const { output } = await build.write({ file: bundle, codeSplitting: false, keepNames: true });
      const unused = [...sources.keys()].find((path) => !output[0].moduleIds.includes(path));
      if (unused !== undefined) throw new Error(`${module} does not use ${unused}`);
    } finally {
      await build.close();
    }
    return import(/* @vite-ignore */ pathToFileURL(bundle).href);
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
