/** Builds a module of src/ with one rule broken on purpose, as a negative control for a checker. */
import { readFileSync, rmSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { pathToFileURL } from "node:url";
import { rolldown } from "rolldown";

const ROOT = join(import.meta.dirname, "../..");

export interface Change {
  /** The path in src/. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly from: string;
  readonly to: string;
}

export class Mutants {
  readonly #folder: string;
  #count = 0;

  /** `name` is the folder for the mutants, and must be different for each test file. */
  constructor(name: string) {
    this.#folder = join(ROOT, "build/mutants", name);
  }

  /** Returns the exports of `module`, a path in src/, bundled with its imports and the change. */
  async load({ file, from, to }: Change, module: string): Promise<Record<string, unknown>> {
    const changed = join(ROOT, "src", file);
    const parts = readFileSync(changed, "utf8").split(from);
    if (parts.length !== 2) throw new Error(`«${from}» is ${parts.length - 1} times in ${file}`);
    const bundle = join(this.#folder, `${this.#count++}.mjs`);
    const build = await rolldown({
      input: join(ROOT, "src", module),
      external: (specifier) => !specifier.startsWith(".") && !isAbsolute(specifier),
      plugins: [{ name: "mutate", load: (id) => (id === changed ? parts.join(to) : undefined) }],
    });
    try {
      const { output } = await build.write({ file: bundle, codeSplitting: false, keepNames: true });
      if (!output[0].moduleIds.includes(changed)) throw new Error(`${module} does not use ${file}`);
    } finally {
      await build.close();
    }
    return import(/* @vite-ignore */ pathToFileURL(bundle).href);
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
