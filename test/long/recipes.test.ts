// Runs the programs of docs/library/recipes.md. Those that need other packages are breadth tests.
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { blocksOf, PageShell } from "../system/helpers/page-shell.ts";
import { requirePackages, requireProgram } from "../system/helpers/programs.ts";

const OWN = ["A cache", "Listing keys", "Expiry events"];
const OF_PACKAGES = ["unstorage", "Keyv", "Better Auth"];

it.for(breadth(OWN, [...OWN, ...OF_PACKAGES]))(
  "%s prints its comment",
  async (heading, context) => {
    const shell = new PageShell(requireProgram(context, "redis-cli"));
    if (OF_PACKAGES.includes(heading)) {
      const packages = join(requirePackages(context, "storage-full"), "node_modules");
      const installed = join(shell.folder, "node_modules");
      const present = readdirSync(installed);
      for (const name of readdirSync(packages).filter((name) => !present.includes(name))) {
        symlinkSync(join(packages, name), join(installed, name));
      }
      shell.set("BETTER_AUTH_SECRET", "Xq4vT8mZc2LpR7sKd1WnB6yHf3JgA9eU");
    }
    const { text } = blocksOf("docs/library/recipes.md", heading)[0]!;
    expect((await shell.program(text)).trim()).toBe(/^console\.log.*; \/\/ (.*)$/m.exec(text)![1]);
  },
);
