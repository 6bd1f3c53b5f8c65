// A Vite plugin that makes tests import dist/x.js in place of src/x.ts, and build/sim/x.js in place of
// test/sim/x.ts. Vitest turns each use of an import into the call of a getter, which slows down
// simulated clusters. Node.js loads the compiled modules directly.
import { dirname, join, relative, resolve } from "node:path";
import type { Plugin } from "vitest/config";

const ROOT = resolve(import.meta.dirname, "..");

export const compiledSources = (hasSimulators: boolean): Plugin => ({
  name: "compiled-sources",
  enforce: "pre",
  resolveId(specifier, importer) {
    if (importer === undefined || !/^\..*\.tsx?$/.test(specifier)) return;
    const folders = { src: "dist", ...(hasSimulators && { "test/sim": "build/sim" }) };
    for (const [sources, compiled] of Object.entries(folders)) {
      const path = relative(join(ROOT, sources), resolve(dirname(importer), specifier));
      if (path.startsWith("..")) continue;
      return join(ROOT, compiled, path.replace(/\.tsx?$/, ".js")).replaceAll("\\", "/");
    }
  },
});
