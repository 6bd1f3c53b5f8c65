// Bundles a module the way browser and Worker applications do, using the platform's export
// conditions.
import { builtinModules } from "node:module";
import { basename, join, resolve } from "node:path";
import { type Plugin, rolldown } from "rolldown";
import { esmExternalRequirePlugin } from "rolldown/plugins";

/**
 * Bundles `entry` into `outFile`, which must be in the same folder. Returns the WebAssembly modules
 * that the bundle imports. They stay external, like the platform's own modules, and are expected
 * next to the bundle under their original names.
 */
export async function bundle(
  entry: string,
  outFile: string,
  conditions: readonly string[],
  minify = false,
): Promise<string[]> {
  const modules = new Set<string>();
  const suffix = conditions.includes("edge-light") ? ".wasm?module" : ".wasm";
  const leaveWasm: Plugin = {
    name: "leave-wasm",
    resolveId(specifier, importer) {
      if (!specifier.endsWith(suffix)) return undefined;
      const path = specifier.replace("?module", "");
      modules.add(resolve(join(importer!, ".."), path));
      return { id: `./${basename(path)}`, external: true };
    },
  };
  const build = await rolldown({
    input: entry,
    platform: "neutral",
    external: [/^node:/, /^cloudflare:/],
    resolve: {
      conditionNames: [...conditions, "import", "default"],
      mainFields: ["browser", "module", "main"],
    },
    // Workers with nodejs_compat can import the Node.js modules that CommonJS packages require().
    plugins: [
      leaveWasm,
      conditions.includes("workerd") && esmExternalRequirePlugin({ external: [...builtinModules] }),
    ],
  });
  try {
    const { output } = await build.write({ file: outFile, format: "esm", minify });
    const imported = output.flatMap((part) => (part.type === "chunk" ? part.imports : []));
    return [...modules].filter((file) =>
      imported.some((name) => basename(name) === basename(file)),
    );
  } finally {
    await build.close();
  }
}
